//! Reports the early commits of a run, and whether a crash has tested them.

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::FaultAction;
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::timeline::FaultWindow;
use plimsoll_checkers_core::verdict::Unit;

use super::EarlyCommits;
use crate::{Facts, PipelineVerdict};

/// Reports the early commits, and whether a crash hit one. `verdict` must already have the findings of all
/// outputs.
pub(in crate::app) fn report(
    facts: &Facts<'_>,
    early: &EarlyCommits,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) {
    if early.commits() == 0 || delivery.permits_loss().is_some() {
        return;
    }
    verdict.metric("early commits", Some(early.count()), Unit::Count);
    let has_violation = !verdict.violations.is_empty();
    if early.count() > 0 {
        verdict.counts.early_commit_count = Some(early.count());
        verdict.note(describe(early));
    }
    if early.crashes() > 0 {
        verdict.counts.early_crash_count = Some(early.crashes());
        // An inconclusive run may still lack the output, or have got it only from the drain's restart.
        if !has_violation && verdict.not_tested.is_empty() {
            verdict.note("an instance crashed between the commit of an input and its output, and the application recovered that input");
        }
    } else if !has_violation {
        report_missed(facts, early, verdict);
    }
}

fn describe(early: &EarlyCommits) -> String {
    format!(
        "{} of {} commits passed an input whose output had not been acknowledged",
        with_separators(early.count()),
        with_separators(early.commits())
    )
}

/// Keeps a run from passing if its crashes were aimed at an early commit or were random, and none hit one. A
/// run with any other scenario tests something else and can pass. An audit then decides from all of its runs
/// whether early commits were tested.
fn report_missed(facts: &Facts<'_>, early: &EarlyCommits, verdict: &mut PipelineVerdict) {
    let was_expected = facts
        .control_runs()
        .is_some_and(|runs| runs.has_early_commits());
    let seen = if early.count() > 0 {
        describe(early)
    } else if was_expected {
        "without faults, commits passed inputs whose outputs had not been acknowledged".to_owned()
    } else {
        return;
    };
    let is_aimed = |fault: &FaultWindow| fault.description.does(FaultAction::KillAtRequest);
    let is_crash =
        |fault: &FaultWindow| fault.description.stops_node() && facts.hits_instance(fault);
    let has_random_faults = facts.header.fault_goal.is_some();
    if facts.faults().any(is_aimed) {
        // An audit repeats a run that missed its aim. That is not worthwhile if the control runs had early
        // commits, because this run has then already waited a long time for one.
        if !was_expected {
            verdict.counts.missed_count = Some(1);
        }
        verdict.add_not_tested(Reason::AimedCrashMissed { seen });
    } else if has_random_faults && facts.faults().any(is_crash) {
        verdict.add_not_tested(Reason::RandomCrashesMissed { seen });
    }
}
