//! Runs the script, follows each fault that it requests, and records the faults in the history.
//!
//! Active faults are healed when the clients stop. A restarted node counts as down until it serves
//! again.

use std::collections::BTreeSet;

use plimsoll_checkers::history::events::{AfterExit, DirOffline, FaultPhase, NodeExit, NodeStart};
use plimsoll_nemesis::faults::{Fault, FaultKind, OperationKind};
use plimsoll_nemesis::inject::{HealReport, VerifiedFault};
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_nemesis::schedule::{PlannedFault, Script};

use super::active_faults::{ActiveFault, ActiveFaults, FaultContext, FaultState, Restarting};
use super::cluster::ObservedCluster;
use super::messages::{Command, FaultStep, StepFailed, StepResult};
use super::script::ScriptRunner;
use super::timers::TimerKind;
use super::{MS, Out, fault_events, record};

/// The script and the active faults of a session.
pub struct Faults {
    script: ScriptRunner,
    active: ActiveFaults,
    is_healing_all: bool,
    has_refused_step: bool,
    /// Whether a node has failed to restart, or keeps a log directory offline.
    has_lost_node: bool,
    /// The nodes that a storage fault has hit.
    damaged: BTreeSet<String>,
}

impl Faults {
    pub fn new(script: Script) -> Faults {
        Faults {
            script: ScriptRunner::new(script),
            active: ActiveFaults::default(),
            is_healing_all: false,
            has_refused_step: false,
            has_lost_node: false,
            damaged: BTreeSet::new(),
        }
    }

    /// Returns whether the run should end before its time limit. That is so when the script is
    /// complete, or a node has failed to restart: losing another could prevent the final read.
    pub fn is_finished(&self) -> bool {
        if self.has_lost_node {
            return true;
        }
        self.script.is_finished()
            && !self.active.is_changing()
            && self.active.running_operation().is_none()
    }

    /// Returns whether only permanent faults remain.
    pub fn all_healed(&self) -> bool {
        self.active
            .by_id
            .values()
            .all(|fault| fault.planned.is_forever() && fault.state == FaultState::Installed)
    }

    /// Starts the script. Its times are relative to this call.
    pub fn start(&mut self, context: &mut FaultContext<'_>) {
        self.active.start_ns = context.now_ns;
        context.timers.set(TimerKind::Fault, context.now_ns);
    }

    /// Heals fault `id`, whose planned duration has passed.
    pub fn expire(&mut self, id: u64, now_ns: u64, out: Out<'_>) {
        self.active.heal(id, now_ns, out);
    }

    /// Advances the script, whose timer has fired.
    pub fn advance_script(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        if !self.is_healing_all {
            self.script.advance(&mut self.active, context, out);
        }
    }

    /// Runs a step that has arrived during the run.
    pub fn submit(&mut self, step: Step, context: &mut FaultContext<'_>, out: Out<'_>) {
        if self.script.is_open() && !self.is_healing_all {
            self.script.submit(step);
        } else {
            self.has_refused_step = true;
        }
        self.script.advance(&mut self.active, context, out);
    }

    /// Returns the result of the submitted step, once it has one.
    pub fn take_step_result(&mut self) -> Option<StepResult> {
        if std::mem::take(&mut self.has_refused_step) {
            return Some(Err(StepFailed("this run takes no more steps".to_owned())));
        }
        self.script.take_result()
    }

    /// Cancels the remaining steps and heals all active faults.
    pub fn heal_all(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        self.is_healing_all = true;
        self.script.stop(self.has_lost_node, out);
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
        let ids: Vec<u64> = self.active.by_id.keys().copied().collect();
        for id in ids {
            self.active.heal(id, context.now_ns, out);
        }
    }

