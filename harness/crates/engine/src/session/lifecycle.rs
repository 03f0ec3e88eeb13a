//! Moves a workload through the phases of a run. Every run heals its faults before it ends.

use plimsoll_checkers::Checker;
use plimsoll_checkers::history::events::{HarnessFailed, NodeStart, Phase, Stopped};
use plimsoll_checkers::history::{Header, Observation};
use plimsoll_nemesis::schedule::script::starts_clients;
use plimsoll_nemesis::schedule::{Script, StepSource};

use super::active_faults::FaultContext;
use super::client_control::ClientStage;
use super::config::{SessionSettings, UNTIL_STOPPED_MS};
use super::context::Context;
use super::driver::Driver;
use super::faults::Faults;
use super::messages::{Command, Event};
use super::placement::Side;
use super::stats::Stats;
use super::timers::TimerKind;
use super::topics::TopicTracker;
use super::workload::Workload;
use super::{MS, Out, record};

/// Warm-up ends at the first acknowledged write, or after this long.
const WARM_UP_LIMIT_NS: u64 = 1000 * MS;

/// One run of the workload `W` under the faults of a script.
pub struct Session<W: Workload> {
    workload: W,
    cx: Context<W::Request>,
    faults: Faults,
    topics: TopicTracker,
    /// Set by the first event, because starting the client libraries may have taken a long time.
    setup_deadline_ns: Option<u64>,
    clients_started_ns: u64,
}

impl<W: Workload> Session<W> {
    /// Creates a session, which starts at its first event.
    pub fn new(workload: W, settings: SessionSettings, script: Script) -> Self {
        let mut cx = Context::new(settings);
        if matches!(&script.source, StepSource::Listed(steps) if starts_clients(steps)) {
            cx.cluster.control.stage = ClientStage::Absent;
        }
        Self {
            workload,
            cx,
            faults: Faults::new(script),
            topics: TopicTracker::default(),
            setup_deadline_ns: None,
            clients_started_ns: 0,
        }
    }

    fn with_faults(&mut self, action: impl FnOnce(&mut Faults, &mut FaultContext<'_>, Out<'_>)) {
        let cx = &mut self.cx;
        let mut context = FaultContext {
            now_ns: cx.now_ns,
            timers: &mut cx.timers,
            cluster: &mut cx.cluster,
            stats: &mut cx.stats,
            workload: self.workload.steps(),
        };
        action(&mut self.faults, &mut context, &mut cx.commands);
    }

    fn handle(&mut self, event: Event) {
        let cx = &mut self.cx;
        match event {
            Event::Reply { client, result } => match result.map(|payload| payload.downcast()) {
                Ok(Ok(response)) => self.workload.on_response(client, Ok(*response), cx),
                Ok(Err(_)) => cx.fail(
                    "the client's response type does not match the workload".to_owned(),
                    None,
                ),
                Err(error) => self.workload.on_response(client, Err(error), cx),
            },
            Event::Fault { id, step } => {
                self.with_faults(|faults, context, out| faults.on_change(id, step, context, out))
            }
            Event::Node { node, report } => {
                if let Some(op) = cx.cluster.observe(node, report, cx.now_ns) {
                    cx.record(op);
                }
                self.with_faults(Faults::record_recovered);
                self.with_faults(Faults::record_offline_dirs);
                self.workload.on_observation(&mut self.cx);
            }
            Event::Topics { node, report } => {
                for change in self.topics.observe(node, report, cx.now_ns) {
                    cx.record(change.to_op());
                }
            }
            Event::Member(event) => {
                if event.node == cx.settings.nodes.len() {
                    cx.settings.nodes.push(event.info.clone());
                }
                cx.cluster.observe_member(&event);
                cx.record(event.to_op());
            }
            Event::NodeExit(exit) => {
                self.with_faults(|faults, context, out| faults.node_exited(&exit, context, out))
            }
            Event::Role { node, result } => cx.cluster.observe_role(node, result),
            Event::Instance(event) => {
                cx.record(event.to_op());
                cx.cluster.group.observe_instance(event, cx.now_ns);
            }
            Event::ProducerFailed(failure) => cx.record(failure.to_op()),
            Event::Step(step) => {
                self.with_faults(|faults, context, out| faults.submit(*step, context, out))
            }
            Event::Timer => cx.timers.on_wakeup(),
            Event::Stop if cx.is_stopping => {}
            Event::Stop => {
                cx.is_stopping = true;
                // Without a time limit, this is the planned end.
                if cx.settings.time_limit_ms != UNTIL_STOPPED_MS {
                    cx.record(Stopped {}.to_op());
                }
            }
        }
    }

