//! Decides when to inject and heal each fault, and records it in the history.
//!
//! Active faults are healed when the clients stop. A restarted node counts as down until it serves
//! again.

use plimsoll_checkers::history::events::{AfterExit, FaultPhase, NodeExit, NodeStart};
use plimsoll_nemesis::faults::{Fault, FaultKind, OperationKind};
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_nemesis::schedule::{PlannedFault, Schedule, UNTIL_HEALED_MS};

use super::active_faults::{ActiveFault, ActiveFaults, FaultContext, FaultState, Restarting};
use super::cluster::Cluster;
use super::instance_lane::InstanceLane;
use super::messages::{Command, FaultStep, StepResult};
use super::script::ScriptRunner;
use super::timers::TimerKind;
use super::{MS, Out, fault_events, record};

/// How often a delayed fault checks whether it can start.
const RETRY_INTERVAL_NS: u64 = 50 * MS;
/// The longest delay of a fault. A restarted node may never recover.
const MAX_WAIT_NS: u64 = 60_000 * MS;

/// The scheduled and active faults of a session.
#[derive(Debug)]
pub struct Faults {
    schedule: Schedule,
    script: Option<ScriptRunner>,
    upcoming: Option<PlannedFault>,
    lane: Option<InstanceLane>,
    active: ActiveFaults,
    /// When the next fault was first delayed.
    waits_since_ns: Option<u64>,
    acked_at_last_heal: u64,
    healing_all: bool,
    has_refused_step: bool,
    /// Whether a node has failed to restart.
    has_lost_node: bool,
}

impl Faults {
    pub fn new(schedule: Schedule) -> Faults {
        Faults {
            script: schedule.script().cloned().map(ScriptRunner::new),
            schedule,
            upcoming: None,
            lane: None,
            active: ActiveFaults::default(),
            waits_since_ns: None,
            acked_at_last_heal: 0,
            healing_all: false,
            has_refused_step: false,
            has_lost_node: false,
        }
    }

    /// Returns whether no more faults will start before the time limit. That is so when a script is
    /// complete, or a node has failed to restart: losing another could prevent the final read.
    pub fn is_finished(&self) -> bool {
        let is_idle = !self.active.is_changing() && self.active.running_operation().is_none();
        self.has_lost_node || is_idle && self.script.as_ref().is_some_and(ScriptRunner::is_finished)
    }

    /// Returns whether only permanent faults remain.
    pub fn all_healed(&self) -> bool {
        let mut active = self.active.by_id.values();
        active.all(|fault| fault.planned.is_forever() && fault.state == FaultState::Installed)
    }

    /// Starts the schedule. Fault times are relative to this call.
    pub fn start(&mut self, context: &mut FaultContext<'_>) {
        self.active.start_ns = context.now_ns;
        if self.script.is_some() {
            context.timers.set(TimerKind::Fault, context.now_ns);
        }
        self.plan_next(context);
        self.plan_instance_fault(context);
    }

    fn plan_instance_fault(&mut self, context: &mut FaultContext<'_>) {
        let next = self.schedule.next_instance_fault();
        self.lane = next.map(|fault| InstanceLane::new(fault, context.now_ns));
        if self.lane.is_some() {
            context.cluster.group.disturbed_ns = context.now_ns;
            context.timers.set(TimerKind::InstanceFault, context.now_ns);
        }
    }

    /// Injects the next random fault on an instance unless it must wait.
    pub fn instance_fault_due(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        let Some(lane) = &mut self.lane else { return };
        match lane.poll(&context.cluster.group, context.now_ns) {
            Some(planned) => self.active.inject(planned, context, out),
            None => context.set_timer_in(TimerKind::InstanceFault, RETRY_INTERVAL_NS),
        }
    }

    fn lane_of(&self, id: u64) -> Option<&InstanceLane> {
        self.lane.as_ref().filter(|lane| lane.id() == id)
    }

    /// Heals fault `id`, whose planned duration has passed, unless it awaits a rebalance.
    pub fn expire(&mut self, id: u64, context: &mut FaultContext<'_>, out: Out<'_>) {
        match self.lane_of(id) {
            Some(lane) if lane.is_extended(&context.cluster.group, context.now_ns) => {
                context.set_timer_in(TimerKind::Heal(id), RETRY_INTERVAL_NS);
            }
            _ => self.active.heal_due(id, out),
        }
    }

