//! `wrong-output`: an output differs from the one that the same inputs have without faults.
//!
//! An output can depend on every earlier input, so only those are compared whose earlier inputs are
//! the same as in the control runs. Redelivery can raise a total and loss can lower one, so the
//! delivery guarantee that permits either also permits that difference.

mod by_count;
mod by_input;
mod by_key;
mod by_sum;

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Outputs, Shape};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::Unit;

use super::difference::{Difference, Fields, trends};
use super::idempotency;
use crate::affected::Affected;
use crate::end_to_end::Expectation;
use crate::{Facts, Observed, PipelineVerdict};

const DEFINITION: &str = "an output differs from that of the same inputs without faults";
const EVIDENCE: &str = "Two runs without faults on the same inputs agreed on these outputs. `ignore-fields` lists fields that may differ.";

pub(super) const NULL: &str = "null";

/// A history cannot be trusted to have a plausible number of inputs.
const INPUTS_MAX: i64 = (1 << 23) - 1;

/// The outputs of a run, and the control runs that they are compared with.
struct Comparison<'a> {
    facts: &'a Facts<'a>,
    control_runs: &'a ControlRuns,
    outputs: Vec<Output>,
    /// The inputs of the control runs that this run does not have exactly once, in ascending order.
    changed_inputs: Vec<i64>,
    delivery: Delivery,
}

/// Compares the outputs of each input that has any.
pub(super) fn check_each(
    facts: &Facts<'_>,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    if let Some(control_runs) = facts.control_runs()
        && matches!(control_runs.shape, Shape::Each(_) | Shape::Varying)
    {
        let comparison = Comparison::new(facts, control_runs, delivery)?;
        idempotency::check(facts, &comparison.outputs, verdict);
        by_input::check(&comparison, verdict);
    }
    Ok(())
}

/// Compares all outputs at once, because they cannot be assigned to inputs.
pub(super) fn check_all(
    facts: &Facts<'_>,
    expectation: &Expectation,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    let Some(control_runs) = facts.control_runs() else {
        return Ok(());
    };
    if facts.incomplete_reason().is_some() {
        return Ok(());
    }
    if expectation.ordered {
        verdict.add_not_tested(Reason::OrderWithoutIds);
    }
    let comparison = Comparison::new(facts, control_runs, expectation.delivery)?;
    verdict.metric(
        "outputs",
        Some(comparison.outputs.len() as u64),
        Unit::Count,
    );
    verdict.totals.loss_permitted = Some(expectation.delivery.permits_loss().is_some());
    match &control_runs.shape {
        Shape::Latest => by_key::check(&comparison, verdict),
        Shape::Sums(sums) => by_sum::check(&comparison, sums, verdict),
        _ => by_count::check(&comparison, verdict),
    }
    Ok(())
}

/// Returns whether `outputs` have everything that control runs without usable ids have.
pub fn is_reproduced(control_runs: &ControlRuns, outputs: &[Output]) -> bool {
    match &control_runs.shape {
        Shape::Latest => by_key::is_reproduced(control_runs, outputs),
        Shape::Sums(sums) => by_sum::is_reproduced(control_runs, sums, outputs),
        _ => by_count::is_reproduced(control_runs, outputs),
    }
}

impl<'a> Comparison<'a> {
    fn new(
        facts: &'a Facts<'a>,
        control_runs: &'a ControlRuns,
        delivery: Delivery,
    ) -> Result<Self, HistoryError> {
        let stored = facts.stored_copies();
        let is_unchanged = |id: &i64| {
            let is_stored_once = facts
                .input_index(*id)
                .is_some_and(|index| stored[index] == 1);
            is_stored_once && !facts.expected.malformed.contains(id)
        };
        let ids = 1..=control_runs.inputs.min(INPUTS_MAX);
        Ok(Self {
            facts,
            control_runs,
            outputs: recorded_outputs(facts)?,
            changed_inputs: ids.filter(|id| !is_unchanged(id)).collect(),
            delivery,
        })
    }

    /// Returns how many inputs can be missing because they were not stored, or went to another topic.
    fn excused_inputs(&self) -> u64 {
        let diverted = self.facts.expected.diverted_count();
        self.changed_inputs.len() as u64 + diverted.saturating_sub(self.control_runs.diverted)
    }

    /// Returns a finding about the outputs as a whole.
    fn finding(&self, anomaly: Anomaly, message: String) -> Finding {
        Finding::from_events(anomaly, message, self.facts.drain_event())
            .caused_by(Component::Application, EVIDENCE)
    }

    /// Adds one finding for the differences that are violations, and one for those that are permitted.
    /// `what` follows their number in the message.
    fn report(&self, differences: Vec<Difference<'_>>, what: &str, verdict: &mut PipelineVerdict) {
        verdict.checked(Anomaly::WrongOutput, DEFINITION);
        let trends = trends(self.control_runs);
        let mut by_reason: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for difference in differences {
            let reason = difference.permitted_by(self.delivery, &trends);
            by_reason.entry(reason).or_default().push(difference);
        }
        for (reason, differences) in by_reason {
            let message = format!(
                "{} {what} that differs from the run without faults: {}.",
                with_separators(differences.len() as u64),
                differences[0].describe()
            );
            let ids = differences
                .iter()
                .filter_map(|difference| difference.id)
                .collect();
            let affected = if differences
                .iter()
                .all(|difference| difference.is_ahead(&trends))
            {
                Affected::CountedTwice(ids)
            } else {
                Affected::Wrong(ids)
            };
            let finding = self.finding(Anomaly::WrongOutput, message);
            verdict.add_with(affected, finding.permitted_if(reason));
        }
    }
}

pub(super) fn recorded_outputs(facts: &Facts<'_>) -> Result<Vec<Output>, HistoryError> {
    let chunks = Observed::<Outputs>::all(facts.history)?
        .into_iter()
        .filter(|chunk| !chunk.is_control_run && chunk.topic.as_deref() == facts.other_output());
    let mut outputs = Vec::from_iter(chunks.flat_map(|chunk| chunk.value.records));
    // An application may pass a tombstone on, which the control runs did not have.
    for tombstone in facts
        .irregular
        .iter()
        .filter(|written| written.key.is_some())
    {
        outputs.retain(|output| output.fields.get(Output::KEY) != tombstone.key.as_ref());
    }
    Ok(outputs)
}

pub(super) fn last_by_key(outputs: &[Output]) -> BTreeMap<&str, &Output> {
    let keyed = outputs
        .iter()
        .filter_map(|output| Some((output.fields.get(Output::KEY)?.as_str(), output)));
    keyed.collect()
}

/// Returns the fields of `output` that can be compared. Of a field that varies but is never null without
/// faults, only whether it is null counts.
fn stable_fields<'o>(control_runs: &ControlRuns, output: &'o Output) -> Fields<'o> {
    let mut fields = Fields::new();
    for (name, value) in &output.fields {
        if control_runs.never_null.contains(name) {
            fields.insert(name, if value == NULL { NULL } else { "set" });
        } else if !control_runs.ignored.contains(name) {
            fields.insert(name, value);
        }
    }
    fields
}
