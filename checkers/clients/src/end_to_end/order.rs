//! `reordered-output`: two inputs with the same key have their outputs in the opposite order.
//!
//! Of an input that was output again, only the first output counts, because redelivery repeats earlier
//! records. Outputs in different partitions have no order, and neither do the ids in one output.
//!
//! If inputs have several outputs, their first outputs are compared with each other, then their second ones,
//! and so on. If the outputs of one input are in several partitions, each is compared only with outputs that
//! have the same key.
//!
//! If the outputs of an input key are in several partitions, an input that was output again is left out
//! unless all copies have the same key, because its replay can choose other partitions.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::Shape;

use super::split_key;
use super::tally::input_offsets;
use crate::affected::Affected;
use crate::{Facts, FinalRead, InputKey, PipelineVerdict, SINK, StoredRecord, pairs};

/// Returns the number of outputs that a consumer cannot read in order, or `None` if nothing could be
/// compared.
pub(crate) fn check(
    facts: &Facts<'_>,
    output: &FinalRead<'_>,
    subject: Component,
    verdict: &mut PipelineVerdict,
) -> Option<u64> {
    let spread = spread_keys(facts, output);
    let overtaken = check_partitions(facts, output, &spread, subject, verdict);
    let moved = split_key::check(facts, subject, verdict);
    if moved > 0 {
        return Some(moved + overtaken.unwrap_or(0));
    }
    if !spread.is_empty() {
        verdict.counts.spread_key_count = Some(spread.len() as u64);
        verdict.note("the outputs of an input key go to several partitions, so their order was checked only within each");
    }
    if overtaken.is_none() && output.complete {
        verdict.add_not_tested(Reason::NoOrderToCompare);
    }
    overtaken
}

/// Returns the input keys that have outputs in more than one partition.
fn spread_keys<'h>(facts: &Facts<'h>, output: &FinalRead<'_>) -> BTreeSet<InputKey<'h>> {
    let mut seen = BTreeSet::new();
    let mut spread = BTreeSet::new();
    for records in output.partitions.values() {
        let keys = records
            .iter()
            .filter_map(|record| facts.input_key(record.id));
        for key in BTreeSet::from_iter(keys) {
            if !seen.insert(key) {
                spread.insert(key);
            }
        }
    }
    spread
}

/// Returns the number of outputs that come after the output of a later input, or `None` if no partition
/// has two to compare.
fn check_partitions<'h>(
    facts: &Facts<'h>,
    output: &FinalRead<'_>,
    spread: &BTreeSet<InputKey<'h>>,
    subject: Component,
    verdict: &mut PipelineVerdict,
) -> Option<u64> {
    verdict.checked(
        Anomaly::ReorderedOutput,
        "the outputs of one key are not in input order",
    );
    let input_offsets = input_offsets(facts);
    let stored = facts.stored_copies();
    let copies = facts.copies_in(output);
    let mut compared = 0;
    let mut reordered = 0;
    for (&partition, records) in &output.partitions {
        let mut by_input = outputs_by_input(facts, partition, records);
        let mut latest = BTreeMap::new();
        for record in records {
            let id = record.id;
            let (Some(index), Some(key), Some(outputs)) = (
                facts.input_index(id),
                facts.input_key(id),
                by_input.get_mut(&id),
            ) else {
                continue;
            };
            // The offset of an input that the broker lost may have been reused.
            if stored[index] != 1 {
                continue;
            }
            let expected = expected_outputs(facts, id, copies[index]);
            let Some(role) = outputs.next_role(copies[index], expected, spread.contains(&key))
            else {
                continue;
            };
            let number = role.number;
            if let Some((previous_index, previous)) = latest.insert((key, role), (index, record))
                && previous.offset < record.offset
            {
                compared += 1;
                if input_offsets[previous_index] > input_offsets[index] {
                    reordered += 1;
                    let affected = Affected::Overtaken {
                        id,
                        by: previous.id,
                    };
                    let finding = finding(partition, previous, record, number, subject);
                    verdict.add_with(affected, finding);
                }
            }
        }
    }
    (compared > 0).then_some(reordered)
}

