//! Unowned partition: after all faults are healed, members keep polling but none gets the partition.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::GroupMember;
use plimsoll_checkers_core::history::{Moment, Op};
use plimsoll_checkers_core::timeline::Timeline;

use super::Context;
use super::partition::Partition;
use super::replay::Group;
use crate::Facts;
use crate::events::{at, member};

pub(super) const DEFINITION: &str = "a partition had no owner long after all faults were healed";

pub(super) fn check(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
) -> Option<Finding> {
    let polls = group.members.values().filter_map(|member| member.last_poll);
    let poll = polls.max_by_key(|poll| poll.index)?;
    let mut since_ns = 0;
    for assignment in &partition.assignments {
        // An assignment without an end means that the partition has an owner.
        since_ns = since_ns.max(assignment.end?.time);
    }
    let seconds = cx.overdue_seconds(group, since_ns, poll)?;
    let message = format!(
        "{} had no owner for the last {seconds} s, although no fault was active and {} was still polling at {}.",
        partition.key,
        member(poll),
        at(poll)
    );
    let last_owner = partition
        .assignments
        .last()
        .and_then(|assignment| assignment.end);
    let finding = Finding::from_events(
        Anomaly::UnownedPartition,
        message,
        last_owner.into_iter().chain([poll]),
    );
    let finding = finding.caused_by(
        Component::Unknown,
        "A rebalance depends on the coordinator and on the library of every member.",
    );
    Some(finding.through(cause_kind(cx.facts, partition.key, poll)))
}

/// Returns what the coordinator's last description before `now` says about a partition that no member
/// consumes. Returns `None` if there is no description.
pub(super) fn cause_kind(facts: &Facts<'_>, key: &str, now: &Op) -> Option<CauseKind> {
    let group = facts.timeline.group.state_before(now.moment())?;
    let Some(holder) = group.holder(key) else {
        return Some(match group.state.as_str() {
            "Stable" => CauseKind::OmittedFromAssignment,
            _ => CauseKind::UnstableGroup,
        });
    };
    // An instance is listed twice if the coordinator still has one of its earlier processes.
    let has_twin = holder.instance.is_some()
        && group
            .members
            .iter()
            .any(|other| other.instance == holder.instance && other.id != holder.id);
    if !has_twin {
        Some(CauseKind::UnclaimedAssignment)
    } else if group.epoch.is_some() && was_reloaded(facts.timeline, holder, now.moment()) {
        Some(CauseKind::ReloadedMember)
    } else {
        Some(CauseKind::StaleMember)
    }
}

/// Returns whether the coordinator at `now` has read `member` from its log, and did not see it join.
fn was_reloaded(timeline: &Timeline, member: &GroupMember, now: Moment) -> bool {
    let (Some(joined), Some(coordinator)) = (
        timeline.group.first_listing(&member.id),
        timeline.group.coordinator_before(now),
    ) else {
        return false;
    };
    // A broker loads a group when it becomes its coordinator, and when it restarts.
    let mut loads = timeline
        .nodes
        .starts(&coordinator.node)
        .chain([coordinator.at]);
    loads.any(|load| joined < load && load < now)
}
