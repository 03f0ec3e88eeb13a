//! Stuck partition: after all faults are healed, a partition has undelivered records, but every poll
//! of its owner is empty. A member that is merely slow receives records when it polls.

use super::partition::Partition;
use super::replay::Group;
use super::{Context, at, member};
use crate::history::Op;
use crate::pipeline::fencing;
use crate::{Anomaly, Component};

pub(super) const NAME: &str = "stuck-partition";
pub(super) const DEFINITION: &str = "the owner of a partition kept polling but received no records";

pub(super) fn check(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
) -> Option<Anomaly> {
    let assigned = partition
        .assignments
        .last()
        .filter(|it| it.end.is_none())?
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
    let finding = Anomaly::from_events(NAME, message, [assigned, acked, poll]);
    let finding = finding.with_key(partition.key).attributed_to(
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
    let mut inputs = records.filter_map(|it| cx.facts.input(it.id));
    Some((offset, inputs.find(|it| it.offset.is_some())?.op))
}
