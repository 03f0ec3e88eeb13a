//! The op names that each model accepts, and accessors for op values.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model, Op, OpType, Process};
use serde_json::Value as Json;

/// The op names of each model. `stats` accepts any op and is not listed.
pub(super) const MODELS: [(Model, &[&str]); 13] = [
    (
        Model::Log,
        &[
            "send",
            "poll",
            "barrier",
            "txn",
            "assign",
            "subscribe",
            "close",
            "crash",
            "debug-topic-partitions",
        ],
    ),
    (Model::Register, &["read", "write"]),
    (Model::CasRegister, &["read", "write", "cas"]),
    (Model::VersionedRegister, &["read", "write", "cas"]),
    (Model::MultiRegister, &["txn"]),
    (Model::Queue, &["enqueue", "dequeue", "drain"]),
    (Model::TotalQueue, &["enqueue", "dequeue", "drain"]),
    (Model::Set, &["add", "read"]),
    (Model::SetFull, &["add", "read"]),
    (Model::Counter, &["add", "read"]),
    (Model::UniqueIds, &["generate"]),
    (Model::Mutex, &["acquire", "release"]),
    (Model::Kv, &["get", "put", "append"]),
];

/// Returns the op names that `model` accepts.
pub(super) fn ops_of(model: Model) -> &'static [&'static str] {
    let entry = MODELS.iter().find(|(other, _)| *other == model);
    entry.map_or(&[], |(_, ops)| ops)
}

/// Returns the position of the completion of the op that begins at `position`, if it is `ok`.
pub(super) fn acknowledgment(history: &History, position: usize) -> Option<usize> {
    let end = history.partner(position)?;
    (history.ops()[end].kind == OpType::Ok).then_some(end)
}

/// Rejects client ops that `model` does not accept. The error suggests models that do.
///
/// # Errors
/// Returns an error with the line of the first such op.
pub fn require_known_ops(history: &History, model: Model) -> Result<(), HistoryError> {
    let known = ops_of(model);
    let is_unsupported =
        |op: &Op| op.process != Process::Nemesis && !known.contains(&op.f.as_str());
    let Some(position) = history.ops().iter().position(is_unsupported) else {
        return Ok(());
    };
    let f = &history.ops()[position].f;
    let others = MODELS.iter().filter(|(_, ops)| ops.contains(&&**f));
    let others: Vec<&str> = others.map(|(model, _)| model.name()).collect();
    let hint = if others.is_empty() {
        "no model supports it, but the stats model counts the outcomes of any op".to_owned()
    } else {
        format!("try one of these models: {}", others.join(", "))
    };
    let reason = format!(
        "unknown operation \"{f}\" for the {} model (expected one of: {}); {hint}",
        model.name(),
        known.join(", ")
    );
    Err(HistoryError::new(history.line_of(position), reason))
}

/// Returns the client ops with their positions.
pub(super) fn ops(history: &History) -> impl Iterator<Item = (usize, &Op)> {
    let all = history.ops().iter().enumerate();
    all.filter(|(_, op)| op.process != Process::Nemesis)
}

/// Returns the clients' invocations with their positions.
pub(super) fn invocations(history: &History) -> impl Iterator<Item = (usize, &Op)> {
    ops(history).filter(|(_, op)| op.kind == OpType::Invoke)
}

/// Returns an op's value as JSON, or null if it has none.
pub(super) fn value(op: &Op) -> Json {
    op.value.to_json().into_owned()
}

/// Returns the JSON text of a value for use as a map key, so that `1` and `"1"` differ.
pub(super) fn name(value: &Json) -> String {
    value.to_string()
}

/// The number of occurrences of each value.
pub(super) type Multiset = BTreeMap<String, u64>;

/// Adds a value once.
pub(super) fn add(set: &mut Multiset, value: &Json) {
    *set.entry(name(value)).or_insert(0) += 1;
}

/// Returns the number of elements, including repeats.
pub(super) fn size(set: &Multiset) -> u64 {
    set.values().sum()
}

/// Returns the multiset difference.
pub(super) fn minus(set: &Multiset, others: &Multiset) -> Multiset {
    let left = set.iter().filter_map(|(name, &count)| {
        let taken = others.get(name).copied().unwrap_or(0);
        (count > taken).then(|| (name.clone(), count - taken))
    });
    left.collect()
}

/// Returns the multiset intersection.
pub(super) fn intersect(set: &Multiset, others: &Multiset) -> Multiset {
    let both = set.iter().filter_map(|(name, &count)| {
        let other = others.get(name).copied().unwrap_or(0).min(count);
        (other > 0).then(|| (name.clone(), other))
    });
    both.collect()
}

/// Returns the multiset as a JSON array with repeats.
pub(super) fn to_json_array(set: &Multiset) -> Json {
    let each = set.iter().flat_map(|(name, &count)| {
        let value: Json = serde_json::from_str(name).unwrap_or(Json::Null);
        std::iter::repeat_n(value, usize::try_from(count).unwrap_or(1))
    });
    Json::Array(each.collect())
}

/// 2^53. An `f64` represents every integer below this exactly.
const EXACT: f64 = 9_007_199_254_740_992.0;

/// Parses the value at `position` as an integer.
pub(super) fn integer(history: &History, position: usize) -> Result<i64, HistoryError> {
    let value = value(&history.ops()[position]);
    // Some languages serialize integers as floats, such as `3.0`.
    let whole = value
        .as_f64()
        .filter(|number| number.fract() == 0.0 && number.abs() < EXACT);
    let whole = whole.map(|number| number as i64);
    value.as_i64().or(whole).ok_or_else(|| {
        HistoryError::new(
            history.line_of(position),
            format!("the value must be a 64-bit integer, not {value}"),
        )
    })
}

/// Parses the value at `position` as a list. Null is the empty list.
pub(super) fn list(history: &History, position: usize) -> Result<Vec<Json>, HistoryError> {
    match value(&history.ops()[position]) {
        Json::Array(list) => Ok(list),
        Json::Null => Ok(Vec::new()),
        other => Err(HistoryError::new(
            history.line_of(position),
            format!("the value must be a list, not {other}"),
        )),
    }
}
