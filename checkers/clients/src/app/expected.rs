//! Decides which inputs need an output, from the control runs and from the application's other topics.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::pipeline::{
    ControlRuns, Diverted, Join, Malformed, Outputs, Shape, SideRole,
};
use plimsoll_checkers_core::history::{History, HistoryError};

use crate::Observed;

/// The outputs that each input must have. The default is one.
#[derive(Debug, Default)]
pub struct Expected {
    pub(crate) control_runs: Option<ControlRuns>,
    /// The number of outputs of every input, if the user declared it.
    declared: Option<u32>,
    /// The number of outputs of each input in the control runs.
    counts: BTreeMap<i64, u32>,
    /// The inputs that have no output, by the other topic that has them.
    pub(super) diverted: BTreeMap<String, BTreeSet<i64>>,
    /// The inputs that were set aside in another topic, such as one for retries, even if they also have
    /// outputs.
    reached: BTreeSet<i64>,
    /// The inputs that a group consumed from another topic, by topic. Earlier stages are left out.
    consumed: BTreeMap<String, BTreeSet<i64>>,
    /// For each other topic, the last [`SideRole`], in the order of that enum, that any of its records has.
    pub(super) side_topics: BTreeMap<String, SideRole>,
    /// The other topics that inputs pass through on their way to the output, such as an audit log or the
    /// topic of an earlier stage. Most inputs in such a topic have an output, or most outputs are of inputs
    /// in it.
    pub(super) passed_topics: BTreeSet<String>,
    /// The number of possible dead letters in which no input was recognized, by topic.
    unrecognized: BTreeMap<String, u64>,
    pub(super) malformed: BTreeSet<i64>,
    /// The first parts of the joins that have no output and need none.
    broken_joins: BTreeSet<i64>,
}

impl Expected {
    /// Combines what is known. `declared` is the number of outputs per input, and `delivered` are the ids
    /// in the output.
    pub fn new(
        control_runs: Option<ControlRuns>,
        declared: Option<u32>,
        other_topics: impl IntoIterator<Item = Diverted>,
        malformed: BTreeSet<i64>,
        delivered: &BTreeSet<i64>,
    ) -> Self {
        let outputs = control_runs.iter().flat_map(|runs| &runs.outputs);
        let mut expected = Self {
            counts: count_by_id(outputs.filter_map(|output| output.id)),
            control_runs,
            declared,
            malformed,
            ..Self::default()
        };
        for (name, topic) in by_topic(other_topics) {
            expected.add_topic(name, topic, delivered);
        }
        expected.exempt_joins(&expected.malformed.clone(), delivered);
        expected
    }

    /// Notes that the application could not use these `parts`, so that their joins need no output.
    pub(crate) fn exempt_joins(&mut self, parts: &BTreeSet<i64>, delivered: &BTreeSet<i64>) {
        let join = self.join();
        let ids = parts.iter().map(|part| join.shared_id(*part));
        self.broken_joins
            .extend(ids.filter(|id| !delivered.contains(id)));
    }

    pub(crate) fn join(&self) -> Join {
        let control_runs = self.control_runs.as_ref();
        control_runs.map_or(Join::default(), |control_runs| control_runs.join)
    }

