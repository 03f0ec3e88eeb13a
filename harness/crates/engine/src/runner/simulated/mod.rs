//! Runs a session against simulated nodes, disks and network, on one thread in virtual time. The
//! run is fully determined by its seed.

mod clients;
mod election;
mod machine_faults;
mod nemesis;
mod pending_faults;
mod reports;
mod trigger_detector;
mod view;

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::core::io;
use plimsoll_broker::server::STOP_TIME_MAX;
use plimsoll_broker::simulation::{Cluster, Side, SimEvent};
use plimsoll_checkers::history::Op;
use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::schedule::PlannedFault;

use self::clients::Clients;
pub use self::clients::Codec;
use self::nemesis::Nemesis;
use self::pending_faults::{MAX_WAIT_NS, PendingFaults};
use super::{HarnessError, LiveChecker};
use crate::journal::Recorder;
use crate::session::{ClientId, Command, Driver, Event, FaultStep, NodeIndex};

const MS: u64 = 1_000_000;
const POLL_INTERVAL_NS: u64 = 100 * MS;
/// How long a poll of a paused node takes to time out.
const POLL_TIMEOUT_NS: u64 = 400 * MS;

/// A destination for recorded operations.
pub trait Journal {
    /// Sets the index and time of `op` and appends it to the history.
    fn record(&mut self, op: &mut Op, now_ns: u64);
}

impl Journal for Recorder {
    fn record(&mut self, op: &mut Op, now_ns: u64) {
        Recorder::record(self, op, now_ns);
    }
}

impl Journal for Vec<Op> {
    fn record(&mut self, op: &mut Op, now_ns: u64) {
        op.index = self.len() as u64;
        op.time = now_ns;
        self.push(op.clone());
    }
}

/// Sees what the monitor cannot: every state of the simulated nodes and their disks.
pub trait Inspector {
    /// Called after `node` has handled an event.
    fn after_step(&mut self, cluster: &Cluster, node: NodeId);
}

/// The inputs of [`run`].
pub struct Run<'a> {
    /// The session to execute.
    pub session: Box<dyn Driver>,
    /// The simulated cluster, with its nodes not yet started.
    pub cluster: Cluster,
    /// The machines in the session's order. One that the cluster lacks has only clients.
    pub nodes: Vec<(String, NodeId)>,
    /// Translates the workload's requests and responses.
    pub codec: Box<dyn Codec>,
    /// The network location of each client, by client id.
    pub sides: Vec<Side>,
    /// Whether clients are pinned to nodes, so that network partitions affect them.
    pub pinned_clients: bool,
    /// Receives the history.
    pub journal: &'a mut dyn Journal,
    /// If set, stops the run at its first violation.
    pub live: Option<LiveChecker>,
    /// Once this is set, the run aborts with a failure.
    pub dropped: &'a AtomicBool,
    /// Once this is set, the run heals its faults and does the final read.
    pub stop: Option<&'a AtomicBool>,
    /// If set, sees the true state of the cluster after each step.
    pub inspector: Option<&'a mut dyn Inspector>,
}

/// The final state of a simulated run.
pub struct RunOutcome {
    /// The finished session.
    pub session: Box<dyn Driver>,
    /// The violation that stopped the run, if any.
    pub violation: Option<String>,
    /// The harness failure that ended the run, if any.
    pub failure: Option<HarnessError>,

    /// The cluster, including its disks.
    pub cluster: Cluster,
}

/// The action to take when a simulator timer fires.
#[derive(Clone, Copy, Debug)]
enum Timer {
    Wake {
        at: u64,
    },
    Poll(NodeIndex),
    PollTimeout(NodeIndex),
    RequestTimeout {
        client: ClientId,
        number: u64,
    },
    /// Injects a fault after its trigger has fired or timed out.
    InjectPending {
        fault: u64,
        triggered: bool,
    },
    /// Stops the nodes whose controlled shutdown has not completed, as a real broker stops itself.
    ShutdownTimeout {
        fault: u64,
    },
}

struct Runner<'a> {
    session: Box<dyn Driver>,
    cluster: Cluster,
    nodes: Vec<(String, NodeId)>,
    clients: Clients,
    nemesis: Nemesis,
    pending_faults: PendingFaults,
    journal: &'a mut dyn Journal,
    live: Option<LiveChecker>,
    dropped: &'a AtomicBool,
    stop: Option<&'a AtomicBool>,
    inspector: Option<&'a mut dyn Inspector>,
    violation: Option<String>,
    timers: BTreeMap<u64, Timer>,
    next_timer: u64,
    wake_ns: Option<u64>,
    /// Events not yet delivered to the session.
    events: VecDeque<Event>,
    end: Option<Result<(), HarnessError>>,
}

