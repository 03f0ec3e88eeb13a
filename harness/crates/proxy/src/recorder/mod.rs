//! Writes the request log: what the clients sent, what the brokers responded, and what the clients got.
//!
//! It decodes each request once, and reports it to its subscribers when it arrives and when it ends. It
//! does nothing until it is started, so that a proxy that only injects faults costs little.

mod connection;
mod messages;
mod metadata_filter;
mod recording;
mod scope;
mod shared;
mod topic_names;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use tokio::sync::mpsc::unbounded_channel;

use crate::request_log::{RequestEvent, RequestEvents};

pub(crate) use self::connection::ConnectionRecorder;
pub(crate) use self::recording::Recording;
pub use self::scope::Scope;
use self::shared::Shared;
pub(crate) use self::topic_names::TopicNames;
use super::rules::Route;

/// The recorder of all connections of a proxy. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Recorder(Arc<OnceLock<Arc<Shared>>>);

impl Recorder {
    /// Starts to record new connections. `nodes` has the names of the brokers, by the address at which
    /// clients reach them.
    pub fn start(&self, scope: Scope, nodes: BTreeMap<SocketAddr, String>) {
        self.0.get_or_init(|| Arc::new(Shared::new(scope, nodes)));
    }

    /// Returns what is recorded, or `None` before [`Self::start`].
    pub fn scope(&self) -> Option<Scope> {
        self.0.get().map(|shared| shared.scope)
    }

    /// Returns the names of the topics whose ids the clients were told. It has none before [`Self::start`].
    pub fn topic_names(&self) -> TopicNames {
        let shared = self.0.get();
        shared.map_or_else(TopicNames::default, |shared| shared.names.clone())
    }

    /// Calls `subscriber` with each later event, on the thread of the request's connection. A recorder
    /// that has not been started never calls it.
    pub fn subscribe(&self, subscriber: impl Fn(RequestEvent) + Send + Sync + 'static) {
        if let Some(shared) = self.0.get() {
            shared.subscribe(Box::new(subscriber));
        }
    }

    /// Like [`Self::subscribe`], but queues the events.
    pub fn events(&self) -> RequestEvents {
        let (sender, events) = unbounded_channel();
        // An error means that the run has ended.
        self.subscribe(move |event| _ = sender.send(event));
        events
    }

    /// Returns the recorder of a new connection, or `None` before [`Self::start`].
    pub fn connect(&self, route: &Route) -> Option<ConnectionRecorder> {
        let shared = Arc::clone(self.0.get()?);
        Some(ConnectionRecorder::new(shared, route.clone()))
    }
}
