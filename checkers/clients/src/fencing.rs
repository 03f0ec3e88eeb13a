//! Excuses consumers that wait for a leader epoch that does not exist.
//!
//! `FENCED_LEADER_EPOCH` says that the partition has a newer epoch, and a correct client may wait until
//! its metadata shows it (KIP-320). If a fault made the error up, only a later election ends that wait.

use plimsoll_checkers_core::finding::{Decision, Finding, Permitted};
use plimsoll_checkers_core::history::events::{
    NodeStart, Rejection, RejectionError, ScenarioIncomplete, Stall,
};

use super::facts::Facts;

/// The count that a verdict has if its consumers stalled, and may have waited for a leader epoch.
pub(crate) const FENCED_COUNT: &str = "fenced_count";

/// Leaves a finding about a `stall` undecided if its member may have been waiting for an epoch. The first
/// event of the finding must be one of that member.
pub(super) fn excuse(facts: &Facts<'_>, stall: Finding) -> Finding {
    let mut ops = facts.history.ops().iter();
    let first = ops.find(|op| stall.ops.first() == Some(&op.index));
    let member = first.and_then(|op| op.client.as_deref());
    match reason(facts, member, stall.affected_key(), stall.time_ns) {
        Some(reason) => stall.decided(Decision::new(Permitted::Undecided, reason)),
        None => stall,
    }
}

/// Explains a run that gave up on its consumers, if they may have been waiting for an epoch.
pub(super) fn explain_timeout(facts: &Facts<'_>) -> Option<String> {
    let mut ends = facts.history.observations::<ScenarioIncomplete>();
    let is_undrained = facts.drain.is_some() && !facts.drained;
    let have_consumers_stalled = ends.any(|(_, end)| end.stall == Some(Stall::Consumers));
    if !is_undrained && !have_consumers_stalled {
        return None;
    }
    reason(facts, None, None, u64::MAX)
}

/// Says that `member` is fenced from the partition `key` at `now_ns`, if it is. `None` stands for any
/// member or any input.
fn reason(
    facts: &Facts<'_>,
    member: Option<&str>,
    key: Option<&str>,
    now_ns: u64,
) -> Option<String> {
    let keys = facts.header.topics.keys().map(String::as_str);
    let inputs = keys.filter(|topic| key.is_none() && facts.info.is_input(topic));
    let fenced = inputs
        .chain(key)
        .find(|key| is_fenced(facts, member, key, now_ns))?;
    Some(format!(
        "a fault returned FENCED_LEADER_EPOCH, and no newer epoch of {fenced} was observed after its heal, so a correct client may still be waiting for one (KIP-320)"
    ))
}

fn is_fenced(facts: &Facts<'_>, member: Option<&str>, key: &str, now_ns: u64) -> bool {
    let faults = facts.timeline.faults.iter();
    faults
        .filter(|fault| {
            fault
                .rejections
                .iter()
                .any(|rejection| fences(rejection, member, key))
        })
        // Only the first hit has a time, so the last may be as late as the heal.
        .any(|fault| fault.from_ns <= now_ns && !has_new_epoch(facts, key, fault.end_ns(), now_ns))
}

fn fences(rejection: &Rejection, member: Option<&str>, key: &str) -> bool {
    let clients = rejection.client.as_deref().zip(member);
    rejection.error == RejectionError::FencedLeaderEpoch
        && clients.is_none_or(|(rejected, stalled)| rejected == stalled)
        && rejection.selects(key)
}

fn has_new_epoch(facts: &Facts<'_>, key: &str, since_ns: u64, now_ns: u64) -> bool {
    let newest = |time_ns| Some(facts.timeline.leaders.of(key)?.at(time_ns)?.epoch);
    let has_restarted = |node: &String| {
        let mut starts = facts.history.observations::<NodeStart>();
        starts.any(|(op, start)| start.node == *node && (since_ns..=now_ns).contains(&op.time))
    };
    let nodes = &facts.header.nodes;
    match newest(since_ns) {
        Some(epoch) => newest(now_ns) > Some(epoch),
        // The monitor does not follow this topic, but its leader was one of the nodes.
        None => !nodes.is_empty() && nodes.iter().all(has_restarted),
    }
}
