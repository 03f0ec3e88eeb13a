//! The event loop of a simulated cluster.

use std::collections::BTreeMap;
use std::ops::Range;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::disk::Disk;
use super::machine::Machine;
use super::network::{Envelope, Latency, Link, Network, Plane, Side};
use super::queue::Queue;
use crate::core::config::NodeConfig;
use crate::core::ids::{Addr, CallId, ConnId, IoId, NodeId, RequestId};
use crate::core::io::{CallError, Event, Input, Op, Output, ReaderKind};
use crate::core::messages::{
    ClientRequest, ClientResponse, PeerRequest, PeerResponse, Request, Response,
};
use crate::core::node::Node;

/// Estimated per-message overhead of protocol headers, packet headers and TCP acknowledgments.
const OVERHEAD_BYTES: u64 = 200;

/// Timeout for connecting to a peer. It matches the real server.
const CONNECT_MS: u64 = 1_000;

/// The latencies of the simulated network and disks.
#[derive(Clone, Debug)]
pub struct Timing {
    /// Initial one-way network latency.
    pub latency: Latency,
    /// Latency of a disk operation without fsync, in nanoseconds.
    pub disk: Range<u64>,
    /// Latency of a disk operation with fsync, in nanoseconds.
    pub disk_synced: Range<u64>,
}

/// Identifies a call across all nodes and restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CallKey {
    node: NodeId,
    incarnation: u64,
    call: CallId,
}

/// Identifies one incarnation of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Process {
    pub node: NodeId,
    pub incarnation: u64,
}

/// The remote end of a node's incoming connection.
#[derive(Clone, Copy, Debug)]
pub(super) enum Remote {
    /// A peer that is waiting for the response to one call.
    Peer { key: CallKey, callee: NodeId },
    /// A client. `process` is set once the connection is accepted.
    Client {
        link: Link,
        process: Option<Process>,
    },
}

/// A message on the simulated network.
#[derive(Debug)]
pub(super) enum Message {
    Call {
        key: CallKey,
        to: Process,
        body: PeerRequest,
    },
    Reply {
        key: CallKey,
        result: Result<PeerResponse, CallError>,
    },
    Connect {
        conn: ConnId,
        to: NodeId,
    },
    Request {
        conn: ConnId,
        id: RequestId,
        body: Request,
    },
    Client(ClientEvent),
}

impl Message {
    /// Estimates the size on the wire: the records plus a fixed overhead.
    fn bytes(&self) -> u64 {
        let records = match self {
            Message::Reply {
                result: Ok(PeerResponse::Fetch(response)),
                ..
            }
            | Message::Client(ClientEvent::Response(
                _,
                _,
                Some(Response::Client(ClientResponse::Fetch(response))),
            )) => response
                .partitions
                .iter()
                .map(|partition| partition.records.len())
                .sum(),
            Message::Request {
                body: Request::Client(ClientRequest::Produce(request)),
                ..
            } => request.batch_bytes(),
            _ => 0,
        };
        OVERHEAD_BYTES + records as u64
    }
}

/// An entry in the event queue.
#[derive(Debug)]
pub(super) enum ScheduledEvent {
    Message(Message),
    Io {
        process_id: Process,
        id: IoId,
        op: Op,
    },
    Wake {
        process_id: Process,
    },
    Timeout {
        key: CallKey,
    },
    /// A client closed its connection.
    ClientClosed {
        process_id: Process,
        conn: ConnId,
    },
    Timer(u64),
}

/// An event on a client connection.
#[derive(Debug)]
pub enum ClientEvent {
    /// The connection was established.
    Connected(ConnId),
    /// A request completed. The response is `None` if the protocol sends none (`acks=0`).
    Response(ConnId, RequestId, Option<Response>),
    /// The connection was refused or closed.
    Closed(ConnId),
}

/// The result of advancing the simulation by one event.
#[derive(Debug)]
pub enum SimEvent {
    /// A node processed an input.
    Node(NodeId),
    /// An event occurred on a client connection.
    Client(ClientEvent),
    /// A timer set with [`Cluster::set_timer`] fired.
    Timer(u64),
    /// An event that needs no action from the caller.
    Internal,
}

