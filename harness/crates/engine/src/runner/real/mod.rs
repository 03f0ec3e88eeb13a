//! Runs a session with real sockets, processes and time.
//!
//! The runner makes no test decisions. It executes the session's commands and delivers events in
//! the order in which it observed them.

mod client_thread;
mod clock;
mod connection;
mod injector;
mod monitor;
mod pool;
mod roles;
pub mod stop;
mod transport;

use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use plimsoll_checkers::history::events::{Disagreement, NodePoll, ReplicaValues};
use plimsoll_checkers::history::{Observation, Op, Process};
use plimsoll_nemesis::inject::Nemesis;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

pub use self::clock::HistoryClock;
use self::injector::Injector;
pub use self::monitor::{Monitor, Probe, Probed, watch};
pub use self::pool::ClientPool;
pub use self::roles::role_monitor;
use self::stop::{Stop, StopSignals};
pub use self::transport::{
    ClientNetwork, LocalFuture, Message, Messages, Poll, Transport, spawn_supervised,
};
use super::{HarnessError, LiveChecker, RunOutcome};
use crate::journal::Recorder;
use crate::session::{Command, Driver, Event, NodeIndex, Phase};
use crate::system::{Instances, NodeSet};

const WATCH_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum events per wakeup. Batching saves wakeups, and the limit keeps timers from starving.
const BATCH: usize = 128;

/// An observer of a run's progress.
pub trait Watcher {
    /// Receives the session's state about every 100 ms. It must not block.
    fn watch(&mut self, session: &dyn Driver, elapsed: Duration);
}

/// The inputs of [`run`].
pub struct Run<'a> {
    /// The session to execute.
    pub session: Box<dyn Driver>,
    /// The nodes, which must already be started.
    pub nodes: &'a NodeSet,
    /// Injects and heals faults.
    pub nemesis: Box<dyn Nemesis>,
    /// Delivers the requests.
    pub transport: Box<dyn Transport>,
    /// Polls the nodes.
    pub monitor: Monitor,
    /// Observations that the session has no use for. They are recorded as they arrive.
    pub observations: Option<&'a Receiver<Op>>,
    /// The namespaces of the clients.
    pub network: ClientNetwork,
    /// Writes the history.
    pub recorder: Recorder,
    /// If set, stops the run at its first violation.
    pub live: Option<LiveChecker>,
    /// The origin of the history's timestamps.
    pub start: Instant,
    /// When the run is stopped, if it still injects faults.
    pub stop_time: Option<Instant>,
    /// Displays progress.
    pub watcher: &'a mut dyn Watcher,
}

/// Runs a session to completion on this thread.
///
/// # Errors
/// If the runtime, transport, signal handlers or nemesis thread cannot be started. Later failures
/// are returned in [`RunOutcome::failure`].
pub fn run(run: Run<'_>) -> Result<RunOutcome, HarnessError> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|e| HarnessError(format!("cannot start the async runtime: {e}")))?;
    // Unfinished tasks are dropped with the set, and a library may spawn a task in `Drop`.
    let _context = runtime.enter();
    tokio::task::LocalSet::new().block_on(&runtime, run_async(run))
}

async fn run_async(mut run: Run<'_>) -> Result<RunOutcome, HarnessError> {
    let (sender, receiver) = unbounded_channel();
    run.nodes.instances().report_to(&sender);
    let clock = HistoryClock { start: run.start };
    run.transport
        .start(&run.network, &sender, clock)
        .await
        .map_err(HarnessError)?;
    let stop = StopSignals::new()
        .map_err(|e| HarnessError(format!("cannot install signal handlers: {e}")))?;
    let injector = Injector::start(run.nemesis, run.nodes.clone(), sender.clone())
        .map_err(|e| HarnessError(format!("cannot start the nemesis thread: {e}")))?;
    (run.monitor)(&sender);
    let mut runner = Runner {
        session: run.session,
        recorder: run.recorder,
        live: run.live,
        violation: None,
        transport: run.transport,
        injector,
        instances: run.nodes.instances().clone(),
        clock,
        stop_time: run.stop_time,
        wake_ns: Some(0),
        stopped: false,
        end: None,
        suspect_node: None,
    };
    runner
        .run_loop(receiver, stop, run.nodes, run.observations, run.watcher)
        .await;
    let aborted = matches!(runner.end, Some(Termination::Aborted));
    // After an abort, do not wait for fault verification on nodes that are about to be killed.
    if !aborted || run.nodes.is_attached() {
        runner.injector.stop();
    }
    let failure = match runner.end.take() {
        Some(Termination::Failed(reason)) => {
            runner.abandon(&reason);
            let log = runner
                .suspect_node
                .and_then(|node| run.nodes.log_tail(node));
            Some(HarnessError(match log {
                Some(log) => format!("{reason}; {log}"),
                None => reason,
            }))
        }
        _ => None,
    };
    if !aborted {
        runner.transport.stop().await;
    }
    Ok(RunOutcome {
        session: runner.session,
        recorder: runner.recorder,
        stopped: runner.stopped,
        aborted,
        violation: runner.violation,
        failure,
    })
}

/// The reason that the event loop ends.
enum Termination {
    Complete,
    /// The harness failed with this message.
    Failed(String),
    /// The user sent a second signal.
    Aborted,
}

struct Runner {
    session: Box<dyn Driver>,
    recorder: Recorder,
    live: Option<LiveChecker>,
    violation: Option<String>,
    transport: Box<dyn Transport>,
    injector: Injector,
    instances: Instances,
    clock: HistoryClock,
    stop_time: Option<Instant>,
    wake_ns: Option<u64>,
    stopped: bool,
    end: Option<Termination>,
    /// The node whose log may explain the failure.
    suspect_node: Option<NodeIndex>,
}

