//! Recognizes consumers that wait for a leader epoch that does not exist.
//!
//! `FENCED_LEADER_EPOCH` says that the partition has a newer epoch, and a correct client may wait until
//! its metadata shows it (KIP-320). If a fault made the error up, only a later election ends that wait.

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Decision, Finding, Permitted};
use plimsoll_checkers_core::history::events::{
    Rejection, RejectionError, ScenarioIncomplete, Stall,
};

use super::facts::Facts;

/// Leaves a finding about a `stall` undecided if its member may have been waiting for an epoch. The first
/// event of the finding must be one of that member.
pub(super) fn leave_undecided_if_fenced(facts: &Facts<'_>, stall: Finding) -> Finding {
    let first = stall.events(facts.history).next();
    let member = first.and_then(|op| op.client.as_deref());
    let is_waiting = |partition: &&str| is_fenced(facts, member, partition, stall.time_ns);
    let fenced = match stall.affected_key() {
        Some(partition) => Some(partition).filter(is_waiting),
        None => input_partitions(facts).find(is_waiting),
    };
    match fenced.map(reason) {
        Some(reason) => stall.decided(Decision::new(Permitted::Undecided, reason.to_string())),
        None => stall,
    }
}

/// Says why a run gave up on its consumers, if they may have been waiting for an epoch.
pub(super) fn timeout_reason(facts: &Facts<'_>) -> Option<Reason> {
    let mut ends = facts.history.observations::<ScenarioIncomplete>();
    let have_consumers_stalled = ends.any(|(_, end)| end.stall == Some(Stall::Consumers));
    if facts.failed_drain().is_none() && !have_consumers_stalled {
        return None;
    }
    input_partitions(facts)
        .find(|partition| is_fenced(facts, None, partition, u64::MAX))
        .map(reason)
}

fn input_partitions<'f>(facts: &'f Facts<'_>) -> impl Iterator<Item = &'f str> {
    let partitions = facts.header.topics.keys().map(String::as_str);
    partitions.filter(|partition| facts.info.is_input(partition))
}

fn reason(partition: &str) -> Reason {
    Reason::AwaitedEpoch {
        partition: partition.to_owned(),
    }
}

/// Returns whether `member` may still be waiting for an epoch of `partition` at `now_ns`. `None` stands
/// for any member.
fn is_fenced(facts: &Facts<'_>, member: Option<&str>, partition: &str, now_ns: u64) -> bool {
    facts.faults().any(|fault| {
        let mut rejections = fault.rejections.iter();
        // Only the first rejection has a time, so the last may be as late as the heal.
        rejections.any(|rejection| fences(rejection, member, partition))
            && fault.from_ns <= now_ns
            && !has_new_epoch(facts, partition, fault.end_ns(), now_ns)
    })
}

fn fences(rejection: &Rejection, member: Option<&str>, partition: &str) -> bool {
    let may_be_same_client = match (&rejection.client, member) {
        (Some(rejected), Some(member)) => rejected == member,
        _ => true,
    };
    rejection.error == RejectionError::FencedLeaderEpoch
        && may_be_same_client
        && rejection.selects(partition)
}

fn has_new_epoch(facts: &Facts<'_>, partition: &str, since_ns: u64, now_ns: u64) -> bool {
    let epoch_at = |time_ns| Some(facts.timeline.leaders.of(partition)?.at(time_ns)?.epoch);
    let has_restarted = |node: &String| {
        let mut starts = facts.timeline.nodes.starts(node);
        starts.any(|start| (since_ns..=now_ns).contains(&start.time_ns))
    };
    let nodes = &facts.header.nodes;
    match epoch_at(since_ns) {
        Some(epoch) => epoch_at(now_ns) > Some(epoch),
        // The monitor does not follow this topic, but its leader was one of the nodes.
        None => !nodes.is_empty() && nodes.iter().all(has_restarted),
    }
}