    fn plan_next(&mut self, context: &mut FaultContext<'_>) {
        self.upcoming = self.schedule.next_fault();
        if let Some(planned) = &self.upcoming {
            let at = self.active.start_ns + planned.at_ms * MS;
            context.timers.set(TimerKind::Fault, at.max(context.now_ns));
        }
    }

    /// Advances the script, or injects the next fault unless it must wait.
    pub fn due(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        if self.healing_all {
            return;
        }
        self.advance_script(context, out);
        if self.must_wait(context) {
            return context.set_timer_in(TimerKind::Fault, RETRY_INTERVAL_NS);
        }
        self.waits_since_ns = None;
        if let Some(planned) = self.upcoming.take() {
            self.active.inject(planned, context, out);
        }
        self.plan_next(context);
    }

    /// Runs a step that has arrived during the run.
    pub fn submit(&mut self, step: Step, context: &mut FaultContext<'_>, out: Out<'_>) {
        match self
            .script
            .as_mut()
            .filter(|it| it.is_open() && !self.healing_all)
        {
            Some(script) => script.submit(step),
            None => self.has_refused_step = true,
        }
        self.advance_script(context, out);
    }

    /// Returns the result of the submitted step, once it has one.
    pub fn take_step_result(&mut self) -> Option<StepResult> {
        match std::mem::take(&mut self.has_refused_step) {
            true => Some(Err("this run takes no more steps".to_owned())),
            false => self.script.as_mut()?.take_result(),
        }
    }

    fn advance_script(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        if let Some(script) = &mut self.script {
            script.advance(&mut self.active, context, out);
        }
    }

    /// Returns whether a sequential schedule must wait for the previous fault's nodes to respond,
    /// or for writes. Otherwise, a slow restart and the next kill would leave two brokers down.
    fn must_wait(&mut self, context: &FaultContext<'_>) -> bool {
        let mut active = self.active.by_id.values();
        let has_active = active
            .any(|fault| !fault.planned.is_forever() && self.lane_of(fault.planned.id).is_none());
        let is_recovering =
            has_active || context.cluster.is_any_restarting() || context.cluster.group.is_frozen();
        if self.schedule.is_sequential() && self.would_destroy_a_needed_copy(context) {
            return true;
        }
        let lacks_acks = context.stats.acked < self.acked_at_last_heal + self.schedule.min_acks();
        if !self.schedule.is_sequential() || !(is_recovering || lacks_acks) {
            return false;
        }
        let since_ns = *self.waits_since_ns.get_or_insert(context.now_ns);
        context.now_ns < since_ns + MAX_WAIT_NS
    }

    /// Returns whether the next fault would destroy a replica while others are still catching up. No
    /// system survives that, so the wait has no limit.
    fn would_destroy_a_needed_copy(&self, context: &FaultContext<'_>) -> bool {
        let destroys = |planned: &PlannedFault| planned.fault.kind().loses_records(true);
        self.schedule.waits_for_full_isr()
            && self.upcoming.as_ref().is_some_and(destroys)
            && context.cluster.is_under_replicated()
    }

    /// Cancels the remaining schedule and heals all active faults.
    pub fn heal_all(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        self.healing_all = true;
        self.upcoming = None;
        self.lane = None;
        if let Some(script) = &mut self.script {
            script.stop(out);
        }
        context.timers.clear(TimerKind::Fault);
        for (id, active) in &self.active.by_id {
            // The request that this fault is waiting for may never come, and an operation may be
            // stuck behind another fault.
            let kind = active.planned.fault.kind();
            if active.state == FaultState::Injecting
                && (kind.affects_requests() || kind.is_operation())
            {
                out.push(Command::Heal { id: *id });
            }
        }
        let on: Vec<u64> = self.active.by_id.keys().copied().collect();
        for id in on {
            self.active.heal_due(id, out);
        }
    }

