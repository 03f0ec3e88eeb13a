//! Predicates that verify register findings against the raw history instead of the derived tables.

use plimsoll_checkers_core::history::{Op, OpType};
use serde_json::Value as Json;

use super::order::Order;
use super::table::{Register, Write};
use crate::indexed::{HistoryIndex, json};
use crate::value::StoredValue;

/// Returns whether the op invoked at `inv` was acknowledged before `moment`.
fn ended_before(indexed: &HistoryIndex<'_>, inv: u32, moment: u32) -> bool {
    let end = indexed.history.partner(inv as usize);
    end.is_some_and(|end| indexed.history.ops()[end].kind == OpType::Ok && end < moment as usize)
}

/// Returns the expected value, if any, and the written value of a write or cas.
fn written(op: &Op) -> Option<(Option<StoredValue>, StoredValue)> {
    match (op.f.as_str(), json(op)?) {
        ("write", value) => Some((None, StoredValue::from_json(value))),
        ("cas", pair) => Some((
            Some(StoredValue::from_json(pair.get(0)?)),
            StoredValue::from_json(pair.get(1)?),
        )),
        _ => None,
    }
}

/// Returns whether a successful op read, wrote or replaced the value.
pub(super) fn observes(op: &Op, name: &StoredValue) -> bool {
    if op.kind != OpType::Ok {
        return false;
    }
    if op.f == "read" {
        let siblings = op.extra.get("siblings").and_then(Json::as_array);
        let mut all = json(op).into_iter().chain(siblings.into_iter().flatten());
        return all.any(|value| StoredValue::from_json(value) == *name);
    }
    written(op).is_some_and(|(from, to)| to == *name || from.as_ref() == Some(name))
}

/// Returns whether `version` was installed before the write at `inv` began, or is its expected
/// value.
pub(super) fn is_replaced_by(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    order: &Order,
    version: u32,
    inv: u32,
) -> bool {
    let name = register.name(version);
    let later = written(indexed.op(inv));
    if later.as_ref().is_none_or(|(_, to)| to == name) {
        return false;
    }
    if *name == StoredValue::Absent || later.is_some_and(|(from, _)| from.as_ref() == Some(name)) {
        return true;
    }
    let observed_by = order
        .observed_by(version)
        .map(|at| indexed.accesses[at as usize]);
    observed_by.is_some_and(|access| {
        access.end < inv
            && ended_before(indexed, access.inv, inv)
            && observes(indexed.op(access.end), name)
    })
}

/// Returns whether `write` replaced `version` and was acknowledged before `moment`.
pub(super) fn is_outdated(
    indexed: &HistoryIndex<'_>,
    register: &Register,
    order: &Order,
    version: u32,
    write: &Write,
    moment: u32,
) -> bool {
    ended_before(indexed, write.inv, moment)
        && is_replaced_by(indexed, register, order, version, write.inv)
}

/// Returns whether `write` is a cas from `expected`.
pub(super) fn expects(indexed: &HistoryIndex<'_>, write: &Write, expected: &StoredValue) -> bool {
    let op = indexed.op(write.inv);
    written(op).is_some_and(|(from, _)| from.as_ref() == Some(expected))
}