    /// Handles and records a state change of fault `id`.
    pub fn on_change(
        &mut self,
        id: u64,
        step: FaultStep,
        context: &mut FaultContext<'_>,
        out: Out<'_>,
    ) {
        let Some(mut active) = self.active.by_id.remove(&id) else {
            return;
        };
        match step {
            FaultStep::Started => {
                out.push(fault_events::record(&active, FaultPhase::Started));
                if !active.planned.fault.is_shutdown() {
                    active.effective_ns = Some(context.now_ns);
                }
                self.active.by_id.insert(id, active);
            }
            FaultStep::Armed => {
                if self.continues_once_armed(&active.planned.fault) {
                    active.state = FaultState::Armed;
                }
                self.active.by_id.insert(id, active);
            }
            FaultStep::Skipped { reason } => {
                let phase = FaultPhase::Skipped {
                    reason: reason.clone(),
                };
                out.push(fault_events::record(&active, phase));
                self.script.fault_skipped(&active.planned, &reason, out);
            }
            FaultStep::Installed(verified) => self.on_installed(active, verified, context, out),
            FaultStep::Healed { started, report } => {
                let nodes = note_starts(started, context, out);
                self.on_healed(&active, nodes, report, context);
            }
        }
        self.record_recovered(context, out);
        self.script.advance(&mut self.active, context, out);
    }

    /// Returns whether the script continues before a request fault has hit a request.
    fn continues_once_armed(&self, fault: &Fault) -> bool {
        let in_background = matches!(fault, Fault::Request(request) if request.in_background);
        (in_background || self.script.is_open()) && !self.is_healing_all
    }

    /// Records the exit of a node with damaged storage.
    pub fn node_exited(&mut self, exit: &NodeExit, context: &mut FaultContext<'_>, out: Out<'_>) {
        out.push(record::command(exit));
        let node = std::slice::from_ref(&exit.node);
        context.cluster.invalidate(node, context.now_ns);
        match exit.next {
            AfterExit::Restarted => note_start(&exit.node, exit.incarnation, context.cluster, out),
            AfterExit::AwaitsHeal => context.cluster.set_awaits_heal(node, true),
            AfterExit::GaveUp => {
                context.cluster.mark_lost(node);
                self.has_lost_node = true;
            }
        }
    }