    /// Handles and records a state change of fault `id`.
    pub fn step(&mut self, id: u64, step: FaultStep, context: &mut FaultContext<'_>, out: Out<'_>) {
        let Some(mut active) = self.active.by_id.remove(&id) else {
            return;
        };
        let fault = active.planned.fault.clone();
        match step {
            FaultStep::Started => {
                out.push(fault_events::record(&active, FaultPhase::Started));
                active.effective_ns = (!fault.is_shutdown()).then_some(context.now_ns);
                self.active.by_id.insert(id, active);
            }
            FaultStep::Armed => {
                let proceeds = matches!(&fault, Fault::Request(it) if it.in_background)
                    || self.script.as_ref().is_some_and(ScriptRunner::is_open);
                if proceeds && !self.healing_all {
                    active.state = FaultState::Armed;
                }
                self.active.by_id.insert(id, active);
            }
            FaultStep::Skipped { reason } => {
                let phase = FaultPhase::Skipped {
                    reason: reason.clone(),
                };
                out.push(fault_events::record(&active, phase));
                if let Some(script) = &mut self.script {
                    script.fault_skipped(id, fault.kind().is_operation(), &reason, out);
                }
            }
            FaultStep::Installed(verified) => {
                active.targets.clone_from(&verified.targets);
                // An added instance takes partitions from those that are working.
                let is_hit =
                    |name| fault.kind() == FaultKind::Rescale || active.targets.contains(name);
                let was_working = context.cluster.group.application.is_some()
                    && active.working.iter().any(is_hit);
                let phase = fault_events::installed(&active.planned, verified, was_working);
                out.push(fault_events::record(&active, phase));
                if active.state != FaultState::Healing {
                    active.state = FaultState::Installed;
                }
                self.installed(active, context, out);
            }
            FaultStep::Healed { started, report } => {
                self.acked_at_last_heal = context.stats.acked;
                if let Some(application) = &mut context.cluster.group.application {
                    application
                        .orders
                        .silenced
                        .retain(|name| !active.targets.contains(name));
                }
                let mut nodes = Vec::new();
                for (node, incarnation) in started {
                    note_start(&node, incarnation, context.cluster, out);
                    nodes.push(node);
                }
                nodes.retain(|node| context.cluster.is_monitored(node));
                context.cluster.invalidate(&nodes, context.now_ns);
                self.active.restarting.push(Restarting {
                    nodes,
                    healed: fault_events::record(&active, fault_events::healed(report)),
                    operation: fault.kind().is_operation().then(|| (id, fault.name())),
                });
            }
        }
        if self.lane_of(id).is_some() && !self.active.is_active(id) {
            self.plan_instance_fault(context);
        }
        self.record_recovered(context, out);
        self.advance_script(context, out);
    }

    /// Records the exit of a node with damaged storage.
    pub fn node_exited(&mut self, exit: &NodeExit, context: &mut FaultContext<'_>, out: Out<'_>) {
        out.push(record::command(exit));
        let node = std::slice::from_ref(&exit.node);
        context.cluster.invalidate(node, context.now_ns);
        match exit.next {
            AfterExit::Restarted => note_start(&exit.node, exit.incarnation, context.cluster, out),
            AfterExit::AwaitsHeal => {}
            AfterExit::GaveUp => {
                context.cluster.mark_lost(node);
                self.has_lost_node = true;
            }
        }
    }

    /// Records a fault as healed once every node that it restarted has served again.
    pub fn record_recovered(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        let recovered = self.active.restarting.extract_if(.., |fault| {
            fault.nodes.retain(|node| !context.cluster.is_serving(node));
            fault.nodes.is_empty()
        });
        out.extend(recovered.map(|fault| fault.healed));
        context.stats.active_faults =
            (self.active.by_id.len() + self.active.restarting.len()) as u64;
    }