impl Runner {
    async fn run_loop(
        &mut self,
        mut receiver: UnboundedReceiver<Message>,
        mut stop: StopSignals,
        nodes: &NodeSet,
        observations: Option<&Receiver<Op>>,
        watcher: &mut dyn Watcher,
    ) {
        let mut batch = Vec::with_capacity(BATCH);
        let mut watch = tokio::time::interval(WATCH_INTERVAL);
        while self.end.is_none() {
            let wake =
                self.clock.start + Duration::from_nanos(self.wake_ns.unwrap_or(u64::MAX / 4));
            tokio::select! {
                biased;
                stop = stop.next() => match stop {
                    Stop::Graceful => {
                        stop::announce();
                        self.stop();
                    }
                    Stop::Abort => self.end = Some(Termination::Aborted),
                },
                _ = watch.tick() => {
                    for op in observations.into_iter().flat_map(Receiver::try_iter) {
                        self.record(op, self.clock.time_ns(Instant::now()));
                    }
                    self.stop_at_violation();
                    self.stop_in_time();
                    self.watch(nodes, watcher);
                }
                () = tokio::time::sleep_until(wake.into()), if self.wake_ns.is_some() => {
                    self.wake_ns = None;
                    self.step(Event::Timer);
                }
                _ = receiver.recv_many(&mut batch, BATCH) => {
                    for message in batch.drain(..) {
                        if let Message::Poll(Poll { node, report: Some(_), .. }) = &message {
                            nodes.responded(*node);
                        }
                        self.handle(message);
                    }
                }
            }
        }
    }

    fn handle(&mut self, message: Message) {
        match message {
            Message::Failed(reason) => self.fail(reason),
            Message::Event(_) | Message::Poll(_) if self.end.is_some() => {}
            Message::Event(event) => self.step(event),
            Message::Poll(poll) => {
                let now = Instant::now();
                self.step_at(now, poll.into_event(now));
            }
        }
    }

    fn fail(&mut self, reason: String) {
        if !matches!(self.end, Some(Termination::Failed(_))) {
            self.end = Some(Termination::Failed(reason));
        }
    }

    fn stop(&mut self) {
        self.stopped = true;
        self.step(Event::Stop);
    }

    fn stop_at_violation(&mut self) {
        if self.violation.is_some() && !self.stopped && self.end.is_none() {
            self.stop();
        }
    }

    /// Stops the run if its stop time has passed. A run that has reached the heal phase is already
    /// ending, so it is not stopped and still counts as complete.
    fn stop_in_time(&mut self) {
        let is_due = self.stop_time.is_some_and(|time| Instant::now() >= time);
        if is_due && !self.stopped && self.session.phase() < Phase::Heal {
            self.stop();
        }
    }

    fn watch(&mut self, nodes: &NodeSet, watcher: &mut dyn Watcher) {
        nodes.trim_log_files();
        if let Some(unexpected_exit) = nodes.unexpected_exit() {
            self.fail(unexpected_exit);
        }
        for exit in nodes.take_exits() {
            self.handle(Message::Event(Event::NodeExit(exit)));
        }
        if let Some(reason) = self.recorder.failure() {
            self.fail(format!("the journal cannot be written: {reason}"));
        }
        watcher.watch(self.session.as_ref(), self.clock.start.elapsed());
    }

    fn abandon(&mut self, reason: &str) {
        let now_ns = self.clock.time_ns(Instant::now());
        let mut commands = Vec::new();
        self.session.abandon(now_ns, reason, &mut commands);
        for command in commands {
            if let Command::Record(op) = command {
                self.record(*op, now_ns);
            }
        }
    }

    fn step(&mut self, event: Event) {
        self.step_at(Instant::now(), event);
    }

    /// Passes `event` to the session and executes the resulting commands.
    ///
    /// Every entry that this records has the time `now`. If the clock were read again, a pause of
    /// this thread would make a poll seem to have begun after an acknowledgment that it preceded.
    fn step_at(&mut self, now: Instant, event: Event) {
        let now_ns = self.clock.time_ns(now);
        let mut commands = Vec::new();
        self.session.step(now_ns, event, &mut commands);
        for command in commands {
            self.execute(command, now_ns);
        }
        self.injector.flush();
        self.stop_at_violation();
    }

    fn record(&mut self, mut op: Op, now_ns: u64) {
        self.recorder.record(&mut op, now_ns);
        log_op(&op);
        if let Some(live) = &mut self.live {
            self.violation = live.observe(&op).or(self.violation.take());
        }
    }

    fn execute(&mut self, command: Command, now_ns: u64) {
        match command {
            Command::Send {
                client,
                node,
                request,
                timeout_ms,
            } => {
                self.transport
                    .send(client, node, request, Duration::from_millis(timeout_ms));
            }
            Command::Inject { planned, view } => self.injector.inject(planned, *view),
            Command::Heal { id } => self.injector.heal(id),
            Command::StartInstances => {
                if let Err(error) = self.instances.start_attached() {
                    self.fail(format!("cannot start the instances: {error}"));
                }
            }
            Command::Record(op) => self.record(*op, now_ns),
            Command::WakeAt(at) => self.wake_ns = Some(at),
            Command::Fail { reason, node } => {
                self.fail(reason);
                self.suspect_node = node;
            }
            Command::Finished => self.end = self.end.take().or(Some(Termination::Complete)),
        }
    }
}

fn log_op(op: &Op) {
    if op.process != Process::Nemesis {
        tracing::trace!(?op);
    } else if NodePoll::is(op) || ReplicaValues::is(op) || Disagreement::is(op) {
        tracing::debug!("{} {}", op.f, op.value.to_json());
    } else {
        tracing::info!("{} {}", op.f, op.value.to_json());
    }
}