/// A callback that observes every output of every node.
pub type Watcher = Box<dyn FnMut(NodeId, &Output)>;

/// A simulated cluster: machines, a network and a virtual clock.
pub struct Cluster {
    pub(super) now: u64,
    queue: Queue<ScheduledEvent>,
    machines: BTreeMap<NodeId, Machine<ScheduledEvent>>,
    listeners: BTreeMap<Addr, (NodeId, Plane)>,
    pub(super) network: Network<Message>,
    timing: Timing,
    pub(super) rng: ChaCha8Rng,
    next_conn: ConnId,
    pub(super) connections: BTreeMap<ConnId, Remote>,
    /// Established peer connections and the process at their remote end.
    peers: BTreeMap<Link, Process>,
    open_calls: BTreeMap<CallKey, Link>,
    events: Vec<(NodeId, Event)>,
    watcher: Option<Watcher>,
    out: Vec<Output>,
}

impl Cluster {
    /// Creates machines with empty disks. Call [`Cluster::start`] to start each node.
    pub fn new(seed: u64, timing: Timing, nodes: impl IntoIterator<Item = NodeConfig>) -> Self {
        let mut listeners = BTreeMap::new();
        let mut machines = BTreeMap::new();
        for config in nodes {
            let id = config.node_id;
            listeners.insert(config.replication_addr.clone(), (id, Plane::Replication));
            let controllers = config.controllers.iter();
            listeners
                .extend(controllers.map(|(id, addr)| (addr.clone(), (*id, Plane::Controller))));
            machines.insert(id, Machine::new(config));
        }
        Self {
            now: 0,
            queue: Queue::default(),
            machines,
            listeners,
            network: Network::new(timing.latency.clone()),
            timing,
            rng: ChaCha8Rng::seed_from_u64(seed),
            next_conn: 0,
            connections: BTreeMap::new(),
            peers: BTreeMap::new(),
            open_calls: BTreeMap::new(),
            events: Vec::new(),
            watcher: None,
            out: Vec::new(),
        }
    }

    /// Sets a callback that observes all subsequent node outputs.
    pub fn watch(&mut self, watcher: Watcher) {
        self.watcher = Some(watcher);
    }