/// Returns how many outputs one delivery of the input `id` has. It has `total` in this run.
fn expected_outputs(facts: &Facts<'_>, id: i64, total: u32) -> u32 {
    // A control run has yet to learn the number, and has no crash after which it could replay.
    if facts.expected.shape() == Some(&Shape::Unknown) {
        total
    } else {
        facts.expected.count(id).max(1)
    }
}

/// Which of the outputs of its input a record is. Only records with the same role are compared, because
/// an application may write one kind of output for a whole batch, and then another.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Role<'f> {
    /// Its place among the input's outputs in the partition, starting at 1.
    number: u32,
    /// How many outputs the input has in the partition. It is `None` for the first output, which is
    /// comparable whatever follows it.
    among: Option<u32>,
    /// The keys of the input's outputs in the partition, if it also has outputs in other partitions.
    keys: Vec<&'f str>,
}

/// The outputs of one input in one partition.
#[derive(Default)]
struct InputOutputs<'f> {
    count: u32,
    /// The keys of those that have one.
    keys: Vec<&'f str>,
    /// How many have been given their role.
    visited: u32,
}

impl<'f> InputOutputs<'f> {
    /// Returns the role of the next output, unless that is uncertain. The input has `total` outputs in
    /// all partitions and should have `expected`. `is_spread` says whether its key has several partitions.
    fn next_role(&mut self, total: u32, expected: u32, is_spread: bool) -> Option<Role<'f>> {
        self.visited += 1;
        let is_first = self.visited == 1;
        // A later output may be a copy of an earlier one, or take the place of one that was lost.
        if !is_first && total != expected {
            return None;
        }
        let is_divided = self.count < total;
        let has_keys = self.keys.len() == self.count as usize;
        if is_divided && !has_keys {
            return None;
        }
        // Unless the key stays the same, a replay can choose other partitions than the first attempt.
        let has_one_key = has_keys && pairs(&self.keys).all(|(key, next)| key == next);
        if is_spread && total > expected && (is_divided || !has_one_key) {
            return None;
        }
        Some(Role {
            number: self.visited,
            among: (!is_first).then_some(self.count),
            keys: if is_divided {
                self.keys.clone()
            } else {
                Vec::new()
            },
        })
    }
}

fn outputs_by_input<'f>(
    facts: &'f Facts<'_>,
    partition: &str,
    records: &[StoredRecord<'_>],
) -> BTreeMap<i64, InputOutputs<'f>> {
    let mut by_input: BTreeMap<i64, InputOutputs<'f>> = BTreeMap::new();
    for record in records {
        by_input.entry(record.id).or_default().count += 1;
    }
    for entry in &facts.output_keys {
        if entry.partition == partition {
            for (id, key) in &entry.records {
                by_input.entry(*id).or_default().keys.push(key.as_str());
            }
        }
    }
    by_input
}

/// `number` is the place of both records among the outputs of their inputs.
fn finding(
    partition: &str,
    early: &StoredRecord<'_>,
    late: &StoredRecord<'_>,
    number: u32,
    subject: Component,
) -> Finding {
    let positions = match partition {
        SINK => format!(
            "on lines {} and {}",
            late.offset.saturating_add(1),
            early.offset.saturating_add(1)
        ),
        _ => format!("at offsets {} and {}", late.offset, early.offset),
    };
    let outputs = match number {
        1 => "first outputs".to_owned(),
        _ => format!("outputs number {number}"),
    };
    let message = format!(
        "Input {} precedes input {} of the same key, but their {outputs} are {positions} of {partition}.",
        late.id, early.id
    );
    Finding::from_events(Anomaly::ReorderedOutput, message, [early.op, late.op])
        .with_key(partition)
        .caused_by(
            subject,
            "The order of the inputs was read from the input topic.",
        )
}
