//! A mirror for the simulator. It runs beside the session, as a client of both clusters.
//!
//! Each partition has a task, which fetches from the primary's leader and then produces what it got
//! to the backup. It repeats whatever fails, so it delivers at least once. It stores no position and
//! translates no offsets.

use std::ops::Range;

use plimsoll_broker::record::batch::BATCH_BYTES_MAX;
use plimsoll_checkers::Checker;
use plimsoll_checkers::history::Header;
use plimsoll_engine::session::{
    ClientId, Command, Driver, Event, InstanceEvent, NodeIndex, NodeInfo, Phase, SessionSettings,
    Side, Stats,
};
use plimsoll_kafka_client::messages::records::{LogEntry, ProduceBatch, Record};
use plimsoll_kafka_client::messages::{Compression, Fetch, Metadata, NewTopic, Request, Response};
use plimsoll_nemesis::faults::instance_name;

use super::{MirrorWorkload, PRODUCE_TIMEOUT_MS, REQUEST_TIMEOUT_MS, fetch};

/// Kafka's default `fetch.max.wait.ms`.
const FETCH_WAIT_MS: i32 = 500;
const MESSAGE_BYTES: &str = "max.message.bytes";

/// What a [`SimulatedMirror`] copies, and between which nodes.
pub struct MirrorRoute {
    /// The nodes of the primary, followed by those of the backup.
    nodes: Vec<NodeInfo>,
    primary: Range<NodeIndex>,
    backup: Range<NodeIndex>,
    remote_topic: NewTopic,
    compression: Compression,
    /// The workload's clients of the backup. It has no higher client id.
    backup_clients: Vec<ClientId>,
}

impl MirrorRoute {
    /// Returns the route for `workload`, which was created with `settings`.
    pub fn new(workload: &MirrorWorkload, settings: &SessionSettings) -> Self {
        let nodes = [&settings.nodes[..], &workload.backup.nodes[..]].concat();
        let mut configs = workload.topic.configs.clone();
        // One batch carries all the records of a fetch.
        configs.retain(|(name, _)| name != MESSAGE_BYTES);
        configs.push((MESSAGE_BYTES.to_owned(), BATCH_BYTES_MAX.to_string()));
        Self {
            primary: 0..settings.nodes.len(),
            backup: settings.nodes.len()..nodes.len(),
            nodes,
            remote_topic: NewTopic {
                name: format!("primary.{}", workload.topic.name),
                configs,
                broker_racks: Vec::new(),
                ..workload.topic
            },
            compression: workload.format.compression,
            backup_clients: workload.backup_clients(),
        }
    }

    fn first_task_client(&self) -> ClientId {
        self.backup_clients.iter().max().map_or(0, |last| last + 1)
    }

    /// Returns the broker of `cluster` that has this `turn`.
    fn broker(&self, cluster: &Range<NodeIndex>, turn: usize) -> NodeIndex {
        let brokers = cluster
            .clone()
            .filter(|cluster| self.nodes[*cluster].is_broker);
        brokers.cycle().nth(turn).unwrap_or(cluster.start)
    }

    /// In a simulation, the ids of both clusters' nodes are distinct.
    fn leader(&self, metadata: &Metadata, partition: i32) -> Option<NodeIndex> {
        let mut partitions = metadata.partitions.iter();
        let leader = partitions
            .find(|candidate| candidate.partition == partition)?
            .leader;
        self.nodes.iter().position(|node| node.id == leader)
    }
}

/// Copies one partition.
#[derive(Default)]
struct CopyTask {
    client: ClientId,
    partition: i32,
    /// The next offset to fetch.
    position: i64,
    /// The records that the backup has yet to acknowledge. Nothing is fetched until it has.
    batch: Vec<Record>,
    source_leader: Option<NodeIndex>,
    target_leader: Option<NodeIndex>,
    /// Whether the last response was metadata without the topic.
    lacks_topic: bool,
    /// Each failure moves the task to another broker.
    failures: usize,
    is_busy: bool,
}

impl CopyTask {
    fn send(&mut self, route: &MirrorRoute) -> Command {
        let (node, request) = if self.batch.is_empty() {
            self.source_request(route)
        } else {
            self.target_request(route)
        };
        self.is_busy = true;
        Command::Send {
            client: self.client,
            node,
            request: Box::new(request),
            timeout_ms: REQUEST_TIMEOUT_MS,
        }
    }

    fn source_request(&self, route: &MirrorRoute) -> (NodeIndex, Request) {
        let Some(leader) = self.source_leader else {
            let broker = route.broker(&route.primary, self.failures);
            return (broker, Request::Metadata);
        };
        let long_poll = Fetch {
            max_wait_ms: FETCH_WAIT_MS,
            ..fetch(self.partition, self.position)
        };
        (leader, Request::FetchLog(long_poll))
    }