    /// Returns the virtual time in nanoseconds since the start.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.now
    }

    /// Returns a node, or `None` if it is down.
    #[must_use]
    pub fn node(&self, id: NodeId) -> Option<&Node> {
        self.machines.get(&id)?.node.as_ref()
    }

    /// Returns whether a node is paused.
    #[must_use]
    pub fn is_paused(&self, id: NodeId) -> bool {
        let machine = self.machines.get(&id);
        machine.is_some_and(|machine| machine.paused.is_some())
    }

    /// Iterates over the nodes that are up, including paused ones.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        let machines = self.machines.values();
        machines.filter_map(|machine| Some((machine.id(), machine.node.as_ref()?)))
    }

    /// Returns a node's disk, even if the node is down.
    #[must_use]
    pub fn disk(&self, id: NodeId) -> Option<&Disk> {
        self.machines.get(&id).map(|machine| &machine.disk)
    }

    /// Returns the number of times a node has been started.
    #[must_use]
    pub fn starts(&self, id: NodeId) -> u64 {
        self.machines
            .get(&id)
            .map_or(0, |machine| machine.incarnation)
    }

    /// Removes and returns the events that nodes emitted since the last call.
    pub fn take_events(&mut self) -> Vec<(NodeId, Event)> {
        std::mem::take(&mut self.events)
    }

    /// Sets a timer. [`Cluster::advance`] returns its `number` at virtual time `at_ns`.
    pub fn set_timer(&mut self, at_ns: u64, number: u64) {
        self.queue
            .push(at_ns.max(self.now), ScheduledEvent::Timer(number));
    }

    /// Processes the next event. If none is due by `until_ns`, moves the clock there and returns
    /// `None`.
    pub fn advance(&mut self, until_ns: u64) -> Option<SimEvent> {
        let Some((at, event)) = self.queue.pop(until_ns) else {
            self.now = until_ns.max(self.now);
            return None;
        };
        self.now = at;
        Some(match event {
            ScheduledEvent::Message(Message::Client(event)) => {
                if let ClientEvent::Closed(conn) = event {
                    self.connections.remove(&conn);
                }
                SimEvent::Client(event)
            }
            ScheduledEvent::Timer(number) => SimEvent::Timer(number),
            event => self
                .route_to_node(event)
                .map_or(SimEvent::Internal, SimEvent::Node),
        })
    }

    /// Routes an event to its process. Returns the node if the event was delivered.
    fn route_to_node(&mut self, event: ScheduledEvent) -> Option<NodeId> {
        let process = match &event {
            ScheduledEvent::Message(Message::Call { to, .. }) => *to,
            ScheduledEvent::Message(Message::Reply { key, .. })
            | ScheduledEvent::Timeout { key } => Process {
                node: key.node,
                incarnation: key.incarnation,
            },
            ScheduledEvent::Message(Message::Request { conn, .. }) => {
                match self.connections.get(conn) {
                    Some(Remote::Client {
                        process: Some(process),
                        ..
                    }) => *process,
                    _ => return None,
                }
            }
            ScheduledEvent::Message(Message::Connect { conn, to }) => {
                self.accept(*conn, *to);
                return None;
            }
            ScheduledEvent::Message(Message::Client(_)) | ScheduledEvent::Timer(_) => return None,
            ScheduledEvent::Io { process_id, .. }
            | ScheduledEvent::Wake { process_id }
            | ScheduledEvent::ClientClosed { process_id, .. } => *process_id,
        };
        let machine = self.machines.get_mut(&process.node)?;
        if machine.node.is_none() || machine.incarnation != process.incarnation {
            self.refuse(event);
            return None;
        }
        if let Some(paused) = &mut machine.paused {
            paused.push(event);
            return None;
        }
        self.deliver(process.node, event);
        Some(process.node)
    }

    /// Handles an event for a dead process. A request causes a connection reset.
    fn refuse(&mut self, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Message(Message::Call { key, to, .. }) => {
                let link = Link {
                    from: Side::Node(to.node),
                    to: Side::Node(key.node),
                    plane: self
                        .open_calls
                        .get(&key)
                        .map_or(Plane::Admin, |link| link.plane),
                };
                let result = Err(CallError::Disconnected);
                self.send(link, Message::Reply { key, result });
            }
            ScheduledEvent::Message(Message::Request { conn, .. }) => self.close_client(conn),
            _ => {}
        }
    }

    fn deliver(&mut self, id: NodeId, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Message(Message::Call { key, body, .. }) => {
                let conn = self.new_conn_id();
                self.connections
                    .insert(conn, Remote::Peer { key, callee: id });
                let body = Request::Peer(body);
                self.step(id, Input::Request { conn, id: 1, body });
            }
            ScheduledEvent::Message(Message::Request {
                conn,
                id: number,
                body,
            }) => {
                self.step(
                    id,
                    Input::Request {
                        conn,
                        id: number,
                        body,
                    },
                );
            }
            ScheduledEvent::Message(Message::Reply { key, result }) => {
                let Some(link) = self.open_calls.remove(&key) else {
                    return;
                };
                let others = if result.is_err() {
                    self.disconnect(link, key.incarnation)
                } else {
                    Vec::new()
                };
                let call = key.call;
                self.step(id, Input::Reply { call, result });
                self.fail(&others);
            }
            ScheduledEvent::Timeout { key } => self.time_out(key),
            ScheduledEvent::ClientClosed { conn, .. } => {
                self.step(id, Input::Disconnected { conn })
            }
            ScheduledEvent::Io { id: io, op, .. } => {
                if let Some(machine) = self.machines.get_mut(&id) {
                    let done = machine.disk.execute(op);
                    self.step(id, Input::Io { id: io, done });
                }
            }
            ScheduledEvent::Wake { process_id } => {
                let Some(machine) = self.machines.get(&id) else {
                    return;
                };
                if machine.clock(self.now).mono_ms >= machine.wake_ms {
                    self.step(id, Input::Tick);
                } else {
                    // The clock slowed down after this wakeup was scheduled.
                    let at = machine.clocks.virtual_time_at(self.now, machine.wake_ms);
                    self.queue.push(at, ScheduledEvent::Wake { process_id });
                }
            }
            ScheduledEvent::Message(Message::Connect { .. } | Message::Client(_))
            | ScheduledEvent::Timer(_) => {}
        }
    }

    pub(super) fn step(&mut self, id: NodeId, input: Input) {
        let Some(machine) = self.machines.get_mut(&id) else {
            return;
        };
        let now = machine.clock(self.now);
        let Some(node) = &mut machine.node else {
            return;
        };
        let mut out = std::mem::take(&mut self.out);
        node.step(now, input, &mut out);
        let process_id = Process {
            node: id,
            incarnation: machine.incarnation,
        };
        for output in out.drain(..) {
            if let Some(watcher) = &mut self.watcher {
                watcher(id, &output);
            }
            self.execute(process_id, output);
        }
        self.out = out;
    }

    fn execute(&mut self, process_id: Process, output: Output) {
        match output {
            Output::Reply { conn, id, body } => self.respond(conn, id, body),
            Output::Close { conn } => self.close_client(conn),
            Output::Call {
                to,
                call,
                body,
                timeout_ms,
            } => self.call(process_id, &to, call, body, timeout_ms),
            Output::Io { id, op } => self.submit(process_id, id, op),
            Output::WakeAt(mono_ms) => {
                if let Some(machine) = self.machines.get_mut(&process_id.node) {
                    machine.wake_ms = mono_ms;
                    let at = machine.clocks.virtual_time_at(self.now, mono_ms);
                    self.queue.push(at, ScheduledEvent::Wake { process_id });
                }
            }
            Output::Event(event) => self.events.push((process_id.node, event)),
        }
    }

    /// Schedules a disk operation. Operations complete in order, except that later operations may
    /// overtake reads for fetches.
    fn submit(&mut self, process_id: Process, id: IoId, op: Op) {
        let duration = match op {
            Op::Append { sync: true, .. } | Op::SaveMeta { .. } | Op::SaveVote { .. } => {
                self.timing.disk_synced.clone()
            }
            _ => self.timing.disk.clone(),
        };
        let Some(machine) = self.machines.get_mut(&process_id.node) else {
            return;
        };
        let duration = self.rng.random_range(duration) * machine.disk_slowdown;
        let at = machine.disk_free_ns.max(self.now) + duration;
        machine.disk_free_ns = at;
        let waits = match op {
            Op::Read { reader, .. } if reader != ReaderKind::Node => duration,
            _ => 0,
        };
        self.queue
            .push(at + waits, ScheduledEvent::Io { process_id, id, op });
    }

    fn call(
        &mut self,
        process_id: Process,
        to: &Addr,
        call: CallId,
        body: PeerRequest,
        timeout_ms: u64,
    ) {
        let key = CallKey {
            node: process_id.node,
            incarnation: process_id.incarnation,
            call,
        };
        let Some((peer, plane)) = self.listeners.get(to).copied() else {
            return;
        };
        let link = Link {
            from: Side::Node(process_id.node),
            to: Side::Node(peer),
            plane,
        };
        self.open_calls.insert(key, link);
        let existing = self.peers.get(&link).copied();
        let connected = existing.or_else(|| self.connect_peer(link, peer));
        let within_ms = match connected {
            Some(_) => timeout_ms,
            None => timeout_ms.min(CONNECT_MS),
        };
        let at = self.now + within_ms.saturating_mul(1_000_000);
        self.queue.push(at, ScheduledEvent::Timeout { key });
        if let Some(to) = connected {
            self.send(link, Message::Call { key, to, body });
        } else if self.network.is_open(&link) {
            let result = Err(CallError::Disconnected);
            self.send(link.reversed(), Message::Reply { key, result });
        }
    }

    /// Connects to a peer if it is up and the link is open in both directions.
    fn connect_peer(&mut self, link: Link, peer: NodeId) -> Option<Process> {
        let machine = self.machines.get(&peer)?;
        let runs = machine.node.is_some();
        if !runs || !self.network.is_open(&link) || !self.network.is_open(&link.reversed()) {
            return None;
        }
        let process = Process {
            node: peer,
            incarnation: machine.incarnation,
        };
        self.peers.insert(link, process);
        Some(process)
    }

    /// Times out a call. Like the real server, this drops the connection and fails its other calls.
    fn time_out(&mut self, key: CallKey) {
        let Some(link) = self.open_calls.remove(&key) else {
            return;
        };
        let others = self.disconnect(link, key.incarnation);
        let (call, result) = (key.call, Err(CallError::TimedOut));
        self.step(key.node, Input::Reply { call, result });
        self.fail(&others);
    }

    /// Drops a peer connection and returns its pending calls.
    fn disconnect(&mut self, link: Link, start: u64) -> Vec<CallKey> {
        self.peers.remove(&link);
        self.network.reset_order(&link);
        self.network.reset_order(&link.reversed());
        let open = self.open_calls.iter();
        let same =
            open.filter(|(other, process_id)| **process_id == link && other.incarnation == start);
        let others: Vec<CallKey> = same.map(|(other, _)| *other).collect();
        for other in &others {
            self.open_calls.remove(other);
        }
        others
    }

    fn fail(&mut self, calls: &[CallKey]) {
        for key in calls {
            let (call, result) = (key.call, Err(CallError::Disconnected));
            self.step(key.node, Input::Reply { call, result });
        }
    }

    fn respond(&mut self, conn: ConnId, id: RequestId, body: Option<Response>) {
        match (self.connections.get(&conn).copied(), body) {
            (Some(Remote::Peer { key, callee }), Some(Response::Peer(response))) => {
                self.connections.remove(&conn);
                // A caller that timed out has already closed the connection.
                if let Some(link) = self.open_calls.get(&key) {
                    let back = link.reversed();
                    debug_assert_eq!(
                        back.from,
                        Side::Node(callee),
                        "the response must come from the callee"
                    );
                    let result = Ok(response);
                    self.send(back, Message::Reply { key, result });
                }
            }
            (Some(Remote::Client { link, .. }), body) => {
                self.send(
                    link.reversed(),
                    Message::Client(ClientEvent::Response(conn, id, body)),
                );
            }
            _ => {}
        }
    }

    pub(super) fn send(&mut self, link: Link, message: Message) {
        let envelope = Envelope {
            bytes: message.bytes(),
            // Each client has a separate connection with one request in flight.
            in_order: matches!(message, Message::Call { .. } | Message::Reply { .. }),
            message,
        };
        let sent = (self.network).send(self.now, &mut self.rng, link, envelope);
        if let Some((at, message)) = sent {
            self.queue.push(at, ScheduledEvent::Message(message));
        }
    }

    pub(super) fn new_conn_id(&mut self) -> ConnId {
        self.next_conn += 1;
        self.next_conn
    }

    pub(super) fn machine(&mut self, node: NodeId) -> Option<&mut Machine<ScheduledEvent>> {
        self.machines.get_mut(&node)
    }

    pub(super) fn schedule(&mut self, at: u64, event: ScheduledEvent) {
        self.queue.push(at, event);
    }

    pub(super) fn random_u64(&mut self) -> u64 {
        self.rng.random()
    }

    /// Schedules the first tick of a newly started node.
    pub(super) fn wake(&mut self, node: NodeId) {
        let process_id = self.process(node);
        self.queue
            .push(self.now, ScheduledEvent::Wake { process_id });
    }

    /// Closes the connections of a dead process and sends resets to its peers and clients.
    pub(super) fn close_connections(&mut self, node: NodeId) {
        let side = Side::Node(node);
        self.peers.retain(|link, _| link.from != side);
        self.open_calls.retain(|key, _| key.node != node);
        let calls = self.open_calls.iter().filter(|(_, link)| link.to == side);
        let calls: Vec<(CallKey, Link)> = calls.map(|(key, link)| (*key, *link)).collect();
        for (key, link) in calls {
            if self.peers.contains_key(&link) {
                let result = Err(CallError::Disconnected);
                self.send(link.reversed(), Message::Reply { key, result });
            }
        }
        self.connections
            .retain(|_, remote| !matches!(remote, Remote::Peer { callee, .. } if *callee == node));
        let ended = self.process(node);
        let clients = self.connections.iter().filter(|(_, remote)| {
            matches!(remote, Remote::Client { process: Some(process), .. } if *process == ended)
        });
        let clients: Vec<ConnId> = clients.map(|(conn, _)| *conn).collect();
        clients.into_iter().for_each(|conn| self.close_client(conn));
    }
}
