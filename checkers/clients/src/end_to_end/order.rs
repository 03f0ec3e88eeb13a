//! `reordered-output`: two inputs with the same key have their outputs in the opposite order.
//!
//! Only the first output of each input counts, because redelivery repeats earlier records. Outputs
//! in different partitions have no order, and neither do the ids in one output.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::tally::input_offsets;
use crate::affected::Affected;
use crate::{Facts, FinalRead, PipelineVerdict, SINK, StoredRecord};

/// Returns the number of outputs that come after the output of a later input, or `None` if
/// nothing could be compared.
pub(super) fn check(
    facts: &Facts<'_>,
    output: &FinalRead<'_>,
    subject: Component,
    verdict: &mut PipelineVerdict,
) -> Option<u64> {
    verdict.checked(
        Anomaly::ReorderedOutput,
        "the outputs of one key are not in input order",
    );
    let input_offsets = input_offsets(facts);
    // The offset of an input that the broker lost may have been reused.
    let mut is_pending: Vec<bool> = facts
        .stored_copies()
        .iter()
        .map(|copies| *copies == 1)
        .collect();
    let copies = facts.copies_in(output);
    let mut compared = 0;
    let mut reordered = 0;
    for (&partition, records) in &output.partitions {
        let copies_here = copies_by_id(records);
        let mut latest_by_key = BTreeMap::new();
        for record in records {
            let Some(index) = facts.input_index(record.id) else {
                continue;
            };
            let is_first_output = std::mem::take(&mut is_pending[index]);
            // With copies in several partitions, it is unknown which one came first.
            if !is_first_output || copies_here[&record.id] < copies[index] {
                continue;
            }
            let key = (facts.inputs[index].partition, facts.key_of(record.id));
            if let Some((previous_index, previous)) = latest_by_key.insert(key, (index, record))
                && previous.offset < record.offset
            {
                compared += 1;
                if input_offsets[previous_index] > input_offsets[index] {
                    reordered += 1;
                    let affected = Affected::Overtaken {
                        id: record.id,
                        by: previous.id,
                    };
                    verdict.add_with(affected, finding(partition, previous, record, subject));
                }
            }
        }
    }
    if compared == 0 && output.complete {
        verdict.add_not_tested("no output partition has separate outputs with the same key, so order was not tested; lower `keys`, or print one output per line");
    }
    (compared > 0).then_some(reordered)
}

fn copies_by_id(records: &[StoredRecord<'_>]) -> BTreeMap<i64, u32> {
    let mut copies = BTreeMap::new();
    for record in records {
        *copies.entry(record.id).or_insert(0) += 1;
    }
    copies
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
