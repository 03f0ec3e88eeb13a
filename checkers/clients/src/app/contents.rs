//! `wrong-output`: an output differs from the one that the same inputs have without faults.
//!
//! An output can depend on every earlier input, so only those are compared whose earlier inputs are
//! the same as in the control runs. Redelivery can raise a total and loss can lower one, so the
//! delivery guarantee that permits either also permits that difference.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Output, Outputs, Shape};
use plimsoll_checkers_core::history::{History, HistoryError, record_key};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::Unit;

use super::difference::{Difference, Fields, trends};
use super::idempotency;
use crate::affected::Affected;
use crate::{Expectation, Facts, Observed, PipelineVerdict};

const DEFINITION: &str = "an output differs from that of the same inputs without faults";
const EVIDENCE: &str = "Two runs without faults on the same inputs agreed on these outputs. `ignore-fields` lists fields that may differ.";

pub(super) const NULL: &str = "null";

pub(super) fn recorded_outputs(history: &History) -> Result<Vec<Output>, HistoryError> {
    let chunks = Observed::<Outputs>::all(history)?
        .into_iter()
        .filter(|chunk| !chunk.is_control_run);
    Ok(chunks.flat_map(|chunk| chunk.value.records).collect())
}

pub(super) fn last_by_key(outputs: &[Output]) -> BTreeMap<&str, &Output> {
    let keyed = outputs
        .iter()
        .filter_map(|output| Some((output.fields.get(Output::KEY)?.as_str(), output)));
    keyed.collect()
}

fn stable<'o>(control_runs: &ControlRuns, output: &'o Output) -> Fields<'o> {
    let fields = output.fields.iter().filter_map(|(name, value)| {
        let value = match control_runs.never_null.contains(name) {
            true if value == NULL => NULL,
            true => "set",
            false if control_runs.ignored.contains(name) => return None,
            false => value,
        };
        Some((name.as_str(), value))
    });
    fields.collect()
}

/// Returns whether `outputs` have everything that control runs without usable ids have.
pub fn is_reproduced(control_runs: &ControlRuns, outputs: &[Output]) -> bool {
    match control_runs.shape {
        Shape::Latest => {
            last_differences(control_runs, last_by_key(&control_runs.outputs), outputs).is_empty()
        }
        _ => surplus(control_runs, outputs)
            .values()
            .all(|(_, surplus)| *surplus >= 0),
    }
}

/// Returns the ids of the control runs that this run's input does not have exactly once.
fn changed_inputs(facts: &Facts<'_>, control_runs: &ControlRuns) -> Vec<i64> {
    let stored = facts.copies_in(&facts.input_log);
    let is_same = |id: &i64| {
        facts
            .input_index(*id)
            .is_some_and(|index| stored[index] == 1)
            && !facts.expected.malformed.contains(id)
    };
    // A history cannot be trusted to have a plausible count.
    let last_id = control_runs.inputs.min(i64::from(i32::MAX >> 8));
    (1..=last_id).filter(|id| !is_same(id)).collect()
}

/// Compares the outputs of each input that has any.
pub(super) fn check_each(
    facts: &Facts<'_>,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    let control_runs = facts.expected.control_runs.as_ref();
    let Some(control_runs) = control_runs
        .filter(|control_runs| matches!(control_runs.shape, Shape::Each(_) | Shape::Varying))
    else {
        return Ok(());
    };
    let outputs = recorded_outputs(facts.history)?;
    idempotency::check(facts, &outputs, verdict);
    let end = changed_inputs(facts, control_runs)
        .first()
        .copied()
        .unwrap_or(i64::MAX);
    // The inputs that precede a start can be treated differently, such as in a snapshot of a table.
    let start = control_runs.first_id.max(facts.first_id.unwrap_or(0));
    let [expected, found] = [&control_runs.outputs, &outputs].map(|outputs| {
        let mut by_id: BTreeMap<i64, BTreeSet<Fields<'_>>> = BTreeMap::new();
        // An output of several inputs has no fields, because its contents depend on the batching.
        for output in outputs.iter().filter(|output| !output.fields.is_empty()) {
            if let Some(id) = output.id.filter(|id| (start..end).contains(id)) {
                by_id
                    .entry(id)
                    .or_default()
                    .insert(stable(control_runs, output));
            }
        }
        by_id
    });
    let differences = found.iter().filter_map(|(id, found)| {
        let subject = format!("input {id}");
        if control_runs.filtered.contains(id) {
            return Some(Difference {
                subject,
                id: Some(*id),
                ..Difference::between(&Fields::new(), found.first()?)
            });
        }
        let expected = expected
            .get(id)
            .filter(|_| !facts.expected.has_reached_another_topic(*id))?;
        let (wrong, absent) = (
            found.difference(expected).next(),
            expected.difference(found).next(),
        );
        Some(Difference {
            subject,
            id: Some(*id),
            expected: absent.or(wrong.and(expected.first()))?.clone(),
            found: wrong.cloned().unwrap_or_default(),
        })
    });
    if !found.is_empty() {
        report(
            facts,
            differences.collect(),
            "inputs have an output",
            delivery,
            verdict,
        );
    }
    Ok(())
}

