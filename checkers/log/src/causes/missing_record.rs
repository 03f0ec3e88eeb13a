//! Collects what the clients' operations show about a record that is missing from the final log.

use plimsoll_checkers_core::cause::{MissingRecord, OffsetState};

use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, Partition};

/// Returns what is known about the copy of `send` at `offset`.
pub(crate) fn missing_record(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    offset: Option<i64>,
) -> MissingRecord {
    let ack = (send.acked() && send.offset == offset).then(|| facts.op(send.completion));
    let read_ns = read_time(facts, partition, send, offset);
    let acked_ns = ack.map(|ack| ack.time);
    let replicated_ns = if send.is_unreplicated() {
        None
    } else {
        acked_ns
    };
    MissingRecord {
        offset,
        sent_ns: facts.op(send.invoke).time,
        stored_ns: acked_ns.or(read_ns).unwrap_or(u64::MAX),
        node: ack.and_then(|ack| ack.node.clone()),
        committed_ns: replicated_ns.or(read_ns),
        offset_state: offset_state(facts, partition, send, offset).unwrap_or(OffsetState::Missing),
    }
}

/// Returns a time by which a read had returned the record at `offset`.
fn read_time(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    offset: Option<i64>,
) -> Option<u64> {
    let ((low, high), offset) = (send.read_offsets?, offset?);
    // The first read of a duplicated record may have returned another copy.
    let row = if low == high {
        send.first_read
    } else {
        send.last_read
    };
    let read = partition.reads.get(row as usize)?;
    (low..=high)
        .contains(&offset)
        .then(|| facts.op(read.completion).time)
}

fn offset_state(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    offset: Option<i64>,
) -> Option<OffsetState> {
    if !partition.has_final_log() {
        return Some(OffsetState::TopicGone(facts.op(partition.topic_gone?).time));
    }
    let offset = offset?;
    let barrier = partition.barrier?;
    if barrier.is_log_end() && offset > barrier.offset {
        let time_ns = facts.op(barrier.invoke?).time;
        return Some(OffsetState::Replaced {
            time_ns,
            node: None,
        });
    }
    let offset = offset.min(barrier.offset);
    let Some(value) = partition.known[partition.offsets.rank(offset)?] else {
        let log_start = partition.cleanup.log_start;
        let is_deleted = offset < log_start && !partition.is_removable(offset, send.value);
        let seen = partition.cleanup.deletion_seen(offset, send);
        let seen_ns = seen.map(|position| facts.op(position).time);
        return is_deleted.then_some(OffsetState::Deleted { log_start, seen_ns });
    };
    let other = &partition.sends[partition.send_of(value)?];
    let is_acked_here = other.completion != NEVER && other.offset == Some(offset);
    let ack = is_acked_here.then(|| facts.op(other.completion));
    let read_ns = read_time(facts, partition, other, Some(offset));
    Some(OffsetState::Replaced {
        time_ns: ack.map(|ack| ack.time).into_iter().chain(read_ns).min()?,
        node: ack.and_then(|ack| ack.node.clone()),
    })
}
