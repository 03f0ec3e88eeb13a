//! Stuck partition: after all faults are healed, a partition has undelivered records, but every poll
//! of its owner is empty. A member that is merely slow receives records when it polls.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;

use super::partition::Partition;
use super::replay::Group;
use super::{Context, at, member};
use crate::fencing;

pub(super) const DEFINITION: &str = "the owner of a partition kept polling but received no records";

pub(super) fn check(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
) -> Option<Finding> {
    let assigned = partition
        .assignments
        .last()
        .filter(|assignment| assignment.end.is_none())?
        .start;
    let owner = group.members.get(member(assigned))?;
    let poll = owner.last_poll?;
    let next = partition
        .rank(partition.delivered_end)
        .max(partition.committed_len());
    let (offset, acked) = first_readable(cx, partition, next)?;
    let since_ns = assigned.time.max(acked.time).max(owner.last_delivery_ns);
    let seconds = cx.overdue_seconds(group, since_ns, poll)?;
    let message = format!(
        "{} owned {} but never received offset {offset}: at {}, its polls had been empty for {seconds} s with no fault active.",
        member(poll),
        partition.key,
        at(poll)
    );
    let finding = Finding::from_events(Anomaly::StuckPartition, message, [assigned, acked, poll]);
    let finding = finding.with_key(partition.key).caused_by(
        Component::Unknown,
        "The final read fetched the record. The instance's log may show why its library did not.",
    );
    Some(fencing::excuse(cx.facts, finding))
}

/// Returns the offset of the record at `rank`, and the acknowledgment of that record or a later one,
/// from which on it was certain to be readable.
pub(super) fn first_readable<'a>(
    cx: &Context<'a>,
    partition: &Partition<'_>,
    rank: usize,
) -> Option<(i64, &'a Op)> {
    let offset = partition.log.get(rank)?.offset;
    let records = partition.log[rank..].iter();
    let mut inputs = records.filter_map(|record| cx.facts.input(record.id));
    Some((offset, inputs.find(|input| input.offset.is_some())?.op))
}