/// Compares all outputs at once, because they cannot be assigned to inputs.
pub(super) fn check_all(
    facts: &Facts<'_>,
    expectation: &Expectation,
    verdict: &mut PipelineVerdict,
) -> Result<(), HistoryError> {
    let control_runs = facts.expected.control_runs.as_ref();
    let Some(control_runs) = control_runs.filter(|_| facts.incomplete_reason().is_none()) else {
        return Ok(());
    };
    if expectation.ordered {
        verdict.add_not_tested("--ordered requires an output with an id for each input");
    }
    let (outputs, changed) = (
        recorded_outputs(facts.history)?,
        changed_inputs(facts, control_runs),
    );
    verdict.metric("outputs", Some(outputs.len() as u64), Unit::Count);
    verdict.totals.loss_permitted = Some(expectation.delivery.permits_loss().is_some());
    match control_runs.shape {
        Shape::Latest => check_last(
            facts,
            (control_runs, &outputs),
            &changed,
            expectation.delivery,
            verdict,
        ),
        _ => check_counts(
            facts,
            (control_runs, &outputs),
            changed.len(),
            expectation.delivery,
            verdict,
        ),
    }
    Ok(())
}

fn last_differences<'o>(
    control_runs: &ControlRuns,
    expected: BTreeMap<&str, &'o Output>,
    outputs: &'o [Output],
) -> Vec<Difference<'o>> {
    let found = last_by_key(outputs);
    let each = expected.into_iter().map(|(key, expected)| Difference {
        subject: format!("key {key}"),
        id: found
            .get(key)
            .and_then(|output| output.id)
            .filter(|_| control_runs.has_ids),
        expected: stable(control_runs, expected),
        found: found
            .get(key)
            .map(|output| stable(control_runs, output))
            .unwrap_or_default(),
    });
    each.filter(|difference| difference.expected != difference.found)
        .collect()
}

fn check_last(
    facts: &Facts<'_>,
    (control_runs, outputs): (&ControlRuns, &[Output]),
    changed: &[i64],
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) {
    let key_of = |id: i64| facts.info.keys.map(|keys| record_key(id, keys));
    let changed_keys = BTreeSet::from_iter(changed.iter().map(|id| key_of(*id)));
    let mut expected = last_by_key(&control_runs.outputs);
    expected.retain(|_, output| {
        output
            .id
            .is_none_or(|id| !changed_keys.contains(&key_of(id)))
    });
    let (keys, differences) = (
        expected.len(),
        last_differences(control_runs, expected, outputs),
    );
    // If the application changes the keys, each input that this run lacks can still affect one.
    if keys == 0 || (1..=changed.len()).contains(&differences.len()) {
        return verdict.add_not_tested(format!(
            "{} inputs of the control runs were not stored, so the last outputs cannot be compared",
            changed.len()
        ));
    }
    verdict.set_summary(format!(
        "Expected {delivery}: {} of {keys} keys end with another value than without faults.",
        differences.len()
    ));
    report(
        facts,
        differences,
        "keys have a last output",
        delivery,
        verdict,
    );
}

/// Returns each distinct output of either run, with its count in the control runs and the surplus.
fn surplus<'o>(
    control_runs: &'o ControlRuns,
    outputs: &'o [Output],
) -> BTreeMap<Fields<'o>, (i64, i64)> {
    let mut counts = BTreeMap::new();
    for (outputs, is_control_run) in [(&control_runs.outputs[..], true), (outputs, false)] {
        for output in outputs {
            let (count, surplus) = counts.entry(stable(control_runs, output)).or_insert((0, 0));
            *count += i64::from(is_control_run);
            *surplus += if is_control_run { -1 } else { 1 };
        }
    }
    counts
}

