//! The log workload: producers append unique records while consumers read them. After the faults
//! are healed, it appends a barrier to each partition and reads every replica up to it.

mod abandon;
mod barrier;
mod companion;
mod config;
mod control;
mod embedded;
mod external;
mod final_phases;
mod final_read;
mod follower_reads;
mod generator;
mod metadata;
mod missing_topic;
mod polls;
mod record;
mod refresh;
mod seek;
mod sends;
mod settle;
mod setup;
#[cfg(test)]
mod tests;

mod worker;

use std::collections::BTreeMap;

pub use companion::Companion;
pub use config::{ClientBehavior, LogConfig, SendMode, SendPolicy};
pub(crate) use control::CONTROL_CLIENT;
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::events::FollowerReads;
use plimsoll_checkers::history::events::Stall;
use plimsoll_checkers::{Checker, LogChecker};
use plimsoll_engine::session::{
    self, ClientId, ClientPlan, ClientStage, NodeIndex, Phase, Role, SessionSettings, Side,
    TimerKind, key,
};
use plimsoll_engine::{ClientError, Workload};
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;

use plimsoll_kafka_client::messages::{Request, Response};

use self::control::Control;
use self::embedded::Embedding;
use self::final_phases::FinalPhases;
use self::generator::{Action, Context, LogGenerator, LogSettings, Next};
use self::metadata::SideMetadata;
use self::worker::{Worker, WorkerState};

const MS: u64 = 1_000_000;
/// Each component has its own random stream, so that changing one does not affect the others.
const STREAM_WORKLOAD: u64 = 0x6c6f_6700;
const STREAM_JITTER: u64 = 0x7265_7374;

type Cx = session::Context<Request>;
type Reply = Result<Response, ClientError>;

/// Producers and consumers of one topic.
pub struct LogWorkload {
    config: LogConfig,
    node_count: usize,
    sides: Vec<SideMetadata>,
    workers: Vec<Worker>,
    free: Free,
    generator: Option<LogGenerator>,
    jitter: ChaCha8Rng,
    setup: setup::Setup,
    control: Control,
    final_phases: FinalPhases,
    /// By partition, the last offset whose batch header a consumer has recorded.
    batches_recorded: BTreeMap<i32, i64>,
    follower_reads: FollowerReads,
    /// Whether the harness did not start the cluster.
    is_external: bool,
    /// Whether a stop by the user is yet to shorten the settle limit.
    hurries_when_stopped: bool,
    companion: Option<Box<dyn Companion>>,
    /// Present if another workload drives this one.
    embedding: Option<Embedding>,
}

/// Workers without an op, by role.
#[derive(Debug, Default)]
struct Free {
    producers: Vec<usize>,
    consumers: Vec<usize>,
}

impl Free {
    fn for_role(&mut self, role: Role) -> &mut Vec<usize> {
        match role {
            Role::Producer => &mut self.producers,
            Role::Consumer => &mut self.consumers,
        }
    }
}

