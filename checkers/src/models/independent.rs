//! Histories of many objects at once, told apart by a key.
//!
//! `jepsen.independent` makes each value a pair of key and value; our own form is a field `key` beside
//! the value. Either way each key is judged alone, and the findings name it. Registers, locks and keys
//! with strings are judged together under one budget; for any other model each key's ops are a history
//! of their own.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::vocabulary::ops;
use super::{Level, Model, ModelOptions, ModelVerdict, judge_alone};
use crate::Validity;
use crate::history::{History, HistoryError, Op, OpType, Value};

/// Keys that are named as those that failed, at most.
const MOST_NAMED: usize = 1_000;

/// Whether every value of a client is a pair of a key and a value, and some op could be nothing else: a
/// read asks for `[key, null]`, where the read of a lone register asks for null.
pub(super) fn is_of_pairs(history: &History) -> bool {
    let mut proved = false;
    let mut invoked = ops(history).filter(|(_, op)| op.kind == OpType::Invoke);
    let all = invoked.all(|(at, op)| {
        let Some((key, value)) = pair(op) else {
            return false;
        };
        proved |= value.is_null() || op.f == "txn";
        let ended = history.partner(at).map(|end| &history.ops()[end]);
        let is_same =
            |end: &Op| end.value == Value::None || pair(end).is_some_and(|of| of.0 == key);
        ended.is_none_or(is_same)
    });
    all && proved
}

/// Key and value of an op. A list or null is no key: revisions and micro-operations look like that.
fn pair(op: &Op) -> Option<(&Json, &Json)> {
    let Value::Other(Json::Array(list)) = &op.value else {
        return None;
    };
    match list.as_slice() {
        [key, value] if !key.is_null() && !key.is_array() && !key.is_object() => Some((key, value)),
        _ => None,
    }
}

/// The same history with the key of each pair beside its value.
pub(super) fn keyed(history: &History) -> Result<History, HistoryError> {
    let mut keys: BTreeMap<usize, Json> = BTreeMap::new();
    let mut changed = history.ops().to_vec();
    for (at, op) in ops(history) {
        let Some((key, value)) = pair(op) else {
            let begun = history.partner(at).and_then(|begin| keys.remove(&begin));
            match begun.filter(|_| op.value == Value::None) {
                Some(key) => _ = changed[at].extra.insert("key".to_owned(), key),
                None => return Err(HistoryError::new(history.line_of(at), no_pair(op))),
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
        "with independent keys each value is a pair [key, value], and that of this \"{}\" is {value}",
        op.f
    )
}

/// Whether clients name a key beside their values.
pub(super) fn has_keys(history: &History) -> bool {
    ops(history).any(|(_, op)| op.extra.contains_key("key"))
}

/// Judges each key's ops as a history of their own.
pub(super) fn judge_each(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let mut keys: BTreeMap<Option<String>, Vec<u32>> = BTreeMap::new();
    for (at, op) in ops(history) {
        keys.entry(key_of(op)).or_default().push(at as u32);
    }
    let mut all = ModelVerdict::valid(model);
    let (mut failed, mut unknown) = (Vec::new(), Vec::new());
    let mut is_linearizable = true;
    for (key, positions) in &keys {
        let verdict = judge_alone(&history.part(positions), model, options)?;
        let name = key.clone().unwrap_or_else(|| "none".to_owned());
        is_linearizable &= verdict.level == Level::Linearizable;
        all.refutable_reads += verdict.refutable_reads;
        for (count, number) in verdict.counts {
            *all.counts.entry(count).or_insert(0) += number;
        }
        for note in verdict.detail.notes {
            all.notes.push(format!("key {name}: {note}"));
        }
        match verdict.valid {
            Validity::Valid => {}
            Validity::Invalid => failed.push(name),
            Validity::Unknown => {
                let reason = verdict.reason.unwrap_or_default();
                unknown.push(format!("key {name}: {reason}"));
            }
        }
        for mut anomaly in verdict.anomalies {
            anomaly.key.clone_from(key);
            all.accuse(anomaly);
        }
    }
    if let Some(first) = unknown.first() {
        let reason = match unknown.len() {
            1 => first.clone(),
            count => format!("{count} keys cannot be told, the first of them {first}"),
        };
        all.doubt(reason);
    }
    if is_linearizable && all.valid == Validity::Valid {
        all.level = Level::Linearizable;
    }
    all.counts.insert("keys_count", keys.len() as u64);
    failed.truncate(MOST_NAMED);
    all.details.insert("failures", json!(failed));
    Ok(all)
}

fn key_of(op: &Op) -> Option<String> {
    op.extra.get("key").map(|key| match key {
        Json::String(text) => text.clone(),
        other => other.to_string(),
    })
}
