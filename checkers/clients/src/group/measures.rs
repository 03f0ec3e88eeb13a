//! Totals, rebalance pauses and delivery latency.

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::member::CommitMode;
use plimsoll_checkers_core::history::{Op, Outcome};
use plimsoll_checkers_core::statistics::{quantile, with_separators};
use plimsoll_checkers_core::verdict::{Unit, measured};

use super::Context;
use super::partition::Partition;
use super::replay::Group;
use crate::input::must_be_stored;
use crate::time::MILLISECOND_NS;
use crate::{PipelineVerdict, pairs};

pub(super) fn report(cx: &Context<'_>, group: &Group<'_>, verdict: &mut PipelineVerdict) {
    let partitions = || group.partitions.values();
    if partitions().all(|partition| partition.batches.is_empty()) {
        verdict.add_not_tested(Reason::NothingReceived);
    }
    if cx.facts.input_log.complete {
        report_totals(cx, group, verdict);
    }
    let pauses: Vec<u64> = partitions().flat_map(pauses_ms).collect();
    verdict.metric(
        "partition handovers",
        Some(pauses.len() as u64),
        Unit::Count,
    );
    report_durations(
        "median rebalance pause",
        "max rebalance pause",
        pauses,
        verdict,
    );
    let latencies = partitions().flat_map(|partition| latencies_ms(cx, partition));
    report_durations(
        "median delivery latency",
        "max delivery latency",
        latencies.collect(),
        verdict,
    );
}

fn report_durations(
    median_label: &'static str,
    max_label: &'static str,
    mut samples_ms: Vec<u64>,
    verdict: &mut PipelineVerdict,
) {
    samples_ms.sort_unstable();
    verdict.metric(median_label, quantile(&samples_ms, 0.5), Unit::Milliseconds);
    verdict.metric(max_label, quantile(&samples_ms, 1.0), Unit::Milliseconds);
}

fn report_totals(cx: &Context<'_>, group: &Group<'_>, verdict: &mut PipelineVerdict) {
    let mut processed = 0;
    let mut skipped = 0;
    let mut duplicates = 0;
    let is_acked = |id| {
        cx.facts
            .input(id)
            .is_some_and(|input| input.outcome == Outcome::Ok)
    };
    for partition in group.partitions.values() {
        let committed = partition.committed_len();
        let counts = partition.count_per_record(|batch| batch.processed);
        for (rank, count) in counts.into_iter().enumerate() {
            processed += u64::from(count > 0);
            duplicates += u64::from(count > 1);
            skipped +=
                u64::from(count == 0 && rank < committed && is_acked(partition.log[rank].id));
        }
    }
    verdict.counts.processed = Some(processed);
    if let Some(skipped) = measured(skipped, cx.facts.drained) {
        verdict.counts.skipped = Some(skipped);
        let [processed, duplicates, skipped] =
            [processed, duplicates, skipped].map(with_separators);
        let mut reads = cx.facts.input_log.results.values();
        let start = if reads.any(|read| read.log_start > 0) {
            "Of the records that retention had left, the group"
        } else {
            "The group"
        };
        verdict.set_summary(format!("{start} processed {processed} records, {duplicates} of them more than once, and skipped {skipped}."));
    }
    let inputs = cx.facts.inputs.iter().zip(cx.facts.stored_copies());
    let lost_by_broker =
        inputs.filter(|(input, copies)| *copies == 0 && must_be_stored(cx.facts, input));
    let totals = &mut verdict.totals;
    totals.lost_acked = measured(lost_by_broker.count() as u64 + skipped, cx.facts.drained);
    totals.duplicates = measured(duplicates, cx.facts.drained);
    totals.loss_permitted =
        Some(cx.settings.commit == CommitMode::Before || cx.facts.broker_loss.is_some());
}

/// Returns the time without an active owner before each assignment but the first.
///
/// A zombie gives up the partition only afterward, so its pause begins at its last delivery.
fn pauses_ms(partition: &Partition<'_>) -> Vec<u64> {
    let last_delivery_ns = |before: &Op| {
        let count = partition
            .batches
            .partition_point(|batch| batch.poll.index < before.index);
        partition.batches[..count]
            .last()
            .map_or(0, |batch| batch.poll.time)
    };
    pairs(&partition.assignments)
        .map(|(previous, next)| {
            let from_ns = match previous.end {
                Some(end) if end.index <= next.start.index => end.time,
                _ => last_delivery_ns(next.start).max(previous.start.time),
            };
            (next.start.time - from_ns) / MILLISECOND_NS
        })
        .collect()
}

/// Returns the time from the send of each record to its first delivery. Records that were sent
/// before the partition first had an owner are left out, because they measure startup.
fn latencies_ms(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<u64> {
    let start_ns = partition
        .assignments
        .first()
        .map_or(0, |assignment| assignment.start.time);
    let mut delivered_end = 0;
    let mut latencies = Vec::new();
    for batch in &partition.batches {
        for &(offset, id) in batch.records {
            if offset >= delivered_end
                && let Some(input) = cx.facts.input(id)
                && input.sent_ns >= start_ns
            {
                latencies.push(batch.poll.time.saturating_sub(input.sent_ns) / MILLISECOND_NS);
            }
        }
        delivered_end = delivered_end.max(batch.end_offset());
    }
    latencies
}
