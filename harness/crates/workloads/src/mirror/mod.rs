//! The mirror workload: producers write to a primary cluster, a group consumes there, and a reader
//! follows what a mirror copies to a backup cluster.
//!
//! The producers and the final read of the primary are those of the log workload, and the session
//! knows only the primary's nodes. Three *lanes* run beside them, each with one request in flight:
//! the group, the reader of the backup, and the tasks that prepare the run, carry out the `mirror`
//! steps of its scenario, and end it.

mod arrivals;
mod backup;
mod group;
mod orders;
mod simulated;
mod steps;
mod tasks;
#[cfg(test)]
mod tests;
mod translation;

use std::collections::VecDeque;

use plimsoll_checkers::history::{Header, Model, error_code};
use plimsoll_checkers::{Checker, MirrorChecker};
use plimsoll_engine::session::{
    self, ClientId, NodeIndex, NodeInfo, Phase, SessionSettings, Side, TimerKind, WorkloadSteps,
};
use plimsoll_engine::{ClientError, Workload};

use self::arrivals::Arrivals;
use self::backup::Backup;
use self::group::Group;
pub use self::simulated::{MirrorRoute, SimulatedMirror};
use plimsoll_kafka_client::messages::groups::GroupResponse;
use plimsoll_kafka_client::messages::{Fetch, NewTopic, RecordFormat, Request, Response};

use self::steps::StepState;
use self::tasks::{Ending, Task};
use self::translation::Translation;
use crate::log::{LogConfig, LogWorkload};

const MS: u64 = 1_000_000;
/// The pause of a lane after an error, or when it has nothing to send.
const PAUSE_NS: u64 = 250 * MS;
/// The pause of a lane during setup. It is longer, to leave the CPU to the starting mirror.
const SETUP_PAUSE_NS: u64 = 1_000 * MS;
const REQUEST_TIMEOUT_MS: u64 = 10_000;
const PRODUCE_TIMEOUT_MS: i32 = 8_000;
const FETCH_BYTES_MAX: i32 = 256 * 1024;
/// A mirror that exits this often before it has copied anything will not start.
const SETUP_EXITS_MAX: u64 = 3;

type Cx = session::Context<Request>;
type Reply = Result<Response, ClientError>;

/// The settings of a [`MirrorWorkload`].
pub struct MirrorConfig {
    /// The source topic and its producers.
    ///
    /// The topic can have two more partitions than the session. The first stays empty, to test a
    /// partition for which the mirror has no record to translate the offset from (KAFKA-12635). The
    /// second gets a few records that the group never processes. It exposes a translated offset
    /// that is too high, which goes unnoticed on the other partitions because the group soon
    /// advances past it.
    pub log: LogConfig,
    /// The nodes of the backup, brokers first. Their ids may also be those of the primary's nodes.
    pub backup: Vec<NodeInfo>,
    /// The number of records that are written to each source partition and deleted again before the
    /// mirror starts. The source offsets then differ from the backup's, which exposes an offset
    /// that the mirror has not translated.
    pub padding: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    Tasks,
    Group,
    Reader,
}

const LANES: [Lane; 3] = [Lane::Tasks, Lane::Group, Lane::Reader];

/// A request and its destination.
enum Call {
    Primary(NodeIndex, Request),
    Backup(NodeIndex, Request),
}

/// Two clusters and the mirror between them, which is the run's only instance.
pub struct MirrorWorkload {
    log: LogWorkload,
    topic: NewTopic,
    format: RecordFormat,
    padding: usize,
    /// The partition with the records that the group never processes.
    standstill: Option<i32>,
    /// Each lane has two clients from here on: one for the primary, then one for the backup.
    first_client: ClientId,
    /// Whether each lane has a request in flight.
    is_busy: [bool; LANES.len()],
    tasks: VecDeque<Task>,
    steps: StepState,
    group: Group,
    backup: Backup,
    arrivals: Arrivals,
    translation: Translation,
    /// When the mirror was first started.
    started_ns: Option<u64>,
    /// How long it then took to copy the probes.
    startup_ns: Option<u64>,
    ending: Option<Ending>,
}

impl MirrorWorkload {
    /// Creates the workload for a session with `settings`, whose clients must all be producers.
    pub fn new(config: MirrorConfig, settings: &SessionSettings) -> Self {
        let MirrorConfig {
            mut log,
            backup,
            padding,
        } = config;
        let (topic, format) = (log.topic.clone(), log.send.format);
        let exists = log.topic_exists;
        let standstill = Some(settings.partitions + 1).filter(|count| *count < topic.partitions);
        (log.topic.partitions, log.topic_exists) = (settings.partitions, true);
        let arrivals = Arrivals::new(&topic.name);
        let log = LogWorkload::new(log, settings).embedded(arrivals.first_value());
        let mut workload = Self {
            first_client: log.first_unused_client(),
            group: Group::new(format!("{}-group", topic.name)),
            backup: Backup::new(backup, format),
            log,
            topic,
            format,
            padding,
            standstill,
            is_busy: [false; LANES.len()],
            tasks: VecDeque::new(),
            steps: StepState::default(),
            arrivals,
            translation: Translation::default(),
            started_ns: None,
            startup_ns: None,
            ending: None,
        };
        workload.tasks = workload.plan_setup(exists);
        workload
    }

    /// Returns the clients that talk to the backup. Their node indexes refer to its nodes.
    pub fn backup_clients(&self) -> Vec<ClientId> {
        LANES.map(|lane| self.primary_client(lane) + 1).into()
    }

    fn primary_client(&self, lane: Lane) -> ClientId {
        self.first_client + 2 * lane as usize
    }

