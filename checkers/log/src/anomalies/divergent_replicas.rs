//! `divergent-replicas`: the final logs of two replicas differ below the barrier.
//!
//! No configuration permits this, because followers must truncate to their leader's log (KIP-101,
//! KIP-279). Only offsets that both final reads covered are compared. Replicas compact
//! independently, so either may lack a superseded record.

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, FinalLog, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::DivergentReplicas,
    definition: "the final logs of two replicas differ below the barrier",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let Some(reference) = partition.reference() else {
        return;
    };
    for log in &partition.finals {
        if let Some(difference) = compare(partition, reference, log) {
            report(facts, partition, reference, log, difference, sink);
        }
    }
}

/// The first offset at which two logs differ, and the value of each log at that offset.
struct Difference {
    offset: i64,
    left: Option<i64>,
    right: Option<i64>,
}

fn compare(
    partition: &Partition<'_>,
    left: &FinalLog<'_>,
    right: &FinalLog<'_>,
) -> Option<Difference> {
    let barrier = partition.barrier?.offset;
    let start = left.start.max(right.start);
    // The comparison includes the barrier record.
    let end = left.end.min(right.end).min(barrier.saturating_add(1));
    let within = |&(offset, _): &(i64, i64)| {
        (start..end).contains(&offset) && left.covers(offset) && right.covers(offset)
    };
    let mut left = left.records(&partition.reads).filter(within).peekable();
    let mut right = right.records(&partition.reads).filter(within).peekable();
    let compacted = |&(offset, value): &(i64, i64), other: Option<&(i64, i64)>| {
        other.is_none_or(|&(next, _)| next > offset)
            && partition.cleanup.is_compacted()
            && partition.is_removable(offset, value)
    };
    loop {
        if left
            .next_if(|first| compacted(first, right.peek()))
            .is_some()
            || right
                .next_if(|first| compacted(first, left.peek()))
                .is_some()
        {
            continue;
        }
        match (left.next(), right.next()) {
            (None, None) => return None,
            (first, other) if first == other => {}
            (first, other) => return Some(difference(first, other)),
        }
    }
}

fn difference(left: Option<(i64, i64)>, right: Option<(i64, i64)>) -> Difference {
    let offset = left
        .into_iter()
        .chain(right)
        .map(|(offset, _)| offset)
        .min()
        .unwrap_or(0);
    let at = |record: Option<(i64, i64)>| {
        let (found, value) = record?;
        (found == offset).then_some(value)
    };
    Difference {
        offset,
        left: at(left),
        right: at(right),
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    left: &FinalLog<'_>,
    right: &FinalLog<'_>,
    difference: Difference,
    sink: &mut FindingSink,
) {
    let offset = difference.offset;
    let covering = |log: &FinalLog<'_>| log.covering(offset);
    let (Some(first), Some(other)) = (covering(left), covering(right)) else {
        return;
    };
    let ops = [first, other].map(|row| facts.op(partition.reads[row as usize].completion));
    let agrees = |op, value: Option<i64>| match value {
        Some(value) => witness::reads_at(op, partition.key, offset, value),
        None => !witness::records(op, partition.key).any(|(found, _)| found == offset),
    };
    let proved = difference.left != difference.right
        && agrees(ops[0], difference.left)
        && agrees(ops[1], difference.right);
    let describe = |value: Option<i64>| {
        value.map_or("no record".to_owned(), |value| partition.describe(value))
    };
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: difference
                .left
                .into_iter()
                .chain(difference.right)
                .collect(),
            ops: ops.iter().map(|op| op.index).collect(),
            time_ns: ops[0].time,
            message: format!(
                "Replicas of {} diverge at offset {offset}: {} has {} and {} has {}.",
                partition.key,
                left.name(),
                describe(difference.left),
                right.name(),
                describe(difference.right),
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
