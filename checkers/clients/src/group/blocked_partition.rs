//! A stuck partition that is healthy itself, but delivers nothing while another one has no leader.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{Op, OpType};
use plimsoll_checkers_core::timeline::FaultWindow;

use super::partition::Partition;
use super::replay::Group;
use super::stuck_partition::{Readable, first_readable};
use super::{Context, accepting_ns};
use crate::events::{POLL, at, member, polled_count};
use crate::time::{MILLISECOND_NS, SECOND_NS};
use crate::{fencing, leaderless};

pub(super) fn check(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
) -> Option<Finding> {
    let hides_other_leaders = |fault: &&FaultWindow| {
        leaderless::rejection(fault).is_some_and(|rejection| !rejection.selects(partition.key))
    };
    let mut faults = cx.facts.faults().filter(hides_other_leaders);
    faults.find_map(|fault| check_during(cx, group, partition, fault))
}

fn check_during(
    cx: &Context<'_>,
    group: &Group<'_>,
    partition: &Partition<'_>,
    fault: &FaultWindow,
) -> Option<Finding> {
    let healed_ns = fault.to_ns?;
    let mut assignments = partition.assignments.iter();
    let assignment = assignments.rfind(|assignment| assignment.start.time < healed_ns)?;
    let poll = last_poll(cx, member(assignment.start), healed_ns)?;

    // An owner that still receives other records may merely be slow.
    if polled_count(poll) > 0 {
        return None;
    }
    let polled_before = partition
        .batches
        .partition_point(|batch| batch.poll.index < poll.index);
    let delivered = &partition.batches[..polled_before];
    let end = delivered
        .iter()
        .map(|batch| batch.end_offset())
        .max()
        .unwrap_or(0);
    let Readable { offset, ack } = first_readable(cx, partition, partition.rank(end))?;
    let deliveries = delivered.iter().map(|batch| batch.poll.time);
    let since_ns = deliveries.fold(calm_since(cx, group, fault, poll), u64::max);
    let wait_ns = since_ns.max(ack.time)..=poll.time;
    // A leader can also be lost without a fault, so only the time in which it accepted records counts.
    let inputs = cx.facts.inputs.iter();
    let acks = inputs.filter(|input| input.partition == partition.key && input.offset.is_some());
    let waited_ns = accepting_ns(
        acks.map(|input| input.op.time)
            .filter(|ns| wait_ns.contains(ns)),
    );
    if waited_ns / MILLISECOND_NS < cx.settings.assignment_limit_ms {
        return None;
    }
    let message = format!(
        "{} had not received offset {offset} of {} after {} s, at {}, although the only fault was that other partitions had no leader.",
        member(poll),
        partition.key,
        waited_ns / SECOND_NS,
        at(poll)
    );
    // What the member had fetched before a revocation does not explain the stall.
    let revocation = assignment.end.filter(|end| end.index < poll.index);
    let events = revocation.into_iter().chain([poll]);
    let finding = Finding::from_events(Anomaly::StuckPartition, message, events);
    let finding = finding.with_key(partition.key).caused_by(
        Component::Unknown,
        "The partition accepted records. The instance's log may show why its library did not fetch them.",
    );
    Some(fencing::leave_undecided_if_fenced(cx.facts, finding))
}

/// Returns the last successful poll of `owner` before `now_ns`.
fn last_poll<'a>(cx: &Context<'a>, owner: &str, now_ns: u64) -> Option<&'a Op> {
    cx.facts.history.ops().iter().rfind(|op| {
        op.time < now_ns && op.kind == OpType::Ok && op.f == POLL && member(op) == owner
    })
}

/// Returns since when `fault` had been the only disturbance at `now`.
fn calm_since(cx: &Context<'_>, group: &Group<'_>, fault: &FaultWindow, now: &Op) -> u64 {
    let other_faults = cx.facts.faults().filter(|other| other.id != fault.id);
    let other_faults = other_faults.map(|other| other.from_ns..=other.end_ns());
    let slow_ops = group
        .slow_ops
        .iter()
        .map(|slow| slow.invocation.time..=slow.completion.time);
    let connects = cx.facts.timeline.members.connections();
    let connects = connects.map(|connect| connect.at.time_ns..=connect.at.time_ns);
    other_faults
        .chain(slow_ops)
        .chain(connects)
        .filter(|period| *period.start() <= now.time)
        .map(|period| *period.end())
        .fold(fault.from_ns, u64::max)
}
