//! The brokers of an existing cluster, shared by all connections to it.
//!
//! Brokers are only ever appended, so a node index keeps its meaning when others join or leave.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use plimsoll_engine::mutex::lock;
use plimsoll_engine::session::NodeIndex;

use super::endpoint::Endpoint;
use crate::messages::Metadata;

/// The most brokers that a run tracks, including those that have left.
pub(crate) const BROKERS_MAX: usize = 1024;

/// What is known about one broker.
#[derive(Clone, Debug, Default)]
pub(crate) struct Broker {
    pub id: i32,
    /// The last endpoint that it advertised.
    pub endpoint: Option<Endpoint>,
    /// The last address that the endpoint resolved to.
    pub addr: Option<SocketAddr>,
}

#[derive(Debug, Default)]
struct Entry {
    broker: Broker,
    /// The response to the monitor's last Metadata request, if there was one.
    metadata: Option<Metadata>,
}

/// A shared list of brokers, in node order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Directory(Arc<Mutex<Vec<Entry>>>);

impl Directory {
    pub fn new(brokers: impl IntoIterator<Item = Broker>) -> Directory {
        let directory = Directory::default();
        brokers.into_iter().for_each(|broker| directory.set(broker));
        directory
    }

    pub fn get(&self, node: NodeIndex) -> Option<Broker> {
        Some(lock(&self.0).get(node)?.broker.clone())
    }

    pub fn brokers(&self) -> Vec<Broker> {
        lock(&self.0)
            .iter()
            .map(|entry| entry.broker.clone())
            .collect()
    }

    /// Replaces the broker with the same ID, or appends a new one.
    pub fn set(&self, broker: Broker) {
        let mut entries = lock(&self.0);
        match entries
            .iter()
            .position(|entry| entry.broker.id == broker.id)
        {
            Some(index) => entries[index].broker = broker,
            None if entries.len() < BROKERS_MAX => entries.push(Entry {
                broker,
                metadata: None,
            }),
            None => {}
        }
    }

    /// Stores a broker's view of the cluster, or that it did not respond.
    pub fn report(&self, node: NodeIndex, metadata: Option<Metadata>) {
        if let Some(entry) = lock(&self.0).get_mut(node) {
            entry.metadata = metadata;
        }
    }

    /// Stores a broker's address, unless it has moved from `endpoint` during the lookup.
    pub fn resolved(&self, node: NodeIndex, endpoint: &Endpoint, addr: SocketAddr) {
        if let Some(Entry { broker, .. }) = lock(&self.0).get_mut(node)
            && broker.endpoint.as_ref() == Some(endpoint)
        {
            broker.addr = Some(addr);
        }
    }

    pub fn responds(&self, node: NodeIndex) -> bool {
        let entries = lock(&self.0);
        entries
            .get(node)
            .is_some_and(|entry| entry.metadata.is_some())
    }

    /// Returns the view of each broker that responds.
    pub fn views(&self) -> Vec<Metadata> {
        let entries = lock(&self.0);
        entries
            .iter()
            .filter_map(|entry| entry.metadata.clone())
            .collect()
    }
}
