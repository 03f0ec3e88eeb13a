//! Guards for per-connection resources.
//!
//! A future can be dropped at any `await`, for example when an HTTP client disconnects. Resources
//! are therefore released on drop rather than by an explicit call.

use std::sync::Arc;

use tokio::sync::mpsc::UnboundedReceiver;

use super::budget::{Lease, Reservation};
use super::core_handle::CoreHandle;
use super::limits::Plane;
use super::registry::{ConnectionCommand, ConnectionRegistry};
use crate::core::ids::ConnId;
use crate::core::io::Input;

/// One of a listener's connection slots. Idle connections are evicted when all slots are in use.
#[derive(Debug)]
pub struct ConnectionPermit {
    _reservation: Reservation,
    /// Tracks idle time, starting when the permit is acquired.
    pub lease: Lease,
}

impl ConnectionPermit {
    /// Acquires a connection slot on `plane`. Returns `None` if all are in use.
    pub(crate) fn acquire(registry: &ConnectionRegistry, plane: Plane) -> Option<Self> {
        let connections = &registry.plane_limits(plane).connections;
        let Some(reservation) = connections.try_reserve_to_limit(1) else {
            // Eviction is asynchronous, so it frees a slot only for a later connection.
            connections.evict_one();
            return None;
        };
        Some(Self {
            _reservation: reservation,
            lease: connections.lease(1),
        })
    }
}

/// Receives the core's responses for one connection. Dropping it cancels pending requests.
pub(crate) struct ReplyChannel {
    /// The connection ID used by the core.
    pub conn: ConnId,
    /// Responses from the core.
    pub replies: UnboundedReceiver<ConnectionCommand>,
    core: CoreHandle,
    registry: Arc<ConnectionRegistry>,
}

impl ReplyChannel {
    /// Registers a new connection.
    pub(crate) fn open(registry: &Arc<ConnectionRegistry>, core: &CoreHandle) -> Self {
        let (conn, replies) = registry.connect();
        Self {
            conn,
            replies,
            core: core.clone(),
            registry: Arc::clone(registry),
        }
    }
}

impl Drop for ReplyChannel {
    fn drop(&mut self) {
        self.registry.disconnect(self.conn);
        self.core.send(Input::Disconnected { conn: self.conn });
    }
}