impl Workload for LogWorkload {
    type Request = Request;
    type Response = Response;

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        vec![Box::<LogChecker>::default()]
    }

    // A header without a model describes a log.
    fn describe(&self, _: &mut Header) {}

    fn client_sides(&self, _: &SessionSettings) -> Vec<Side> {
        let workers = self.workers.iter().map(|worker| worker.plan.side);
        workers
            .chain(self.sides.iter().map(|side| side.side))
            .collect()
    }

    fn on_phase(&mut self, cx: &mut Cx) {
        match cx.phase() {
            Phase::Setup => {
                self.create_topic(cx);
                (0..self.sides.len()).for_each(|side| self.refresh(side, cx));
            }
            Phase::WarmUp if cx.cluster.control.stage == ClientStage::Absent => {}
            Phase::WarmUp => self.start_clients(cx),
            Phase::Heal => self.stop_clients(cx),
            Phase::Settle => {
                // A stalled producer shortened the limit of the heal phase. That stall must not
                // count against the cluster, so start the limit again.
                if cx
                    .cluster
                    .stall
                    .is_some_and(|stall| stall.kind == Stall::Producer)
                {
                    self.start_settle_limit(cx);
                }
                self.record_follower_reads(cx);
                self.settle(cx);
            }
            Phase::Faults | Phase::FinalRead | Phase::Done => {}
        }
    }

    fn on_response(&mut self, client: ClientId, result: Reply, cx: &mut Cx) {
        let workers = self.workers.len();
        let sides = self.sides.len();
        if client < workers {
            self.worker_reply(client, result, cx);
        } else if client < workers + sides {
            self.metadata_reply(client - workers, result, cx);
        } else if client == self.setup_client() {
            self.setup_reply(result, cx);
        } else if client >= CONTROL_CLIENT {
            self.control_reply(client, result, cx);
        } else {
            self.final_phase_reply(client, result, cx);
        }
    }

    fn on_timer(&mut self, client: ClientId, cx: &mut Cx) {
        if client < self.workers.len() {
            self.worker_timer(client, cx);
        } else if client < self.setup_client() {
            self.refresh(client - self.workers.len(), cx);
        } else if client == self.setup_client() {
            self.create_topic(cx);
        } else {
            self.final_phase_timer(client, cx);
        }
    }

    fn on_observation(&mut self, cx: &mut Cx) {
        self.settle(cx);
    }

    fn advance(&mut self, cx: &mut Cx) {
        self.follow_companion(cx);
        self.hurry_if_stopped(cx);
        match cx.phase() {
            // Benchmarks skip settling with a limit of 0, but still wait for their last responses.
            Phase::Heal
                if cx.settings.settle_limit_ms > 0
                    && cx.now_ns >= self.final_phases.deadline_ns =>
            {
                self.abandon_overdue_sends(cx)
            }
            Phase::Settle | Phase::FinalRead => self.advance_final_phases(cx),
            Phase::WarmUp | Phase::Faults => {
                self.follow_steps(cx);
                self.generate(cx);
            }
            _ => {}
        }
    }

    fn is_ready(&self, cx: &Cx) -> bool {
        let in_sync = || cx.cluster.agreement().len() == self.partitions();
        self.config.topic_exists
            && self.knows_leaders()
            && (!self.config.starts_settled || in_sync())
    }

    fn setup_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        self.setup_timeout_error(cx)
    }

    fn is_idle(&self) -> bool {
        self.companion.is_none() && !self.has_open_ops()
    }

    fn abandon(&mut self, reason: &str, cx: &mut Cx) {
        self.end_open_ops(reason, cx);
    }
}

impl LogWorkload {
    /// Creates the workload for a session with `settings`.
    pub fn new(config: LogConfig, settings: &SessionSettings) -> Self {
        let is_like_java = config.behavior.is_like_java;
        // A Java producer learns nothing from the errors that a consumer gets.
        let cache_of = |plan: &ClientPlan| (plan.side, is_like_java && plan.role == Role::Consumer);
        let mut caches = Vec::from_iter(settings.clients.iter().map(cache_of));
        caches.push((Side::Everywhere, false));
        caches.sort_unstable();
        caches.dedup();
        let workers = settings.clients.iter().zip(0..).map(|(plan, process)| {
            let cache = caches.binary_search(&cache_of(plan)).unwrap_or(0);
            Worker::new(plan.clone(), cache, process)
        });
        let sides = caches.iter().map(|(side, _)| SideMetadata::new(*side));
        Self {
            config,
            node_count: settings.nodes.len(),
            workers: workers.collect(),
            sides: sides.collect(),
            free: Free::default(),
            generator: None,
            jitter: ChaCha8Rng::seed_from_u64(settings.seed ^ STREAM_JITTER),
            setup: setup::Setup::default(),
            control: Control::default(),
            final_phases: FinalPhases::default(),
            batches_recorded: BTreeMap::new(),
            follower_reads: FollowerReads::default(),
            is_external: false,
            hurries_when_stopped: false,
            companion: None,
            embedding: None,
        }
    }

    fn worker_reply(&mut self, worker: usize, result: Reply, cx: &mut Cx) {
        match std::mem::replace(&mut self.workers[worker].state, WorkerState::Paused) {
            WorkerState::Sending(op) => self.send_reply(worker, op, result, cx),
            WorkerState::Polling(op) => self.poll_reply(worker, op, result, cx),
            WorkerState::AwaitingProducerId => self.producer_id_reply(worker, result, cx),
            other => self.workers[worker].state = other,
        }
    }

    fn worker_timer(&mut self, worker: usize, cx: &mut Cx) {
        match std::mem::replace(&mut self.workers[worker].state, WorkerState::Paused) {
            WorkerState::BeforeRetry(op) => self.attempt(worker, op, cx),
            WorkerState::Paused => self.make_free(worker, cx),
            other => self.workers[worker].state = other,
        }
    }

