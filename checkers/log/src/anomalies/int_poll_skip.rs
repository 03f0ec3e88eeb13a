//! `int-poll-skip`: a poll skipped records between two that it returned.
//!
//! A gap in the offsets counts only if a record is known to exist there. As in
//! `jepsen.tests.kafka`, `int` means internal to one operation.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::words::display;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::{Hole, NEVER};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::IntPollSkip,
    definition: "a poll skipped records between two that it returned",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    skipped(facts, partition, CHECK.anomaly, true, sink);
}

/// Reports one finding per read and gap. `inner` selects the gaps between returned records instead
/// of the gap before the first one.
pub(super) fn skipped(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    anomaly: Anomaly,
    inner: bool,
    sink: &mut FindingSink,
) {
    let mut gaps: BTreeMap<(u32, i64), Vec<&Hole>> = BTreeMap::new();
    for hole in &partition.holes {
        if hole.inner == inner && is_skip(partition, hole) {
            let records = partition.reads[hole.read as usize].records;
            let above = records.partition_point(|&(offset, _)| offset < hole.offset);
            let gap = records.get(above).map_or(i64::MAX, |&(offset, _)| offset);
            gaps.entry((hole.read, gap)).or_default().push(hole);
        }
    }
    for ((row, _), holes) in gaps {
        report(facts, partition, anomaly, row, &holes, sink);
    }
}

/// Returns whether the record still existed when the read skipped it. Otherwise the anomaly is
/// `lost-write` or `vanished-read`.
fn is_skip(partition: &Partition<'_>, hole: &Hole) -> bool {
    let Some(row) = partition.send_of(hole.value) else {
        return true;
    };
    let send = &partition.sends[row];
    if partition.has_final_log() || partition.is_third_party || send.barrier {
        return true;
    }
    send.last_read != NEVER
        && partition.reads[send.last_read as usize].completion
            > partition.reads[hole.read as usize].invoke
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    anomaly: Anomaly,
    row: u32,
    holes: &[&Hole],
    sink: &mut FindingSink,
) {
    let read = &partition.reads[row as usize];
    let op = facts.op(read.completion);
    let proved = holes
        .iter()
        .all(|hole| witness::skips(op, partition.key, hole.offset));
    let Some(first) = holes.first() else { return };
    let mut ops = vec![op.index];
    ops.extend(observer(facts, partition, first));
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(first.offset),
            values: holes.iter().map(|hole| hole.value).collect(),
            ops,
            time_ns: op.time,
            message: format!(
                "A read of {} skipped record {} at offset {}{}, which had been acknowledged or appears in another read.",
                partition.key,
                display(first.value),
                first.offset,
                match holes.len() {
                    1 => String::new(),
                    more => format!(" and {} more", more - 1),
                },
            ),
            scope: if partition.has_final_log() { Scope::Any } else { Scope::Unconfirmed },
            ..Finding::of(anomaly)
},
    );
}

/// Returns the index of an acknowledgment or a read that proves that the skipped record exists.
fn observer(facts: &Facts<'_>, partition: &Partition<'_>, hole: &Hole) -> Option<u64> {
    let send = &partition.sends[partition.send_of(hole.value)?];
    if send.acked() && send.offset == Some(hole.offset) {
        return Some(facts.index(send.completion));
    }
    let read = partition.reads.get(send.last_read as usize)?;
    Some(facts.index(read.completion))
}