    fn fire_timers(&mut self) {
        while let Some(timer) = self.cx.timers.pop_due(self.cx.now_ns) {
            match timer {
                TimerKind::Generate | TimerKind::Phase => {}
                TimerKind::Fault => self.with_faults(Faults::advance_script),
                TimerKind::Heal(id) => {
                    self.faults
                        .expire(id, self.cx.now_ns, &mut self.cx.commands)
                }
                TimerKind::Client(client) => self.workload.on_timer(client, &mut self.cx),
            }
        }
    }

    /// Enters the next phase if the current one is over.
    fn advance_phase(&mut self) {
        let now_ns = self.cx.now_ns;
        let end_ns = self.clients_started_ns + self.cx.settings.time_limit_ms * MS;
        let is_warm =
            self.cx.stats.acked > 0 || now_ns >= self.clients_started_ns + WARM_UP_LIMIT_NS;
        match self.cx.phase() {
            Phase::Setup => return self.advance_setup(),
            Phase::WarmUp if is_warm || self.cx.is_stopping => {
                self.cx.enter(Phase::Faults);
                self.cx.timers.set(TimerKind::Phase, end_ns);
            }
            Phase::Faults
                if now_ns >= end_ns || self.cx.is_stopping || self.faults.is_finished() =>
            {
                self.cx.enter(Phase::Heal);
                self.with_faults(Faults::heal_all);
            }
            Phase::Heal if self.workload.is_idle() && self.faults.all_healed() => {
                self.cx.enter(Phase::Settle)
            }
            _ => return,
        }
        self.workload.on_phase(&mut self.cx);
    }

    fn advance_setup(&mut self) {
        if self.cx.is_stopping {
            return self.cx.finish();
        }
        let Some(deadline_ns) = self.setup_deadline_ns else {
            return self.begin_setup();
        };
        if self.workload.is_ready(&self.cx) {
            self.start_clients();
        } else if self.cx.now_ns > deadline_ns {
            let (reason, node) = self.workload.setup_error(&self.cx);
            self.cx.fail(reason, node);
        }
    }

    fn begin_setup(&mut self) {
        let cx = &mut self.cx;
        cx.enter(Phase::Setup);
        for node in cx.settings.nodes.iter().filter(|node| !node.is_spare) {
            let start = NodeStart {
                node: node.name.clone(),
                incarnation: 1,
            };
            cx.commands.push(record::command(&start));
        }
        let deadline_ns = cx.now_ns + cx.settings.setup_limit_ms * MS;
        self.setup_deadline_ns = Some(deadline_ns);
        cx.timers.set(TimerKind::Phase, deadline_ns + MS);
        self.workload.on_phase(cx);
    }

    fn start_clients(&mut self) {
        self.clients_started_ns = self.cx.now_ns;
        self.cx.enter(Phase::WarmUp);
        self.with_faults(|faults, context, _| faults.start(context));
        self.workload.on_phase(&mut self.cx);
        self.cx
            .timers
            .set(TimerKind::Phase, self.cx.now_ns + WARM_UP_LIMIT_NS);
    }
}

impl<W: Workload> Driver for Session<W> {
    fn step(&mut self, now_ns: u64, event: Event, out: Out<'_>) {
        self.cx.now_ns = now_ns;
        self.cx.cluster.group.now_ns = now_ns;
        self.handle(event);
        self.fire_timers();
        self.advance_phase();
        self.cx.step_result = self.faults.take_step_result();
        self.workload.advance(&mut self.cx);
        out.append(&mut self.cx.commands);
        out.extend(self.cx.timers.next_wakeup().map(Command::WakeAt));
    }

    fn abandon(&mut self, now_ns: u64, reason: &str, out: Out<'_>) {
        self.cx.now_ns = now_ns;
        let error = "the harness failed before the response arrived";
        self.workload.abandon(error, &mut self.cx);
        out.append(&mut self.cx.commands);
        let reason = reason.to_owned();
        out.push(record::command(&HarnessFailed { reason }));
    }

    fn phase(&self) -> Phase {
        self.cx.phase()
    }

    fn stats(&self) -> &Stats {
        &self.cx.stats
    }

    fn client_sides(&self) -> Vec<Side> {
        self.workload.client_sides(&self.cx.settings)
    }

    fn describe(&self, header: &mut Header) {
        self.workload.describe(header);
    }

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        self.workload.checkers()
    }
}
