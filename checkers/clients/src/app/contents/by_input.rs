//! Compares outputs that have the id of their input.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::pipeline::Output;

use super::{Comparison, stable_fields};
use crate::PipelineVerdict;
use crate::app::difference::{Difference, Fields};

/// The distinct outputs of one input.
type Outputs<'o> = BTreeSet<Fields<'o>>;

pub(super) fn check(comparison: &Comparison<'_>, verdict: &mut PipelineVerdict) {
    let expected = comparable_by_id(comparison, &comparison.control_runs.outputs);
    let found = comparable_by_id(comparison, &comparison.outputs);
    if found.is_empty() {
        return;
    }
    let facts = comparison.facts;
    let completed = facts.expected.completed(facts.output_log.ids());
    // An input that only has too few outputs is reported as lost.
    let is_lost = |id: &i64, found: &Outputs<'_>| {
        !completed.contains(id) && expected.get(id).is_some_and(|all| found.is_subset(all))
    };
    let differences = found
        .iter()
        .filter(|(id, found)| !is_lost(id, found))
        .filter_map(|(id, found)| difference(comparison, *id, expected.get(id), found))
        .collect();
    comparison.report(differences, "inputs have an output", verdict);
}

/// Groups the `outputs` of the inputs that precede the first changed one.
fn comparable_by_id<'o>(
    comparison: &Comparison<'_>,
    outputs: &'o [Output],
) -> BTreeMap<i64, Outputs<'o>> {
    let Comparison {
        facts,
        control_runs,
        ..
    } = comparison;
    // The inputs that precede a start can be treated differently, such as in a snapshot of a table.
    let start = control_runs.first_id.max(facts.first_id.unwrap_or(0));
    let end = comparison
        .changed_inputs
        .first()
        .copied()
        .unwrap_or(i64::MAX);
    let mut by_id: BTreeMap<i64, Outputs<'_>> = BTreeMap::new();
    // An output of several inputs has no fields, because its contents depend on the batching.
    for output in outputs.iter().filter(|output| !output.fields.is_empty()) {
        if let Some(id) = output.id
            && (start..end).contains(&id)
        {
            by_id
                .entry(id)
                .or_default()
                .insert(stable_fields(control_runs, output));
        }
    }
    by_id
}

fn difference<'o>(
    comparison: &Comparison<'_>,
    id: i64,
    expected: Option<&Outputs<'o>>,
    found: &Outputs<'o>,
) -> Option<Difference<'o>> {
    let between = |expected, found| Difference {
        subject: format!("input {id}"),
        id: Some(id),
        expected,
        found,
    };
    if comparison.control_runs.filtered.contains(&id) {
        return Some(between(Fields::new(), found.first()?.clone()));
    }
    if comparison.facts.expected.has_reached_another_topic(id) {
        return None;
    }
    let expected = expected?;
    if expected == found {
        return None;
    }
    let absent = expected.difference(found).next();
    let wrong = found.difference(expected).next();
    Some(between(
        absent.or(expected.first())?.clone(),
        wrong.cloned().unwrap_or_default(),
    ))
}