    fn installed(&mut self, active: ActiveFault, context: &mut FaultContext<'_>, out: Out<'_>) {
        let PlannedFault { id, lasts_ms, .. } = active.planned;
        if let Some(lane) = self.lane.as_mut().filter(|lane| lane.id() == id) {
            lane.installed(&active.targets, &context.cluster.group, context.now_ns);
        }
        let kind = active.planned.fault.kind();
        let is_long = lasts_ms >= UNTIL_HEALED_MS
            || self.lane_of(id).is_some_and(InstanceLane::awaits_rebalance);
        if let Some(application) = &mut context.cluster.group.application
            && is_long
            && matches!(kind, FaultKind::Pause | FaultKind::Partition)
        {
            application.orders.silenced.extend(active.targets.clone());
        }
        if kind.disables_node() {
            context.cluster.invalidate(&active.targets, context.now_ns);
        }
        if kind.stops_node() {
            // From now on, the nodes' downtime is attributed to this fault.
            for earlier in &mut self.active.restarting {
                earlier.nodes.retain(|node| !active.targets.contains(node));
            }
        }
        if kind == FaultKind::Operation(OperationKind::AddBroker) {
            for node in &active.targets {
                note_start(node, 1, context.cluster, out);
            }
        } else if kind == FaultKind::Operation(OperationKind::Decommission) {
            context.cluster.mark_lost(&active.targets);
        }
        if active.planned.is_forever() {
            context.cluster.mark_lost(&active.targets);
        } else if lasts_ms < UNTIL_HEALED_MS {
            let ends_ns = active.effective_ns.unwrap_or(context.now_ns) + lasts_ms * MS;
            context.timers.set(TimerKind::Heal(id), ends_ns);
        }
        self.active.by_id.insert(id, active);
        context.stats.faults += 1;
        if self.healing_all {
            self.active.heal_due(id, out);
        }
    }
}