    fn add_topic(&mut self, name: String, topic: OtherTopic, delivered: &BTreeSet<i64>) {
        let ids = BTreeSet::from_iter(topic.ids.values().flatten().copied());
        let with_output = ids.intersection(delivered).count();
        // Most outputs came through it, so it is an earlier stage of the application.
        let is_stage = 2 * with_output > delivered.len();
        if is_stage || 2 * with_output > ids.len() {
            self.passed_topics.insert(name.clone());
        }
        let control_runs = self.control_runs.as_ref();
        let was_passed =
            control_runs.map(|control_runs| control_runs.passed_topics.contains(&name));
        let mut set_aside = BTreeSet::new();
        for (role, ids) in &topic.ids {
            // An input that was set aside needs no output. One that is merely in an audit log or in the topic
            // of an earlier stage still does, or else no loss could ever be found.
            let needs_no_output = match role {
                SideRole::Retry | SideRole::DeadLetter => true,
                SideRole::Unread => !is_stage && was_passed != Some(true),
                // During an outage, a retry topic can get so many inputs that it looks like an earlier stage.
                // Only a real stage gets them in the control runs too.
                SideRole::Waiting => !is_stage || was_passed == Some(false),
                SideRole::Consumed => false,
            };
            if needs_no_output {
                set_aside.extend(ids);
            }
        }
        if !is_stage && let Some(ids) = topic.ids.get(&SideRole::Consumed) {
            self.consumed.insert(name.clone(), ids.clone());
        }
        self.diverted.insert(name.clone(), &set_aside - delivered);
        self.reached.extend(set_aside);
        // Records that are also written without faults, such as metrics, are no dead letters.
        let role = topic.ids.keys().last().copied().unwrap_or_default();
        let is_usual =
            control_runs.is_some_and(|control_runs| control_runs.side_topics.contains_key(&name));
        if role == SideRole::DeadLetter || !is_usual {
            self.unrecognized.insert(name.clone(), topic.unrecognized);
        }
        self.side_topics.insert(name, role);
    }

    /// Returns the side topic from which a group consumed the input `id`.
    pub(super) fn consumed_from(&self, id: i64) -> Option<&str> {
        let (name, _) = self.consumed.iter().find(|(_, ids)| ids.contains(&id))?;
        Some(name)
    }

    /// Reads what is expected of the output that the user named, or else of the `other` topic.
    pub(crate) fn read(
        history: &History,
        other: Option<&str>,
        delivered: &BTreeSet<i64>,
    ) -> Result<Self, HistoryError> {
        let control_runs = read_control_runs(history, other)?;
        let others = Observed::<Diverted>::all(history)?;
        let others = others.into_iter().map(|observed| observed.value);
        let others = others.filter(|entry| Some(entry.topic.as_str()) != other);
        let malformed = Observed::<Malformed>::all(history)?;
        let malformed = malformed.iter().map(|observed| observed.id).collect();
        let settings = history.header().and_then(|header| header.app.as_ref());
        let declared = match other {
            Some(_) => None,
            None => settings.and_then(|app| app.outputs_per_input?.count()),
        };
        Ok(Self::new(
            control_runs,
            declared,
            others,
            malformed,
            delivered,
        ))
    }

    pub(crate) fn shape(&self) -> Option<&Shape> {
        self.control_runs
            .as_ref()
            .map(|control_runs| &control_runs.shape)
    }

    /// Returns whether the control runs have shown that the outputs' ids are those of their inputs.
    pub(crate) fn has_ids(&self) -> bool {
        self.control_runs
            .as_ref()
            .is_some_and(|control_runs| control_runs.has_ids)
    }

    /// Like [`Self::has_ids`], but assumes it without control runs.
    pub(super) fn may_have_ids(&self) -> bool {
        self.control_runs
            .as_ref()
            .is_none_or(|control_runs| control_runs.has_ids)
    }

    /// Returns the number of outputs that the input `id` must have.
    pub fn count(&self, id: i64) -> u32 {
        if self.malformed.contains(&id) || self.is_diverted(id) {
            return 0;
        }
        if !self.join().is_first_part(id) || self.broken_joins.contains(&id) {
            return 0;
        }
        match self.shape() {
            Some(Shape::Each(count)) => *count,
            Some(Shape::Varying) => self.counts.get(&id).copied().unwrap_or(0),
            _ => self.declared.unwrap_or(1),
        }
    }