    fn target_request(&self, route: &MirrorRoute) -> (NodeIndex, Request) {
        let topic = &route.remote_topic;
        let request = match self.target_leader {
            Some(_) => Request::ProduceBatch(ProduceBatch {
                partition: self.partition,
                records: self.batch.clone(),
                compression: route.compression,
                timeout_ms: PRODUCE_TIMEOUT_MS,
            }),
            None if self.lacks_topic => Request::CreateTopic(topic.clone()),
            None => Request::Metadata,
        };
        let any_broker = || route.broker(&route.backup, self.failures);
        let node = self.target_leader.unwrap_or_else(any_broker);
        let request = Request::OnTopic(topic.name.clone(), Box::new(request));
        (node, request)
    }

    /// Handles a response or its absence, and returns whether the next request can follow at once.
    fn receive(&mut self, response: Option<Response>, route: &MirrorRoute) -> bool {
        (self.is_busy, self.lacks_topic) = (false, false);
        match response {
            Some(Response::Log(slice)) if slice.code == 0 => {
                self.position = slice.next_offset;
                for (_, entry) in slice.entries {
                    if let LogEntry::Record { record, .. } = entry {
                        self.batch.push(record);
                    }
                }
                true
            }
            Some(Response::Produced { code: 0, .. }) => {
                self.batch.clear();
                true
            }
            Some(Response::Metadata(metadata)) => {
                self.lacks_topic = metadata.partitions.is_empty();
                self.set_leader(route.leader(&metadata, self.partition))
            }
            _ => self.set_leader(None),
        }
    }

    /// Sets the leader in the cluster that the task is talking to, and returns whether there is one.
    fn set_leader(&mut self, leader: Option<NodeIndex>) -> bool {
        if self.batch.is_empty() {
            self.source_leader = leader;
        } else {
            self.target_leader = leader;
        }
        self.failures += usize::from(leader.is_none());
        leader.is_some()
    }
}

/// A session of the mirror workload, together with the mirror that it tests.
///
/// Its node indexes count the nodes of the primary, those of the backup, and the mirror's machine.
pub struct SimulatedMirror {
    session: Box<dyn Driver>,
    route: MirrorRoute,
    /// Empty until the session starts the mirror.
    tasks: Vec<CopyTask>,
}

impl SimulatedMirror {
    /// Adds a mirror to `session`, which runs the workload of `route`.
    pub fn new(session: Box<dyn Driver>, route: MirrorRoute) -> Self {
        Self {
            session,
            route,
            tasks: Vec::new(),
        }
    }

    fn step_session(&mut self, now_ns: u64, event: Event, out: &mut Vec<Command>) {
        let first = out.len();
        self.session.step(now_ns, event, out);
        for command in &mut out[first..] {
            if let Command::Send { client, node, .. } = command
                && self.route.backup_clients.contains(client)
            {
                *node += self.route.backup.start;
            }
        }
        let starts = out.extract_if(first.., |command| {
            matches!(command, Command::StartInstances)
        });
        if starts.count() > 0 {
            self.start(now_ns, out);
        }
    }

    fn start(&mut self, now_ns: u64, out: &mut Vec<Command>) {
        let partitions = 0..self.route.remote_topic.partitions;
        let task = |(partition, client)| CopyTask {
            client,
            partition,
            ..CopyTask::default()
        };
        let numbered = partitions.zip(self.route.first_task_client()..);
        self.tasks = numbered.map(task).collect();
        let started = InstanceEvent {
            instance: instance_name(1),
            is_spare: false,
            incarnation: 1,
            exit: None,
        };
        self.step_session(now_ns, Event::Instance(started), out);
    }
}

impl Driver for SimulatedMirror {
    fn step(&mut self, now_ns: u64, event: Event, out: &mut Vec<Command>) {
        let first_client = self.route.first_task_client();
        match event {
            Event::Reply { client, result } if client >= first_client => {
                let response = result
                    .ok()
                    .and_then(|message| message.downcast::<Response>().ok());
                if let Some(task) = self.tasks.get_mut(client - first_client)
                    && task.receive(response.map(|response| *response), &self.route)
                {
                    out.push(task.send(&self.route));
                }
            }
            // The session knows only the primary. The polls of the other nodes pace the retries.
            Event::Node { node, .. } if !self.route.primary.contains(&node) => {
                let waiting = self.tasks.iter_mut().filter(|task| !task.is_busy);
                out.extend(waiting.map(|task| task.send(&self.route)));
            }
            other => self.step_session(now_ns, other, out),
        }
    }

    fn abandon(&mut self, now_ns: u64, reason: &str, out: &mut Vec<Command>) {
        self.session.abandon(now_ns, reason, out);
    }

    fn phase(&self) -> Phase {
        self.session.phase()
    }

    fn stats(&self) -> &Stats {
        self.session.stats()
    }

    fn client_sides(&self) -> Vec<Side> {
        let mut sides = self.session.client_sides();
        sides.resize(self.route.first_task_client(), Side::Everywhere);
        let machine = Side::With(self.route.nodes.len());
        sides.extend((0..self.route.remote_topic.partitions).map(|_| machine));
        sides
    }

    fn describe(&self, header: &mut Header) {
        self.session.describe(header);
        header.instances = vec![instance_name(1)];
    }

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        self.session.checkers()
    }
}
