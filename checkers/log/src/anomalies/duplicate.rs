//! `duplicate`: a record appears at two or more offsets of a partition.
//!
//! Offsets come from both acknowledgments and reads, as in `jepsen.tests.kafka`. Without
//! idempotence (KIP-98), a retry can append a record again, so the finding's scope states whether
//! the send may have been retried. Duplicate barriers are ignored.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::words::display;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::Send;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::Duplicate,
    definition: "a record appears at two or more offsets of a partition",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut duplicates: Vec<i64> = duplicates_in_ok_ops(partition).collect();
    if partition.is_third_party {
        duplicates.extend(duplicates_in_dirty_polls(partition));
    }
    duplicates.sort_unstable();
    duplicates.dedup();
    if duplicates.is_empty() {
        return;
    }
    let observers = observers(partition, &duplicates);
    for (index, value) in duplicates.iter().enumerate() {
        if let Some(row) = partition.send_of(*value) {
            let observers: Vec<_> = observers_at(&observers, index).collect();
            report(facts, partition, &partition.sends[row], &observers, sink);
        }
    }
}

fn duplicates_in_ok_ops(partition: &Partition<'_>) -> impl Iterator<Item = i64> {
    partition.sends.iter().filter_map(|send| {
        let (low, high) = observed_range(send)?;
        (low != high && !send.barrier).then_some(send.value)
    })
}

/// Returns the lowest and highest offset at which the record was acknowledged or read.
fn observed_range(send: &Send) -> Option<(i64, i64)> {
    let mut span = send.read_offsets;
    if let Some(offset) = send.acked_offset() {
        crate::facts::records::widen(&mut span, offset);
    }
    span
}

/// Returns duplicates in failed and indeterminate polls, which count in third-party histories.
fn duplicates_in_dirty_polls(partition: &Partition<'_>) -> impl Iterator<Item = i64> {
    let dirty = partition.reads.iter().filter(|read| !read.ok);
    let records = dirty.flat_map(|read| read.records);
    records.filter_map(|&(offset, value)| {
        let send = &partition.sends[partition.send_of(value)?];
        let (low, high) = observed_range(send)?;
        (offset < low || offset > high).then_some(value)
    })
}

/// Returns (index in `duplicates`, offset, history position) for the first observation of each
/// copy. `duplicates` must be sorted.
fn observers(partition: &Partition<'_>, duplicates: &[i64]) -> Vec<(usize, i64, u32)> {
    let index = |value: i64| duplicates.binary_search(&value).ok();
    let mut seen = Vec::new();
    for send in partition.sends.iter().filter(|send| send.acked()) {
        if let (Some(index), Some(offset)) = (index(send.value), send.offset) {
            seen.push((index, offset, send.completion));
        }
    }
    for read in &partition.reads {
        for &(offset, value) in read.records {
            if let Some(index) = index(value) {
                seen.push((index, offset, read.completion));
            }
        }
    }
    seen.sort_unstable();
    seen.dedup_by_key(|(index, offset, _)| (*index, *offset));
    seen
}

fn observers_at(
    observers: &[(usize, i64, u32)],
    index: usize,
) -> impl Iterator<Item = (i64, u32)> + '_ {
    let first = observers.partition_point(|&(send, ..)| send < index);
    observers[first..]
        .iter()
        .take_while(move |&&(send, ..)| send == index)
        .map(|&(_, offset, position)| (offset, position))
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    observers: &[(i64, u32)],
    sink: &mut FindingSink,
) {
    let confirms = |&(offset, position): &(i64, u32)| {
        let op = facts.op(position);
        witness::reads_at(op, partition.key, offset, send.value)
            || witness::sends_at(op, partition.key, offset, send.value)
    };
    let proved = observers.len() > 1 && observers.iter().all(confirms);
    let offsets: Vec<String> = observers
        .iter()
        .map(|(offset, _)| offset.to_string())
        .collect();
    let attempts = match send.attempts {
        0 => String::new(),
        1 => " It was sent once.".to_owned(),
        attempts => format!(" It was sent {attempts} times."),
    };
    let mut ops: Vec<u64> = observers
        .iter()
        .map(|&(_, position)| facts.index(position))
        .collect();
    ops.dedup();
    let follows_expiry = |&(offset, position): &(i64, u32)| {
        partition.may_have_forgotten(facts.history, send, (offset, facts.op(position).time))
    };
    let scope = if !was_resent(facts, send, observers.len()) {
        Scope::Any
    } else if observers.iter().skip(1).all(follows_expiry) {
        Scope::Expired
    } else {
        Scope::Retried
    };
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: observers.first().map(|&(offset, _)| offset),
            values: vec![send.value],
            ops,
            time_ns: facts.op(send.invoke).time,
            message: format!(
                "Record {} appears in {} at offsets {}.{attempts}",
                display(send.value),
                partition.key,
                offsets.join(", "),
            ),
            scope,
            ..Finding::of(CHECK.anomaly)
        },
    );
}

/// Returns whether enough attempts can have been appended to explain this many `copies`.
fn was_resent(facts: &Facts<'_>, send: &Send, copies: usize) -> bool {
    // The attempts of a client library, or of a send that never completed, are unknown.
    if send.attempts == 0 {
        return true;
    }
    let ops = [send.completion, send.invoke].map(|position| facts.op(position));
    let attempts = ops
        .iter()
        .find_map(|op| op.attempts.as_ref())
        .into_iter()
        .flatten();
    attempts
        .filter(|attempt| attempt.outcome != Outcome::Fail)
        .count()
        >= copies
}
