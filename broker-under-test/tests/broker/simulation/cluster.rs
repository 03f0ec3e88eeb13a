//! A simulated three-node cluster with clients, random faults and invariant checks.

mod consumer_groups;
mod damaged_disks;
mod deletion;
mod eligible_leaders;
mod forged;
mod long_polls;
mod settings;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use plimsoll_broker::core::bugs::Bugs;
use plimsoll_broker::core::config::{NodeConfig, Timers, TopicDefaults};
use plimsoll_broker::core::errors::ErrorCode;
use plimsoll_broker::core::ids::{ConnId, NodeId, TopicPartition};
use plimsoll_broker::core::io::{Event, LogId, MetaKey, Op, Output};
use plimsoll_broker::core::messages::client::{
    ClientResponse, CreateTopicsRequest, NewTopic, ProduceRequest,
};
use plimsoll_broker::core::messages::fetch::{FetchPartition, FetchRequest};
use plimsoll_broker::core::messages::{ClientRequest, PeerRequest, Request, Response};
use plimsoll_broker::core::node::Node;
use plimsoll_broker::core::replica::Replica;
use plimsoll_broker::record::batch::{self, BatchBuilder};
use plimsoll_broker::simulation::disk::{Disk, Loss};
use plimsoll_broker::simulation::{
    self, ClientEvent, Latency, Link, Plane, Side, SimEvent, Timing,
};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

pub use self::damaged_disks::CorruptionMode;
use super::invariants::Invariants;

const NODES: std::ops::RangeInclusive<NodeId> = 1..=3;
const PARTITIONS: i32 = 2;
const TOPIC: &str = "log";
/// Duration of the fault phase. All durations here are in virtual milliseconds.
const FAULTS_MS: u64 = 5_000;
const HEAL_MS_MAX: u64 = 20_000;
const DISKS_SETTLE_MS: u64 = 200;
const GROUPS_SETTLE_MS: u64 = 1_000;
/// Segment size for retention and compaction tests: three or four batches.
const SEGMENT_BYTES: u64 = 300;

/// The configuration of one simulated run.
#[derive(Clone, Debug)]
pub struct RunSetup {
    /// If set, every batch is synced and crashes are power losses.
    pub flush_every_batch: bool,
    pub min_insync_replicas: i32,
    /// The topic's `replication.mode`.
    pub mode: &'static str,
    /// The topic's `retention.bytes`.
    pub retention_bytes: Option<u64>,
    /// Whether the topic is compacted.
    pub compacts: bool,
    pub settings: Settings,
    pub bugs: Bugs,
}

/// Settings that apply to every node.
#[derive(Clone, Debug)]
pub struct Settings {
    pub timers: Timers,
    pub topic_defaults: TopicDefaults,
    pub lag_max_messages: Option<i64>,
    pub elr: bool,
    pub corruptions: CorruptionMode,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            timers: timers(),
            topic_defaults: TopicDefaults::default(),
            lag_max_messages: None,
            elr: false,
            corruptions: CorruptionMode::None,
        }
    }
}

const MS: u64 = 1_000_000;
/// Timer IDs. A timer that restarts a node uses the node's ID.
const CLIENT: u64 = 100;
const FAULT: u64 = 101;

/// The sender of a request, which determines how the response is handled.
enum Requester {
    Producer {
        tp: TopicPartition,
        acks: i16,
        value: Bytes,
    },
    Consumer,
    Creator,
    /// The response is stored for the test to inspect.
    Test,
}

pub struct Cluster {
    plan: RunSetup,
    rng: ChaCha8Rng,
    sim: simulation::Cluster,
    /// Fault IDs of the active network partitions.
    network_faults: Vec<u64>,
    requesters: BTreeMap<ConnId, Requester>,
    next_value: u64,
    faults: bool,
    invariants: Invariants,
    trace: u64,
    stats: Rc<RefCell<OutputStats>>,
    /// Number of injected disk corruptions.
    corruptions: usize,
    responses: BTreeMap<ConnId, ClientResponse>,
}

/// Statistics about node outputs.
#[derive(Default)]
struct OutputStats {
    /// Number of outputs of each kind.
    counts: BTreeMap<&'static str, u64>,
    /// The node that most recently acted as leader of the controller quorum.
    controller: NodeId,
    longest_timeout_ms: u64,
}

