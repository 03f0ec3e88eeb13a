//! `vanished-read`: a record that a consumer read is missing from the final logs.
//!
//! The record need not have been acknowledged. If no final read reached the barrier, a record has
//! vanished if a later read skipped its offset and no read returned it again. `jepsen.tests.kafka`
//! has no equivalent: it counts a record that was read once as neither lost nor unseen.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::txn::TXN;
use plimsoll_checkers_core::history::{Outcome, words};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::{NEVER, Read, Send};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::VanishedRead,
    definition: "a record that a consumer read later disappeared",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    if partition.has_final_log() {
        find_missing(facts, partition, sink)
    } else {
        find_skipped(facts, partition, sink)
    }
}

fn find_missing(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut values = witness::ReadValues::default();
    for send in &partition.sends {
        // Reading a record of an aborted transaction is `G1a`.
        let is_aborted = send.outcome == Outcome::Fail && facts.op(send.invoke).f == TXN;
        if send.barrier || send.first_consumed == NEVER || is_aborted {
            continue;
        }
        let seen = &partition.reads[send.first_consumed as usize];
        let Some(offset) = offset_in(seen, send.value) else {
            continue;
        };
        if !precedes_barrier(partition, seen, offset) || !partition.is_missing(send, Some(offset)) {
            continue;
        }
        let Some(log) = partition.covering_log(send, Some(offset)) else {
            continue;
        };
        if let Some(row) = log.covering(offset) {
            report(
                facts,
                partition,
                send,
                (seen, offset),
                row,
                &mut values,
                sink,
            );
        }
    }
}

/// Returns whether the record must precede the barrier: it has a lower offset, or it was read
/// before the barrier was sent.
fn precedes_barrier(partition: &Partition<'_>, seen: &Read<'_>, offset: i64) -> bool {
    partition.barrier.is_some_and(|barrier| {
        offset < barrier.offset
            || barrier
                .invoke
                .is_some_and(|invoke| seen.completion < invoke)
    })
}

fn find_skipped(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut skipped: Vec<(usize, i64, u32)> = partition
        .holes
        .iter()
        .filter_map(|hole| Some((partition.send_of(hole.value)?, hole.offset, hole.read)))
        .collect();
    skipped.sort_unstable();
    skipped.dedup_by_key(|(send, ..)| *send);
    let mut values = witness::ReadValues::default();
    for (send, offset, read) in skipped {
        let send = &partition.sends[send];
        if send.barrier || send.last_read == NEVER {
            continue;
        }
        let last = &partition.reads[send.last_read as usize];
        if last.completion < partition.reads[read as usize].invoke {
            report(
                facts,
                partition,
                send,
                (last, offset),
                read,
                &mut values,
                sink,
            );
        }
    }
}

fn offset_in(read: &Read<'_>, value: i64) -> Option<i64> {
    let record = read.records.iter().find(|(_, found)| *found == value);
    record.map(|&(offset, _)| offset)
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    (seen, offset): (&Read<'_>, i64),
    missing: u32,
    values: &mut witness::ReadValues,
    sink: &mut FindingSink,
) {
    let missing = &partition.reads[missing as usize];
    let (seen_op, missing_op) = (facts.op(seen.completion), facts.op(missing.completion));
    let proved = seen.completion < missing.completion
        && witness::reads_at(seen_op, partition.key, offset, send.value)
        && !values.contains(missing_op, partition.key, send.value);
    let message = format!(
        "A consumer read record {} at offset {offset} of {}, but the record later disappeared.",
        words::display(send.value),
        partition.key,
    );
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![send.value],
            ops: vec![seen_op.index, missing_op.index],
            time_ns: seen_op.time,
            message,
            ..Finding::of(CHECK.anomaly)
        },
    );
}
