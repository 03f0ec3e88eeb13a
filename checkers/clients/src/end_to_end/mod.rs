//! Compares the ids in the output with the ids in the input.
//!
//! Each input must produce one output. A missing output counts as a loss only if the subject
//! drained and the whole output was read. The subject is not held responsible for an input that
//! the broker lost or stored twice.

mod commits;
mod findings;
mod order;
mod split_key;
mod tally;
#[cfg(test)]
mod tests;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::pipeline::Shape;
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::{Unit, measured};

use self::findings::FindingWriter;
pub(crate) use self::order::check as check_order;
use self::tally::Tally;
use super::affected::Affected;
use super::{Facts, FinalRead, PipelineVerdict};
use crate::StoredRecord;
use crate::input_requests::InputRequests;

/// The guarantees that the subject claims.
#[derive(Debug, Clone, Copy)]
pub(super) struct Expectation {
    /// How many outputs each input may have.
    pub delivery: Delivery,
    /// Whether the outputs of each key must be in input order.
    pub ordered: bool,
    /// The component that is responsible if the evidence rules out the broker.
    pub subject: Component,
}

/// Checks the final read of an `output` whose values are input ids, and sets `lost_acked`, `duplicates`
/// and the summary. `requests` are those of an application, if they are known.
pub(super) fn check(
    facts: &Facts<'_>,
    output: &FinalRead<'_>,
    requests: Option<&InputRequests<'_>>,
    expectation: &Expectation,
    verdict: &mut PipelineVerdict,
) {
    verdict.checked(
        Anomaly::LostInput,
        "a range of records in the input topic has no output",
    );
    verdict.checked(
        Anomaly::DuplicateOutput,
        "a range of inputs has more than one output each",
    );
    verdict.checked(
        Anomaly::UnexpectedOutput,
        "an output has an id that was never in the input",
    );
    let tally = Tally::new(facts, output, requests);
    if let Some(reason) = misread_ids(facts, output, &tally) {
        verdict.add_not_tested(reason);
        return;
    }
    let writer = FindingWriter::new(facts, expectation, &tally, requests);
    let unproved = facts
        .incomplete_reason()
        .or_else(|| unproved_loss(facts, output, &tally));
    let is_conclusive = unproved.is_none();
    match unproved {
        Some(reason) => verdict.add_not_tested(reason),
        None => {
            for range in &writer.join_by_commit(&tally.missing) {
                let ids = range.ids_of(facts, &tally.missing);
                verdict.add_with(Affected::Lost(ids), writer.loss(range));
            }
        }
    }
    for range in &writer.join_by_commit(&tally.repeated) {
        let ids = range.ids_of(facts, &tally.repeated);
        verdict.add_with(Affected::Duplicated(ids), writer.duplicate(range));
    }
    check_unexpected(facts, output, verdict);
    let reordered = if expectation.ordered {
        check_order(facts, output, expectation.subject, verdict)
    } else {
        None
    };
    measure(&tally, output, expectation.delivery, is_conclusive, verdict);
    if let Some(lost) = verdict.totals.lost_acked {
        verdict.set_summary(summary(&tally, expectation.delivery, lost, reordered));
    }
}

/// Detects ids that were extracted from the wrong field, such as a timestamp or a quantity. They
/// would look like massive loss and duplication.
fn misread_ids(facts: &Facts<'_>, output: &FinalRead<'_>, tally: &Tally<'_>) -> Option<Reason> {
    if facts.expected.has_ids() {
        return None;
    }
    let outputs = output.ids().count() as u64;
    let unknown_ids = output.ids().filter(|&id| facts.input(id).is_none()).count() as u64;
    let has_few_ids = facts.drained && 4 * tally.delivered < outputs.min(tally.acked);
    if 4 * unknown_ids <= outputs && !has_few_ids {
        return None;
    }
    Some(Reason::MisreadIds {
        outputs,
        matched: tally.delivered,
        inputs: tally.acked,
    })
}

