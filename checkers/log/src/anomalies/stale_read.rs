//! `stale-read`: a read missed a record that was acknowledged before the read began.
//!
//! Stale reads are always counted, but they are findings only if linearizable reads are guaranteed.
//! In correct Kafka clusters, followers lag (KIP-392) and deposed leaders briefly keep serving. The
//! response's high watermark bounds what the read could see. Final reads are excluded because they
//! are repeated until they reach the barrier.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::words;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::{Event, NEVER, Send};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::StaleRead,
    definition: "a read missed a record that was acknowledged before the read began",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let guaranteed = facts
        .history
        .header()
        .is_some_and(|header| header.guarantees.linearizable_reads);
    if guaranteed {
        sweep(partition, |send, read| {
            report(facts, partition, send, read, sink);
        });
    }
}

/// Returns the history position of the completion of each stale read of the partition.
pub(crate) fn positions(partition: &Partition<'_>) -> BTreeSet<u32> {
    let mut stale = BTreeSet::new();
    sweep(partition, |_, row| {
        stale.insert(partition.reads[row as usize].completion);
    });
    stale
}

/// Calls `visit` with the newest missed send and the row of each stale read.
fn sweep(partition: &Partition<'_>, mut visit: impl FnMut(&Send, u32)) {
    let mut floors = vec![(-1, NEVER); partition.reads.len()];
    let mut newest = (-1_i64, NEVER);
    for &event in &partition.events {
        match event {
            Event::ReadInvoked(row) => floors[row as usize] = newest,
            Event::SendReturned(row) => {
                let send = &partition.sends[row as usize];
                let (newest_offset, _) = newest;
                if let Some(offset) = send.acked_offset()
                    && offset > newest_offset
                    && partition.is_orderable(send)
                {
                    newest = (offset, row);
                }
            }
            Event::ReadReturned(row) => {
                let read = &partition.reads[row as usize];
                let hw = read.info.map_or(-1, |info| info.hw);
                let (offset, send) = floors[row as usize];
                if read.ok && !read.is_final && hw >= 0 && offset >= hw && send != NEVER {
                    visit(&partition.sends[send as usize], row);
                }
            }
            Event::SendInvoked(_) => {}
        }
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    row: u32,
    sink: &mut FindingSink,
) {
    let read = &partition.reads[row as usize];
    let (ack, poll) = (facts.op(send.completion), facts.op(read.completion));
    let proved = send.completion < read.invoke
        && witness::acknowledges(ack, partition.key, send.value)
        && !witness::reads_value(poll, partition.key, send.value);
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: send.offset,
            values: vec![send.value],
            ops: vec![ack.index, poll.index],
            time_ns: poll.time,
            message: format!(
                "Record {} of {} was not visible to a read that began after its acknowledgment.",
                words::display(send.value),
                partition.key,
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
