//! Checks that the broker stored each input once. The subject has no part in these anomalies.

use plimsoll_checkers_core::cause::{Component, MissingRecord, OffsetState};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::Outcome;

use super::{Facts, Input, PipelineVerdict, offsets_were};
use crate::events::at;
use crate::retention::is_too_new_to_expire;

const EVIDENCE: &str = "The harness wrote and read the input topic itself, without retries.";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    verdict.checked(
        Anomaly::LostWrite,
        "an acknowledged record is missing from its topic",
    );
    verdict.checked(
        Anomaly::Duplicate,
        "a record that was sent once is stored more than once",
    );
    let mut lost = Vec::new();
    for (input, copies) in facts.inputs.iter().zip(facts.stored_copies()) {
        if copies == 0 && must_be_stored(facts, input) {
            lost.push(input);
        } else if copies > 1 {
            verdict.add(duplicate(input, copies));
        }
    }
    // Lost offsets are reused, so ranges follow the order of the sends.
    lost.sort_by_key(|input| input.partition);
    let is_next = |input: &&Input<'_>, next: &&Input<'_>| {
        let next_offset = input.offset.and_then(|offset| offset.checked_add(1));
        input.partition == next.partition && next_offset == next.offset
    };
    for range in lost.chunk_by(is_next) {
        report_loss(facts, range[0], range[range.len() - 1], verdict);
    }
}

/// Returns whether `input` was acknowledged, and the final read had to return it.
pub(super) fn must_be_stored(facts: &Facts<'_>, input: &Input<'_>) -> bool {
    let (Some(read), Some(offset)) = (facts.input_log.results.get(input.partition), input.offset)
    else {
        return false;
    };
    if input.outcome != Outcome::Ok || read.error.is_some() || facts.is_compacted(input.partition) {
        return false;
    }
    // An application may itself delete the inputs that it has processed.
    offset >= read.log_start
        || (facts.header.app.is_none() && is_too_new_to_expire(facts, input, read.op.time))
}

/// Returns whether the settings permit losing an acknowledged input, regardless of `--strict`.
pub(super) fn settings_permit_loss(facts: &Facts<'_>) -> bool {
    let configured = facts.header.guarantees.without_strict();
    configured.permits(Anomaly::LostWrite, Scope::Any).is_some()
}

fn report_loss(
    facts: &Facts<'_>,
    first: &Input<'_>,
    last: &Input<'_>,
    verdict: &mut PipelineVerdict,
) {
    // A lost input was acknowledged, so it has an offset.
    let first_offset = first.offset.unwrap_or_default();
    let last_offset = last.offset.unwrap_or_default();
    let message = format!(
        "{} acknowledged by {} and then lost by the broker.",
        offsets_were(first.partition, first_offset, last_offset),
        at(last.op)
    );
    let finding = Finding::from_events(Anomaly::LostWrite, message, [first.op, last.op])
        .with_key(first.partition);
    // The oldest record of a range had the most time to be replicated.
    let missing = missing_record(facts, first);
    verdict.add(facts.timeline.explain_lost_write(
        finding,
        &facts.header.guarantees,
        first.partition,
        &missing,
        EVIDENCE,
    ));
}

fn missing_record(facts: &Facts<'_>, input: &Input<'_>) -> MissingRecord {
    let later = facts
        .input_log
        .records_from(input.partition, input.offset.unwrap_or(i64::MIN));
    let replacement = later
        .first()
        .and_then(|record| facts.input(record.id))
        .filter(|other| other.outcome == Outcome::Ok)
        .map(|other| other.op);
    let mut missing =
        MissingRecord::acknowledged(input.offset, input.sent_ns, input.op, replacement);
    if let Some(read) = facts.input_log.results.get(input.partition)
        && input.offset < Some(read.log_start)
    {
        missing.offset_state = OffsetState::Deleted {
            log_start: read.log_start,
            seen_ns: None,
        };
    }
    missing
}

fn duplicate(input: &Input<'_>, copies: u32) -> Finding {
    let Input { id, partition, .. } = *input;
    let message = format!("Input {id} was sent to {partition} once and is stored {copies} times.");
    Finding::from_events(Anomaly::Duplicate, message, [input.op])
        .with_key(partition)
        .caused_by(Component::Broker, EVIDENCE)
}
