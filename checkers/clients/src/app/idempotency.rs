//! `wrong-output`: a repeated output has a new idempotency key, so its receiver applies it again.
//!
//! The control runs cannot show this, because a random key is one of the fields that vary.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::Output;

use crate::affected::Affected;
use crate::{Facts, PipelineVerdict};

const EVIDENCE: &str =
    "Each was stored once, and a receiver recognizes a repetition only by that key.";

pub(super) fn check(facts: &Facts<'_>, outputs: &[Output], verdict: &mut PipelineVerdict) {
    let stored = facts.stored_copies();
    let mut keys = idempotency_keys(outputs);
    keys.retain(|(id, _), values| {
        let is_stored_once = facts
            .input_index(*id)
            .is_some_and(|index| stored[index] == 1);
        is_stored_once && values.len() > facts.expected.count(*id).max(1) as usize
    });
    let Some(((id, field), values)) = keys.first_key_value() else {
        return;
    };
    let message = format!(
        "{} inputs have a repeated output with a new idempotency key: input {id} has {} values of {field}.",
        keys.len(),
        values.len()
    );
    let finding = Finding::from_events(Anomaly::WrongOutput, message, facts.drain_event())
        .caused_by(Component::Application, EVIDENCE);
    let ids = keys.keys().map(|(id, _)| *id).collect();
    verdict.add_with(Affected::NewIdempotencyKey(ids), finding);
}

/// Returns the distinct idempotency keys, by input id and by the name of their field.
fn idempotency_keys(outputs: &[Output]) -> BTreeMap<(i64, &str), BTreeSet<&str>> {
    let mut keys: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for output in outputs {
        let Some(id) = output.id else {
            continue;
        };
        for (field, value) in &output.fields {
            if Output::is_idempotency_key(field) {
                keys.entry((id, field.as_str()))
                    .or_default()
                    .insert(value.as_str());
            }
        }
    }
    keys
}
