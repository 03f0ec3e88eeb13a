//! Predicates that verify set findings against the raw history.

use plimsoll_checkers_core::history::{Op, OpType};

use super::table::observed;
use crate::indexed::{HistoryIndex, json};
use crate::value::StoredValue;

/// Returns whether the access successfully added or read the element.
pub(super) fn has(indexed: &HistoryIndex<'_>, access: u32, name: &StoredValue) -> bool {
    end(indexed, access).is_some_and(|op| match op.f.as_str() {
        "read" => contains(op, name),
        _ => {
            json(indexed.op(indexed.accesses[access as usize].inv))
                .map(StoredValue::from_json)
                .as_ref()
                == Some(name)
        }
    })
}

/// Returns whether the access is a successful read that omits the element.
pub(super) fn lacks(indexed: &HistoryIndex<'_>, access: u32, name: &StoredValue) -> bool {
    end(indexed, access).is_some_and(|op| op.f == "read" && !contains(op, name))
}

/// Returns whether the first access completed before the second was invoked.
pub(super) fn precedes(indexed: &HistoryIndex<'_>, first: u32, other: u32) -> bool {
    let [first, other] = [first, other].map(|at| indexed.accesses[at as usize]);
    let end = indexed.history.partner(first.inv as usize);
    end.is_some_and(|end| end < other.inv as usize)
}

fn contains(op: &Op, name: &StoredValue) -> bool {
    let elements = observed(op).unwrap_or_default();
    elements
        .iter()
        .any(|value| StoredValue::from_json(value) == *name)
}

fn end<'h>(indexed: &HistoryIndex<'h>, access: u32) -> Option<&'h Op> {
    let inv = indexed.accesses[access as usize].inv;
    let end = indexed.history.partner(inv as usize)?;
    let op = &indexed.history.ops()[end];
    (op.kind == OpType::Ok).then_some(op)
}

/// Returns whether the access is a read that contains the element more than once.
pub(super) fn repeats(indexed: &HistoryIndex<'_>, access: u32, name: &StoredValue) -> bool {
    end(indexed, access).is_some_and(|op| {
        let elements = observed(op).unwrap_or_default().iter();
        elements
            .filter(|value| StoredValue::from_json(value) == *name)
            .count()
            > 1
    })
}