    /// Marks a worker as free, or first requests a producer ID if it needs one.
    fn make_free(&mut self, worker: usize, cx: &mut Cx) {
        let needs_identity = self.config.send.idempotent
            && self.config.send.mode == SendMode::Direct
            && self.workers[worker].plan.role == Role::Producer
            && self.workers[worker].identity.is_none();
        if needs_identity && cx.phase().runs_clients() {
            return self.request_producer_id(worker, cx);
        }
        self.workers[worker].state = WorkerState::Free;
        let role = self.workers[worker].plan.role;
        self.free.for_role(role).push(worker);
    }

    fn generate(&mut self, cx: &mut Cx) {
        if cx.cluster.is_idle || self.is_paused() {
            return;
        }
        while let Some(generator) = &mut self.generator {
            let context = Context {
                now_ns: cx.now_ns,
                free_producers: &self.free.producers,
                free_consumers: &self.free.consumers,
            };
            match generator.next(&context) {
                Next::Op { client, action } => self.start(client, action, cx),
                Next::Pending { until_ns } => {
                    return cx.timers.set(TimerKind::Generate, until_ns);
                }
                Next::Busy => return,
            }
        }
    }

    fn start(&mut self, worker: usize, action: Action, cx: &mut Cx) {
        // Limit the workers per partition only during a fault. At other times no partition blocks
        // its workers, and a throughput measurement needs all of them.
        let may_hang = self.config.behavior.is_like_java && cx.stats.active_faults > 0;
        if may_hang && self.is_saturated(worker, action.partition()) {
            return;
        }
        let role = self.workers[worker].plan.role;
        let free = self.free.for_role(role);
        if let Some(position) = free.iter().position(|w| *w == worker) {
            free.swap_remove(position);
        }
        match action {
            Action::Send { partition, value } => self.start_send(worker, partition, value, cx),
            Action::Poll { partition, from } => self.start_poll(worker, partition, from, cx),
        }
    }

    /// Returns whether `partition` already occupies its share of the workers on the side of
    /// `worker`.
    ///
    /// Together, those workers model one Java client. A Java client buffers the records of a
    /// partition that does not respond and continues with the others, so one partition must not
    /// block every worker.
    fn is_saturated(&self, worker: usize, partition: i32) -> bool {
        let own = &self.workers[worker];
        // A library has its own buffers, and a test may want to fill them.
        if own.plan.role == Role::Producer && self.config.send.mode != SendMode::Direct {
            return false;
        }
        let peers = self.workers.iter().filter(|other| other.side == own.side);
        let share = peers.clone().count().div_ceil(self.partitions().max(1));
        let busy = peers.filter(|peer| peer.open_partition() == Some(partition));
        busy.count() >= share
    }

    /// Starts the clients; the run's time limit counts from here.
    fn start_clients(&mut self, cx: &mut Cx) {
        let settings = LogSettings {
            partitions: self.config.topic.partitions,
            clients: self.workers.len(),
            rate: cx.settings.rate,
            reads_any_replica: !self.config.behavior.is_like_java,
        };
        let seed = cx.settings.seed ^ STREAM_WORKLOAD;
        let first_value = self
            .embedding
            .as_ref()
            .map_or(1, |embedding| embedding.first_value);
        let generator = LogGenerator::new(seed, settings, cx.now_ns);
        self.generator = Some(generator.starting_at(first_value));
        for worker in 0..self.workers.len() {
            self.make_free(worker, cx);
        }
    }

    /// Gives the cluster its time to recover, from now on.
    pub(crate) fn start_settle_limit(&mut self, cx: &mut Cx) {
        self.start_limit(&[Stall::Cluster], cx);
    }

    /// Starts what is left of the settle limit for the recovery of `kinds`.
    fn start_limit(&mut self, kinds: &[Stall], cx: &mut Cx) {
        let limit_ms = cx
            .cluster
            .remaining_limit_ms(kinds, cx.settings.settle_limit_ms);
        let deadline = cx.now_ns + limit_ms * MS;
        self.final_phases.deadline_ns = deadline;
        cx.timers.set(TimerKind::Phase, deadline);
    }

    /// Returns a partition's name in the history.
    fn key(&self, partition: i32) -> String {
        key(&self.config.topic.name, partition)
    }

    fn stop_clients(&mut self, cx: &mut Cx) {
        self.generator = None;
        for worker in 0..self.workers.len() {
            match std::mem::replace(&mut self.workers[worker].state, WorkerState::Paused) {
                WorkerState::BeforeRetry(op) => self.give_up_retry(worker, &op, cx),
                other => self.workers[worker].state = other,
            }
        }
        self.start_limit(&[Stall::Cluster, Stall::Producer], cx);
        // The session advances at most one phase per event. Idle clients cause no events, so set a
        // timer to cause one.
        cx.timers.set(TimerKind::Generate, cx.now_ns);
    }
}
