//! Counts of sends and reads by how they ended.

use std::collections::BTreeSet;

use serde::Serialize;

use super::Measures;
use crate::anomalies;
use crate::facts::records::{Absence, Ended, Send};
use crate::facts::{Facts, Partition};

/// Successful sends whose absence from the final logs is explained by the cleanup policy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Removed {
    /// Below the log start offset.
    pub by_retention: u64,
    /// Superseded by a later record with the same key.
    pub by_compaction: u64,
    /// Those of both kinds that no consumer read first, so that a loss would have gone unnoticed.
    /// If they were acknowledged, they also count as unverified.
    pub unread: u64,
}

impl Removed {
    /// Records removed by either mechanism.
    pub fn total(&self) -> u64 {
        self.by_retention + self.by_compaction
    }

    fn count(&mut self, send: &Send) {
        match (send.ended, send.absence) {
            (Ended::Ok, Some(Absence::Expired)) => self.by_retention += 1,
            (Ended::Ok, Some(Absence::Compacted)) => self.by_compaction += 1,
            _ => return,
        }
        self.unread += u64::from(send.read_at.is_none());
    }
}

pub(super) fn count(facts: &Facts<'_>) -> Measures {
    let mut measures = Measures::default();
    for partition in &facts.partitions {
        let passed = anomalies::passed_over(partition).into_iter();
        let passed: BTreeSet<i64> = passed.map(|(send, _)| send.value).collect();
        for send in partition.sends.iter().filter(|send| !send.barrier) {
            count_send(partition, send, &passed, &mut measures);
        }
        measures.late += late(partition);
        measures.stale_reads += anomalies::count_stale_reads(partition);
        measures.reads += partition.reads.iter().filter(|read| read.ok).count() as u64;
    }
    measures
}

fn count_send(
    partition: &Partition<'_>,
    send: &Send,
    passed: &BTreeSet<i64>,
    measures: &mut Measures,
) {
    measures.attempted += 1;
    measures.removed.count(send);
    match (send.ended, send.acks) {
        (Ended::Ok, Some(0)) => {
            measures.unacknowledged += 1;
            measures.missing_unacknowledged += u64::from(partition.is_gone(send, None));
        }
        (Ended::Ok, _) => {
            measures.acked += 1;
            measures.unverified += u64::from(is_unverified(partition, send, passed));
        }
        (Ended::Fail, _) => measures.failed += 1,
        (Ended::Info, _) => {
            measures.indeterminate += 1;
            measures.unacked_but_present += u64::from(send.kept_at.is_some());
        }
    }
}

/// Nobody saw the record, and nobody read past it either.
fn is_unverified(partition: &Partition<'_>, send: &Send, passed: &BTreeSet<i64>) -> bool {
    if partition.verified() {
        return send.kept_at.is_none() && send.read_at.is_none() && !partition.is_lost(send);
    }
    send.read_at.is_none() && !passed.contains(&send.value)
}

/// Distinct values above the barrier in final logs, its own copies excepted.
fn late(partition: &Partition<'_>) -> u64 {
    let Some(barrier) = partition.barrier else {
        return 0;
    };
    let is_barrier = |value: i64| {
        let send = partition.send_of(value).map(|row| &partition.sends[row]);
        send.is_some_and(|send| send.barrier) || barrier.value == Some(value)
    };
    let records = partition
        .finals
        .iter()
        .flat_map(|log| log.records(&partition.reads));
    let late: BTreeSet<i64> = records
        .filter(|&(offset, value)| offset > barrier.offset && !is_barrier(value))
        .map(|record| record.1)
        .collect();
    late.len() as u64
}
