//! Derives [`ControlRuns`] from the histories of an application's runs without faults.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::CauseSummary;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{InstanceStart, topic_of};
use plimsoll_checkers_core::history::pipeline::{
    Consuming, ControlRuns, Output, OutputsPerInput, Shape,
};
use plimsoll_checkers_core::history::{History, HistoryError, Outcome};
use plimsoll_checkers_core::statistics::{and_list, seconds};

use super::causes::add_causes;
use super::contents::{NULL, last_by_key, recorded_outputs};
use super::crashes;
use super::difference::is_total;
use super::log::Logs;
use crate::affected::Affected;
use crate::requests::Requests;
use crate::{Facts, Observed, PipelineVerdict};

const MS: u64 = 1_000_000;
/// Stands for the id among the fields of an output.
const ID: &str = "";
/// An application that got this many inputs per key after its start was fast enough to show a cache.
const CACHE_INPUTS_PER_KEY: usize = 4;
/// A field is a total only if it made a step for one in this many keys. A few steps agree by chance.
const KEYS_PER_STEP: usize = 4;

/// One run without faults.
struct Sample<'h> {
    facts: Facts<'h>,
    requests: Option<Requests>,
    outputs: Vec<Output>,
}

/// Returns what the control runs show. With only the `first`, the shape is still unknown.
///
/// # Errors
/// If a history is not from the `app` workload.
pub fn learn_control_runs(
    first: &History,
    second: Option<&History>,
) -> Result<ControlRuns, HistoryError> {
    let mut first = Sample::new(first)?;
    let inputs = first.facts.inputs.last().map_or(0, |input| input.id);
    let gaps_ms = commit_gaps_ms(&first.facts).unwrap_or_default();
    let mut control_runs = ControlRuns {
        inputs,
        first_id: first.facts.first_id.unwrap_or(0),
        has_ids: has_ids(&first.outputs, inputs),
        start_ms: start_ms(&first.facts)?,
        // The longer gaps of an application that commits after each batch are pauses in its input.
        commit_interval_ms: gaps_ms.get(gaps_ms.len() / 4).copied(),
        slowest_commit_ms: gaps_ms.last().copied(),
        side_topics: first.facts.expected.side_topics.clone(),
        has_members: (first.facts.group_states.iter()).any(|state| !state.members.is_empty()),
        has_namespaces: first.has_namespaces(),
        writes_other_topics: first.writes_other_topics(),
        ignores_responses: first.ignores_responses(),
        diverted: first.facts.expected.diverted_count(),
        ..ControlRuns::default()
    };
    if control_runs.has_ids {
        control_runs
            .passed_topics
            .clone_from(&first.facts.expected.passed_topics);
    }
    let mut second = second.map(Sample::new).transpose()?;
    for sample in std::iter::once(&mut first).chain(&mut second) {
        for output in &mut sample.outputs {
            output.id.take_if(|_| !control_runs.has_ids);
        }
    }
    if let Some(problem) = first.problem() {
        control_runs.shape = Shape::Unreliable(problem);
    } else if let Some(second) = &second {
        (control_runs.shape, control_runs.ignored) = compare(&first, second, &control_runs);
        control_runs.may_be_cached =
            control_runs.shape == Shape::Each(1) && first.may_hide_cache(&control_runs.ignored);
        let outputs = || first.outputs.iter().chain(&second.outputs);
        control_runs.never_null.clone_from(&control_runs.ignored);
        control_runs.never_null.retain(|name| {
            outputs().all(|output| output.fields.get(name).is_some_and(|value| value != NULL))
        });
        if matches!(control_runs.shape, Shape::Each(_) | Shape::Varying) {
            let needed = first.needed(second);
            control_runs.losses = first.losses(second, &needed)?;
            control_runs.losses.extend(second.losses(&first, &needed)?);
            // An application that loses inputs at random can lose the same one twice.
            if control_runs.shape == Shape::Varying && control_runs.losses.is_empty() {
                (control_runs.filtered, control_runs.silent_topics) = first.filtered(second);
            }
            first.borrow_outputs(second);
        }
    }
    control_runs.outputs = first.outputs;
    Ok(control_runs)
}

