//! `read-above-hw`: a consumer read an offset at or above the high watermark.
//!
//! The offset is compared with the high watermark in a later response from the same replica,
//! incarnation and leader epoch. A high watermark is monotonic in that scope, so the record was
//! uncommitted when it was served. As in `hw-regression`, only responses with a known leader epoch
//! count and, if leaders were observed, only those of that epoch's leader.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::hw_regression::ReplicaEpoch;
use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::{Event, Read};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::ReadAboveHw,
    definition: "a read returned an offset at or above the high watermark of a later response",
    find: Detector::Partition(find),
};

/// The (offset, value) with the highest offset read so far, and the row of that read.
type HighestRead = ((i64, i64), u32);

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut highest: BTreeMap<ReplicaEpoch, HighestRead> = BTreeMap::new();
    let mut floors: Vec<Option<HighestRead>> = vec![None; partition.reads.len()];
    for &event in &partition.events {
        match event {
            Event::ReadInvoked(row) => {
                let epoch = ReplicaEpoch::of(&partition.reads[row as usize]);
                floors[row as usize] = epoch.and_then(|epoch| highest.get(&epoch).copied());
            }
            Event::ReadReturned(row) => {
                let read = &partition.reads[row as usize];
                let Some(epoch) = ReplicaEpoch::of(read) else {
                    continue;
                };
                let hw = read.info.map_or(-1, |info| info.hw);
                if let Some(((offset, value), earlier_row)) = floors[row as usize]
                    && (0..=offset).contains(&hw)
                    && epoch.may_lead(facts, partition)
                {
                    let before = &partition.reads[earlier_row as usize];
                    report(
                        facts,
                        partition,
                        (before, (offset, value)),
                        (read, hw),
                        sink,
                    );
                }
                if let Some(&(last, value)) = read.records.last()
                    && highest
                        .get(&epoch)
                        .is_none_or(|&((offset, _), _)| last > offset)
                {
                    highest.insert(epoch, ((last, value), row));
                }
            }
            Event::SendInvoked(_) | Event::SendReturned(_) => {}
        }
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    (before, (offset, value)): (&Read<'_>, (i64, i64)),
    (after, hw): (&Read<'_>, i64),
    sink: &mut FindingSink,
) {
    let (first, second) = (facts.op(before.completion), facts.op(after.completion));
    let proved = before.completion < after.invoke
        && witness::reads_at(first, partition.key, offset, value)
        && second
            .reads
            .get(partition.key)
            .is_some_and(|info| info.hw == hw)
        && ReplicaEpoch::of(before) == ReplicaEpoch::of(after);
    let replica = after.info.map_or(-1, |info| info.replica);
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![value],
            ops: vec![first.index, second.index],
            time_ns: first.time,
            message: format!(
                "A read of {} from replica {replica} returned offset {offset}, but the replica later reported high watermark {hw} in the same leader epoch.",
                partition.key,
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
