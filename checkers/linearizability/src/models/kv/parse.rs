//! Parses a history into gets, puts and appends by key.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, HistoryError, Model, Op, OpType, Value, key_of};
use serde_json::Value as Json;

use super::super::client_ops::{acknowledgment, invocations, require_known_ops};
use super::super::subhistories::OutcomeCounts;
use crate::search::register::NEVER;

/// The type of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Get,
    Put,
    Append,
}

/// A write that may have taken effect, or a successful get.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry<'h> {
    pub kind: Kind,
    /// Position of its invocation.
    pub invoked: u32,
    /// Position of its acknowledgment, or [`NEVER`].
    pub ret: u32,
    /// The string that it wrote or read.
    pub text: &'h str,
}

/// One key's ops, by invocation.
pub(super) struct Key<'h> {
    pub name: Option<String>,
    pub entries: Vec<Entry<'h>>,
}

/// The parsed history.
pub(super) struct ParsedHistory<'h> {
    pub keys: Vec<Key<'h>>,
    pub outcomes: OutcomeCounts,
}

/// Parses all client ops.
pub(super) fn read(history: &History) -> Result<ParsedHistory<'_>, HistoryError> {
    require_known_ops(history, Model::Kv)?;
    let mut keys: Vec<Key<'_>> = Vec::new();
    let mut by_name: BTreeMap<Option<&str>, usize> = BTreeMap::new();
    // Keys that are not strings are rare, and named by their JSON.
    let mut by_json: BTreeMap<String, usize> = BTreeMap::new();
    let mut outcomes = OutcomeCounts::default();
    for (position, op) in invocations(history) {
        let entry = entry(history, position, op, &mut outcomes)
            .map_err(|(at, reason)| HistoryError::new(history.line_of(at), reason))?;
        let Some(entry) = entry else { continue };
        let next = keys.len();
        let at = match op.extra.get("key") {
            None => *by_name.entry(None).or_insert(next),
            Some(Json::String(name)) => *by_name.entry(Some(name)).or_insert(next),
            Some(other) => *by_json.entry(other.to_string()).or_insert(next),
        };
        if at == next {
            let name = key_of(op);
            let entries = Vec::new();
            keys.push(Key { name, entries });
        }
        keys[at].entries.push(entry);
    }
    Ok(ParsedHistory { keys, outcomes })
}

fn entry<'h>(
    history: &'h History,
    position: usize,
    op: &'h Op,
    outcomes: &mut OutcomeCounts,
) -> Result<Option<Entry<'h>>, (usize, String)> {
    let kind = match op.f.as_str() {
        "get" => Kind::Get,
        "put" => Kind::Put,
        _ => Kind::Append,
    };
    let ends = history.partner(position);
    let end = ends.map(|at| &history.ops()[at]);
    let outcome = end.map_or(OpType::Info, |end| end.kind);
    match outcome {
        OpType::Fail => outcomes.fail += 1,
        OpType::Ok => outcomes.ok += 1,
        _ => outcomes.info += 1,
    }
    let (source_position, source) = match (kind, ends.zip(end)) {
        (Kind::Get, Some((at, end))) if outcome == OpType::Ok => (at, end),
        (Kind::Get, _) => return Ok(None),
        _ => (position, op),
    };
    let text = text(kind, &source.value).ok_or_else(|| {
        let reason = format!("the value of this \"{}\" must be a string", op.f);
        (source_position, reason)
    })?;
    let acknowledged = acknowledgment(history, position);
    let entry = Entry {
        kind,
        invoked: position as u32,
        ret: acknowledged.map_or(NEVER, |at| at as u32),
        text,
    };
    Ok((outcome != OpType::Fail).then_some(entry))
}

/// Returns the string in `value`. A get can report a missing key as null.
fn text(kind: Kind, value: &Value) -> Option<&str> {
    match value {
        Value::None if kind == Kind::Get => Some(""),
        Value::Other(Json::String(text)) => Some(text),
        _ => None,
    }
}
