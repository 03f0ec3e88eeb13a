//! What the clients' operations show about a record that is missing from the final log.

use crate::facts::records::{NEVER, Send};
use crate::facts::{Facts, Partition};

/// The history of one copy of a record. Times are in nanoseconds since the start of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trace {
    pub(crate) offset: Option<i64>,
    pub(crate) sent_ns: u64,
    /// When it was acknowledged, or else first read.
    pub(crate) stored_ns: u64,
    /// The node that acknowledged it.
    pub(crate) node: Option<String>,
    /// When a client learned that it was committed: from `acks=all`, or by reading it.
    pub(crate) committed_ns: Option<u64>,
    pub(crate) fate: Fate,
}

/// The state of a missing record's offset at the end of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Another record, or the end of the log, took its place by this time.
    Replaced {
        time_ns: u64,
        /// The node that acknowledged the other record.
        node: Option<String>,
    },
    /// It is below this log start offset, although retention should have kept it.
    Deleted(i64),
    /// The cluster reported at this time that the topic did not exist.
    TopicGone(u64),
    /// Nothing is known about it.
    Missing,
}

impl Trace {
    /// Traces the copy of `send` at `offset`.
    pub(crate) fn new(
        facts: &Facts<'_>,
        partition: &Partition<'_>,
        send: &Send,
        offset: Option<i64>,
    ) -> Self {
        let ack = (send.acked() && send.offset == offset).then(|| facts.op(send.completion));
        let read_ns = read_time(facts, partition, send, offset);
        let replicated = ack.filter(|_| !send.is_unreplicated());
        let acked_ns = ack.map(|ack| ack.time);
        Self {
            offset,
            sent_ns: facts.op(send.invoke).time,
            stored_ns: acked_ns.or(read_ns).unwrap_or(u64::MAX),
            node: ack.and_then(|ack| ack.node.clone()),
            committed_ns: replicated.map(|ack| ack.time).or(read_ns),
            fate: fate(facts, partition, send, offset).unwrap_or(Fate::Missing),
        }
    }

    /// Returns a time by which the record was certainly gone.
    pub(super) fn gone_ns(&self) -> u64 {
        match self.fate {
            Fate::Replaced { time_ns, .. } | Fate::TopicGone(time_ns) => {
                time_ns.max(self.stored_ns)
            }
            Fate::Deleted(_) | Fate::Missing => u64::MAX,
        }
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

fn fate(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
    offset: Option<i64>,
) -> Option<Fate> {
    if !partition.has_final_log() {
        return Some(Fate::TopicGone(facts.op(partition.topic_gone?).time));
    }
    let (offset, barrier) = (offset?, partition.barrier?);
    if barrier.is_log_end() && offset > barrier.offset {
        let time_ns = facts.op(barrier.invoke?).time;
        return Some(Fate::Replaced {
            time_ns,
            node: None,
        });
    }
    let offset = offset.min(barrier.offset);
    let Some(value) = partition.known[partition.offsets.rank(offset)?] else {
        let log_start = partition.cleanup.log_start;
        let is_deleted = offset < log_start && !partition.is_removable(offset, send.value);
        return is_deleted.then_some(Fate::Deleted(log_start));
    };
    let other = &partition.sends[partition.send_of(value)?];
    let is_acked_here = other.completion != NEVER && other.offset == Some(offset);
    let ack = is_acked_here.then(|| facts.op(other.completion));
    let read_ns = read_time(facts, partition, other, Some(offset));
    Some(Fate::Replaced {
        time_ns: ack.map(|ack| ack.time).into_iter().chain(read_ns).min()?,
        node: ack.and_then(|ack| ack.node.clone()),
    })
}