    /// Records the log directories that are offline although no heal is going to restart their broker. A broker
    /// with several of them does not exit if one fails (KIP-112), and never tries it again while it runs.
    pub fn record_offline_dirs(&mut self, context: &mut FaultContext<'_>, out: Out<'_>) {
        // The targets of a fault are known only once it has been verified.
        let awaits_restart = self.active.by_id.values().any(|fault| {
            let kind = fault.planned.fault.kind();
            kind.affects_storage() && (kind.stops_node() || kind.spec().restarts_node)
        });
        if awaits_restart {
            return;
        }
        for node in &self.damaged {
            if let Some(dir) = context.cluster.lose_failed_dir(node) {
                let node = node.clone();
                out.push(record::command(&DirOffline { node, dir }));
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

    fn on_installed(
        &mut self,
        mut active: ActiveFault,
        verified: VerifiedFault,
        context: &mut FaultContext<'_>,
        out: Out<'_>,
    ) {
        active.targets.clone_from(&verified.targets);
        let was_working = hit_working_application(&active, context.cluster);
        let has_started_targets = verified.has_started_targets;
        let phase = fault_events::installed(&active.planned, verified, was_working);
        out.push(fault_events::record(&active, phase));
        if active.state != FaultState::Healing {
            active.state = FaultState::Installed;
        }
        note_effects(&active, context);
        if active.planned.fault.kind().affects_storage() {
            self.damaged.extend(active.targets.iter().cloned());
        }
        if has_started_targets {
            for node in &active.targets {
                let incarnation = context.cluster.next_incarnation(node);
                note_start(node, incarnation, context.cluster, out);
            }
        }
        if active.planned.fault.kind().stops_node() {
            // From now on, the nodes' downtime is attributed to this fault.
            for earlier in &mut self.active.restarting {
                earlier.nodes.retain(|node| !active.targets.contains(node));
            }
        }
        let PlannedFault { id, lasts_ms, .. } = active.planned;
        if active.has_duration() {
            let ends_ns = active.effective_ns.unwrap_or(context.now_ns) + lasts_ms * MS;
            context.timers.set(TimerKind::Heal(id), ends_ns);
        }
        self.active.by_id.insert(id, active);
        context.stats.faults += 1;
        if self.is_healing_all {
            self.active.heal(id, context.now_ns, out);
        }
    }

    /// Keeps the end of a fault for the history, until the restarted `nodes` serve.
    fn on_healed(
        &mut self,
        active: &ActiveFault,
        nodes: Vec<String>,
        report: HealReport,
        context: &mut FaultContext<'_>,
    ) {
        self.active.acked_at_last_heal = context.stats.acked;
        context.cluster.set_awaits_heal(&active.targets, false);
        if let Some(application) = &mut context.cluster.group.application {
            let silenced = &mut application.orders.silenced;
            silenced.retain(|name| !active.targets.contains(name));
        }
        let PlannedFault { id, fault, .. } = &active.planned;
        self.active.restarting.push(Restarting {
            nodes,
            healed: fault_events::record(active, fault_events::healed(active, report)),
            operation: fault.kind().is_operation().then(|| (*id, fault.name())),
        });
    }
}

fn hit_working_application(active: &ActiveFault, cluster: &ObservedCluster) -> bool {
    // An added instance takes partitions from those that are working.
    let hits_all = active.planned.fault.kind() == FaultKind::Rescale;
    let is_hit = |name| hits_all || active.targets.contains(name);
    cluster.group.application.is_some() && active.working.iter().any(is_hit)
}

/// Updates what is known about the nodes and instances that a fault has hit.
fn note_effects(active: &ActiveFault, context: &mut FaultContext<'_>) {
    let kind = active.planned.fault.kind();
    let targets = &active.targets;
    if let Some(application) = &mut context.cluster.group.application
        && !active.has_duration()
        && matches!(kind, FaultKind::Pause | FaultKind::Partition)
    {
        application.orders.silenced.extend(targets.clone());
    }
    if kind.disables_node() {
        context.cluster.invalidate(targets, context.now_ns);
    }
    if kind.disables_node() && !kind.is_operation() && !active.has_duration() {
        context.cluster.set_awaits_heal(targets, true);
    }
    if kind == FaultKind::Operation(OperationKind::RemoveController) {
        context.cluster.remove_controllers(targets);
    }
    if kind == FaultKind::Operation(OperationKind::Decommission) || active.planned.is_forever() {
        context.cluster.mark_lost(targets);
    }
}

/// Records the nodes that a heal has `started`, and returns those whose recovery can be observed.
fn note_starts(
    started: Vec<(String, u64)>,
    context: &mut FaultContext<'_>,
    out: Out<'_>,
) -> Vec<String> {
    let mut nodes = Vec::new();
    for (node, incarnation) in started {
        note_start(&node, incarnation, context.cluster, out);
        if context.cluster.is_monitored(&node) {
            nodes.push(node);
        }
    }
    context.cluster.invalidate(&nodes, context.now_ns);
    nodes
}

fn note_start(node: &str, incarnation: u64, cluster: &mut ObservedCluster, out: Out<'_>) {
    cluster.started(node, incarnation);
    let node = node.to_owned();
    out.push(record::command(&NodeStart { node, incarnation }));
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::schedule::{
        RandomScenario, RandomSettings, StepSource, Timers as BrokerTimers,
    };

    use super::*;
    use crate::session::{NodeInfo, NodeReport, ReplicaReport, Stats, Timers};

    /// Random kills against one node that restarts slowly.
    struct Kills {
        faults: Faults,
        timers: Timers,
        cluster: ObservedCluster,
        stats: Stats,
        now_ns: u64,
    }

    fn kills() -> RandomSettings {
        RandomSettings {
            kinds: vec![FaultKind::Kill],
            interval_ms: 1_000,
            end_ms: 600_000,
            timers: BrokerTimers {
                session_timeout_ms: 500,
                replica_lag_time_max_ms: 500,
            },
            ..RandomSettings::default()
        }
    }

    impl Kills {
        fn new(nodes: RandomSettings) -> Self {
            let scenario = RandomScenario {
                seed: 1,
                nodes,
                ..RandomScenario::default()
            };
            let node = NodeInfo {
                name: "n1".to_owned(),
                id: 1,
                is_broker: true,
                ..NodeInfo::default()
            };
            let mut kills = Self {
                faults: Faults::new(Script::new(StepSource::Generated(scenario.into()))),
                timers: Timers::default(),
                cluster: ObservedCluster::new("t", 1, vec![node]),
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
                workload: None,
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
                    let out = self.with(|faults, context, out| faults.advance_script(context, out));
                    let Some(Command::Inject { planned, .. }) = out.first() else {
                        continue;
                    };
                    let (id, started) = (planned.id, vec![("n1".to_owned(), 2)]);
                    let report = HealReport::default();
                    let healed = FaultStep::Healed { started, report };
                    self.with(|faults, context, out| faults.on_change(id, healed, context, out));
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
            let recorded = fault_events::description(kind, kind.spec());
            assert_eq!(recorded, FaultDescription::from_name(kind.name()));
        }
    }

    #[test]
    fn next_fault_waits_for_a_restarted_node_to_respond() {
        let mut kills = Kills::new(kills());
        assert_eq!(kills.next_within(5_000), Some(1));
        assert_eq!(kills.next_within(30_000), None);
        kills.respond();
        assert_eq!(kills.next_within(100), Some(2));
        assert_eq!(kills.next_within(70_000), Some(3), "the wait is bounded");
    }

    #[test]
    fn a_fault_waits_for_the_minimum_number_of_acknowledgments() {
        let mut kills = Kills::new(RandomSettings {
            min_acks: 10,
            ..kills()
        });
        assert_eq!(kills.next_within(5_000), None);
        kills.stats.acked = 10;
        assert_eq!(kills.next_within(100), Some(1));
        kills.respond();
        assert_eq!(kills.next_within(5_000), None);
    }

    #[test]
    fn only_a_fault_that_destroys_a_replica_waits_for_a_full_isr() {
        for (kind, waits) in [(FaultKind::Wipe, true), (FaultKind::Pause, false)] {
            let mut run = Kills::new(RandomSettings {
                kinds: vec![kind],
                waits_for_full_isr: true,
                ..kills()
            });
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
    fn a_directory_that_stays_offline_after_a_storage_fault_ends_the_faults() {
        // The heal of a slow disk restarts nothing, so there is no reason to wait for it.
        for (kind, before_heal, after_heal) in [
            (FaultKind::BitFlip, 0, 1),
            (FaultKind::SlowDisk, 1, 0),
            (FaultKind::Pause, 0, 0),
        ] {
            let mut run = Kills::new(RandomSettings {
                kinds: vec![kind],
                ..kills()
            });
            let poll = |run: &mut Kills| {
                run.now_ns += MS;
                let report = NodeReport {
                    failed_dirs: vec!["disk-2".to_owned()],
                    ..NodeReport::default()
                };
                run.cluster.observe(0, Some(report), run.now_ns);
                run.with(Faults::record_offline_dirs).len()
            };
            run.now_ns += 5_000 * MS;
            run.with(Faults::advance_script);
            let installed = FaultStep::Installed(VerifiedFault {
                targets: vec!["n1".to_owned()],
                ..VerifiedFault::default()
            });
            run.with(|faults, context, out| faults.on_change(1, installed, context, out));
            assert_eq!(poll(&mut run), before_heal, "{kind:?}");

            let (started, report) = (vec![("n1".to_owned(), 2)], HealReport::default());
            let healed = FaultStep::Healed { started, report };
            run.with(|faults, context, out| faults.on_change(1, healed, context, out));
            assert_eq!(poll(&mut run), after_heal, "{kind:?}");
            let ends = before_heal + after_heal > 0;
            assert_eq!(run.faults.is_finished(), ends, "{kind:?}");
            assert_eq!(poll(&mut run), 0, "it is recorded once");
        }
    }

    #[test]
    fn triggered_faults_do_not_wait_for_restarts() {
        let mut kills = Kills::new(RandomSettings {
            triggered: true,
            ..kills()
        });
        assert_eq!(kills.next_within(5_000), Some(1));
        assert_eq!(kills.next_within(5_000), Some(2));
    }

    #[test]
    fn a_kill_ends_only_when_the_restarted_node_reports_its_replicas() {
        let mut kills = Kills::new(kills());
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
