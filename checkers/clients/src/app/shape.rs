//! Compares two control runs to learn the [`Shape`] of an application's output: how it depends on the input.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::pipeline::{Output, OutputsPerInput, Shape, Sum};

use super::contents::last_by_key;
use super::control_run::{ControlRun, OutputCounts};
use super::sums::{self, BothRuns};

/// Stands for the id among the fields of an output.
const ID: &str = "";

pub(super) struct LearnedShape {
    pub shape: Shape,
    /// The fields of an output that differ between the runs.
    pub varying: BTreeSet<String>,
}

impl LearnedShape {
    fn unreliable(reason: impl Into<String>) -> Self {
        Self {
            shape: Shape::Unreliable(reason.into()),
            varying: BTreeSet::new(),
        }
    }
}

/// Two control runs, and how many outputs each of them has for the inputs that can be compared.
struct Runs<'r> {
    first: &'r ControlRun<'r>,
    second: &'r ControlRun<'r>,
    first_counts: OutputCounts,
    second_counts: OutputCounts,
    has_ids: bool,
}

pub(super) fn learn(
    first: &ControlRun<'_>,
    second: &ControlRun<'_>,
    has_ids: bool,
) -> LearnedShape {
    if let Some(problem) = second.problem() {
        return LearnedShape::unreliable(problem);
    }
    let runs = Runs {
        first,
        second,
        first_counts: first.output_counts(second),
        second_counts: second.output_counts(first),
        has_ids,
    };
    // An input that only one run lost is a finding, and says nothing about the shape.
    let varying = runs.varying_fields(|id| runs.both_have_output(id));
    if let Some(OutputsPerInput::Each(count)) = runs.declaration() {
        return LearnedShape {
            shape: Shape::Each(count),
            varying,
        };
    }
    if let Some(sums) = runs.sums() {
        return LearnedShape {
            shape: Shape::Sums(sums),
            varying: BTreeSet::new(),
        };
    }
    if runs.may_have_cache(&varying)
        && let Some(varying) = runs.varying_in_last_outputs()
    {
        return LearnedShape {
            shape: Shape::Latest,
            varying,
        };
    }
    // If there are few outputs and they differ between the runs, each may summarize a window of time.
    if !runs.have_equal_counts() || (runs.is_sparse() && runs.first_counts != runs.second_counts) {
        return LearnedShape::unreliable("two runs without faults had different outputs");
    }
    if !has_ids && !runs.has_stable_field_in_each_output(&varying) {
        return LearnedShape::unreliable(
            "the outputs have no id, and no field that is equal in two runs; use --output-id",
        );
    }
    if !has_ids && runs.ignores_all_data(&varying) {
        return LearnedShape::unreliable(
            "the outputs have no id, and all of their data differs between two runs, even when it is added up; use --output-id or --check-command",
        );
    }
    let shape = if has_ids {
        shape_by_id(&first.needed_outputs(second))
    } else {
        Shape::Anonymous
    };
    LearnedShape { shape, varying }
}

fn shape_by_id(needed: &OutputCounts) -> Shape {
    let mut counts = needed.values().copied();
    match counts.next() {
        Some(first) if first > 0 && counts.all(|count| count == first) => Shape::Each(first),
        _ => Shape::Varying,
    }
}

