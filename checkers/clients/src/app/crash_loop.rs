//! `crash-loop`: an application keeps exiting although the cluster and its dependencies have recovered.
//!
//! To exit when a request fails is correct, however often it happens while a fault lasts.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{InstanceExit, Settled};
use plimsoll_checkers_core::timeline::Recorded;

use super::log::Logs;
use crate::affected::Affected;
use crate::{Facts, PipelineVerdict};

const CRASHES_MIN: usize = 3;

/// Repeated exits that no fault explains.
pub(super) struct CrashLoop<'h> {
    /// Since when nothing explains an exit.
    calm_ns: u64,
    pub last: &'h Recorded<InstanceExit>,
}

impl<'h> CrashLoop<'h> {
    /// Looks for a crash loop between `since_ns` and the end of a drain that failed.
    pub fn find(facts: &Facts<'h>, since_ns: u64) -> Option<Self> {
        let drain = facts.failed_drain()?;
        let fault_ends_ns = facts.faults().map(|fault| fault.end_ns());
        let mut calm_ns = fault_ends_ns.fold(since_ns, u64::max);
        for (op, recovery) in facts.history.observations::<Settled>() {
            if !recovery.settled {
                return None;
            }
            calm_ns = calm_ns.max(op.time);
        }
        let mut crashes = Vec::from_iter(facts.timeline.instances.crashes());
        crashes.retain(|crash| (calm_ns..drain.op.time).contains(&crash.at.time_ns));
        // Each instance may exit once, because it learns only now that a request has failed.
        let instances: BTreeSet<&String> = crashes.iter().map(|crash| &crash.instance).collect();
        if crashes.len() < CRASHES_MIN || crashes.len() == instances.len() {
            return None;
        }
        let last = crashes.pop()?;
        Some(Self { calm_ns, last })
    }

    /// Returns the message of its finding. `place` says where or when the application kept exiting.
    pub fn describe(&self, place: &str, logs: &Logs<'_>) -> String {
        let last = &self.last;
        format!(
            "The application kept exiting {place}. The last exit was that of {} ({}).{}",
            last.instance,
            last.status,
            logs.quote(Some(&last.instance), self.calm_ns..=u64::MAX)
        )
    }
}

/// Reports a crash loop for which the stall checker found no committed offset, as in an application that
/// keeps its offsets elsewhere.
pub(super) fn check_without_offset(
    facts: &Facts<'_>,
    logs: &Logs<'_>,
    verdict: &mut PipelineVerdict,
) {
    // Another finding may already say why the application did not drain.
    if !verdict.input_violations.is_empty() {
        return;
    }
    let Some(crash_loop) = CrashLoop::find(facts, 0) else {
        return;
    };
    let delivered = BTreeSet::from_iter(facts.output_log.ids());
    let waiting = facts.inputs_after_startup().find(|input| {
        input.offset.is_some()
            && facts.expected.count(input.id) > 0
            && !delivered.contains(&input.id)
    });
    let affected = match waiting {
        Some(input) if facts.expected.may_have_ids() => Affected::CrashLoop(input.id),
        Some(_) => Affected::Anonymous,
        None => Affected::Other,
    };
    verdict.checked(
        Anomaly::CrashLoop,
        "the application kept exiting, with no fault active",
    );
    let message = crash_loop.describe("after the last fault had ended", logs);
    let evidence = "No fault was active, and the application did not finish its input.";
    let finding = Finding::from_events(Anomaly::CrashLoop, message, [crash_loop.last.at]);
    verdict.add_with(
        affected,
        finding.caused_by(Component::Application, evidence),
    );
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::cause::CauseKind;
    use plimsoll_checkers_core::history::{Observation, Op, OpType, Process};
    use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
    use serde_json::json;

    use super::*;
    use crate::test_run::TestRun;

    const INPUTS: [i64; 4] = [1, 2, 3, 4];
    const THREE_CRASHES: &str =
        "fetch 2 4; crash; start; fetch 2 4; crash; start; fetch 2 4; crash; start";

    /// Starts a run in which the steps `down` and `up` stand for a fault that makes sends fail.
    fn run(script: &str) -> TestRun {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        run.feed(&INPUTS).play("start; fetch 1; send 1; commit 1");
        run.play(script);
        run
    }

    /// Ends a run whose application never finished its input.
    fn undrained(run: &mut TestRun) -> ModelVerdict {
        run.drain(false).read("input-0", &INPUTS);
        run.read("output-0", &[1]).check()
    }

    #[test]
    fn an_application_that_exits_for_as_long_as_its_sends_fail_passes() {
        let mut run = run("down");
        run.play(THREE_CRASHES)
            .play("kill; up; start; fetch 2 4; send 2 3 4; commit 4");
        let verdict = run.finish(&INPUTS, &INPUTS).check();
        assert_eq!(verdict.valid(), Validity::Valid);
        assert!(verdict.counts.missed_count.is_none());
    }

    #[test]
    fn an_exit_stands_in_for_a_kill_only_if_a_fault_had_left_work_unfinished() {
        for script in [
            "down; crash; start; kill; up",
            "fetch 2 4; crash; start; kill",
        ] {
            let verdict = run(script).finish(&INPUTS, &INPUTS).check();
            assert!(verdict.counts.missed_count.is_some(), "{script}");
        }
    }

    #[test]
    fn only_the_exits_that_outlast_the_fault_are_a_crash_loop() {
        let during = undrained(run("down").play(THREE_CRASHES).play("up"));
        assert_eq!(during.valid(), Validity::Unknown);
        let after = undrained(run("down; up").play(THREE_CRASHES));
        assert_eq!(after.violations, [Anomaly::CrashLoop]);
        assert_eq!(after.input_causes[0].kind, CauseKind::CrashLoop);
    }

    #[test]
    fn the_application_is_not_blamed_until_the_cluster_has_recovered() {
        for settled in [false, true] {
            let mut run = run(THREE_CRASHES);
            run.push(Settled::new(settled).to_op());
            assert_eq!(undrained(&mut run).valid(), Validity::Unknown);
        }
    }

    #[test]
    fn one_exit_of_each_instance_is_no_loop() {
        let mut run = run("");
        for instance in ["app-1", "app-2", "app-3"] {
            let exit = json!({"instance": instance, "status": "exit status: 1", "expected": false});
            run.push(Op::new(
                Process::Nemesis,
                OpType::Info,
                "instance-exit",
                exit.into(),
            ));
        }
        assert_eq!(undrained(&mut run).valid(), Validity::Unknown);
    }

    #[test]
    fn no_input_is_blamed_for_exits_that_come_before_any_fetch() {
        let script = "kill; start; crash; start; crash; start; crash; start";
        let verdict = undrained(&mut run(script));
        assert_eq!(verdict.input_causes[0].kind, CauseKind::CrashAtStartup);
    }
}
