//! Simulated client connections, with one request in flight per client.
//!
//! As with real sockets, a request that was never sent has failed, and any other request without a
//! response is indeterminate.

use std::collections::BTreeMap;

use plimsoll_broker::core::ids::{ConnId, NodeId};
use plimsoll_broker::core::messages::{AdminRequest, Request, Response};
use plimsoll_broker::simulation::{ClientEvent, Cluster, Plane, Side};

use crate::client::ClientError;
use crate::session::{ClientId, Event, Payload};

/// The request number of the handshake, which stands in for ApiVersions.
const HANDSHAKE: u64 = 0;

/// Translates between a workload's messages and those of the simulated broker.
pub trait Codec {
    /// Returns whether the protocol of `request` starts each connection with a round trip.
    fn needs_handshake(&self, request: &Payload) -> bool;

    /// Encodes a request. If the broker will not respond, also returns the immediate response.
    ///
    /// # Errors
    /// If the request cannot be sent.
    fn encode(
        &mut self,
        client: ClientId,
        request: Payload,
        now_ms: i64,
    ) -> Result<(Request, Option<Payload>), String>;

    /// Decodes the response to the last request of `client`.
    ///
    /// # Errors
    /// If the response is malformed.
    fn decode(&mut self, client: ClientId, response: Response) -> Result<Payload, String>;
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Endpoint {
    client: ClientId,
    node: NodeId,
    has_handshake: bool,
}

struct Call {
    number: u64,
    conn: ConnId,
    /// The request, until the connection is established.
    unsent: Option<Payload>,
}

pub(super) struct Clients {
    codec: Box<dyn Codec>,
    sides: Vec<Side>,
    established: BTreeMap<Endpoint, ConnId>,
    endpoints: BTreeMap<ConnId, Endpoint>,
    calls: BTreeMap<ClientId, Call>,
    last_number: u64,
}

impl Clients {
    pub fn new(codec: Box<dyn Codec>, sides: Vec<Side>) -> Clients {
        Clients {
            codec,
            sides,
            established: BTreeMap::new(),
            endpoints: BTreeMap::new(),
            calls: BTreeMap::new(),
            last_number: HANDSHAKE,
        }
    }

    /// Starts a request. Returns its number for [`Clients::time_out`], and any immediate reply.
    pub fn send(
        &mut self,
        cluster: &mut Cluster,
        client: ClientId,
        node: NodeId,
        request: Payload,
    ) -> (u64, Option<Event>) {
        self.last_number += 1;
        let number = self.last_number;
        let endpoint = Endpoint {
            client,
            node,
            has_handshake: self.codec.needs_handshake(&request),
        };
        let established = self.established.get(&endpoint).copied();
        let conn = established.unwrap_or_else(|| {
            let side = self.sides.get(client).copied().unwrap_or(Side::External);
            let conn = cluster.connect(side, node, Plane::Client);
            self.endpoints.insert(conn, endpoint);
            conn
        });
        let call = Call {
            number,
            conn,
            unsent: Some(request),
        };
        self.calls.insert(client, call);
        let reply = established.and_then(|_| self.flush(cluster, client, conn));
        (number, reply)
    }

    /// Handles an event on a connection, and returns the reply that it completes.
    pub fn receive(&mut self, cluster: &mut Cluster, event: ClientEvent) -> Option<Event> {
        match event {
            ClientEvent::Connected(conn)
                if self
                    .endpoints
                    .get(&conn)
                    .is_none_or(|endpoint| endpoint.has_handshake) =>
            {
                cluster.request(conn, HANDSHAKE, Request::Admin(AdminRequest::Health));
                None
            }
            ClientEvent::Connected(conn) | ClientEvent::Response(conn, HANDSHAKE, _) => {
                let endpoint = *self.endpoints.get(&conn)?;
                self.established.insert(endpoint, conn);
                self.flush(cluster, endpoint.client, conn)
            }
            ClientEvent::Response(conn, number, body) => {
                let client = self.endpoints.get(&conn)?.client;
                self.in_flight(client, number)?;
                let body = body.ok_or_else(|| "no response".to_owned());
                let result = body.and_then(|body| self.codec.decode(client, body));
                Some(self.complete(client, result.map_err(ClientError::Indeterminate)))
            }
            ClientEvent::Closed(conn) => self.disconnect(conn, "connection lost"),
        }
    }

    /// Ends the request `number` if it is still in flight.
    pub fn time_out(
        &mut self,
        cluster: &mut Cluster,
        client: ClientId,
        number: u64,
    ) -> Option<Event> {
        let conn = self.in_flight(client, number)?.conn;
        // A late response must not be mistaken for the next one.
        cluster.close(conn);
        self.disconnect(conn, "request timed out")
    }

    fn in_flight(&self, client: ClientId, number: u64) -> Option<&Call> {
        self.calls.get(&client).filter(|call| call.number == number)
    }

    fn flush(&mut self, cluster: &mut Cluster, client: ClientId, conn: ConnId) -> Option<Event> {
        let call = self
            .calls
            .get_mut(&client)
            .filter(|call| call.conn == conn)?;
        let now_ms = i64::try_from(cluster.now_ns() / 1_000_000).unwrap_or(i64::MAX);
        let result = match self.codec.encode(client, call.unsent.take()?, now_ms) {
            Ok((request, immediate)) => {
                cluster.request(conn, call.number, request);
                Ok(immediate?)
            }
            Err(reason) => Err(ClientError::Failed(reason)),
        };
        Some(self.complete(client, result))
    }

    fn disconnect(&mut self, conn: ConnId, reason: &str) -> Option<Event> {
        let endpoint = self.endpoints.remove(&conn)?;
        self.established.remove(&endpoint);
        let call = self
            .calls
            .get(&endpoint.client)
            .filter(|call| call.conn == conn)?;
        let error = match call.unsent {
            Some(_) => ClientError::Failed(format!("not connected: {reason}")),
            None => ClientError::Indeterminate(reason.to_owned()),
        };
        Some(self.complete(endpoint.client, Err(error)))
    }

    fn complete(&mut self, client: ClientId, result: Result<Payload, ClientError>) -> Event {
        self.calls.remove(&client);
        Event::Reply { client, result }
    }
}