/// Pairs missing outputs with new ones of the same key. Such an output is wrong, and neither lost nor
/// duplicated. A total that includes a redelivered input is preferred, because it may be permitted.
fn replacements<'o>(
    control_runs: &ControlRuns,
    counts: &BTreeMap<Fields<'o>, (i64, i64)>,
) -> Vec<Difference<'o>> {
    let trends = trends(control_runs);
    let mut new: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (fields, (_, surplus)) in counts.iter().filter(|(_, (expected, _))| *expected == 0) {
        let copies = std::iter::repeat_n(fields, usize::try_from(*surplus).unwrap_or(0));
        new.entry(fields.get(Output::KEY))
            .or_default()
            .extend(copies);
    }
    let missing = counts.iter().flat_map(|(fields, (_, surplus))| {
        std::iter::repeat_n(fields, usize::try_from(-surplus).unwrap_or(0))
    });
    let replaced = missing.filter_map(|expected| {
        let key = expected.get(Output::KEY);
        let candidates = new.get_mut(&key).filter(|outputs| !outputs.is_empty())?;
        let is_shifted = |found: &&Fields<'_>| {
            Difference::between(expected, found)
                .permission(Delivery::AtLeastOnce, &trends)
                .is_some()
        };
        let found = candidates.remove(candidates.iter().position(is_shifted).unwrap_or(0));
        Some(Difference {
            subject: key.map_or("one".to_owned(), |key| format!("key {key}")),
            ..Difference::between(expected, found)
        })
    });
    replaced.collect()
}

fn check_counts(
    facts: &Facts<'_>,
    (control_runs, outputs): (&ControlRuns, &[Output]),
    changed: usize,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) {
    verdict.checked(
        Anomaly::LostInput,
        "outputs of the run without faults are missing",
    );
    verdict.checked(
        Anomaly::DuplicateOutput,
        "an output occurs more often than without faults",
    );
    let counts = surplus(control_runs, outputs);
    let replacements = replacements(control_runs, &counts);
    let wrong = replacements.len() as u64;
    let sum = |sign: i64| {
        counts
            .values()
            .map(|(_, surplus)| (surplus * sign).max(0).unsigned_abs())
            .sum::<u64>()
    };
    let per_input =
        (control_runs.outputs.len() as u64).div_ceil(control_runs.inputs.unsigned_abs().max(1));
    let diverted = facts
        .expected
        .diverted_count()
        .saturating_sub(control_runs.diverted);
    let excused = (changed as u64 + diverted) * per_input + wrong;
    let (lost, extra) = (sum(-1).saturating_sub(excused), sum(1) - wrong);
    if let Some(doubt) = facts.expected.doubt(lost) {
        return verdict.add_not_tested(doubt);
    }
    report(
        facts,
        replacements,
        "outputs have a value",
        delivery,
        verdict,
    );
    let events = || facts.drain.iter().map(|drain| drain.op);
    for (name, count, sign, what, permitted) in [
        (
            Anomaly::LostInput,
            lost,
            -1,
            "outputs of the run without faults are missing",
            delivery.permits_loss(),
        ),
        (
            Anomaly::DuplicateOutput,
            extra,
            1,
            "outputs are repeated, or do not occur without faults",
            delivery.permits_duplicates(),
        ),
    ] {
        if let Some((example, _)) = counts
            .iter()
            .find(|(_, (_, surplus))| count > 0 && surplus * sign > 0)
        {
            let message = format!("{} {what}, such as {example:?}.", with_separators(count));
            let finding = Finding::from_events(name, message, events());
            verdict.add_with(
                Affected::Anonymous,
                finding
                    .caused_by(Component::Application, EVIDENCE)
                    .permitted_if(permitted),
            );
        }
    }
    (verdict.totals.lost_acked, verdict.totals.duplicates) = (Some(lost), Some(extra));
    let [lost, total, extra] =
        [lost, control_runs.outputs.len() as u64, extra].map(with_separators);
    verdict.set_summary(format!(
        "Expected {delivery}: {lost} of {total} outputs lost, {extra} duplicated."
    ));
}

fn report(
    facts: &Facts<'_>,
    differences: Vec<Difference<'_>>,
    what: &str,
    delivery: Delivery,
    verdict: &mut PipelineVerdict,
) {
    verdict.checked(Anomaly::WrongOutput, DEFINITION);
    let trends = facts
        .expected
        .control_runs
        .as_ref()
        .map(trends)
        .unwrap_or_default();
    let mut by_permission: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for difference in differences {
        by_permission
            .entry(difference.permission(delivery, &trends))
            .or_default()
            .push(difference);
    }
    for (permitted, differences) in by_permission {
        let (count, example) = (
            with_separators(differences.len() as u64),
            differences[0].describe(),
        );
        let message =
            format!("{count} {what} that differs from the run without faults: {example}.");
        let finding = Finding::from_events(
            Anomaly::WrongOutput,
            message,
            facts.drain.iter().map(|drain| drain.op),
        );
        let ids = Vec::from_iter(differences.iter().filter_map(|difference| difference.id));
        let is_ahead = |difference: &Difference<'_>| {
            difference
                .permission(Delivery::AtLeastOnce, &trends)
                .is_some()
        };
        let affected = if differences.iter().all(is_ahead) {
            Affected::CountedTwice(ids)
        } else {
            Affected::Wrong(ids)
        };
        verdict.add_with(
            affected,
            finding
                .caused_by(Component::Application, EVIDENCE)
                .permitted_if(permitted),
        );
    }
}
