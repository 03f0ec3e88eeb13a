//! `wrong-output`: a repeated output has a new idempotency key, so its receiver applies it again.
//!
//! The control runs cannot show this, because a random key is one of the fields that vary.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::Output;

use crate::affected::Affected;
use crate::{Facts, PipelineVerdict};

pub(super) fn check(facts: &Facts<'_>, outputs: &[Output], verdict: &mut PipelineVerdict) {
    let mut keys: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for output in outputs {
        for (name, value) in &output.fields {
            if let Some(id) = output.id.filter(|_| Output::is_idempotency_key(name)) {
                keys.entry((id, name)).or_default().insert(value);
            }
        }
    }
    let stored = facts.copies_in(&facts.input_log);
    keys.retain(|(id, _), values| {
        let is_stored_once = facts
            .input_index(*id)
            .is_some_and(|index| stored[index] == 1);
        is_stored_once && values.len() > facts.expected.count(*id).max(1) as usize
    });
    if let Some(((id, name), values)) = keys.first_key_value() {
        let message = format!(
            "{} inputs have a repeated output with a new idempotency key: input {id} has {} values of {name}.",
            keys.len(),
            values.len()
        );
        let finding = Finding::from_events(
            Anomaly::WrongOutput,
            message,
            facts.drain.iter().map(|drain| drain.op),
        );
        let evidence =
            "Each was stored once, and a receiver recognizes a repetition only by that key.";
        let affected = Affected::NewIdempotencyKey(keys.keys().map(|(id, _)| *id).collect());
        verdict.add_with(
            affected,
            finding.caused_by(Component::Application, evidence),
        );
    }
}
