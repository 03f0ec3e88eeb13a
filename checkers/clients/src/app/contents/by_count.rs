//! Compares how often each distinct output occurs, for an application whose outputs have no id.

use std::collections::BTreeMap;
use std::iter::repeat_n;

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output};
use plimsoll_checkers_core::statistics::with_separators;

use super::{Comparison, stable_fields};
use crate::PipelineVerdict;
use crate::affected::Affected;
use crate::app::difference::{Difference, Fields, is_ahead, trends};

const MISSING: &str = "outputs of the run without faults are missing";

/// How often one output occurs in the control runs, and in this run.
#[derive(Default)]
struct Count {
    expected: usize,
    found: usize,
}

impl Count {
    fn missing(&self) -> usize {
        self.expected.saturating_sub(self.found)
    }

    fn surplus(&self) -> usize {
        self.found.saturating_sub(self.expected)
    }
}

type Counts<'o> = BTreeMap<Fields<'o>, Count>;

pub(super) fn check(comparison: &Comparison<'_>, verdict: &mut PipelineVerdict) {
    let Comparison {
        facts,
        control_runs,
        delivery,
        ..
    } = *comparison;
    verdict.checked(Anomaly::LostInput, MISSING);
    verdict.checked(
        Anomaly::DuplicateOutput,
        "an output occurs more often than without faults",
    );
    let counts = count(control_runs, &comparison.outputs);
    let replacements = replacements(control_runs, &counts);
    let wrong = replacements.len() as u64;
    let missing = counts.values().map(Count::missing).sum::<usize>() as u64;
    let surplus = counts.values().map(Count::surplus).sum::<usize>() as u64;
    let lost = missing.saturating_sub(not_needed(comparison) + wrong);
    let duplicated = surplus - wrong;
    if let Some(reason) = facts.expected.unproved_loss(lost) {
        verdict.add_not_tested(reason);
        return;
    }
    comparison.report(replacements, "outputs have a value", verdict);
    if lost > 0
        && let Some((example, _)) = counts.iter().find(|(_, count)| count.missing() > 0)
    {
        let message = format!("{} {MISSING}, such as {example:?}.", with_separators(lost));
        let finding = comparison.finding(Anomaly::LostInput, message);
        // The requests can show which inputs were lost only if every input needs exactly one output.
        // Otherwise an input that was committed without an output may have been filtered out.
        let affected = if control_runs.outputs.len() as u64 == control_runs.inputs.unsigned_abs() {
            Affected::LostWithoutIds {
                count: lost,
                is_sum: false,
            }
        } else {
            Affected::Anonymous
        };
        verdict.add_with(affected, finding.permitted_if(delivery.permits_loss()));
    }
    if duplicated > 0
        && let Some((example, _)) = counts.iter().find(|(_, count)| count.surplus() > 0)
    {
        let message = format!(
            "{} outputs are repeated, or do not occur without faults, such as {example:?}.",
            with_separators(duplicated)
        );
        let finding = comparison.finding(Anomaly::DuplicateOutput, message);
        verdict.add_with(
            Affected::Anonymous,
            finding.permitted_if(delivery.permits_duplicates()),
        );
    }
    verdict.totals.lost_acked = Some(lost);
    verdict.totals.duplicates = Some(duplicated);
    verdict.set_summary(format!(
        "{} of {} outputs lost, {} duplicated, under an {delivery} guarantee.",
        with_separators(lost),
        with_separators(control_runs.outputs.len() as u64),
        with_separators(duplicated)
    ));
}

pub(super) fn is_reproduced(control_runs: &ControlRuns, outputs: &[Output]) -> bool {
    count(control_runs, outputs)
        .values()
        .all(|count| count.missing() == 0)
}

fn count<'o>(control_runs: &'o ControlRuns, outputs: &'o [Output]) -> Counts<'o> {
    let mut counts = Counts::new();
    for output in &control_runs.outputs {
        counts
            .entry(stable_fields(control_runs, output))
            .or_default()
            .expected += 1;
    }
    for output in outputs {
        counts
            .entry(stable_fields(control_runs, output))
            .or_default()
            .found += 1;
    }
    counts
}

/// Returns how many outputs can be missing because their inputs were not stored, or went to another topic.
fn not_needed(comparison: &Comparison<'_>) -> u64 {
    let control_runs = comparison.control_runs;
    let inputs = control_runs.inputs.unsigned_abs().max(1);
    let outputs_per_input = (control_runs.outputs.len() as u64).div_ceil(inputs);
    comparison.excused_inputs() * outputs_per_input
}

/// Pairs missing outputs with new ones of the same key. Such an output is wrong, and neither lost nor
/// duplicated. A total that includes a redelivered input is preferred, because it may be permitted.
fn replacements<'o>(control_runs: &ControlRuns, counts: &Counts<'o>) -> Vec<Difference<'o>> {
    let trends = trends(control_runs);
    let mut new_by_key: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (fields, count) in counts.iter().filter(|(_, count)| count.expected == 0) {
        let new = new_by_key.entry(fields.get(Output::KEY)).or_default();
        new.extend(repeat_n(fields, count.found));
    }
    let mut replacements = Vec::new();
    for expected in counts
        .iter()
        .flat_map(|(fields, count)| repeat_n(fields, count.missing()))
    {
        let key = expected.get(Output::KEY);
        let candidates = new_by_key.entry(key).or_default();
        if candidates.is_empty() {
            continue;
        }
        let preferred = candidates
            .iter()
            .position(|found| is_ahead(expected, found, &trends));
        replacements.push(Difference {
            subject: key.map_or("one".to_owned(), |key| format!("key {key}")),
            id: None,
            expected: expected.clone(),
            found: candidates.remove(preferred.unwrap_or(0)).clone(),
        });
    }
    replacements
}
