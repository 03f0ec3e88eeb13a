//! What the expiry of records and of committed offsets can explain.

use std::ops::{Range, RangeInclusive};

use plimsoll_checkers_core::finding::{Decision, Finding, Permitted};

use super::Context;
use super::partition::Partition;
use crate::retention::{expiry_age_ns, is_too_new_to_expire};

/// Returns whether one of these offsets had a record that was too new for retention at `time_ns`.
pub(super) fn was_retained(cx: &Context<'_>, key: &str, offsets: Range<i64>, time_ns: u64) -> bool {
    if offsets.is_empty() || cx.facts.broker_loss.is_some() {
        return false;
    }
    cx.facts.inputs.iter().any(|input| {
        input.partition == key
            && input.offset.is_some_and(|offset| offsets.contains(&offset))
            && is_too_new_to_expire(cx.facts, input, time_ns)
    })
}

/// Permits the findings about commits that follow a possible expiry of the committed offset.
pub(super) fn permit(cx: &Context<'_>, partition: &Partition<'_>, findings: &mut [Finding]) {
    const REASON: &str =
        "the group may have been empty when its offset was older than offsets.retention.minutes";
    let periods = expired_periods(cx, partition);
    for finding in findings {
        let may_have_expired = periods
            .iter()
            .any(|period| period.contains(&finding.time_ns));
        if may_have_expired && finding.permitted == Permitted::No {
            finding.decide(Decision::new(Permitted::Yes, REASON));
        }
    }
}

/// Returns the periods from a possible expiry of an offset until the group had committed a higher one.
///
/// An old offset expires only while no member subscribes to its topic (KIP-211, KIP-496). The partition
/// then gets a new owner before its next commit.
fn expired_periods(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<RangeInclusive<u64>> {
    let cleanup = cx.facts.cleanup(partition.key);
    let Some(retention_ms) = cleanup.and_then(|cleanup| cleanup.offsets_retention_ms) else {
        return Vec::new();
    };
    let mut commits = Vec::from_iter(
        partition
            .readings
            .iter()
            .filter(|reading| reading.offset > 0),
    );
    commits.dedup_by_key(|commit| commit.offset);
    let periods = partition.assignments.iter().filter_map(|assignment| {
        let assigned_ns = assignment.start.time;
        let next = commits.partition_point(|commit| commit.op.time <= assigned_ns);
        let last = commits[..next].last()?;
        let due_ns = last.op.time.saturating_add(expiry_age_ns(retention_ms));
        if assigned_ns < due_ns
            || !cx
                .facts
                .timeline
                .group
                .may_have_been_empty(due_ns, assigned_ns)
        {
            return None;
        }
        let higher = commits[next..]
            .iter()
            .find(|commit| commit.offset > last.offset);
        Some(due_ns..=higher.map_or(u64::MAX, |commit| commit.op.time))
    });
    periods.collect()
}
