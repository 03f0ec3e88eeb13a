//! The state and actions that a session offers to its workload.

use std::marker::PhantomData;

use plimsoll_checkers::history::events::{Phase, PhaseStart};
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_nemesis::schedule::script::ClientsAction;

use super::client_control::ClientControl;
use super::cluster::ObservedCluster;
use super::config::SessionSettings;
use super::messages::{ClientId, Command, StepResult};
use super::node::NodeIndex;
use super::stats::Stats;
use super::timers::{TimerKind, Timers};

/// A workload's view of the run. `R` is its request type.
pub struct Context<R> {
    /// The run's settings.
    pub settings: SessionSettings,
    /// Nanoseconds since the start of the run.
    pub now_ns: u64,
    /// Pending timers.
    pub timers: Timers,
    /// The last observed state of the nodes.
    pub cluster: ObservedCluster,
    /// Counts for the progress line and for scenario steps. The workload counts its operations.
    pub stats: Stats,
    /// Whether the run has been told to end early, as by Ctrl-C.
    pub is_stopping: bool,
    pub(super) commands: Vec<Command>,
    /// The result of an `Event::Step`, during the event that completes it.
    pub(crate) step_result: Option<StepResult>,
    phase: Phase,
    next_process: u64,
    request: PhantomData<R>,
}

impl<R: Send + 'static> Context<R> {
    pub(super) fn new(settings: SessionSettings) -> Self {
        Self {
            now_ns: 0,
            timers: Timers::default(),
            cluster: ObservedCluster::new(
                &settings.topic,
                settings.partitions,
                settings.nodes.clone(),
            ),
            stats: Stats::default(),
            is_stopping: false,
            commands: Vec::new(),
            step_result: None,
            phase: Phase::Setup,
            next_process: settings.clients.len() as u64,
            request: PhantomData,
            settings,
        }
    }

    /// Returns the current phase.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Sends a request. The workload receives exactly one result for it.
    pub fn send(&mut self, client: ClientId, node: NodeIndex, request: R, timeout_ms: u64) {
        self.commands.push(Command::Send {
            client,
            node,
            request: Box::new(request),
            timeout_ms,
        });
    }

    /// Asks the transport to start or close its client library. The result arrives as that of `client`.
    pub fn control_library(&mut self, client: ClientId, action: ClientsAction) {
        self.commands.push(Command::Send {
            client,
            node: 0,
            request: Box::new(action),
            timeout_ms: 0,
        });
    }

    /// Reports what the workload has done for a step, which then continues at once.
    pub fn confirm(&mut self, update: impl FnOnce(&mut ClientControl)) {
        let before = self.cluster.control;
        update(&mut self.cluster.control);
        if self.cluster.control != before {
            self.timers.set(TimerKind::Fault, self.now_ns);
        }
    }

    /// Appends an entry to the history.
    pub fn record(&mut self, op: Op) {
        self.commands.push(Command::Record(Box::new(op)));
    }

    /// Starts the instances that the cluster has prepared. Call it at most once.
    pub fn start_instances(&mut self) {
        self.commands.push(Command::StartInstances);
    }

    /// Returns an unused process number. Each client starts with its id as its process number.
    pub fn new_process(&mut self) -> u64 {
        self.next_process += 1;
        self.next_process - 1
    }

    /// Records that the cluster has settled and the final read begins.
    pub fn begin_final_read(&mut self) {
        self.enter(Phase::FinalRead);
    }

    /// Ends the run, after which its history is checked.
    pub fn finish(&mut self) {
        self.enter(Phase::Done);
        self.commands.push(Command::Finished);
    }

    /// Ends the run as a harness failure. The error includes the end of `node`'s log.
    pub fn fail(&mut self, reason: String, node: Option<NodeIndex>) {
        self.commands.push(Command::Fail { reason, node });
    }

    pub(super) fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        self.record(PhaseStart { name: phase }.to_op());
    }
}
