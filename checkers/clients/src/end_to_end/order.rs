//! `reordered-output`: two inputs with the same key have their outputs in the opposite order.
//!
//! Only the first output of each input counts, because redelivery repeats earlier records. Outputs
//! in different partitions have no order, and neither do the ids in one output.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::record_key;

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
    let offsets = input_offsets(facts);
    // The offset of an input that the broker lost may have been reused.
    let mut is_pending = Vec::from_iter(facts.copies_in(&facts.input_log).iter().map(|&n| n == 1));
    let copies = facts.copies_in(output);
    let (mut compared, mut reordered) = (0, 0);
    for (&partition, records) in &output.partitions {
        let mut local_copies = BTreeMap::new();
        records
            .iter()
            .for_each(|record| *local_copies.entry(record.id).or_insert(0) += 1);
        let mut latest = BTreeMap::new();
        for record in records {
            let Some(index) = facts.input_index(record.id) else {
                continue;
            };
            // With copies in several partitions, it is unknown which one came first.
            if !std::mem::take(&mut is_pending[index]) || local_copies[&record.id] < copies[index] {
                continue;
            }
            let key = facts.info.keys.map(|keys| record_key(record.id, keys));
            let key = (facts.inputs[index].partition, key);
            if let Some((offset, previous)) = latest.insert(key, (offsets[index], record))
                && previous.offset < record.offset
            {
                compared += 1;
                if offset > offsets[index] {
                    reordered += 1;
                    let (id, by) = (record.id, previous.id);
                    let finding = finding(partition, previous, record, subject);
                    verdict.add_with(Affected::Overtaken { id, by }, finding);
                }
            }
        }
    }
    if compared == 0 && output.complete {
        verdict.add_not_tested("no output partition has separate outputs with the same key, so order was not tested; lower `keys`, or print one output per line");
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
