//! Decides which inputs need an output, from the reference and from the application's other topics.

use std::collections::{BTreeMap, BTreeSet};

use super::{MALFORMED_INPUTS, describe_reference};
use crate::checker::CheckError;
use crate::history::History;
use crate::history::pipeline::{Diverted, Malformed, Outputs, Reference, Shape};
use crate::pipeline::{Facts, Observed, Unit, VerdictBuilder};
use crate::statistics::with_separators;

/// The outputs that each input must have. The default is one.
#[derive(Debug, Default)]
pub struct Expected {
    pub(super) reference: Option<Reference>,
    /// The number of outputs of each input in the reference.
    counts: BTreeMap<i64, u32>,
    /// The inputs that have no output, by the other topic that has them.
    diverted: BTreeMap<String, BTreeSet<i64>>,
    /// The inputs that are in such a topic, even if they have outputs.
    reached: BTreeSet<i64>,
    /// The other topics of which most inputs have an output.
    pub(super) passed_topics: BTreeSet<String>,
    /// The number of dead letters in which no input was recognized, by topic.
    unrecognized: BTreeMap<String, u64>,
    pub(super) malformed: BTreeSet<i64>,
}

impl Expected {
    /// Combines what is known. `delivered` are the ids in the output.
    pub fn new(
        reference: Option<Reference>,
        other_topics: impl IntoIterator<Item = Diverted>,
        malformed: BTreeSet<i64>,
        delivered: &BTreeSet<i64>,
    ) -> Self {
        let mut diverted: BTreeMap<_, BTreeSet<i64>> = BTreeMap::new();
        let (mut retry_topics, mut unrecognized) = (BTreeSet::new(), BTreeMap::new());
        for Diverted {
            topic,
            ids,
            is_waiting,
            unrecognized: count,
        } in other_topics
        {
            retry_topics.extend(is_waiting.then(|| topic.clone()));
            let total: &mut u64 = unrecognized.entry(topic.clone()).or_default();
            *total = total.saturating_add(count);
            diverted.entry(topic).or_default().extend(ids);
        }
        let shared = |ids: &BTreeSet<i64>| ids.intersection(delivered).count();
        let passed = diverted
            .iter()
            .filter(|(_, ids)| 2 * shared(ids) > ids.len());
        let passed_topics = passed.map(|(topic, _)| topic.clone()).collect();
        // An audit log or an earlier stage would hide every loss of the inputs that pass through it.
        diverted.retain(|topic, ids| {
            let is_passed = reference.iter().any(|it| it.passed_topics.contains(topic));
            retry_topics.contains(topic) || !is_passed && 2 * shared(ids) <= delivered.len()
        });
        let reached = diverted.values().flatten().copied().collect();
        (diverted.values_mut()).for_each(|ids| ids.retain(|id| !delivered.contains(id)));
        let mut counts = BTreeMap::new();
        for id in reference
            .iter()
            .flat_map(|it| &it.outputs)
            .filter_map(|it| it.id)
        {
            *counts.entry(id).or_insert(0) += 1;
        }
        Self {
            reference,
            counts,
            diverted,
            reached,
            passed_topics,
            unrecognized,
            malformed,
        }
    }

    pub(in crate::pipeline) fn read(
        history: &History,
        delivered: &BTreeSet<i64>,
    ) -> Result<Self, CheckError> {
        let mut reference = Observed::<Reference>::all(history)?
            .pop()
            .map(|it| it.value);
        if let Some(reference) = &mut reference {
            let chunks = Observed::<Outputs>::all(history)?
                .into_iter()
                .filter(|it| it.is_reference);
            reference.outputs = chunks.flat_map(|it| it.value.records).collect();
        }
        let others = Observed::<Diverted>::all(history)?
            .into_iter()
            .map(|it| it.value);
        let malformed = Observed::<Malformed>::all(history)?
            .iter()
            .map(|it| it.id)
            .collect();
        Ok(Self::new(reference, others, malformed, delivered))
    }

    pub(in crate::pipeline) fn shape(&self) -> Option<&Shape> {
        self.reference.as_ref().map(|it| &it.shape)
    }

    /// Returns whether a reference has shown that the outputs' ids are those of their inputs.
    pub(in crate::pipeline) fn has_ids(&self) -> bool {
        self.reference.as_ref().is_some_and(|it| it.has_ids)
    }

    /// Returns the number of outputs that the input `id` must have.
    pub fn count(&self, id: i64) -> u32 {
        match self.shape() {
            _ if self.malformed.contains(&id) || self.is_diverted(id) => 0,
            Some(Shape::Each(count)) => *count,
            Some(Shape::Varying) => self.counts.get(&id).copied().unwrap_or(0),
            _ => 1,
        }
    }

    /// Returns how often `id` was delivered if it has this many `outputs`. Some of its outputs are
    /// not a delivery, unless it then became a dead letter.
    pub(in crate::pipeline) fn deliveries(&self, id: i64, outputs: u32) -> u32 {
        match self.count(id).max(1) {
            count if outputs < count => {
                u32::from(outputs > 0 && self.has_reached_another_topic(id))
            }
            count => outputs.div_ceil(count),
        }
    }

    pub(super) fn has_reached_another_topic(&self, id: i64) -> bool {
        self.reached.contains(&id)
    }

    /// Explains why `missing` outputs may not be lost: they can be merged, or unrecognized dead letters.
    pub(in crate::pipeline) fn doubt(&self, missing: u64) -> Option<String> {
        if missing > 0 && self.reference.as_ref().is_some_and(|it| it.may_be_cached) {
            return Some(format!(
                "{missing} outputs are missing, but the runs without faults were too slow to show whether a cache merges totals; repeat the test on a less busy machine"
            ));
        }
        let (topic, count) = self
            .unrecognized
            .iter()
            .find(|(_, count)| (1..=**count).contains(&missing))?;
        Some(format!(
            "{missing} outputs are missing, but {count} records in topic {topic} contain no recognizable input; copy the input's value or headers there"
        ))
    }

    pub(super) fn is_diverted(&self, id: i64) -> bool {
        self.diverted.values().any(|ids| ids.contains(&id))
    }

    pub(super) fn diverted_count(&self) -> u64 {
        self.diverted.values().map(|ids| ids.len() as u64).sum()
    }

    pub(super) fn report(&self, facts: &Facts<'_>, verdict: &mut VerdictBuilder) {
        if let count @ 1.. = self
            .malformed
            .iter()
            .filter(|id| facts.input(**id).is_some())
            .count() as u64
        {
            verdict.metric(MALFORMED_INPUTS, Some(count), Unit::Count);
        }
        for (topic, ids) in &self.diverted {
            let count = ids.iter().filter(|id| facts.input(**id).is_some()).count() as u64;
            if count > 0 {
                verdict.note(format!(
                    "{} inputs have no output but are in topic {topic}, so they do not count as lost",
                    with_separators(count)
                ));
            }
        }
        match &self.reference {
            Some(reference) if reference.shape != Shape::Unknown => {
                verdict.note(describe_reference(reference))
            }
            _ => {}
        }
    }
}