impl OutputStats {
    fn record(&mut self, id: NodeId, output: &Output) {
        let what = match output {
            Output::Call {
                body, timeout_ms, ..
            } => match body {
                PeerRequest::Append(_) => {
                    self.controller = id;
                    "append"
                }
                PeerRequest::Vote(_) => "vote",
                PeerRequest::Heartbeat(_) => "heartbeat",
                PeerRequest::Keepalive(_) => {
                    self.longest_timeout_ms = self.longest_timeout_ms.max(*timeout_ms);
                    "alive"
                }
                _ => return,
            },
            Output::Io { op, .. } => match op {
                Op::Clean { .. } => "clean",
                Op::SaveMeta {
                    key: MetaKey::HighWatermarks,
                    ..
                } => "checkpoint",
                Op::Append {
                    log: LogId::Partition(_),
                    sync: true,
                    ..
                } => "synced append",
                _ => return,
            },
            Output::Event(Event::MayStop) => "clean stop",
            _ => return,
        };
        *self.counts.entry(what).or_default() += 1;
    }
}

impl Cluster {
    pub fn new(seed: u64, plan: RunSetup) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let configs = NODES.map(|id| config(id, &plan));
        let mut sim = simulation::Cluster::new(rng.random(), timing(), configs);
        let stats = Rc::new(RefCell::new(OutputStats::default()));
        let recorder = Rc::clone(&stats);
        sim.watch(Box::new(move |id, output| {
            recorder.borrow_mut().record(id, output)
        }));
        NODES.for_each(|id| sim.start(id));
        Self {
            plan,
            rng,
            sim,
            network_faults: Vec::new(),
            requesters: BTreeMap::new(),
            next_value: 0,
            faults: false,
            invariants: Invariants::default(),
            trace: 0,
            stats,
            corruptions: 0,
            responses: BTreeMap::new(),
        }
    }

    /// Returns a hash of the times of all events so far.
    pub fn trace(&self) -> u64 {
        self.trace
    }

    /// Runs the schedule. Returns the number of acknowledged `acks=all` sends, or a violation.
    pub fn run(&mut self) -> Result<usize, String> {
        self.run_faults()?;
        self.settle()
    }

    fn run_faults(&mut self) -> Result<(), String> {
        self.set_up()?;
        self.faults = true;
        self.sim.set_latency(latency(true));
        self.set_timer(1, CLIENT);
        self.set_timer(1, FAULT);
        let end = self.now() + FAULTS_MS;
        self.run_until(end, |_| false).map(|_| ())
    }

    /// Heals all faults, waits for the replicas to converge and checks that no data was lost.
    fn settle(&mut self) -> Result<usize, String> {
        self.heal();
        let deadline = self.now() + HEAL_MS_MAX;
        if !self.run_until(deadline, Self::has_converged)? {
            return Err(format!(
                "not converged {HEAL_MS_MAX} ms after healing: {}",
                self.describe()
            ));
        }
        // Wait for pending truncations to reach the disks.
        self.run_until(self.now() + DISKS_SETTLE_MS, |_| false)?;
        if self.plan.mode == "raft" {
            // A Raft group may still have to commit entries from earlier terms.
            self.run_until(self.now() + GROUPS_SETTLE_MS, |_| false)?;
        }
        self.check_healed()?;
        Ok(self.invariants.acked_len())
    }

    fn set_up(&mut self) -> Result<(), String> {
        let up = |cluster: &Self| {
            cluster
                .nodes()
                .all(|node| node.image().live_brokers().count() == 3)
        };
        if !self.run_until(5_000, up)? {
            return Err("the brokers did not start".to_owned());
        }
        let config = |name: &str, value: String| (name.to_owned(), Some(value));
        let flush = if self.plan.flush_every_batch {
            "1"
        } else {
            "100000"
        };
        let mut configs = vec![
            config(
                "min.insync.replicas",
                self.plan.min_insync_replicas.to_string(),
            ),
            config("flush.messages", flush.to_owned()),
            config("replication.mode", self.plan.mode.to_owned()),
        ];
        if self.plan.compacts || self.plan.retention_bytes.is_some() {
            configs.push(config("segment.bytes", SEGMENT_BYTES.to_string()));
        }
        let mut policies = Vec::new();
        if let Some(bytes) = self.plan.retention_bytes {
            configs.push(config("retention.bytes", bytes.to_string()));
            policies.push("delete");
        }
        if self.plan.compacts {
            policies.push("compact");
        }
        if !policies.is_empty() {
            configs.push(config("cleanup.policy", policies.join(",")));
        }
        let request = CreateTopicsRequest {
            topics: vec![NewTopic {
                name: TOPIC.to_owned(),
                partitions: PARTITIONS,
                replication_factor: 3,
                assignments: Vec::new(),
                configs,
            }],
            validate_only: false,
            timeout_ms: 5_000,
        };
        self.request(1, Requester::Creator, ClientRequest::CreateTopics(request));
        let created = |cluster: &Self| cluster.nodes().all(|node| node.replicas().len() == 2);
        if self.run_until(10_000, created)? {
            Ok(())
        } else {
            Err("the topic was not created".to_owned())
        }
    }

    /// Returns whether every partition log on `nodes` ends at offset `end`.
    fn logs_end_at(&self, end: i64, nodes: &[NodeId]) -> bool {
        (0..PARTITIONS).all(|partition| {
            let tp = TopicPartition::new(TOPIC, partition);
            let ends = |disk: &Disk| disk.logs.get(&tp).is_some_and(|log| log.end() == end);
            nodes.iter().all(|node| ends(self.disk(*node)))
        })
    }

    /// Runs until `done` holds or the deadline passes. Returns whether `done` holds.
    fn run_until(&mut self, deadline: u64, done: impl Fn(&Self) -> bool) -> Result<bool, String> {
        while let Some(event) = self.sim.advance(deadline * MS) {
            self.trace = self.trace.wrapping_mul(31).wrapping_add(self.sim.now_ns());
            self.handle_event(event)?;
            if done(self) {
                return Ok(true);
            }
        }
        Ok(done(self))
    }

    fn handle_event(&mut self, event: SimEvent) -> Result<(), String> {
        match event {
            SimEvent::Node(id) => {
                let fatal = self.sim.take_events().into_iter().find_map(|(id, event)| {
                    let Event::Fatal(what) = event else {
                        return None;
                    };
                    Some(format!("node {id}: {what}"))
                });
                if let Some(fatal) = fatal {
                    return Err(fatal);
                }
                if let (Some(node), Some(disk)) = (self.sim.node(id), self.sim.disk(id)) {
                    self.invariants.check(id, node, disk)?;
                }
            }
            SimEvent::Client(ClientEvent::Response(conn, _, body)) => {
                self.on_response(conn, body)?
            }
            SimEvent::Timer(CLIENT) => self.client_op(),
            SimEvent::Timer(FAULT) => self.fault(),
            SimEvent::Timer(node) => self.restart(i32::try_from(node).unwrap()),
            SimEvent::Client(ClientEvent::Connected(_) | ClientEvent::Closed(_))
            | SimEvent::Internal => {}
        }
        Ok(())
    }

    fn now(&self) -> u64 {
        self.sim.now_ns() / MS
    }

    fn set_timer(&mut self, delay_ms: u64, what: u64) {
        self.sim.set_timer(self.sim.now_ns() + delay_ms * MS, what);
    }

    fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.sim.nodes().map(|(_, node)| node)
    }

    fn disk(&self, node: NodeId) -> &Disk {
        self.sim.disk(node).unwrap()
    }

    fn check_healed(&self) -> Result<(), String> {
        let reads: usize = self.nodes().map(Node::entry_reads).sum();
        if reads > 0 {
            return Err(format!("{reads} Raft log reads never completed"));
        }
        let disks = NODES.map(|id| (id, self.disk(id)));
        self.invariants.check_healed(disks, &self.plan)
    }

    fn on_response(&mut self, conn: ConnId, body: Option<Response>) -> Result<(), String> {
        match (self.requesters.remove(&conn), body) {
            (
                Some(Requester::Producer {
                    tp,
                    acks: -1,
                    value,
                }),
                Some(Response::Client(ClientResponse::Produce(results))),
            ) if results[0].error.is_none() => {
                self.invariants.acked(tp, results[0].base_offset, value);
            }
            (
                Some(Requester::Consumer),
                Some(Response::Client(ClientResponse::Fetch(response))),
            ) => {
                for partition in response.partitions {
                    let tp = partition.tp;
                    for (header, bytes) in batch::batches(&partition.records).map(Result::unwrap) {
                        for record in batch::records(&header, &bytes) {
                            self.invariants
                                .read(&tp, record.offset, &record.value.unwrap())?;
                        }
                    }
                }
            }
            (
                Some(Requester::Creator),
                Some(Response::Client(ClientResponse::CreateTopics(results))),
            ) => {
                assert_eq!(
                    results[0].error,
                    ErrorCode::NONE,
                    "{:?}",
                    results[0].message
                );
            }
            (Some(Requester::Test), Some(Response::Client(response))) => {
                self.responses.insert(conn, response);
            }
            _ => {}
        }
        Ok(())
    }

    /// Sends a request and waits for the response.
    fn call(&mut self, node: NodeId, request: ClientRequest) -> ClientResponse {
        let conn = self.request(node, Requester::Test, request);
        let has_response = |cluster: &Self| cluster.responses.contains_key(&conn);
        assert!(
            self.run_until(self.now() + HEAL_MS_MAX, has_response)
                .unwrap()
        );
        self.responses.remove(&conn).unwrap()
    }

    /// Sends a record to the leader without waiting for the response.
    fn send_without_waiting(&mut self, tp: &TopicPartition) {
        let leader = self.leader_of(tp).unwrap();
        let request = ProduceRequest {
            acks: 1,
            timeout_ms: 1_000,
            partitions: vec![(tp.clone(), BatchBuilder::plain(0).build(&[b"1"]))],
        };
        self.request(leader, Requester::Test, ClientRequest::Produce(request));
    }

    fn leader_of(&self, tp: &TopicPartition) -> Option<NodeId> {
        let leads = |node: &Node| node.replicas().get(tp).is_some_and(Replica::is_leader);
        let leader = self.sim.nodes().find(|(_, node)| leads(node));
        leader.map(|(id, _)| id)
    }

    fn request(&mut self, node: NodeId, requester: Requester, request: ClientRequest) -> ConnId {
        let conn = self.sim.attach(node);
        self.requesters.insert(conn, requester);
        self.sim.request(conn, 1, Request::Client(request));
        conn
    }

    /// Produces to a node that claims to be the leader, or fetches from a random node.
    fn client_op(&mut self) {
        if !self.faults {
            return;
        }
        let delay = self.rng.random_range(1..15);
        self.set_timer(delay, CLIENT);
        let tp = TopicPartition::new(TOPIC, self.rng.random_range(0..PARTITIONS));
        if self.rng.random_ratio(1, 4) {
            let node = self.rng.random_range(NODES);
            let request = read_from(&tp, self.rng.random_range(0..20));
            self.request(node, Requester::Consumer, ClientRequest::Fetch(request));
            return;
        }
        let leads = |node: &Node| {
            node.replicas()
                .get(&tp)
                .is_some_and(|replica| replica.is_leader())
        };
        let leaders = self.sim.nodes().filter(|(_, node)| leads(node));
        let leaders: Vec<NodeId> = leaders.map(|(id, _)| id).collect();
        if leaders.is_empty() {
            return;
        }
        let leader = leaders[self.rng.random_range(0..leaders.len())];
        let acks = if self.rng.random_ratio(1, 4) { 1 } else { -1 };
        self.next_value += 1;
        let value = Bytes::from(self.next_value.to_string());
        let request = ProduceRequest {
            acks,
            timeout_ms: 1_000,
            partitions: vec![(tp.clone(), self.batch(&value))],
        };
        self.request(
            leader,
            Requester::Producer { tp, acks, value },
            ClientRequest::Produce(request),
        );
    }

    fn batch(&self, value: &Bytes) -> Bytes {
        let key = self.plan.compacts.then(|| vec![key_of(value)]);
        let now_ms = i64::try_from(self.now()).unwrap();
        BatchBuilder::plain(now_ms).build_with_keys(&[(key, Some(value.to_vec()))])
    }

    fn fault(&mut self) {
        if !self.faults {
            return;
        }
        let delay = self.rng.random_range(50..600);
        self.set_timer(delay, FAULT);
        let (a, b) = (self.rng.random_range(NODES), self.rng.random_range(NODES));
        match self.rng.random_range(0..6) {
            0 | 1 => self.crash(a),
            2 => self.block(&[(a, b)]),
            3 => {
                let others = NODES.filter(|other| *other != a);
                let links: Vec<_> = others.flat_map(|other| [(a, other), (other, a)]).collect();
                self.block(&links);
            }
            _ => self.heal_network(),
        }
    }

    fn block(&mut self, links: &[(NodeId, NodeId)]) {
        let number = self.network_faults.len() as u64;
        self.network_faults.push(number);
        let planes = [Plane::Replication, Plane::Controller];
        let directed_links = links.iter().flat_map(|(from, to)| {
            planes.map(|plane| Link {
                from: Side::Node(*from),
                to: Side::Node(*to),
                plane,
            })
        });
        self.sim.block(number, directed_links);
    }

    fn heal_network(&mut self) {
        for number in std::mem::take(&mut self.network_faults) {
            self.sim.heal(number);
        }
    }

    fn crash(&mut self, node: NodeId) {
        let loss = if self.plan.flush_every_batch {
            Loss::Power
        } else {
            Loss::Process
        };
        if self.sim.kill(node, loss) {
            let delay = self.rng.random_range(10..1_500);
            self.set_timer(delay, u64::try_from(node).unwrap());
            self.invariants.forget(node);
        }
    }

    fn heal(&mut self) {
        self.faults = false;
        self.sim.set_latency(latency(false));
        self.heal_network();
        NODES.for_each(|node| self.sim.start(node));
    }

    /// Returns whether all replicas match, all records are committed and every ISR is full.
    fn has_converged(&self) -> bool {
        let state = |node: NodeId, tp: &TopicPartition| {
            let replica = self.sim.node(node)?.replicas().get(tp);
            replica.map(Replica::state)
        };
        (0..PARTITIONS).all(|partition| {
            let tp = TopicPartition::new(TOPIC, partition);
            let states: Vec<_> = NODES.filter_map(|node| state(node, &tp)).collect();
            let Some(first) = states.first() else {
                return false;
            };
            let leader = states.iter().find(|state| state.role == "leader");
            let leaders_start = leader.map_or(0, |leader| leader.log_start);
            states.len() == 3
                && states.iter().filter(|state| state.role == "leader").count() == 1
                && states.iter().all(|state| {
                    // Raft-replicated partitions have no ISR.
                    (state.isr.len() == 3 || self.plan.mode == "raft")
                        && state.hw == state.leo
                        && state.leo == first.leo
                        && state.log_start >= leaders_start
                        && state.leader_epoch == first.leader_epoch
                })
        })
    }

    fn describe(&self) -> String {
        let states: Vec<_> = self
            .sim
            .nodes()
            .flat_map(|(id, node)| {
                node.replicas()
                    .values()
                    .map(move |replica| (id, replica.state()))
            })
            .map(|(id, state)| {
                format!(
                    "node {id} p{} {} of {} epoch {}.{} start {} LEO {} HW {} ISR {:?}",
                    state.partition,
                    state.role,
                    state.leader,
                    state.leader_epoch,
                    state.partition_epoch,
                    state.log_start,
                    state.leo,
                    state.hw,
                    state.isr
                )
            })
            .collect();
        states.join("; ")
    }
}