/// Describes `control_runs` in a sentence without its final period.
pub fn describe_control_runs(control_runs: &ControlRuns) -> String {
    let ids = BTreeSet::from_iter(control_runs.outputs.iter().filter_map(|output| output.id)).len();
    let shape = match &control_runs.shape {
        Shape::Unknown => return "the runs without faults did not finish".to_owned(),
        Shape::Unreliable(reason) => {
            return format!(
                "the control runs are not reliable, so a missing output does not prove a loss: {reason}"
            );
        }
        Shape::Each(1) => "each input has one output".to_owned(),
        Shape::Each(count) => format!("each input has {count} outputs"),
        Shape::Varying => format!("{ids} of {} inputs have outputs", control_runs.inputs),
        Shape::Anonymous => "the outputs have no id and are compared by their contents".to_owned(),
        Shape::Latest => "only the last output of each key is determined".to_owned(),
    };
    let timing = |what, ms: Option<u64>| Some(format!("it {what} {}", seconds(ms? * MS)));
    let [ignored, silent] =
        [&control_runs.ignored, &control_runs.silent_topics].map(Vec::from_iter);
    let parts = [
        Some(shape),
        (!control_runs.losses.is_empty()).then(|| "some were lost nevertheless".to_owned()),
        (!silent.is_empty()).then(|| format!("no input of {} has an output", and_list(&silent))),
        timing("starts in", control_runs.start_ms),
        timing("commits every", control_runs.commit_interval_ms),
        (!ignored.is_empty()).then(|| format!("these fields vary: {}", and_list(&ignored))),
    ];
    format!(
        "without faults, {}",
        Vec::from_iter(parts.into_iter().flatten()).join("; ")
    )
}

impl<'h> Sample<'h> {
    fn new(history: &'h History) -> Result<Self, HistoryError> {
        let facts = Facts::new(history)?;
        Ok(Self {
            requests: Requests::read(&facts)?,
            facts,
            outputs: recorded_outputs(history)?,
        })
    }

    /// Only then can the proxy name the instance that sent a request.
    fn has_namespaces(&self) -> bool {
        let mut requests = self.requests.iter().flat_map(|request| &request.all);
        requests.any(|request| self.facts.is_instance(&request.client))
    }

    fn writes_other_topics(&self) -> bool {
        let output = self.facts.info.output.as_deref();
        let mut requests = self.requests.iter().flat_map(|request| &request.all);
        requests.any(|request| {
            request
                .produced()
                .is_some_and(|key| Some(topic_of(key)) != output)
        })
    }

    fn ignores_responses(&self) -> bool {
        let mut requests = self.requests.iter().flat_map(|request| &request.all);
        requests.any(|request| self.facts.output_acks(request) == Some(0))
    }

    fn problem(&self) -> Option<String> {
        let facts = &self.facts;
        let mut fed = facts
            .inputs
            .iter()
            .filter(|input| Some(input.id) >= facts.first_id);
        let has_crashed = crashes(facts)
            .iter()
            .any(|(op, _)| Some(op.time) >= fed.clone().next().map(|input| input.sent_ns));
        facts.incomplete_reason().or_else(|| {
            let problem = match fed.any(|input| input.outcome != Outcome::Ok) {
                true => "some inputs were not accepted without faults",
                false if has_crashed => "the application crashed without a fault",
                false => return None,
            };
            Some(problem.to_owned())
        })
    }

    /// Returns whether the outputs have a total, and came so slowly that a cache would not have merged
    /// any. A faster run would then seem to lose them.
    fn may_hide_cache(&self, varying: &BTreeSet<String>) -> bool {
        let inputs = self.facts.inputs.iter();
        let fed = inputs.filter(|input| Some(input.id) >= self.facts.first_id);
        fed.count() < CACHE_INPUTS_PER_KEY * self.keys()
            && self.has_total(varying, self.keys() / KEYS_PER_STEP)
    }

    /// Returns whether a field that is not `varying` is a total, with more than `steps_min` steps.
    fn has_total(&self, varying: &BTreeSet<String>, steps_min: usize) -> bool {
        let names = self.outputs.first().map(|output| output.fields.keys());
        let mut names = names.into_iter().flatten();
        names.any(|name| !varying.contains(name) && is_total(&self.outputs, name, steps_min))
    }

    /// Returns the number of input keys.
    fn keys(&self) -> usize {
        self.facts.info.keys.map_or(0, |keys| keys.get() as usize)
    }

    /// Returns the inputs without an output, and the topics that have only such inputs.
    fn filtered(&self, other: &Self) -> (BTreeSet<i64>, BTreeSet<String>) {
        let topic = |id: &i64| {
            Some(
                self.facts
                    .input(*id)?
                    .partition
                    .rsplit_once('-')?
                    .0
                    .to_owned(),
            )
        };
        let needed = self.needed(other).into_iter();
        let (filtered, passed): (BTreeMap<_, _>, _) = needed.partition(|(_, count)| *count == 0);
        let topics = |ids: &BTreeMap<_, _>| BTreeSet::from_iter(ids.keys().filter_map(topic));
        let silent = &topics(&filtered) - &topics(&passed);
        (filtered.into_keys().collect(), silent)
    }