    /// Returns how often `id` was delivered if it has this many `outputs`. An incomplete set of outputs is
    /// not a delivery, unless the input then became a dead letter.
    pub(crate) fn deliveries(&self, id: i64, outputs: u32) -> u32 {
        let per_delivery = self.count(id).max(1);
        if outputs >= per_delivery {
            outputs.div_ceil(per_delivery)
        } else if outputs > 0 && self.has_reached_another_topic(id) {
            1
        } else {
            0
        }
    }

    /// Returns the inputs that have all their outputs. `ids` has an entry for each output.
    pub fn completed(&self, ids: impl Iterator<Item = i64>) -> BTreeSet<i64> {
        let mut counts = count_by_id(ids);
        counts.retain(|id, outputs| self.deliveries(*id, *outputs) > 0);
        counts.into_keys().collect()
    }

    pub(super) fn has_reached_another_topic(&self, id: i64) -> bool {
        self.reached.contains(&id)
    }

    /// Says why `missing` outputs do not prove a loss: they can be merged, or unrecognized dead letters.
    pub(crate) fn unproved_loss(&self, missing: u64) -> Option<Reason> {
        if missing == 0 {
            return None;
        }
        let control_runs = self.control_runs.as_ref();
        if control_runs.is_some_and(|control_runs| control_runs.may_be_cached) {
            return Some(Reason::PossibleCache { missing });
        }
        let (topic, count) = self
            .unrecognized
            .iter()
            .find(|(_, count)| **count >= missing)?;
        Some(Reason::UnrecognizedRecords {
            missing,
            count: *count,
            topic: topic.to_string(),
        })
    }

    /// Returns whether the application put inputs into the topic `name` instead of writing their outputs. A
    /// topic that most inputs pass through does not count.
    pub(super) fn has_set_aside(&self, name: &str, is_input: impl Fn(i64) -> bool) -> bool {
        let mut ids = self.diverted.get(name).into_iter().flatten();
        !self.passed_topics.contains(name) && ids.any(|id| is_input(*id))
    }

    pub(super) fn is_diverted(&self, id: i64) -> bool {
        self.diverted.values().any(|ids| ids.contains(&id))
    }

    pub(super) fn diverted_count(&self) -> u64 {
        self.diverted.values().map(|ids| ids.len() as u64).sum()
    }
}

/// All [`Diverted`] entries of one topic, combined.
#[derive(Default)]
struct OtherTopic {
    ids: BTreeMap<SideRole, BTreeSet<i64>>,
    unrecognized: u64,
}

fn by_topic(entries: impl IntoIterator<Item = Diverted>) -> BTreeMap<String, OtherTopic> {
    let mut topics = BTreeMap::<_, OtherTopic>::new();
    for entry in entries {
        let topic = topics.entry(entry.topic).or_default();
        topic.ids.entry(entry.role).or_default().extend(entry.ids);
        topic.unrecognized = topic.unrecognized.saturating_add(entry.unrecognized);
    }
    topics
}

/// Returns the number of outputs of each input. `ids` has an entry for each output.
fn count_by_id(ids: impl Iterator<Item = i64>) -> BTreeMap<i64, u32> {
    let mut counts = BTreeMap::new();
    for id in ids {
        *counts.entry(id).or_insert(0) += 1;
    }
    counts
}

/// Returns the control runs with their outputs, which the history has in separate entries.
fn read_control_runs(
    history: &History,
    other: Option<&str>,
) -> Result<Option<ControlRuns>, HistoryError> {
    let Some(observed) = Observed::<ControlRuns>::all(history)?.pop() else {
        return Ok(None);
    };
    let mut control_runs = observed.value;
    // A control run has not learned about any other topic yet.
    if let Some(learned) = other.and_then(|topic| control_runs.other_outputs.remove(topic)) {
        control_runs = learned;
    }
    let entries = Observed::<Outputs>::all(history)?.into_iter();
    let entries = entries.filter(|entry| entry.is_control_run && entry.topic.as_deref() == other);
    control_runs.outputs = entries.flat_map(|entry| entry.value.records).collect();
    Ok(Some(control_runs))
}