    fn lane_of(&self, client: ClientId) -> Option<Lane> {
        LANES
            .get(client.checked_sub(self.first_client)? / 2)
            .copied()
    }

    /// Sends the lane's next request, or else pauses it.
    fn run_lane(&mut self, lane: Lane, cx: &mut Cx) {
        if self.is_busy[lane as usize] || cx.phase().is_over() {
            return;
        }
        let call = match lane {
            Lane::Tasks => self.next_task(cx),
            Lane::Group => self.group.next(&self.log, cx),
            Lane::Reader => self.backup.next(),
        };
        let client = self.primary_client(lane);
        let (client, node, request) = match call {
            Some(Call::Primary(node, request)) => (client, node, request),
            Some(Call::Backup(node, request)) => (client + 1, node, request),
            None => return self.pause(lane, cx),
        };
        self.is_busy[lane as usize] = true;
        cx.send(client, node, request, REQUEST_TIMEOUT_MS);
    }

    fn pause(&self, lane: Lane, cx: &mut Cx) {
        let pause_ns = match cx.phase() {
            Phase::Setup => SETUP_PAUSE_NS,
            _ => PAUSE_NS,
        };
        let timer = TimerKind::Client(self.primary_client(lane));
        cx.timers.set(timer, cx.now_ns + pause_ns);
    }
}

impl Workload for MirrorWorkload {
    type Request = Request;
    type Response = Response;

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(MirrorChecker)]
    }

    fn describe(&self, header: &mut Header) {
        header.model = Some(Model::Mirror);
    }

    fn client_sides(&self, settings: &SessionSettings) -> Vec<Side> {
        self.log.client_sides(settings)
    }

    fn steps(&mut self) -> Option<&mut dyn WorkloadSteps> {
        Some(self)
    }

    fn on_phase(&mut self, cx: &mut Cx) {
        match cx.phase() {
            Phase::Setup => {
                cx.cluster.backup = self.backup.names();
                for lane in LANES {
                    self.run_lane(lane, cx);
                }
            }
            // Time spent waiting for the mirror must not count against the primary.
            Phase::Settle => self.log.start_settle_limit(cx),
            _ => {}
        }
        self.log.on_phase(cx);
    }

    fn on_response(&mut self, client: ClientId, result: Reply, cx: &mut Cx) {
        let Some(lane) = self.lane_of(client) else {
            return self.log.on_response(client, result, cx);
        };
        self.is_busy[lane as usize] = false;
        if cx.phase().is_over() {
            return;
        }
        let has_succeeded = match lane {
            Lane::Tasks => self.task_reply(result, cx),
            Lane::Group => self.group.reply(result, cx),
            Lane::Reader => self.backup.reply(result, &mut self.arrivals, cx),
        };
        if has_succeeded {
            self.run_lane(lane, cx)
        } else {
            self.pause(lane, cx)
        }
    }

    fn on_timer(&mut self, client: ClientId, cx: &mut Cx) {
        match self.lane_of(client) {
            Some(lane) => self.run_lane(lane, cx),
            None => self.log.on_timer(client, cx),
        }
    }

    fn on_observation(&mut self, cx: &mut Cx) {
        self.log.on_observation(cx);
    }

    fn advance(&mut self, cx: &mut Cx) {
        for (partition, value) in self.log.take_acknowledged() {
            self.arrivals.acknowledged(partition, value, cx.now_ns);
        }
        if self.steps.requested.is_some() {
            self.run_lane(Lane::Tasks, cx);
        }
        if cx.phase() == Phase::Setup && cx.cluster.unexpected_instance_exits() >= SETUP_EXITS_MAX {
            let reason =
                format!("the mirror exited {SETUP_EXITS_MAX} times before it had copied a record");
            cx.fail(reason, None);
        }
        self.log.advance(cx);
    }

    fn is_ready(&self, cx: &Cx) -> bool {
        self.startup_ns.is_some() && self.log.is_ready(cx)
    }

    fn setup_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        if !self.log.is_ready(cx) {
            return self.log.setup_error(cx);
        }
        let (topic, limit) = (&self.topic.name, cx.settings.setup_limit_ms / 1000);
        let reason = match self.started_ns {
            Some(_) => {
                format!("the records of {topic} did not appear in the backup within {limit} s")
            }
            None => format!(
                "could not prepare {topic} and its group on the primary within {limit} s: {}",
                self.steps.obstacle.as_deref().unwrap_or("no response")
            ),
        };
        (reason, None)
    }

    fn is_idle(&self) -> bool {
        self.log.is_idle() && self.ending.is_some_and(|ending| ending.is_done)
    }

    fn abandon(&mut self, reason: &str, cx: &mut Cx) {
        self.log.abandon(reason, cx);
    }
}

/// Returns a fetch that the leader responds to at once.
fn fetch(partition: i32, offset: i64) -> Fetch {
    Fetch {
        max_bytes: FETCH_BYTES_MAX,
        ..Fetch::new(partition, offset)
    }
}

/// Describes a reply that is not the expected one.
fn describe_error(reply: &Reply) -> String {
    match reply {
        Ok(
            Response::Produced { code, .. }
            | Response::Fetched { code, .. }
            | Response::TopicCreated { code, .. }
            | Response::TopicDeleted { code }
            | Response::RecordsDeleted { code, .. }
            | Response::Group(GroupResponse::Error(code)),
        ) => error_code::name(*code),
        Ok(Response::Log(slice)) => error_code::name(slice.code),
        Ok(_) => "unexpected response type".to_owned(),
        Err(error) => error.message().to_owned(),
    }
}
