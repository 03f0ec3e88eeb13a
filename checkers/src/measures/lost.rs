//! Lists the lost records with the broker that acknowledged each.

use serde::{Serialize, Serializer};

use crate::anomalies;
use crate::causes::{Timeline, Trace};
use crate::facts::records::Send;
use crate::facts::{Facts, Partition};
use crate::finding::LISTED_IN_JSON;

/// An acknowledged record that was lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LostRecord {
    /// The partition key.
    pub key: String,
    /// The record's value.
    pub value: i64,
    /// The acknowledged offset.
    pub offset: Option<i64>,
    /// The time of the acknowledgment, in nanoseconds since the start of the run.
    pub acked_ns: u64,
    /// Node that acknowledged it.
    pub node: Option<String>,
    /// Whether `node` was inferred from the observed leaders because the client did not report it.
    pub node_inferred: bool,
    /// The value that the final log has at that offset.
    pub replaced_by: Option<i64>,
    /// Whether the replacing record is the barrier.
    pub replaced_by_barrier: bool,
    /// An index into [`Measures::causes`](crate::Measures::causes), set by [`evaluate`](crate::evaluate).
    pub cause: usize,
    /// Index of the acknowledging op.
    pub op: u64,
    /// The evidence from which the cause is derived.
    #[serde(skip)]
    pub trace: Trace,
}

pub(super) fn serialize_first<S: Serializer>(
    lost: &[LostRecord],
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_seq(lost.iter().take(LISTED_IN_JSON))
}

pub(crate) fn list(facts: &Facts<'_>, timeline: &Timeline) -> Vec<LostRecord> {
    let mut lost = Vec::new();
    for partition in &facts.partitions {
        let record = |send| record(facts, timeline, partition, send);
        if partition.has_final_log() {
            let sends = partition.sends.iter();
            lost.extend(sends.filter(|send| partition.is_lost(send)).map(record));
        } else {
            let skipped = anomalies::lost_without_final_log(partition).into_iter();
            lost.extend(skipped.map(|(send, _)| record(send)));
        }
    }
    lost.sort_by_key(|record| (record.acked_ns, record.op));
    lost
}

fn record(
    facts: &Facts<'_>,
    timeline: &Timeline,
    partition: &Partition<'_>,
    send: &Send,
) -> LostRecord {
    let ack = facts.op(send.completion);
    let trace = Trace::new(facts, partition, send, send.offset);
    let node = (ack.node.clone()).or_else(|| timeline.acknowledger(partition.key, &trace));
    let rank = send
        .offset
        .and_then(|offset| partition.offsets.rank(offset));
    let replaced_by = rank
        .and_then(|rank| partition.known[rank])
        .filter(|&value| value != send.value);
    LostRecord {
        key: partition.key.to_owned(),
        value: send.value,
        offset: send.offset,
        acked_ns: ack.time,
        node_inferred: node.is_some() && ack.node.is_none(),
        node,
        replaced_by,
        replaced_by_barrier: replaced_by.is_some_and(|value| partition.is_barrier(value)),
        cause: 0,
        op: ack.index,
        trace,
    }
}
