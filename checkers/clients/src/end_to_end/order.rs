//! `reordered-output`: two inputs with the same key have their outputs in the opposite order.
//!
//! Only the first output of each input in a partition counts, because redelivery repeats earlier records.
//! Outputs in different partitions have no order, and neither do the ids in one output.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::split_key;
use super::tally::input_offsets;
use crate::affected::Affected;
use crate::{Facts, FinalRead, InputKey, PipelineVerdict, SINK, StoredRecord};

/// The count that a verdict has if input keys have outputs in several partitions, and that is no finding.
pub const SPREAD_KEY_COUNT: &str = "spread_key_count";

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
        verdict.counts.insert(SPREAD_KEY_COUNT, spread.len() as u64);
        verdict.note("the outputs of an input key go to several partitions, so their order was checked only within each");
    }
    if overtaken.is_none() && output.complete {
        verdict.add_not_tested("no output partition has separate outputs with the same key, so order was not tested; lower `keys`, or print one output per line");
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
        let mut seen = BTreeSet::new();
        let mut latest_by_key = BTreeMap::new();
        for record in records {
            let id = record.id;
            let (Some(index), Some(key)) = (facts.input_index(id), facts.input_key(id)) else {
                continue;
            };
            // The offset of an input that the broker lost may have been reused.
            if !seen.insert(id) || stored[index] != 1 {
                continue;
            }
            // A replay can choose other partitions than the first attempt, so its order is another one.
            if spread.contains(&key) && facts.expected.deliveries(id, copies[index]) > 1 {
                continue;
            }
            if let Some((previous_index, previous)) = latest_by_key.insert(key, (index, record))
                && previous.offset < record.offset
            {
                compared += 1;
                if input_offsets[previous_index] > input_offsets[index] {
                    reordered += 1;
                    let affected = Affected::Overtaken {
                        id,
                        by: previous.id,
                    };
                    verdict.add_with(affected, finding(partition, previous, record, subject));
                }
            }
        }
    }
    (compared > 0).then_some(reordered)
}

fn finding(
    partition: &str,
    early: &StoredRecord<'_>,
    late: &StoredRecord<'_>,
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
    let message = format!(
        "Input {} precedes input {} of the same key, but their first outputs are {positions} of {partition}.",
        late.id, early.id
    );
    Finding::from_events(Anomaly::ReorderedOutput, message, [early.op, late.op])
        .with_key(partition)
        .caused_by(
            subject,
            "The order of the inputs was read from the input topic.",
        )
}
