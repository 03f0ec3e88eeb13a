//! `lost-write`: an acknowledged record is missing from every final log below the barrier.
//!
//! To report a loss, the checker needs two proofs: that the producer was told of a success, and that the record
//! is gone. A send that failed or timed out gives no first proof. A record that merely was not read gives no
//! second one.
//!
//! # An example
//! ```text
//! 1.0 s  send 17  ok at offset 1, from n1
//! 1.1 s  n1 is killed
//! 2.5 s  n2 becomes the leader
//! 2.6 s  send 18  ok at offset 1, from n2
//! 9.0 s  barrier  ok at offset 2
//!
//! final log of each replica:  0: 1,  1: 18,  2: barrier
//! ```
//!
//! 1. `Partition::is_lost`, in `facts/partition.rs`, finds that record 17 was acknowledged before the barrier,
//!    that a complete final log covers its offset, and that no final log has it. Records are matched by value,
//!    because a new leader can reuse an offset, as n2 does here.
//! 2. This file verifies that against the recorded operations, with the simpler predicates of `witness.rs`. If
//!    they disagree, the checker has a bug and the verdict is unknown. Otherwise it writes the finding, which
//!    cites the acknowledgment and the read.
//! 3. `Timeline::explain`, in `cause/loss/record.rs` of the core crate, finds the term in which the record was
//!    appended and the elections that can have lost it. Here that is the election of n2. A fault before or after
//!    those elections explains nothing.
//! 4. `Rules::decide`, in `causes/evidence.rs`, permits the loss only if the settings and that cause both do.
//!    With `acks=1`, n2 may lack a record that n1 had not replicated yet. With `acks=all` and unclean elections,
//!    it may lack the record if it was elected from outside the ISR, but not if it was in sync and its disk
//!    was intact.
//! 5. `causes/component.rs` names the responsible component, and `causes/recommendation.rs` chooses the fix.
//!
//! # Without a final log
//! If no final read reached the barrier, a record is lost if a read skipped its offset and no read
//! returned it. Histories without fetch offsets use the rule of `jepsen.tests.kafka`: a record is
//! lost if it was never read although a later record was.
//!
//! A record is also lost if the cluster confirmed that its topic no longer existed, even if the cluster
//! never recovered enough for a final read.
//!
//! # What is not a loss
//! A record that no read covered is counted as unverified. A record that retention or compaction
//! removed is not lost either (see `facts::cleanup`).

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::words::display;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, FinalLog, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::LostWrite,
    definition: "an acknowledged record is missing from the final logs, or was skipped and never read",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    if partition.has_final_log() {
        let sends = partition.sends.iter();
        let mut values = witness::ReadValues::default();
        for send in sends.filter(|send| partition.is_lost(send)) {
            if let Some(log) = partition.covering_log(send, send.offset) {
                report_missing(facts, partition, log, send, &mut values, sink);
            }
        }
        return;
    }
    for (send, evidence) in lost_without_final_log(partition) {
        match evidence {
            Evidence::Skipped(read) => report_skipped(facts, partition, send, read, sink),
            Evidence::TopicGone(position) => {
                report_topic_gone(facts, partition, send, position, sink)
            }
        }
    }
}

/// The proof of a loss in a partition that has no final log.
#[derive(Clone, Copy)]
pub(crate) enum Evidence {
    /// The read in this row skipped the record.
    Skipped(u32),
    /// The operation at this position records that the topic did not exist.
    TopicGone(u32),
}

/// Returns the acknowledged records whose loss is proved without a final log.
pub(crate) fn lost_without_final_log<'p>(
    partition: &'p Partition<'_>,
) -> Vec<(&'p Send, Evidence)> {
    let Some(gone) = partition.topic_gone else {
        let skipped = skipped_unread(partition).into_iter();
        return skipped
            .map(|(send, read)| (send, Evidence::Skipped(read)))
            .collect();
    };
    let was_read_later = |send: &Send| {
        partition
            .reads
            .get(send.last_read as usize)
            .is_some_and(|read| read.completion > gone)
    };
    let sends = partition.sends.iter();
    let lost =
        sends.filter(|send| send.acked_record() && send.completion < gone && !was_read_later(send));
    lost.map(|send| (send, Evidence::TopicGone(gone))).collect()
}

fn report_topic_gone(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    position: u32,
    sink: &mut FindingSink,
) {
    let proved = witness::acknowledges(facts.op(send.completion), partition.key, send.value);
    let message = format!(
        "Record {} of {} was acknowledged{}, but the cluster later reported that the topic did not exist.",
        display(send.value),
        partition.key,
        at_offset(send.offset),
    );
    sink.add(
        proved,
        finding(facts, partition, send, facts.index(position), message),
    );
}