fn note_start(node: &str, incarnation: u64, cluster: &mut Cluster, out: Out<'_>) {
    cluster.started(node, incarnation);
    let node = node.to_owned();
    out.push(record::command(&NodeStart { node, incarnation }));
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{FaultKind, Plane, TargetRole};
    use plimsoll_nemesis::inject::HealReport;
    use plimsoll_nemesis::schedule::{ScheduleSettings, Timers as BrokerTimers};

    use super::*;
    use crate::session::{NodeInfo, NodeReport, ReplicaReport, Stats, Timers};

    /// A schedule of repeated kills against one node that restarts slowly.
    struct Kills {
        faults: Faults,
        timers: Timers,
        cluster: Cluster,
        stats: Stats,
        now_ns: u64,
    }

    impl Kills {
        fn new(triggered: bool) -> Self {
            Self::of_kind(FaultKind::Kill, triggered)
        }

        fn of_kind(kind: FaultKind, triggered: bool) -> Self {
            let settings = ScheduleSettings {
                kinds: vec![kind],
                impairments: Vec::new(),
                target: TargetRole::Random,
                plane: Plane::All,
                interval_ms: 1_000,
                triggered,
                end_ms: 600_000,
                timers: BrokerTimers {
                    session_timeout_ms: 500,
                    replica_lag_time_max_ms: 500,
                },
            };
            let node = NodeInfo {
                name: "n1".to_owned(),
                id: 1,
                is_broker: true,
                ..NodeInfo::default()
            };
            let mut kills = Self {
                faults: Faults::new(Schedule::random(1, settings)),
                timers: Timers::default(),
                cluster: Cluster::new("t", 1, vec![node]),
                stats: Stats::default(),
                now_ns: 0,
            };
            kills.respond();
            kills.with(|faults, context, _| faults.start(context));
            kills
        }

        fn with(
            &mut self,
            step: impl FnOnce(&mut Faults, &mut FaultContext<'_>, Out<'_>),
        ) -> Vec<Command> {
            let mut context = FaultContext {
                now_ns: self.now_ns,
                timers: &mut self.timers,
                cluster: &mut self.cluster,
                stats: &mut self.stats,
            };
            let mut out = Vec::new();
            step(&mut self.faults, &mut context, &mut out);
            out
        }

        fn respond(&mut self) {
            let report = NodeReport::default();
            self.cluster.observe(0, Some(report), self.now_ns);
        }

        /// Advances up to `ms` until a fault starts, heals it immediately, and returns its id.
        fn next_within(&mut self, ms: u64) -> Option<u64> {
            let until_ns = self.now_ns + ms * MS;
            while self.now_ns < until_ns {
                self.now_ns += 10 * MS;
                while let Some(kind) = self.timers.pop_due(self.now_ns) {
                    assert_eq!(kind, TimerKind::Fault);
                    let out = self.with(|faults, context, out| faults.due(context, out));
                    let Some(Command::Inject { planned, .. }) = out.first() else {
                        continue;
                    };
                    let (id, started) = (planned.id, vec![("n1".to_owned(), 2)]);
                    let report = HealReport::default();
                    let healed = FaultStep::Healed { started, report };
                    self.with(|faults, context, out| faults.step(id, healed, context, out));
                    return Some(id);
                }
            }
            None
        }
    }

    #[test]
    fn recorded_descriptions_match_the_fallback_for_older_histories() {
        use plimsoll_checkers::FaultDescription;
        // A fault that is newer than recorded descriptions has no fallback.
        let is_old = |kind: &FaultKind| {
            FaultDescription::from_name(kind.name()).effect != Default::default()
        };
        assert_eq!(FaultKind::built_in().filter(is_old).count(), 18);
        for kind in FaultKind::built_in().filter(is_old) {
            let recorded = fault_events::description(kind.spec());
            assert_eq!(recorded, FaultDescription::from_name(kind.name()));
        }
    }

    #[test]
    fn next_fault_waits_for_a_restarted_node_to_respond() {
        let mut kills = Kills::new(false);
        assert_eq!(kills.next_within(5_000), Some(1));
        assert_eq!(kills.next_within(30_000), None);
        kills.respond();
        assert_eq!(kills.next_within(100), Some(2));
        assert_eq!(kills.next_within(70_000), Some(3), "the wait is bounded");
    }

    #[test]
    fn a_fault_waits_for_the_minimum_number_of_acknowledgments() {
        let mut kills = Kills::new(false);
        let schedule = std::mem::replace(&mut kills.faults.schedule, Schedule::fixed(Vec::new()));
        kills.faults.schedule = schedule.with_min_acks(10);
        assert_eq!(kills.next_within(5_000), None);
        kills.stats.acked = 10;
        assert_eq!(kills.next_within(100), Some(1));
        kills.respond();
        assert_eq!(kills.next_within(5_000), None);
    }

    #[test]
    fn only_a_fault_that_destroys_a_replica_waits_for_a_full_isr() {
        for (kind, waits) in [(FaultKind::Wipe, true), (FaultKind::Pause, false)] {
            let mut run = Kills::of_kind(kind, false);
            let schedule = std::mem::replace(&mut run.faults.schedule, Schedule::fixed(Vec::new()));
            run.faults.schedule = schedule.with_wait_for_full_isr(true);
            let observe = |run: &mut Kills, replicas: &[i32]| {
                let replica = ReplicaReport {
                    topic: "t".to_owned(),
                    role: "leader".to_owned(),
                    leader: 1,
                    isr: vec![1],
                    replicas: replicas.to_vec(),
                    ..ReplicaReport::default()
                };
                let report = NodeReport {
                    partitions: vec![replica],
                    ..NodeReport::default()
                };
                run.cluster.observe(0, Some(report), run.now_ns);
            };
            observe(&mut run, &[1, 2]);
            assert_eq!(run.next_within(100_000).is_none(), waits, "{kind:?}");
            observe(&mut run, &[1]);
            assert!(run.next_within(5_000).is_some(), "{kind:?}");
        }
    }

    #[test]
    fn triggered_faults_do_not_wait_for_restarts() {
        let mut kills = Kills::new(true);
        assert_eq!(kills.next_within(5_000), Some(1));
        assert_eq!(kills.next_within(5_000), Some(2));
    }

    #[test]
    fn a_kill_ends_only_when_the_restarted_node_reports_its_replicas() {
        let mut kills = Kills::new(false);
        let replica = ReplicaReport {
            topic: "t".to_owned(),
            ..ReplicaReport::default()
        };
        let serving = NodeReport {
            partitions: vec![replica],
            ..NodeReport::default()
        };
        kills.cluster.observe(0, Some(serving.clone()), 0);
        assert_eq!(kills.next_within(5_000), Some(1));
        let asked_before_restart = NodeReport {
            took_ms: 5,
            ..serving.clone()
        };
        for (report, healed) in [
            (Some(asked_before_restart), 0),
            (None, 0),
            (Some(NodeReport::default()), 0),
            (Some(serving), 1),
        ] {
            kills.cluster.observe(0, report, kills.now_ns);
            assert_eq!(kills.with(Faults::record_recovered).len(), healed);
        }
    }
}