/// Runs a session to completion.
pub fn run(run: Run<'_>) -> RunOutcome {
    let ids: BTreeMap<String, NodeId> = run.nodes.iter().cloned().collect();
    let mut runner = Runner {
        session: run.session,
        cluster: run.cluster,
        clients: Clients::new(run.codec, run.sides),
        nemesis: Nemesis::new(ids, run.pinned_clients),
        pending_faults: PendingFaults::default(),
        nodes: run.nodes,
        journal: run.journal,
        live: run.live,
        dropped: run.dropped,
        stop: run.stop,
        inspector: run.inspector,
        violation: None,
        timers: BTreeMap::new(),
        next_timer: 0,
        wake_ns: None,
        events: VecDeque::from([Event::Timer]),
        end: None,
    };
    for node in 0..runner.nodes.len() {
        let (_, id) = runner.nodes[node];
        runner.cluster.start(id);
        runner.set_timer(POLL_INTERVAL_NS, Timer::Poll(node));
    }
    runner.run_loop();
    RunOutcome {
        session: runner.session,
        violation: runner.violation,
        failure: runner.end.and_then(Result::err),

        cluster: runner.cluster,
    }
}

impl Runner<'_> {
    fn run_loop(&mut self) {
        while self.end.is_none() {
            if let Some(event) = self.events.pop_front() {
                self.step(event);
                continue;
            }
            if self.dropped.load(Ordering::Relaxed) {
                return self.fail("the simulation was canceled".to_owned());
            }
            let stop = self.stop.take_if(|stop| stop.load(Ordering::Relaxed));
            self.events.extend(stop.map(|_| Event::Stop));
            match self.cluster.advance(u64::MAX) {
                Some(event) => self.handle(event),
                None => self.fail("the simulation stalled with no pending events".to_owned()),
            }
        }
    }

    fn fail(&mut self, reason: String) {
        self.end.get_or_insert(Err(HarnessError(reason)));
    }

    fn handle(&mut self, event: SimEvent) {
        match event {
            SimEvent::Node(node) => {
                self.handle_node_events();
                for (fault, after_ms) in self.pending_faults.after_step(&self.cluster, node) {
                    let triggered = true;
                    let inject_pending = Timer::InjectPending { fault, triggered };
                    self.set_timer(after_ms * MS, inject_pending);
                }
                if let Some(inspector) = &mut self.inspector {
                    inspector.after_step(&self.cluster, node);
                }
            }
            SimEvent::Client(event) => {
                let elected = self.nemesis.finish_election(&event);
                let reply = elected.or_else(|| self.clients.receive(&mut self.cluster, event));
                self.events.extend(reply);
            }
            SimEvent::Timer(number) => {
                if let Some(timer) = self.timers.remove(&number) {
                    self.on_timer(timer);
                }
            }
            SimEvent::Internal => {}
        }
    }

    /// Handles the fatal errors and completed shutdowns that nodes have reported.
    fn handle_node_events(&mut self) {
        for (node, event) in self.cluster.take_events() {
            match event {
                io::Event::Fatal(message) if !self.nemesis.explains_exit(node) => {
                    self.fail(format!("node {node} exited: {message}"))
                }
                io::Event::Fatal(_) | io::Event::MayStop => self.finish_shutdown(node),
                io::Event::Info(_) | io::Event::Warning(_) => {}
            }
        }
    }

    fn finish_shutdown(&mut self, node: NodeId) {
        let done = self.nemesis.finish_shutdown(&mut self.cluster, node);
        let event = done.map(|(id, step)| Event::Fault { id, step });
        self.events.extend(event);
    }

    fn on_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Wake { at } if self.wake_ns == Some(at) => {
                self.wake_ns = None;
                self.events.push_back(Event::Timer);
            }
            Timer::Wake { .. } => {}
            Timer::Poll(node) => self.poll(node),
            Timer::PollTimeout(node) => {
                self.events.push_back(Event::Node { node, report: None });
                self.set_timer(POLL_INTERVAL_NS, Timer::Poll(node));
            }
            Timer::RequestTimeout { client, number } => {
                let reply = self.clients.time_out(&mut self.cluster, client, number);
                self.events.extend(reply);
            }
            Timer::InjectPending { fault, triggered } => self.inject_pending(fault, triggered),
            Timer::ShutdownTimeout { fault } => {
                for node in self.nemesis.stopping_nodes(fault) {
                    self.finish_shutdown(node);
                }
            }
        }
    }

    /// Reads a node's replica state, as the real runner does through the admin port.
    fn poll(&mut self, node: NodeIndex) {
        let (_, id) = self.nodes[node];
        if self.cluster.is_paused(id) {
            return self.set_timer(POLL_TIMEOUT_NS, Timer::PollTimeout(node));
        }
        let states = self.cluster.node(id).map(|node| node.replica_states());
        let report = states.map(reports::report);
        self.events.push_back(Event::Node { node, report });
        self.set_timer(POLL_INTERVAL_NS, Timer::Poll(node));
    }

    fn set_timer(&mut self, after_ns: u64, timer: Timer) {
        self.next_timer += 1;
        self.timers.insert(self.next_timer, timer);
        let at = self.cluster.now_ns().saturating_add(after_ns);
        self.cluster.set_timer(at, self.next_timer);
    }

    fn step(&mut self, event: Event) {
        let mut commands = Vec::new();
        self.session
            .step(self.cluster.now_ns(), event, &mut commands);
        let had_violation = self.violation.is_some();
        for command in commands {
            self.execute(command);
        }
        if self.violation.is_some() && !had_violation {
            self.events.push_back(Event::Stop);
        }
    }

    fn execute(&mut self, command: Command) {
        match command {
            Command::Send {
                client,
                node,
                request,
                timeout_ms,
            } => {
                let node = self.nodes.get(node).map_or(-1, |(_, id)| *id);
                let (number, reply) = self.clients.send(&mut self.cluster, client, node, request);
                self.events.extend(reply);
                let timeout = Timer::RequestTimeout { client, number };
                self.set_timer(timeout_ms.saturating_mul(MS), timeout);
            }
            Command::Inject { planned, view } if planned.fault.selector().trigger.is_some() => {
                let inject_pending = Timer::InjectPending {
                    fault: planned.id,
                    triggered: false,
                };
                self.set_timer(MAX_WAIT_NS, inject_pending);
                self.pending_faults.arm(&self.cluster, planned, *view);
            }
            Command::Inject { planned, view } => self.inject(&planned, &view, true),
            Command::Heal { id } => {
                let step = self.nemesis.heal(&mut self.cluster, id);
                self.events.push_back(Event::Fault { id, step });
            }
            Command::StartInstances => self.fail("the simulator has no instances".to_owned()),
            Command::Record(op) => self.record(*op),
            Command::WakeAt(at) => {
                self.wake_ns = Some(at);
                let after = at.saturating_sub(self.cluster.now_ns());
                self.set_timer(after, Timer::Wake { at });
            }
            Command::Fail { reason, .. } => self.fail(reason),
            Command::Finished => {
                self.end.get_or_insert(Ok(()));
            }
        }
    }

    fn inject_pending(&mut self, fault: u64, triggered: bool) {
        let Some((planned, observed)) = self.pending_faults.take(fault, triggered) else {
            return;
        };
        if !self.session.phase().runs_clients() {
            let reason = "the clients stopped before the trigger fired".to_owned();
            let step = FaultStep::Skipped { reason };
            self.events.push_back(Event::Fault { id: fault, step });
            return;
        }
        let view = view::now(&self.cluster, self.nemesis.names(), observed);
        self.inject(&planned, &view, triggered);
    }

    fn inject(&mut self, planned: &PlannedFault, view: &ClusterView, triggered: bool) {
        let id = planned.id;
        let result = self.nemesis.inject(&mut self.cluster, planned, view);
        let mut step = result.unwrap_or_else(|reason| FaultStep::Skipped { reason });
        if !triggered && let FaultStep::Installed(verified) = &mut step {
            verified.proof.push_str("; the trigger timed out");
        }
        if !self.nemesis.stopping_nodes(id).is_empty() {
            let limit_ns = STOP_TIME_MAX.as_nanos() as u64;
            self.set_timer(limit_ns, Timer::ShutdownTimeout { fault: id });
        }
        self.events.push_back(Event::Fault { id, step });
    }

    fn record(&mut self, mut op: Op) {
        self.journal.record(&mut op, self.cluster.now_ns());
        if let Some(live) = &mut self.live {
            self.violation = live.observe(&op).or(self.violation.take());
        }
    }
}
