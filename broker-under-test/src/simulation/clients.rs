//! Client connections to simulated nodes.

use super::cluster::{ClientEvent, Cluster, Message, Process, Remote, ScheduledEvent};
use super::network::{Link, Plane, Side};
use crate::core::ids::{ConnId, NodeId, RequestId};
use crate::core::messages::Request;

impl Cluster {
    /// Opens a connection to a node.
    ///
    /// The result arrives as [`ClientEvent::Connected`], or as [`ClientEvent::Closed`] if the node is not
    /// listening. No event arrives if the link is blocked.
    pub fn connect(&mut self, from: Side, to: NodeId, plane: Plane) -> ConnId {
        let conn = self.new_conn_id();
        let link = Link {
            from,
            to: Side::Node(to),
            plane,
        };
        let process = None;
        self.connections
            .insert(conn, Remote::Client { link, process });
        // On a blocked link, SYN retries outlast any client timeout.
        if self.network.is_open(&link) && self.network.is_open(&link.reversed()) {
            self.send(link, Message::Connect { conn, to });
        }
        conn
    }

    /// Opens an immediate connection to a node's current process. Network faults do not affect it.
    pub fn attach(&mut self, to: NodeId) -> ConnId {
        let conn = self.new_conn_id();
        let link = Link {
            from: Side::Node(to),
            to: Side::Node(to),
            plane: Plane::Admin,
        };
        let process = Some(self.process(to));
        self.connections
            .insert(conn, Remote::Client { link, process });
        conn
    }

    /// Sends a request on an established connection.
    pub fn request(&mut self, conn: ConnId, id: RequestId, body: Request) {
        if let Some(Remote::Client { link, .. }) = self.connections.get(&conn).copied() {
            self.send(link, Message::Request { conn, id, body });
        }
    }

    /// Closes a connection. Requests already sent may still arrive.
    pub fn close(&mut self, conn: ConnId) {
        if let Some(Remote::Client { process, .. }) = self.connections.get(&conn).copied()
            && let Some(process_id) = process
        {
            // A paused process sees the disconnect when it resumes.
            self.schedule(
                self.now_ns(),
                ScheduledEvent::ClientClosed { process_id, conn },
            );
        }
    }

    /// Handles a connection attempt. The kernel accepts it even if the process is paused.
    pub(super) fn accept(&mut self, conn: ConnId, to: NodeId) {
        let Some(Remote::Client { link, .. }) = self.connections.get(&conn).copied() else {
            return;
        };
        let listens = |node: &crate::core::node::Node| {
            link.plane != Plane::Client || node.is_ready_for_clients()
        };
        let event = if self.node(to).is_some_and(listens) {
            let process = Some(self.process(to));
            self.connections
                .insert(conn, Remote::Client { link, process });
            ClientEvent::Connected(conn)
        } else {
            ClientEvent::Closed(conn)
        };
        self.send(link.reversed(), Message::Client(event));
    }

    pub(super) fn close_client(&mut self, conn: ConnId) {
        if let Some(Remote::Client { link, .. }) = self.connections.get(&conn).copied() {
            self.send(link.reversed(), Message::Client(ClientEvent::Closed(conn)));
        }
    }

    pub(super) fn process(&self, node: NodeId) -> Process {
        Process {
            node,
            incarnation: self.starts(node),
        }
    }
}
