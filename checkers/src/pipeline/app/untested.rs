//! Finds what a run could not show about an application. An audit counts such a run as not tested.

use crate::facts::faults::FaultWindow;
use crate::fault_description::FaultEffect;
use crate::history::events::WeakAcks;
use crate::history::pipeline::{Offsets, Shape};
use crate::pipeline::{Facts, VerdictBuilder};

/// The count that a verdict has if its crashes hit only inputs that the application filters out.
pub const MISSED_CRASH_COUNT: &str = "missed_crash_count";
/// The count that a verdict has if outputs were sent without acks=all. Its value is their `acks`.
pub const OUTPUT_ACKS: &str = "output_acks";

/// The crash that directly follows a request, by default a commit.
const CRASH_AFTER_REQUEST: &str = "kill-client";

pub(super) fn report_crashes(facts: &Facts<'_>, verdict: &mut VerdictBuilder) {
    let crashes = Vec::from_iter(facts.faults.iter().filter(|fault| {
        fault.description.effect == FaultEffect::Crash
            && fault.targets.iter().any(|name| facts.is_instance(name))
    }));
    let may_filter = facts.expected.shape() == Some(&Shape::Varying);
    if may_filter && !crashes.is_empty() && !crashes.iter().any(|it| risks_output(facts, it)) {
        verdict.count(MISSED_CRASH_COUNT, crashes.len() as u64);
        verdict.note("no crash hit an input that has an output");
    }
}

/// Returns whether an input that needs an output was at stake: one in the commit that the crash
/// followed, or for any other crash one that was not committed.
fn risks_output(facts: &Facts<'_>, crash: &FaultWindow) -> bool {
    let (from, to) = if crash.fault == CRASH_AFTER_REQUEST {
        let mut commits = commits_until(facts, departure_ns(facts, crash));
        let last = commits.pop();
        (commits.pop(), last)
    } else {
        (commits_until(facts, crash.from_ns).pop(), None)
    };
    facts.inputs.iter().any(|input| {
        let committed = |offsets: &Offsets| input.offset < offsets.get(input.partition).copied();
        facts.expected.count(input.id) > 0
            && input.sent_ns <= crash.end_ns()
            && !from.is_some_and(committed)
            && to.is_none_or(committed)
    })
}

/// Returns the distinct committed offsets that were observed by `time_ns`, in order.
fn commits_until<'f>(facts: &'f Facts<'_>, time_ns: u64) -> Vec<&'f Offsets> {
    let observed = facts.commits.iter().take_while(|it| it.op.time <= time_ns);
    let mut commits = Vec::from_iter(observed.map(|it| &it.offsets));
    commits.dedup();
    commits
}

/// Returns when the crashed instance was seen to leave its group. Its last commit is known by then,
/// and its successor has made none. Without a group, the next poll has to do.
fn departure_ns(facts: &Facts<'_>, crash: &FaultWindow) -> u64 {
    let mut changes = facts.group_states.iter().map(|it| it.op.time);
    let next_poll = facts.commits.iter().find(|it| it.start_ns > crash.from_ns);
    changes
        .find(|time_ns| *time_ns > crash.from_ns)
        .or(next_poll.map(|it| it.op.time))
        .unwrap_or(u64::MAX)
}

pub(super) fn report_acks(facts: &Facts<'_>, verdict: &mut VerdictBuilder) {
    let Some(output) = &facts.info.output else {
        return;
    };
    let requests = facts.history.observations::<WeakAcks>().map(|(_, it)| it);
    let outputs = requests.filter(|it| it.topics.is_empty() || it.topics.contains(output));
    if let Some(acks) = outputs.map(|it| it.acks).min() {
        verdict.count(OUTPUT_ACKS, acks.into());
        verdict.note(format!(
            "the application produces with acks={acks}, so a leader that fails can lose its outputs"
        ));
    }
}
