//! What the recorders of all connections of a proxy share.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use plimsoll_checkers::history::request_log::Request;
use plimsoll_engine::mutex::lock;

use super::metadata_filter::MetadataFilter;
use super::scope::Scope;
use super::topic_names::TopicNames;
use crate::request_log::RequestEvent;

/// The most records of a partition whose retry is recognized. Numbers grow, so the lowest are forgotten.
const FORWARDED_MAX: usize = 250_000;

type Subscriber = Box<dyn Fn(RequestEvent) + Send + Sync>;

pub(crate) struct Shared {
    pub scope: Scope,
    pub names: TopicNames,
    pub metadata: Mutex<MetadataFilter>,
    next_id: AtomicU64,
    subscribers: Mutex<Vec<Subscriber>>,
    /// By partition, the numbers of the records that may have reached a broker.
    forwarded: Mutex<BTreeMap<String, BTreeSet<i64>>>,
}

impl Shared {
    pub fn new(scope: Scope, nodes: BTreeMap<SocketAddr, String>) -> Self {
        let names = TopicNames::default();
        Self {
            scope,
            metadata: Mutex::new(MetadataFilter::new(nodes, names.clone())),
            names,
            next_id: AtomicU64::default(),
            subscribers: Mutex::default(),
            forwarded: Mutex::default(),
        }
    }

    pub fn next_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    pub fn subscribe(&self, subscriber: Subscriber) {
        lock(&self.subscribers).push(subscriber);
    }

    pub fn report(&self, event: RequestEvent) {
        // Most runs have one subscriber, which needs no copy.
        if let Some((last, others)) = lock(&self.subscribers).split_last() {
            for subscriber in others {
                subscriber(event.clone());
            }
            last(event);
        }
    }

    /// Notes that the records of `request` may reach a broker.
    pub fn note_forwarded(&self, request: &Request) {
        let Some(partition) = request.produced() else {
            return;
        };
        if request.fields.values.is_empty() {
            return;
        }
        let mut forwarded = lock(&self.forwarded);
        let values = forwarded.entry(partition.to_owned()).or_default();
        values.extend(&request.fields.values);
        while values.len() > FORWARDED_MAX {
            values.pop_first();
        }
    }

    /// Returns whether a broker may already have one of the numbered records of `request`.
    pub fn was_forwarded(&self, request: &Request) -> bool {
        let forwarded = lock(&self.forwarded);
        let Some(known) = request.produced().and_then(|key| forwarded.get(key)) else {
            return false;
        };
        request
            .fields
            .values
            .iter()
            .any(|value| known.contains(value))
    }
}
