//! Totals, rebalance pauses and delivery latency.

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::member::CommitMode;
use plimsoll_checkers_core::statistics::{quantile, with_separators};
use plimsoll_checkers_core::verdict::{Unit, measured};

use super::partition::{Assignment, Partition};
use super::replay::Group;
use super::{Context, MILLISECOND_NS};
use crate::PipelineVerdict;
use crate::input::must_be_stored;

pub(super) fn report(cx: &Context<'_>, group: &Group<'_>, verdict: &mut PipelineVerdict) {
    let partitions = || group.partitions.values();
    if partitions().all(|partition| partition.batches.is_empty()) {
        verdict.add_not_tested("no member received a record");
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
        ["median rebalance pause", "max rebalance pause"],
        pauses,
        verdict,
    );
    let latencies = partitions().flat_map(|partition| latencies_ms(cx, partition));
    report_durations(
        ["median delivery latency", "max delivery latency"],
        latencies.collect(),
        verdict,
    );
}

fn report_durations(
    labels: [&'static str; 2],
    mut samples_ms: Vec<u64>,
    verdict: &mut PipelineVerdict,
) {
    samples_ms.sort_unstable();
    for (label, q) in labels.into_iter().zip([0.5, 1.0]) {
        verdict.metric(label, quantile(&samples_ms, q), Unit::Milliseconds);
    }
}

fn report_totals(cx: &Context<'_>, group: &Group<'_>, verdict: &mut PipelineVerdict) {
    let (mut processed, mut skipped, mut duplicates) = (0, 0, 0);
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
    verdict.counts.insert("processed", processed);
    if let Some(skipped) = measured(skipped, cx.facts.drained) {
        verdict.counts.insert("skipped", skipped);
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
    let inputs = cx
        .facts
        .inputs
        .iter()
        .zip(cx.facts.copies_in(&cx.facts.input_log));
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
    let pause_ms = |pair: &[Assignment<'_>]| {
        let assigned = pair[1].start;
        let end = pair[0].end.filter(|end| end.index <= assigned.index);
        let before = partition
            .batches
            .partition_point(|batch| batch.poll.index < assigned.index);
        let delivery_ns = partition.batches[..before]
            .last()
            .map_or(0, |batch| batch.poll.time);
        let from_ns = end.map_or(delivery_ns.max(pair[0].start.time), |end| end.time);
        (assigned.time - from_ns) / MILLISECOND_NS
    };
    partition.assignments.windows(2).map(pause_ms).collect()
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
        let new = batch
            .records
            .iter()
            .filter(|(offset, _)| *offset >= delivered_end);
        let sent_ns = new.filter_map(|&(_, id)| Some(cx.facts.input(id)?.sent_ns));
        let sent_ns = sent_ns.filter(|sent_ns| *sent_ns >= start_ns);
        latencies.extend(
            sent_ns.map(|sent_ns| batch.poll.time.saturating_sub(sent_ns) / MILLISECOND_NS),
        );
        delivered_end = delivered_end.max(batch.end_offset());
    }
    latencies
}