    /// Returns the number of outputs that each id needs. An input needs one if it had one in either run,
    /// or if the application set it aside in another topic and took it up again.
    fn needed(&self, other: &Self) -> BTreeMap<i64, u32> {
        let declared = self.declaration().and_then(OutputsPerInput::count);
        let counts = self.counts(other).into_iter();
        let pairs = counts.zip(other.counts(self).into_values());
        let needed = |((id, own), others): ((i64, u32), u32)| {
            let expected = &self.facts.expected;
            // A topic whose other inputs have outputs can also lead to a filter.
            let is_set_aside = (expected.consumed_from(id))
                .is_some_and(|topic| !expected.passed_topics.contains(topic));
            let seen = own.max(others).max(is_set_aside.into());
            (id, declared.unwrap_or(seen))
        };
        pairs.map(needed).collect()
    }

    fn declaration(&self) -> Option<OutputsPerInput> {
        self.facts.header.app.as_ref()?.outputs_per_input
    }

    /// Diagnoses the inputs that have fewer outputs than are `needed`.
    fn losses(
        &self,
        other: &Self,
        needed: &BTreeMap<i64, u32>,
    ) -> Result<Vec<CauseSummary>, HistoryError> {
        let counts = self.counts(other);
        let is_lost = |(id, count): &(&i64, &u32)| needed.get(*id) > Some(*count);
        let ids = Vec::from_iter(counts.iter().filter(is_lost).map(|(id, _)| *id));
        let expect = self.facts.header.app.as_ref().map(|app| app.expect);
        let is_permitted = expect.is_some_and(|delivery| delivery.permits_loss().is_some());
        if is_permitted {
            return Ok(Vec::new());
        }
        let Some(first) = ids.first() else {
            return Ok(Vec::new());
        };
        let message = format!(
            "{} of {} inputs were lost in a run without faults (first id {first}).",
            ids.len(),
            counts.len()
        );
        let mut verdict = PipelineVerdict::new(&self.facts.info.workload);
        verdict.add_with(
            Affected::Lost(ids),
            Finding::new(Anomaly::LostInput, message, &[]),
        );
        let logs = Logs::read(self.facts.history)?;
        add_causes(&self.facts, self.requests.as_ref(), &logs, &mut verdict);
        Ok(verdict.finish().detail.input_causes)
    }

    /// Adds the outputs of the inputs that only the `other` run did not lose.
    fn borrow_outputs(&mut self, other: &Self) {
        let counts = self.counts(other);
        let is_lost = |output: &&Output| output.id.is_some_and(|id| counts.get(&id) == Some(&0));
        self.outputs
            .extend(other.outputs.iter().filter(is_lost).cloned());
    }

    /// Returns the number of outputs of each id. Probes and diverted inputs are left out.
    fn counts(&self, other: &Self) -> BTreeMap<i64, u32> {
        // A consumer with `auto.offset.reset=latest` skips some of the probes.
        let first_id = self.facts.first_id.max(other.facts.first_id).unwrap_or(1);
        let ids = self.facts.inputs.iter().map(|input| input.id).filter(|id| {
            *id >= first_id
                && !self.facts.expected.is_diverted(*id)
                && !other.facts.expected.is_diverted(*id)
        });
        let mut counts = BTreeMap::from_iter(ids.map(|id| (id, 0)));
        for id in self.outputs.iter().filter_map(|output| output.id) {
            counts.entry(id).and_modify(|count| *count += 1);
        }
        counts
    }
}

