//! Lists the lost records with the broker that acknowledged each.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::MissingRecord;
use plimsoll_checkers_core::timeline::Timeline;
use serde::Serialize;

use super::Measures;
use crate::anomalies;
use crate::causes::missing_record;
use crate::facts::records::Send;
use crate::facts::{Facts, Partition};

/// A gap between two acknowledgments of one loss is a pause if it is longer than this, and also
/// [`PAUSE_FACTOR`] times as long as the median gap.
const MIN_PAUSE_NS: u64 = 1_000_000_000;
const PAUSE_FACTOR: u64 = 10;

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
    /// An index into [`Measures::causes`], set by [`evaluate`](crate::evaluate).
    pub cause: usize,
    /// Index of the acknowledging op.
    pub op: u64,
    /// The evidence from which the cause is derived.
    #[serde(skip)]
    pub missing: MissingRecord,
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
    let missing = missing_record(facts, partition, send, send.offset);
    let node = (ack.node.clone()).or_else(|| timeline.acknowledger(partition.key, &missing));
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
        missing,
    }
}

/// Returns the length of the time in which the lost records were acknowledged. They must have their causes.
pub(crate) fn lost_ms(measures: &Measures) -> Option<u64> {
    if measures.lost_acked == 0 {
        return (!measures.final_read_incomplete).then_some(0);
    }
    // A proxy does not know the times of an earlier run's records, and another tool may record none.
    let has_times =
        !measures.is_from_proxy && measures.lost.iter().any(|record| record.acked_ns > 0);
    let mut losses: BTreeMap<(&str, usize), Vec<u64>> = BTreeMap::new();
    for record in &measures.lost {
        let loss = (record.key.as_str(), record.cause);
        losses.entry(loss).or_default().push(record.acked_ns);
    }
    let mut acks = Vec::new();
    for (loss, mut times_ns) in losses {
        times_ns.sort_unstable();
        for (number, burst) in bursts(&times_ns).into_iter().enumerate() {
            acks.extend(burst.iter().map(|time_ns| ((loss, number), *time_ns)));
        }
    }
    has_times.then(|| covered_ms(acks.into_iter()))
}

/// Splits the sorted acknowledgments of one loss at its pauses. A replaced leader can acknowledge a stray
/// record seconds after the others, and the writes in between went to its successor.
fn bursts(times_ns: &[u64]) -> Vec<&[u64]> {
    let mut gaps_ns = Vec::from_iter(times_ns.windows(2).map(|pair| pair[1] - pair[0]));
    gaps_ns.sort_unstable();
    let median_ns = gaps_ns.get(gaps_ns.len() / 2).copied().unwrap_or(0);
    let limit_ns = median_ns.saturating_mul(PAUSE_FACTOR).max(MIN_PAUSE_NS);
    Vec::from_iter(times_ns.chunk_by(|earlier, later| later - earlier <= limit_ns))
}

/// Each loss covers the time from its first acknowledgment to its last. The time between two losses does
/// not count, and time that several share counts once. The result is 0 only if there is no loss.
pub(crate) fn covered_ms<Loss: Ord>(acks: impl Iterator<Item = (Loss, u64)>) -> u64 {
    let mut spans: BTreeMap<Loss, (u64, u64)> = BTreeMap::new();
    for (loss, time_ns) in acks {
        let (first_ns, last_ns) = spans.entry(loss).or_insert((time_ns, time_ns));
        *first_ns = time_ns.min(*first_ns);
        *last_ns = time_ns.max(*last_ns);
    }
    let mut spans = Vec::from_iter(spans.into_values());
    spans.sort_unstable();
    let least_ms = u64::from(!spans.is_empty());
    let mut total_ns = 0_u64;
    let mut counted_until_ns = 0_u64;
    for (from_ns, to_ns) in spans {
        total_ns += to_ns.saturating_sub(from_ns.max(counted_until_ns));
        counted_until_ns = to_ns.max(counted_until_ns);
    }
    total_ns.div_ceil(1_000_000).max(least_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_losses_count_once_and_the_time_between_losses_does_not_count() {
        let acks = [(1, 10), (2, 15), (1, 20), (2, 30), (3, 100), (3, 105)];
        let acks = acks.map(|(loss, ms): (u8, u64)| (loss, ms * 1_000_000));
        assert_eq!(covered_ms(acks.into_iter()), 25);
    }

    #[test]
    fn a_stray_acknowledgment_is_a_burst_of_its_own_but_a_slow_producer_has_only_one() {
        let sizes = |times_ms: [u64; 5]| {
            let times_ns = times_ms.map(|ms| ms * 1_000_000);
            Vec::from_iter(bursts(&times_ns).iter().map(|burst| burst.len()))
        };
        assert_eq!(sizes([0, 50, 100, 150, 4000]), [4, 1]);
        assert_eq!(sizes([0, 2000, 4000, 6000, 9000]), [5]);
    }

    #[test]
    fn no_time_is_lost_only_if_the_final_read_shows_that() {
        for (final_read_incomplete, expected) in [(false, Some(0)), (true, None)] {
            let measures = Measures {
                final_read_incomplete,
                ..Measures::default()
            };
            assert_eq!(lost_ms(&measures), expected);
        }
    }
}
