//! Counts sends and reads by outcome.

use std::collections::BTreeSet;

use plimsoll_checkers_core::history::{History, Outcome};
use plimsoll_checkers_core::timeline::Timeline;
use serde::Serialize;

use super::Measures;
use crate::anomalies;
use crate::facts::records::{Absence, Send};
use crate::facts::{Facts, Partition};

/// Successful sends whose absence from the final logs is explained by the cleanup policy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct RemovedRecords {
    /// Below the log start offset.
    pub by_retention: u64,
    /// Superseded by a later record with the same key.
    pub by_compaction: u64,
    /// Those of both kinds that no consumer read first, so that a loss would have gone unnoticed.
    /// If they were acknowledged, they also count as unverified.
    pub unread: u64,
}

impl RemovedRecords {
    /// Returns the number of records removed by either mechanism.
    pub fn total(&self) -> u64 {
        self.by_retention + self.by_compaction
    }

    fn count(&mut self, send: &Send) {
        match (send.outcome, send.absence) {
            (Outcome::Ok, Some(Absence::Expired)) => self.by_retention += 1,
            (Outcome::Ok, Some(Absence::Compacted)) => self.by_compaction += 1,
            _ => return,
        }
        self.unread += u64::from(send.read_offsets.is_none());
    }
}

pub(super) fn count(facts: &Facts<'_>) -> Measures {
    let mut measures = Measures::default();
    for partition in &facts.partitions {
        let skipped = anomalies::lost_without_final_log(partition).into_iter();
        let skipped: BTreeSet<i64> = skipped.map(|(send, _)| send.value).collect();
        for send in partition.sends.iter().filter(|send| !send.barrier) {
            count_send(partition, send, &skipped, &mut measures);
        }
        measures.recovered.extend(recovered(partition));
        measures.late += late(partition);
        measures.stale_reads += anomalies::stale_read_positions(partition).len() as u64;
        measures.reads += partition.reads.iter().filter(|read| read.ok).count() as u64;
    }
    measures
}

/// Returns when the records that are missing were sent with acks=0, by partition and in order. The times are
/// nanoseconds since the start of the run.
pub fn missing_send_times(history: &History, timeline: &Timeline) -> Vec<(String, Vec<u64>)> {
    let facts = Facts::new(history, timeline);
    let times = |partition: &Partition<'_>| {
        let missing = (partition.sends.iter()).filter(|send| has_gone_missing(partition, send));
        let sent_ns = missing.map(|send| facts.op(send.invoke).time);
        (partition.key.to_owned(), sent_ns.collect())
    };
    facts.partitions.iter().map(times).collect()
}

/// Returns whether `send` was made with acks=0, and is not in the final logs.
fn has_gone_missing(partition: &Partition<'_>, send: &Send) -> bool {
    (send.outcome, send.acks) == (Outcome::Ok, Some(0)) && partition.is_missing(send, None)
}

fn count_send(
    partition: &Partition<'_>,
    send: &Send,
    skipped: &BTreeSet<i64>,
    measures: &mut Measures,
) {
    measures.attempted += 1;
    measures.removed.count(send);
    match (send.outcome, send.acks) {
        (Outcome::Ok, Some(0)) => {
            measures.unacknowledged += 1;
            measures.missing_unacknowledged += u64::from(has_gone_missing(partition, send));
        }
        (Outcome::Ok, _) => {
            measures.acked += 1;
            measures.unverified += u64::from(is_unverified(partition, send, skipped));
        }
        (Outcome::Fail, _) => measures.failed += 1,
        (Outcome::Info, _) => {
            measures.indeterminate += 1;
            measures.unacked_but_present += u64::from(send.final_offsets.is_some());
        }
    }
}

/// Returns whether the record was neither read nor proved lost.
fn is_unverified(partition: &Partition<'_>, send: &Send, skipped: &BTreeSet<i64>) -> bool {
    if partition.has_final_log() {
        return send.final_offsets.is_none()
            && send.read_offsets.is_none()
            && !partition.is_lost(send);
    }
    send.read_offsets.is_none() && !skipped.contains(&send.value)
}

/// Returns each copy of an indeterminate record that a final read returned.
fn recovered<'p>(partition: &'p Partition<'_>) -> impl Iterator<Item = (String, i64, i64)> + 'p {
    let finals = partition
        .reads
        .iter()
        .filter(|read| read.ok && read.is_final);
    let records = finals.flat_map(|read| read.records);
    records.filter_map(|&(offset, value)| {
        let send = &partition.sends[partition.send_of(value)?];
        (send.outcome == Outcome::Info && !send.barrier)
            .then(|| (partition.key.to_owned(), offset, value))
    })
}

/// Counts the distinct workload records above the barrier in the final logs.
fn late(partition: &Partition<'_>) -> u64 {
    let Some(barrier) = partition.barrier else {
        return 0;
    };
    let records = partition
        .finals
        .iter()
        .flat_map(|log| log.records(&partition.reads));
    let late: BTreeSet<i64> = records
        .filter(|&(offset, value)| offset > barrier.offset && !partition.is_barrier(value))
        .map(|(_, value)| value)
        .collect();
    late.len() as u64
}
