//! Skipped record: the group's final committed offset is past a record that no member processed.

use plimsoll_checkers_core::cause::{Cause, CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::history::member::CommitMode;

use super::Context;
use super::expiry::was_retained;
use super::partition::Partition;
use crate::StoredRecord;
use crate::events::{at, member};

pub(super) const DEFINITION: &str = "the group committed past a record that no member processed";

pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let delivered = partition.count_per_record(|_| true);
    let processed = partition.count_per_record(|batch| batch.processed);
    let skipped: Vec<usize> = (0..partition.committed_len())
        .filter(|&rank| processed[rank] == 0)
        .collect();
    let was_delivered = |rank: usize| delivered[rank] > 0;
    skipped
        .chunk_by(|&a, &b| a + 1 == b && was_delivered(a) == was_delivered(b))
        .filter_map(|ranks| {
            let records = &partition.log[ranks[0]..][..ranks.len()];
            finding(cx, partition, records, was_delivered(ranks[0]))
        })
        .chain(before_expiry(cx, partition))
        .collect()
}

/// Finds the records that the group passed over, and that retention deleted only afterward.
fn before_expiry(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let read = cx.facts.input_log.results.get(partition.key);
    let log_start = read.map_or(0, |read| read.log_start);
    let mut batches = Vec::from_iter(&partition.batches);
    batches.sort_by_key(|batch| batch.first_offset());
    let mut end = 0_i64;
    let mut findings = Vec::new();
    for batch in batches {
        let offset = batch.first_offset();
        let poll = batch.poll;
        let may_be_committed = cx.settings.commit == CommitMode::Auto
            && partition.interrupted_polls.binary_search(&end).is_ok();
        let passed_over = end..offset.min(log_start);
        if !may_be_committed && was_retained(cx, partition.key, passed_over, poll.time) {
            let message = format!(
                "{} received offset {offset} of {} at {}, but no member received offsets {end} to {}, some of which had not expired.",
                member(poll),
                partition.key,
                at(poll),
                offset - 1
            );
            let finding = Finding::from_events(Anomaly::SkippedRecord, message, [poll]).caused_by(
                Component::Unknown,
                "Either the library reset its position too far, or a broker deleted the records early.",
            );
            findings.push(finding.through(CauseKind::NeverDelivered));
        }
        end = end.max(batch.end_offset());
    }
    findings
}

/// Describes consecutive `records` that were committed, and that no member processed.
fn finding(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    records: &[StoredRecord<'_>],
    was_delivered: bool,
) -> Option<Finding> {
    let first = records.first()?;
    let last = records.last()?;
    // Readings are not strictly sorted, but a binary search still ends at one above the offset.
    let readings = &partition.readings;
    let passed = readings.get(readings.partition_point(|reading| reading.offset <= last.offset));
    let passed = passed
        .filter(|reading| reading.offset > last.offset)
        .or(readings.last())?;
    let offsets = match records {
        [only] => format!("offset {}", only.offset),
        _ => format!("offsets {} to {}", first.offset, last.offset),
    };
    let message = format!(
        "No member {} {offsets} of {}, but offset {} was committed by {}.",
        if was_delivered {
            "processed"
        } else {
            "received"
        },
        partition.key,
        passed.offset,
        at(passed.op)
    );

    let reason = permitting_reason(cx, partition, records, was_delivered);
    let cause = match reason {
        Some(reason) => Cause::from_settings(reason),
        None if was_delivered && cx.settings.commit == CommitMode::Auto => Component::Client
            .because("The offsets were committed before the member had processed the records."),
        None => Component::Unknown.because(
            "The records are in the log. The history does not show whether a broker or the library omitted them.",
        ),
    };
    let finding = Finding::from_events(Anomaly::SkippedRecord, message, [first.op, passed.op])
        .with_cause(cause)
        .through(if was_delivered {
            CauseKind::CommittedBeforeWork
        } else {
            CauseKind::NeverDelivered
        })
        .with_recommendation(reason.map(|_| Recommendation::CommitAfterProcessing));
    // `--strict` changes the verdict on a skipped record, but not its cause.
    if cx.facts.header.guarantees.strict {
        return Some(finding.due_to_strict_if(reason.is_some()));
    }
    Some(finding.permitted_if(reason))
}

/// Returns why the commit mode permits skipping `records`, if it does.
fn permitting_reason(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    records: &[StoredRecord<'_>],
    was_delivered: bool,
) -> Option<&'static str> {
    let fits_interrupted_poll = records.len() as u64 <= cx.settings.max_poll_records
        && partition
            .interrupted_polls
            .binary_search(&records.first()?.offset)
            .is_ok();
    match cx.settings.commit {
        CommitMode::Before if was_delivered => Some("members commit before they process"),
        CommitMode::Auto if fits_interrupted_poll => {
            Some("a member exited during a poll, whose records auto-commit may have covered")
        }
        _ => None,
    }
}