/// Returns the shape, and the fields that differ between the runs.
fn compare(
    first: &Sample<'_>,
    second: &Sample<'_>,
    control_runs: &ControlRuns,
) -> (Shape, BTreeSet<String>) {
    let unreliable = |reason: &str| (Shape::Unreliable(reason.to_owned()), BTreeSet::new());
    if let Some(problem) = second.problem() {
        return unreliable(&problem);
    }
    let (counts, other_counts) = (first.counts(second), second.counts(first));
    // An input that only one run lost is a finding, and says nothing about the shape.
    let is_in_both = |id: &i64| {
        [&counts, &other_counts]
            .iter()
            .all(|by_id| by_id.get(id) > Some(&0))
    };
    let agree = if control_runs.has_ids {
        (counts.iter()).all(|(id, count)| !is_in_both(id) || other_counts[id] == *count)
    } else {
        first.outputs.len() == second.outputs.len()
    };
    let outputs_of = |has_id: &dyn Fn(&i64) -> bool| {
        [first, second].map(|sample| {
            let outputs = sample.outputs.iter();
            Vec::from_iter(outputs.filter(|output| output.id.as_ref().is_none_or(has_id)))
        })
    };
    let [all, other] = outputs_of(&is_in_both);
    let varying = varying_fields(&all, &other, |output| output.id);
    let declaration = first.declaration().filter(|_| control_runs.has_ids);
    if let Some(OutputsPerInput::Each(count)) = declaration {
        return (Shape::Each(count), varying);
    }
    let [all, other] = outputs_of(&|id| counts.contains_key(id));
    let is_sparse = 2 * all.len() < counts.len() || declaration == Some(OutputsPerInput::Latest);
    let unequal = varying_fields(&all, &other, |output| output.id);
    // A cache omits many outputs, or else shows in a total. Any other output that comes and goes is lost.
    let has_total = || first.has_total(&varying, 0);
    if (!control_runs.has_ids || is_sparse || (counts != other_counts && has_total()))
        && let Some(ignored) = latest_value(first, second, &unequal, is_sparse)
    {
        return (Shape::Latest, ignored);
    }
    let is_stable = |output: &&Output| {
        output
            .fields
            .keys()
            .any(|name| name != Output::KEY && !varying.contains(name))
    };
    let shape = match Vec::from_iter(BTreeSet::from_iter(first.needed(second).into_values()))[..] {
        // Few outputs that differ between the runs may be summaries of windows.
        _ if !agree || (is_sparse && counts != other_counts) => {
            return unreliable("two runs without faults had different outputs");
        }
        _ if !control_runs.has_ids && !all.iter().all(is_stable) => {
            return unreliable(
                "the outputs have no id, and no field that is equal in two runs; use --output-id",
            );
        }
        _ if !control_runs.has_ids => Shape::Anonymous,
        [count] if count > 0 => Shape::Each(count),
        _ => Shape::Varying,
    };
    (shape, varying)
}

/// If only the last output of each key is determined, returns the fields that vary even there.
fn latest_value(
    first: &Sample<'_>,
    second: &Sample<'_>,
    varying: &BTreeSet<String>,
    is_sparse: bool,
) -> Option<BTreeSet<String>> {
    let [last, other] =
        [first, second].map(|sample| Vec::from_iter(last_by_key(&sample.outputs).into_values()));
    let mut ignored = varying_fields(&last, &other, |output| {
        output.fields.get(Output::KEY).cloned()
    });
    let converges = varying.difference(&ignored).any(|name| name != Output::KEY);
    // Both runs can flush their caches at the same inputs. The last input of each key is among them.
    let keys = first.keys();
    let mut newest = first.facts.inputs.iter().rev().take(keys);
    let is_cached = is_sparse
        && keys > 0
        && newest.all(|input| last.iter().any(|output| output.id == Some(input.id)));
    let has_same_keys = !last.is_empty() && !ignored.contains(Output::KEY);
    ignored.remove(ID);
    (has_same_keys && (converges || is_cached)).then_some(ignored)
}

/// Returns the fields whose values differ between outputs with the same `identity`.
fn varying_fields<T: Ord>(
    first: &[&Output],
    second: &[&Output],
    identity: impl Fn(&Output) -> T,
) -> BTreeSet<String> {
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

/// A small number in the output, such as a count or a quantity, is not an id.
fn has_ids(outputs: &[Output], inputs: i64) -> bool {
    let ids = outputs
        .iter()
        .filter_map(|output| output.id)
        .filter(|id| (1..=inputs).contains(id));
    10 * ids.clone().count() >= 9 * outputs.len() && ids.max().is_some_and(|id| 2 * id >= inputs)
}

fn start_ms(facts: &Facts<'_>) -> Result<Option<u64>, HistoryError> {
    let start = facts.history.observations::<InstanceStart>().next();
    let consuming = Observed::<Consuming>::all(facts.history)?.pop();
    Ok(start
        .zip(consuming)
        .map(|((start, _), end)| end.op.time.saturating_sub(start.time) / MS))
}

/// Returns the times between commits in ascending order, if the application committed all its input.
fn commit_gaps_ms(facts: &Facts<'_>) -> Option<Vec<u64>> {
    let drain = facts.drain.as_ref()?;
    if !drain
        .end
        .iter()
        .all(|(key, end)| *end == 0 || drain.committed.get(key) >= Some(end))
    {
        return None;
    }
    let (mut total, mut times_ns) = (0, Vec::new());
    for commit in &facts.commits {
        let sum = commit
            .offsets
            .values()
            .fold(0_i64, |sum, offset| sum.saturating_add(*offset.max(&0)));
        if sum > total {
            times_ns.push(commit.op.time);
        }
        total = total.max(sum);
    }
    if let [_] = times_ns[..] {
        times_ns.insert(0, facts.inputs.first()?.sent_ns);
    }
    let gaps = times_ns.windows(2);
    let mut gaps_ms = Vec::from_iter(gaps.map(|pair| pair[1].saturating_sub(pair[0]) / MS));
    gaps_ms.sort_unstable();
    Some(gaps_ms)
}
