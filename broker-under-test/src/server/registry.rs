//! Routes the core's responses to connections and holds their shared limits.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::feature_log::FeatureLog;
use super::limits::{Limits, Plane, PlaneLimits, Usage};
use crate::core::ids::{ConnId, RequestId};
use crate::core::messages::Response;

/// A message from the core to a connection.
#[derive(Debug)]
pub enum ConnectionCommand {
    /// The response to a request, or `None` if no response is sent (`acks=0`).
    Reply(RequestId, Option<Response>),
    /// Close the connection.
    Close,
}

/// The open connections of a node and their resource limits.
#[derive(Debug)]
pub struct ConnectionRegistry {
    limits: Limits,
    connections: Mutex<BTreeMap<ConnId, UnboundedSender<ConnectionCommand>>>,
    next: AtomicU64,
    feature_log: FeatureLog,
}

impl ConnectionRegistry {
    /// Creates an empty registry.
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            connections: Mutex::default(),
            next: AtomicU64::default(),
            feature_log: FeatureLog::default(),
        }
    }

    /// Replaces the default log of missing features, which only warns.
    pub(crate) fn with_feature_log(self, feature_log: FeatureLog) -> Self {
        Self {
            feature_log,
            ..self
        }
    }

    /// Returns the log of the features that clients ask for in vain.
    pub(crate) fn feature_log(&self) -> &FeatureLog {
        &self.feature_log
    }

    /// Allocates a connection ID and its response channel. Use [`ReplyChannel`](super::guards::ReplyChannel) instead
    /// of calling this directly, so that the ID is released.
    pub(super) fn connect(&self) -> (ConnId, UnboundedReceiver<ConnectionCommand>) {
        let (sender, receiver) = unbounded_channel();
        let conn = self.next.fetch_add(1, Ordering::Relaxed);
        self.lock().insert(conn, sender);
        (conn, receiver)
    }

    /// Removes a connection.
    pub(super) fn disconnect(&self, conn: ConnId) {
        self.lock().remove(&conn);
    }

    /// Sends a message to a connection if it is still open.
    pub fn send(&self, conn: ConnId, message: ConnectionCommand) {
        if let Some(sender) = self.lock().get(&conn) {
            // The connection may be closing, in which case the message is not needed.
            let _closed = sender.send(message);
        }
    }

    /// Returns the node's resource limits.
    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Returns the budgets of `plane`.
    pub(crate) fn plane_limits(&self, plane: Plane) -> &PlaneLimits {
        self.limits.plane(plane)
    }

    /// Returns the current resource usage.
    pub fn usage(&self) -> Usage {
        self.limits.usage()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ConnId, UnboundedSender<ConnectionCommand>>> {
        self.connections
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}
