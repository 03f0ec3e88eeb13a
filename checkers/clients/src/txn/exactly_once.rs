//! `lost-input` and `duplicate-output`: an input was processed never, or more than once.
//!
//! A member that has lost its partitions is fenced only if its library sends the group generation
//! with the offsets (KIP-447). Otherwise duplicates are permitted.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::guarantees::Delivery;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, NO_INPUT, input_id};

use crate::end_to_end::{self, Expectation};
use crate::events::dropped_ids;
use crate::{Facts, FinalRead, PipelineVerdict, StoredRecord};

/// Stands in for the partition of the inputs that a transaction dropped.
const DROPPED: &str = "the transactions without records";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) {
    let mut output = with_input_ids(facts.output_log.clone());
    add_dropped(facts, &mut output);
    let delivery = if lacks_group_fencing(facts) {
        verdict.note("the client library commits offsets without the group generation (KIP-447), so it cannot guarantee exactly-once processing");
        Delivery::AtLeastOnce
    } else {
        Delivery::ExactlyOnce
    };
    let expectation = Expectation {
        delivery,
        ordered: false,
        subject: Component::Unknown,
    };
    end_to_end::check(facts, &output, None, &expectation, verdict);
}

/// Replaces the value of each output with the id of its input, and removes the outputs that have none.
fn with_input_ids(mut output: FinalRead<'_>) -> FinalRead<'_> {
    for records in output.partitions.values_mut() {
        records.retain_mut(|record| {
            record.id = input_id(record.id);
            record.id != NO_INPUT
        });
    }
    for read in output.results.values_mut() {
        read.value.blocked.retain_mut(|(_, id)| {
            *id = input_id(*id);
            *id != NO_INPUT
        });
    }
    output
}

/// Counts a committed transaction without records as the output of its inputs. One with an unknown
/// outcome counts only for the inputs that have no other.
fn add_dropped<'h>(facts: &Facts<'h>, output: &mut FinalRead<'h>) {
    let mut processed = BTreeSet::from_iter(output.ids());
    for outcome in [Outcome::Ok, Outcome::Info] {
        let all = facts.history.operations();
        for txn in
            all.filter(|operation| operation.f() == EMPTY_TXN && operation.outcome() == outcome)
        {
            let op = txn.completion.unwrap_or(txn.invocation);
            for id in dropped_ids(&txn) {
                if processed.insert(id) || outcome == Outcome::Ok {
                    let records = output.partitions.entry(DROPPED).or_default();
                    let offset = records.last().map_or(0, |record| record.offset + 1);
                    records.push(StoredRecord { offset, id, op });
                }
            }
        }
    }
}

/// Returns whether the library listed its features, and group fencing is not among them.
fn lacks_group_fencing(facts: &Facts<'_>) -> bool {
    facts.timeline.members.library().is_some_and(|library| {
        let features = &library.supports;
        !features.is_empty() && features.iter().all(|name| name != "group_fencing")
    })
}