/// Maps a decimal value to one of seven keys.
pub fn key_of(value: &Bytes) -> u8 {
    let number: u64 = std::str::from_utf8(value).unwrap().parse().unwrap();
    u8::try_from(number % 7).unwrap()
}

fn read_from(tp: &TopicPartition, offset: i64) -> FetchRequest {
    FetchRequest {
        follower: None,
        any_replica: true,
        min_bytes: 1,
        max_wait_ms: 100,
        max_bytes: 10_000,
        partitions: vec![FetchPartition {
            tp: tp.clone(),
            topic_id: 0,
            current_leader_epoch: -1,
            fetch_offset: offset,
            last_fetched_epoch: -1,
            max_bytes: 10_000,
            high_watermark: -1,
            log_start: -1,
        }],
    }
}

fn timers() -> Timers {
    Timers {
        replica_lag_time_max_ms: 400,
        session_timeout_ms: 300,
        heartbeat_interval_ms: 60,
        election_timeout_ms: 120,
        raft_heartbeat_ms: 30,
        fetch_wait_max_ms: 80,
        request_timeout_ms: 200,
        checkpoint_interval_ms: 500,
        retention_check_ms: 150,
        initial_rebalance_delay_ms: 0,
        group_min_session_ms: 20,
        tick_ms: 10,
    }
}

fn config(id: NodeId, plan: &RunSetup) -> NodeConfig {
    NodeConfig {
        node_id: id,
        controllers: NODES
            .map(|id| (id, format!("{id}:controller").into()))
            .collect(),
        is_broker: true,
        client_addr: format!("{id}:9092").into(),
        replication_addr: format!("{id}:replication").into(),
        incarnation: 0,
        seed: 0,
        timers: plan.settings.timers.clone(),
        replica_lag_max_messages: plan.settings.lag_max_messages,
        topic_defaults: plan.settings.topic_defaults.clone(),
        // Keep the cache small, so that entries often have to be read from disk.
        group_log_bytes: 2 << 10,
        register_bytes: 32 << 20,
        elr: plan.settings.elr,
        bugs: plan.bugs.clone(),
    }
}

/// Returns deliberately high latencies, so that more operations overlap.
fn timing() -> Timing {
    Timing {
        latency: latency(false),
        disk: 0..3 * MS,
        disk_synced: 0..3 * MS,
    }
}

/// Returns the network latency, with occasional outliers during the fault phase.
fn latency(faults: bool) -> Latency {
    Latency {
        usual: 0..4 * MS,
        slow: faults.then_some((50, 20 * MS..200 * MS)),
    }
}