/// Explains why the inputs without an output may not be lost, if there is such a reason.
fn unproved_loss(facts: &Facts<'_>, output: &FinalRead<'_>, tally: &Tally<'_>) -> Option<Reason> {
    if let Some(failure) = output.failure() {
        return Some(failure);
    }
    if tally.delivered == 0 {
        return Some(Reason::NoOutputIds);
    }
    let missing = tally.missing_count();
    if missing == 0 {
        return None;
    }
    if let Some(Shape::Unreliable(_)) = facts.expected.shape() {
        return Some(Reason::UnknownNeedForOutput { missing });
    }
    if let Some(reason) = facts.expected.unproved_loss(missing) {
        return Some(reason);
    }
    let mut results = output.results.values();
    if let Some(read) = results.find(|result| facts.may_have_removed_records(result)) {
        return Some(Reason::OutputsRemoved {
            missing,
            key: read.key.clone(),
        });
    }
    let unrecognized = unrecognized(output);
    if unrecognized < missing {
        return None;
    }
    Some(Reason::OutputsWithoutIds {
        missing,
        unrecognized,
    })
}

fn unrecognized(output: &FinalRead<'_>) -> u64 {
    let counts = output.results.values().map(|read| read.unrecognized);
    counts.fold(0, u64::saturating_add)
}

fn check_unexpected(facts: &Facts<'_>, output: &FinalRead<'_>, verdict: &mut PipelineVerdict) {
    for (&partition, records) in &output.partitions {
        for record in records {
            let (problem, evidence) = match facts.input(record.id) {
                None => (
                    "was never sent",
                    "The output may be left over from an earlier run, or its id may come from the wrong field.",
                ),
                Some(input) if input.outcome == Outcome::Fail => (
                    "the broker rejected",
                    "The broker may have stored a record that it reported as failed.",
                ),
                Some(_) => continue,
            };
            let StoredRecord { offset, id, op } = *record;
            let message = format!("Offset {offset} of {partition} has id {id}, which {problem}.");
            let finding = Finding::from_events(Anomaly::UnexpectedOutput, message, [op]);
            verdict.add(
                finding
                    .with_key(partition)
                    .caused_by(Component::Unknown, evidence),
            );
        }
    }
}

fn measure(
    tally: &Tally<'_>,
    output: &FinalRead<'_>,
    delivery: Delivery,
    is_conclusive: bool,
    verdict: &mut PipelineVerdict,
) {
    let lost = is_conclusive.then_some(tally.missing_acked + tally.undelivered_by_broker);
    let totals = &mut verdict.totals;
    totals.lost_acked = lost;
    totals.duplicates = measured(tally.duplicated, is_conclusive);
    totals.unverified = is_conclusive.then_some(tally.unverified);
    totals.loss_permitted = Some(delivery.permits_loss().is_some());
    let outputs = output.complete.then(|| output.ids().count() as u64);
    verdict.metric("outputs", outputs, Unit::Count);
    if !is_conclusive {
        return;
    }
    for (label, number) in [
        ("lost by the broker", tally.undelivered_by_broker),
        (
            "lost, not acknowledged",
            tally.missing_count() - tally.missing_acked,
        ),
        ("inputs that need no output", tally.exempt),
        ("skipped at startup", tally.skipped_probes),
        ("outputs without an id", unrecognized(output)),
    ] {
        if number > 0 {
            verdict.metric(label, Some(number), Unit::Count);
        }
    }
    if tally.unverified > 0 {
        verdict.add_not_tested(Reason::InputsRemoved {
            inputs: tally.unverified,
        });
    }
}

fn summary(tally: &Tally<'_>, delivery: Delivery, lost: u64, reordered: Option<u64>) -> String {
    let compared = tally.acked - tally.skipped_probes;
    let [compared, lost, duplicated] = [compared, lost, tally.duplicated].map(with_separators);
    let counts = format!("{lost} of {compared} inputs lost, {duplicated} duplicated");
    let reordered = reordered.map(|number| format!(", {} reordered", with_separators(number)));
    let reordered = reordered.unwrap_or_default();
    format!("{counts}{reordered}, under an {delivery} guarantee.")
}
