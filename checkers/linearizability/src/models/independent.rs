//! Histories of several independent objects, identified by key.
//!
//! `jepsen.independent` records each value as a `[key, value]` pair. Plimsoll records a separate
//! `key` field. In both cases each key is checked separately, and findings name their key.

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::{History, HistoryError, Model, Op, OpType, Value, key_of};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict, Validity};
use serde_json::{Value as Json, json};

use super::client_ops::ops;
use super::{ModelOptions, check_single_object};

/// The maximum number of invalid keys listed in a verdict.
const MAX_LISTED: usize = 1_000;

/// Returns whether every client value is unambiguously a `[key, value]` pair.
///
/// A read invoked with `[key, null]` resolves the ambiguity, because a plain read is invoked with
/// null.
pub(super) fn has_key_value_pairs(history: &History) -> bool {
    let mut is_unambiguous = false;
    let mut invoked = ops(history).filter(|(_, op)| op.kind == OpType::Invoke);
    let all = invoked.all(|(at, op)| {
        let Some((key, value)) = pair(op) else {
            return false;
        };
        is_unambiguous |= value.is_null() || op.f == "txn";
        let ended = history.partner(at).map(|end| &history.ops()[end]);
        let is_same = |end: &Op| {
            end.value == Value::None || pair(end).is_some_and(|(completed, _)| completed == key)
        };
        ended.is_none_or(is_same)
    });
    all && is_unambiguous
}

/// Splits a value into key and value. Null and lists are not keys: they indicate revisions and
/// micro-ops.
fn pair(op: &Op) -> Option<(&Json, &Json)> {
    let Value::Other(Json::Array(list)) = &op.value else {
        return None;
    };
    match list.as_slice() {
        [key, value] if !key.is_null() && !key.is_array() && !key.is_object() => Some((key, value)),
        _ => None,
    }
}

/// Returns a copy of the history with each pair's key moved to the `key` field.
pub(super) fn keyed(history: &History) -> Result<History, HistoryError> {
    let mut keys: BTreeMap<usize, Json> = BTreeMap::new();
    let mut changed = history.ops().to_vec();
    for (at, op) in ops(history) {
        let Some((key, value)) = pair(op) else {
            let started = history.partner(at).and_then(|begin| keys.remove(&begin));
            match started {
                Some(key) if op.value == Value::None => {
                    changed[at].extra.insert("key".to_owned(), key);
                }
                _ => return Err(HistoryError::new(history.line_of(at), no_pair(op))),
            }
            continue;
        };
        changed[at].value = match value {
            Json::Null => Value::None,
            value => Value::Other(value.clone()),
        };
        changed[at].extra.insert("key".to_owned(), key.clone());
        match op.kind {
            OpType::Invoke => _ = keys.insert(at, key.clone()),
            _ => _ = history.partner(at).and_then(|begin| keys.remove(&begin)),
        }
    }
    Ok(history.with_ops(changed))
}

fn no_pair(op: &Op) -> String {
    let value = serde_json::to_string(&op.value).unwrap_or_default();
    format!(
        "with independent keys each value must be a pair [key, value], but this \"{}\" has {value}",
        op.f
    )
}

/// Returns whether any client op has a `key` field.
pub(super) fn has_keys(history: &History) -> bool {
    ops(history).any(|(_, op)| op.extra.contains_key("key"))
}

/// Checks each key as a separate history and combines the verdicts.
pub(super) fn check_each_key(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let mut keys: BTreeMap<Option<String>, Vec<u32>> = BTreeMap::new();
    for (at, op) in ops(history) {
        keys.entry(key_of(op)).or_default().push(at as u32);
    }
    let mut all = ModelVerdict::of(model);
    let (mut failed, mut unknown) = (Vec::new(), Vec::new());
    let mut is_linearizable = true;
    for (key, positions) in &keys {
        let verdict = check_single_object(&history.subhistory(positions), model, options)?;
        let name = key.clone().unwrap_or_else(|| "none".to_owned());
        is_linearizable &= verdict.level == Level::Linearizable;
        all.refutable_reads += verdict.refutable_reads;
        for note in &verdict.notes {
            all.notes.push(format!("key {name}: {note}"));
        }
        match verdict.valid() {
            Validity::Valid => {}
            Validity::Invalid => failed.push(name),
            Validity::Unknown => {
                let missing = verdict.reason().unwrap_or_default().to_owned();
                unknown.push(Reason::OnKey { key: name, missing });
            }
        }
        all.counts.add(&verdict.counts);
        for finding in verdict.findings {
            all.add(finding.with_key(key.as_deref().unwrap_or_default()));
        }
    }
    if let Some(first) = unknown.first() {
        let reason = match unknown.len() {
            1 => first.clone(),
            count => Reason::InconclusiveKeys {
                count,
                first: Box::new(first.clone()),
            },
        };
        all.add_not_tested(reason);
    }
    if is_linearizable && all.valid() == Validity::Valid {
        all.level = Level::Linearizable;
    }
    all.counts.keys_count = Some(keys.len() as u64);
    failed.truncate(MAX_LISTED);
    all.details.insert("failures", json!(failed));
    Ok(all)
}
