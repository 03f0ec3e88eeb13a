//! `lost-input` and `duplicate-output`: an input was processed never, or more than once.
//!
//! A member that has lost its partitions is fenced only if its library sends the group generation
//! with the offsets (KIP-447). Otherwise duplicates are permitted.

use crate::attribution::Component;
use crate::guarantees::Delivery;
use crate::history::member::CONNECT;
use crate::history::txn::input_id;
use crate::pipeline::{Expectation, Facts, VerdictBuilder, end_to_end};

pub(super) fn check(facts: &Facts<'_>, verdict: &mut VerdictBuilder) {
    let mut output = facts.output_log.clone();
    for record in output.partitions.values_mut().flatten() {
        record.id = input_id(record.id);
    }
    for (_, value) in output
        .results
        .values_mut()
        .flat_map(|read| &mut read.value.blocked)
    {
        *value = input_id(*value);
    }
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
    end_to_end::check_output(facts, &output, &expectation, verdict);
}

fn lacks_group_fencing(facts: &Facts<'_>) -> bool {
    facts
        .history
        .ok_operations(CONNECT)
        .next()
        .is_some_and(|connect| {
            let ready = connect.output();
            let features = ready["supports"].as_array();
            features.is_some_and(|features| features.iter().all(|name| name != "group_fencing"))
        })
}
