//! Stuck partition: after all faults are healed, a partition has undelivered records, but every poll
//! of its owner is empty. A member that is merely slow receives records when it polls.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;

use super::Context;
use super::partition::Partition;
use super::replay::Group;
use crate::events::{at, member};
use crate::fencing;

pub(super) const DEFINITION: &str = "the owner of a partition kept polling but received no records";

pub(super) fn check(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
) -> Option<Finding> {
    let assignment = partition.assignments.last()?;
    if assignment.end.is_some() {
        return None;
    }
    let assigned = assignment.start;
    let owner = group.members.get(member(assigned))?;
    let poll = owner.last_poll?;
    let next = partition
        .rank(partition.delivered_end)
        .max(partition.committed_len());
    let Readable { offset, ack } = first_readable(cx, partition, next)?;
    let since_ns = assigned.time.max(ack.time).max(owner.last_delivery_ns);
    let seconds = cx.overdue_seconds(group, since_ns, poll)?;
    let message = format!(
        "{} owned {} but never received offset {offset}: at {}, its polls had been empty for {seconds} s with no fault active.",
        member(poll),
        partition.key,
        at(poll)
    );
    let finding = Finding::from_events(Anomaly::StuckPartition, message, [assigned, ack, poll]);
    let finding = finding.with_key(partition.key).caused_by(
        Component::Unknown,
        "The final read fetched the record. The instance's log may show why its library did not.",
    );
    Some(fencing::leave_undecided_if_fenced(cx.facts, finding))
}

/// A record, and the proof that members could fetch it.
pub(super) struct Readable<'a> {
    pub offset: i64,
    /// The acknowledgment of this record, or of a later one.
    pub ack: &'a Op,
}

/// Returns the record at `rank` of the final log, if it is known since when it was readable.
pub(super) fn first_readable<'a>(
    cx: &Context<'a>,
    partition: &Partition<'_>,
    rank: usize,
) -> Option<Readable<'a>> {
    let offset = partition.log.get(rank)?.offset;
    let records = partition.log[rank..].iter();
    let mut inputs = records.filter_map(|record| cx.facts.input(record.id));
    let ack = inputs.find(|input| input.offset.is_some())?.op;
    Some(Readable { offset, ack })
}