fn report_missing(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    log: &FinalLog<'_>,
    send: &Send,
    values: &mut witness::ReadValues,
    sink: &mut FindingSink,
) {
    let barrier = partition.barrier.map_or(log.end, |barrier| barrier.offset);
    let Some(row) = log.covering(send.offset.unwrap_or(barrier)) else {
        return;
    };
    let (ack, read) = (
        facts.op(send.completion),
        facts.op(partition.reads[row as usize].completion),
    );
    let proved = witness::acknowledges(ack, partition.key, send.value)
        && !values.contains(read, partition.key, send.value);
    let replacement = (send.offset).and_then(|at| witness::value_at(read, partition.key, at));
    let detail = match (replacement, send.offset) {
        (Some(value), _) => format!("; that offset holds {}", partition.describe(value)),
        (None, Some(_)) if barrier < 0 => "; the log is empty".to_owned(),
        // The barrier was the last record to be written.
        (None, Some(offset)) if offset > barrier => format!("; the log ends at {barrier}"),
        (None, Some(offset)) if send.absence.is_some() => rule_out_cleanup(partition, send, offset),
        (None, _) => String::new(),
    };
    let message = format!(
        "Record {} of {} was acknowledged{} but is missing from the final logs{detail}.",
        display(send.value),
        partition.key,
        at_offset(send.offset),
    );
    sink.add(proved, finding(facts, partition, send, read.index, message));
}

/// Explains why retention and compaction cannot have removed a missing record.
fn rule_out_cleanup(partition: &Partition<'_>, send: &Send, offset: i64) -> String {
    let log_start = partition.cleanup.log_start;
    if partition.cleanup.overwritten.contains(&send.value) {
        "; that offset went to another record".to_owned()
    } else if partition.is_removable(offset, send.value) {
        "; a consumer read another record at that offset".to_owned()
    } else if offset < log_start {
        format!("; the log starts at {log_start}, but the record was within the retention limits")
    } else {
        "; neither retention nor compaction explains it".to_owned()
    }
}

fn report_skipped(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    row: u32,
    sink: &mut FindingSink,
) {
    let read = facts.op(partition.reads[row as usize].completion);
    let ack = facts.op(send.completion);
    let proved = witness::sends_value(ack, partition.key, send.value)
        && !witness::reads_value(read, partition.key, send.value);
    let message = format!(
        "Record {} of {} was acknowledged{}, but a read skipped it and no read returned it.",
        display(send.value),
        partition.key,
        at_offset(send.offset),
    );
    sink.add(proved, finding(facts, partition, send, read.index, message));
}

fn finding(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    read: u64,
    message: String,
) -> Finding {
    Finding {
        key: partition.key.to_owned(),
        offset: send.offset,
        values: vec![send.value],
        ops: vec![facts.index(send.completion), read],
        time_ns: facts.op(send.completion).time,
        message,
        ..Finding::of(CHECK.anomaly)
    }
}

fn at_offset(offset: Option<i64>) -> String {
    offset.map_or(String::new(), |offset| format!(" at offset {offset}"))
}

/// Returns each acknowledged record that was skipped and never read, with the row of a read that
/// skipped it.
fn skipped_unread<'p>(partition: &'p Partition<'_>) -> Vec<(&'p Send, u32)> {
    let mut lost: Vec<(usize, u32)> = partition
        .holes
        .iter()
        .filter_map(|hole| Some((partition.send_of(hole.value)?, hole.read)))
        .collect();
    if partition.is_third_party {
        lost.extend(below_highest_read(partition));
    }
    lost.sort_unstable();
    lost.dedup_by_key(|(send, _)| *send);
    lost.into_iter()
        .map(|(send, read)| (&partition.sends[send], read))
        .filter(|(send, _)| send.acked_record() && send.last_read == NEVER)
        .collect()
}

/// Returns the sends at or below the highest first offset of any record that was read.
fn below_highest_read<'p>(partition: &'p Partition<'_>) -> impl Iterator<Item = (usize, u32)> + 'p {
    let furthest = partition
        .sends
        .iter()
        .filter_map(|send| {
            let first = send.lowest_read_offset()?;
            let acked = send.acked_offset();
            Some((
                acked.map_or(first, |acked| acked.min(first)),
                send.first_read,
            ))
        })
        .max();
    partition
        .sends
        .iter()
        .enumerate()
        .filter_map(move |(row, send)| {
            let (bound, read) = furthest?;
            (send.offset? <= bound).then_some((row, read))
        })
}
