//! `inconsistent-offsets`: different records were observed at one offset of a partition.
//!
//! Offsets come from both acknowledgments and reads, as in `jepsen.tests.kafka`. A deposed leader
//! and its successor can acknowledge the same offset. If one of those records is reported as lost,
//! this finding is only a consequence of the loss. If it is merely unconfirmed, the finding is
//! permitted whenever loss is. Conflicting reads are always an independent finding.
//!
//! Only the reference replica's final log is used. `divergent-replicas` compares the others.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::Read;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::InconsistentOffsets,
    definition: "different records were observed at one offset of a partition",
    find: Detector::Partition(find),
};

/// A value and the row of the first send or read that observed it.
type Observation = (i64, u32);

/// The conflicting values at one offset, each with the row that first observed it.
#[derive(Default)]
struct Conflict {
    acks: BTreeMap<i64, u32>,
    reads: BTreeMap<i64, u32>,
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut acked: Vec<Option<Observation>> = vec![None; partition.offsets.len()];
    let mut polled: Vec<Option<Observation>> = vec![None; partition.offsets.len()];
    let mut conflicts: BTreeMap<i64, Conflict> = BTreeMap::new();
    index_acks(partition, &mut acked, &mut conflicts);
    index_reads(partition, &mut polled, &mut conflicts);
    for (rank, (ack, read)) in acked.iter().zip(&polled).enumerate() {
        if let (Some((acked_value, _)), Some((read_value, _))) = (ack, read)
            && acked_value != read_value
        {
            conflicts.entry(partition.offsets.number(rank)).or_default();
        }
    }
    for (offset, mut conflict) in conflicts {
        if let Some(rank) = partition.offsets.rank(offset) {
            conflict.acks.extend(acked[rank]);
            conflict.reads.extend(polled[rank]);
        }
        report(facts, partition, offset, &conflict, sink);
    }
}

fn index_acks(
    partition: &Partition<'_>,
    acked: &mut [Option<Observation>],
    conflicts: &mut BTreeMap<i64, Conflict>,
) {
    for (row, send) in partition.sends.iter().enumerate() {
        let Some(offset) = send.acked_offset() else {
            continue;
        };
        let Some(rank) = partition.offsets.rank(offset) else {
            continue;
        };
        let (first, _) = *acked[rank].get_or_insert((send.value, row as u32));
        if first != send.value {
            let conflict = conflicts.entry(offset).or_default();
            conflict.acks.entry(send.value).or_insert(row as u32);
        }
    }
}

fn index_reads(
    partition: &Partition<'_>,
    polled: &mut [Option<Observation>],
    conflicts: &mut BTreeMap<i64, Conflict>,
) {
    let reference = partition.reference().map(|log| (log.replica, log.node));
    let is_included = |read: &Read<'_>| {
        let replica = read.info.map_or(-1, |info| info.replica);
        !partition.compared_as_replica(read) || reference == Some((replica, read.node))
    };
    for (row, read) in partition.reads.iter().enumerate() {
        if !(read.ok || partition.is_third_party) || !is_included(read) {
            continue;
        }
        for &(offset, value) in read.records {
            let Some(rank) = partition.offsets.rank(offset) else {
                continue;
            };
            let (first, _) = *polled[rank].get_or_insert((value, row as u32));
            if first != value {
                let conflict = conflicts.entry(offset).or_default();
                conflict.reads.entry(value).or_insert(row as u32);
            }
        }
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    offset: i64,
    conflict: &Conflict,
    sink: &mut FindingSink,
) {
    let mut values: Vec<i64> = conflict.reads.keys().copied().collect();
    let mut observers: Vec<(i64, u32)> = by_position(conflict, partition);
    let scope = match conflict.reads.len() {
        0 | 1 => ack_conflict_scope(partition, offset, conflict),
        _ => {
            observers.retain(|(_, position)| is_read(facts, *position));
            Scope::Any
        }
    };
    values.extend(conflict.acks.keys().copied());
    values.sort_unstable();
    values.dedup();
    let observed = |&(value, position): &(i64, u32)| {
        let op = facts.op(position);
        witness::reads_at(op, partition.key, offset, value)
            || witness::sends_at(op, partition.key, offset, value)
    };
    let proved = values.len() > 1 && observers.len() > 1 && observers.iter().all(observed);
    let time_ns = observers
        .iter()
        .map(|&(_, position)| facts.op(position).time)
        .min();
    let mut ops: Vec<u64> = observers
        .iter()
        .map(|&(_, position)| facts.index(position))
        .collect();
    ops.sort_unstable();
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            ops,
            time_ns: time_ns.unwrap_or(0),
            message: sentence(partition, offset, conflict, &values),
            values,
            scope,
            ..Finding::of(CHECK.anomaly)
        },
    );
}

/// Returns one observing operation per value, preferring a read to an acknowledgment.
fn by_position(conflict: &Conflict, partition: &Partition<'_>) -> Vec<(i64, u32)> {
    let mut observers = BTreeMap::new();
    for (&value, &row) in &conflict.acks {
        observers.insert(value, partition.sends[row as usize].completion);
    }
    for (&value, &row) in &conflict.reads {
        observers.insert(value, partition.reads[row as usize].completion);
    }
    observers.into_iter().collect()
}

fn is_read(facts: &Facts<'_>, position: u32) -> bool {
    facts.op(position).value.polls()
}

/// Returns the scope of a conflict in which the reads agree with each other.
///
/// Loss explains the conflict only if at most one of the values is confirmed.
fn ack_conflict_scope(partition: &Partition<'_>, offset: i64, conflict: &Conflict) -> Scope {
    let confirmed = |row: &u32| {
        let send = &partition.sends[*row as usize];
        let range = if partition.has_final_log() {
            send.final_offsets
        } else {
            send.read_offsets
        };
        // A retried record can survive at another offset although this copy was lost.
        let contains_offset = |(low, high): (i64, i64)| low <= offset && offset <= high;
        range.is_some_and(|observed| contains_offset(observed) || send.attempts == 1)
    };
    let unread_acks = conflict
        .acks
        .iter()
        .filter(|(value, _)| !conflict.reads.contains_key(value));
    // After cleanup it may be unknown which record was lost. No `lost-write` reports it then.
    let removed = |(_, row): (&i64, &u32)| partition.sends[*row as usize].is_removed();
    let loss_is_reported = partition.has_final_log() && !unread_acks.clone().any(removed);
    let confirmed_count = unread_acks.filter(|(_, row)| confirmed(row)).count();
    // One confirmed acknowledgment is consistent, unless a read returned a different record.
    match (
        confirmed_count > usize::from(conflict.reads.is_empty()),
        loss_is_reported,
    ) {
        (true, _) => Scope::Any,
        (false, true) => Scope::Lost,
        (false, false) => Scope::Unconfirmed,
    }
}

fn sentence(partition: &Partition<'_>, offset: i64, conflict: &Conflict, values: &[i64]) -> String {
    let list: Vec<String> = values
        .iter()
        .map(|&value| partition.describe(value))
        .collect();
    let sources = match (conflict.reads.len(), conflict.acks.len()) {
        (2.., _) => "reads returned",
        (1, _) => "a read and an acknowledgment reported",
        _ => "acknowledgments reported",
    };
    format!(
        "At offset {offset} of {}, {sources} different records: {}.",
        partition.key,
        list.join(" and "),
    )
}