impl Runs<'_> {
    /// Returns what the user declared. Without ids, it cannot be checked.
    fn declaration(&self) -> Option<OutputsPerInput> {
        if self.has_ids {
            self.first.declaration()
        } else {
            None
        }
    }

    fn is_compared(&self, id: i64) -> bool {
        self.first_counts.contains_key(&id)
    }

    fn both_have_output(&self, id: i64) -> bool {
        let has_output = |counts: &OutputCounts| counts.get(&id).is_some_and(|count| *count > 0);
        has_output(&self.first_counts) && has_output(&self.second_counts)
    }

    /// Returns whether the runs agree on the number of outputs, apart from inputs that one of them lost.
    fn have_equal_counts(&self) -> bool {
        if !self.has_ids {
            return self.first.outputs.len() == self.second.outputs.len();
        }
        self.first_counts
            .iter()
            .filter(|(id, _)| self.both_have_output(**id))
            .all(|(id, count)| self.second_counts[id] == *count)
    }

    /// Returns whether most inputs have no output of their own.
    fn is_sparse(&self) -> bool {
        let outputs = select(self.first, |id| self.is_compared(id));
        // Without ids, every input that another topic has seems to need no output.
        let inputs = if self.has_ids {
            self.first_counts.len()
        } else {
            self.first.facts.inputs_after_startup().count()
        };
        2 * outputs.len() < inputs || self.declaration() == Some(OutputsPerInput::Latest)
    }

    /// Returns whether a cache, which merges the outputs of a key, can explain missing outputs. That is
    /// plausible if the outputs have no ids, if most inputs have none, or if the runs differ and the outputs
    /// have a running total. Otherwise an output that only one run has was lost by the other.
    fn may_have_cache(&self, varying: &BTreeSet<String>) -> bool {
        !self.has_ids
            || self.is_sparse()
            || (self.first_counts != self.second_counts && self.first.has_total(varying, 0))
    }

    fn has_stable_field_in_each_output(&self, varying: &BTreeSet<String>) -> bool {
        let is_stable = |name: &String| name != Output::KEY && !varying.contains(name);
        let outputs = select(self.first, |id| self.is_compared(id));
        outputs
            .iter()
            .all(|output| output.fields.keys().any(is_stable))
    }

    fn outputs(&self) -> BothRuns<'_> {
        [&self.first.outputs, &self.second.outputs]
    }

    /// Returns whether the field `name` says more than the key does.
    fn has_data(&self, name: &str) -> bool {
        sums::changes_within(self.outputs(), Output::KEY, name)
    }

    /// Returns whether the outputs summarize several inputs, and only `varying` fields say how. Their
    /// number then proves nothing, even if both runs happen to agree on it.
    fn ignores_all_data(&self, varying: &BTreeSet<String>) -> bool {
        let outputs = &self.first.outputs;
        let names = BTreeSet::from_iter(outputs.iter().flat_map(|output| output.fields.keys()));
        let is_checked = |name: &&String| !varying.contains(*name) && self.has_data(name);
        self.is_sparse() && !varying.is_empty() && !names.iter().any(is_checked)
    }

    /// Returns the sums on which the runs agree, if they show more than the last output of each key does.
    fn sums(&self) -> Option<Vec<Sum>> {
        if (self.has_ids && !self.is_sparse()) || self.declaration().is_some() {
            return None;
        }
        let varying = self.varying_fields(|id| self.is_compared(id));
        let inputs = self.first.input_count().unsigned_abs();
        let mut sums = sums::learn(self.outputs(), &varying, inputs);
        let in_last = self.varying_at_end_of_keys().unwrap_or(varying);
        // The last outputs of the keys can add up to the same for a field that is not an amount, such as the
        // newest id in a window. Writing an old window again would lower that sum although nothing is lost,
        // so it counts only if every input adds the same to it.
        sums.retain(|sum| sum.identity != [Output::KEY] || sum.millionths_per_input.is_some());
        let is_new = sums.iter().any(|sum| in_last.contains(&sum.field));
        is_new.then_some(sums)
    }

    /// Returns the fields that differ between the runs, in the outputs of the inputs that `selects` accepts.
    fn varying_fields(&self, selects: impl Fn(i64) -> bool) -> BTreeSet<String> {
        let first = select(self.first, &selects);
        let second = select(self.second, &selects);
        varying_fields(&first, &second, |output| output.id)
    }

    /// Returns the fields that differ in the last output of some key, if both runs have the same keys.
    fn varying_at_end_of_keys(&self) -> Option<BTreeSet<String>> {
        let first = Vec::from_iter(last_by_key(&self.first.outputs).into_values());
        let second = Vec::from_iter(last_by_key(&self.second.outputs).into_values());
        let varying = varying_fields(&first, &second, |output| {
            output.fields.get(Output::KEY).cloned()
        });
        let has_same_keys = !first.is_empty() && !varying.contains(Output::KEY);
        has_same_keys.then_some(varying)
    }

    /// If only the last output of each key is determined, returns the fields that vary even there.
    fn varying_in_last_outputs(&self) -> Option<BTreeSet<String>> {
        let mut varying = self.varying_at_end_of_keys()?;
        let varying_in_all = self.varying_fields(|id| self.is_compared(id));
        // Look for a field that differs along the way but ends with the same value. If the runs have
        // different numbers of outputs, even a constant or a copy of the key does that, so those do not
        // count.
        let converges = varying_in_all
            .difference(&varying)
            .any(|name| name != Output::KEY && (self.has_ids || self.has_data(name)));
        // Both runs can flush their caches at the same inputs, so that nothing differs between them.
        let last = Vec::from_iter(last_by_key(&self.first.outputs).into_values());
        let is_cached = self.is_sparse() && self.ends_with_newest_inputs(&last);
        varying.remove(ID);
        (converges || is_cached).then_some(varying)
    }

    /// Returns whether the `last` outputs of the keys are those of the keys' last inputs.
    fn ends_with_newest_inputs(&self, last: &[&Output]) -> bool {
        let keys = self.first.key_count();
        let mut newest = self.first.facts.inputs.iter().rev().take(keys);
        keys > 0 && newest.all(|input| last.iter().any(|output| output.id == Some(input.id)))
    }
}

/// Returns the outputs whose id `selects` accepts, and those without an id.
fn select<'r>(run: &'r ControlRun<'_>, selects: impl Fn(i64) -> bool) -> Vec<&'r Output> {
    run.outputs
        .iter()
        .filter(|output| output.id.is_none_or(&selects))
        .collect()
}

/// Returns the fields whose values differ between outputs with the same `identity`.
fn varying_fields<T: Ord>(
    first: &[&Output],
    second: &[&Output],
    identity: impl Fn(&Output) -> T,
) -> BTreeSet<String> {
    // Each value counts up in the first run and down in the second, so equal ones cancel out.
    let mut balance = BTreeMap::new();
    for (outputs, sign) in [(first, 1), (second, -1)] {
        for output in outputs {
            let id = output.id.map(|id| (ID, id.to_string()));
            let fields = output
                .fields
                .iter()
                .map(|(name, value)| (name.as_str(), value.clone()));
            for (name, value) in fields.chain(id) {
                *balance.entry((name, identity(output), value)).or_insert(0) += sign;
            }
        }
    }
    let unequal = balance.into_iter().filter(|(_, balance)| *balance != 0);
    unequal.map(|((name, ..), _)| name.to_owned()).collect()
}
