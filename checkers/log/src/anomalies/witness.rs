//! Predicates that verify a finding against the recorded operations.
//!
//! They do not use the derived tables, so they can catch a bug in those tables or in a search.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{Op, OpType};

/// Returns whether `op` acknowledges a send of `value` to `key`.
pub(super) fn acknowledges(op: &Op, key: &str, value: i64) -> bool {
    op.kind == OpType::Ok && op.acks != Some(0) && sends_value(op, key, value)
}

/// Returns whether `op` invokes or completes a send of `value` to `key`.
pub(super) fn sends_value(op: &Op, key: &str, value: i64) -> bool {
    let mut sends = op.value.sends().iter();
    sends.any(|mop| mop.key == key && mop.value == value)
}

/// Returns whether `op` reports that it sent `value` to `offset` of `key`.
pub(super) fn sends_at(op: &Op, key: &str, offset: i64, value: i64) -> bool {
    let mut sends = op.value.sends().iter();
    sends.any(|mop| mop.key == key && mop.value == value && mop.offset == Some(offset))
}

/// Returns whether `op` read `value` at `offset` of `key`.
pub(super) fn reads_at(op: &Op, key: &str, offset: i64, value: i64) -> bool {
    let list = list(op, key);
    // A final read can be large, and is nearly always sorted.
    list.binary_search(&(offset, value)).is_ok() || list.contains(&(offset, value))
}

/// Returns the value that `op` read at `offset` of `key`, if its records are in order.
pub(super) fn value_at(op: &Op, key: &str, offset: i64) -> Option<i64> {
    let list = list(op, key);
    let &(found, value) = list.get(list.partition_point(|&(read, _)| read < offset))?;
    (found == offset).then_some(value)
}

/// The values that reads of one partition returned, by the index of the read. Sorting them once keeps
/// the verification of many missing records from scanning a large read for each.
#[derive(Default)]
pub(super) struct ReadValues(BTreeMap<u64, Vec<i64>>);

impl ReadValues {
    /// Returns the same as [`reads_value`].
    pub(super) fn contains(&mut self, op: &Op, key: &str, value: i64) -> bool {
        let values = self.0.entry(op.index).or_insert_with(|| {
            let mut values = Vec::from_iter(records(op, key).map(|(_, value)| value));
            values.sort_unstable();
            values
        });
        values.binary_search(&value).is_ok()
    }
}

/// Returns whether `op` read `value` at any offset of `key`.
pub(super) fn reads_value(op: &Op, key: &str, value: i64) -> bool {
    records(op, key).any(|(_, read)| read == value)
}

/// Returns whether `op` read a range of `key` that includes `offset`, without a record at `offset`.
pub(super) fn skips(op: &Op, key: &str, offset: i64) -> bool {
    let from = match op.reads.get(key) {
        Some(info) => Some(info.from),
        None => records(op, key).map(|(read, _)| read).min(),
    };
    from.is_some_and(|from| from <= offset)
        && records(op, key).any(|(read, _)| read > offset)
        && !records(op, key).any(|(read, _)| read == offset)
}

/// Returns the (offset, value) pairs that `op` read from `key`.
pub(super) fn records<'a>(op: &'a Op, key: &str) -> impl Iterator<Item = (i64, i64)> + 'a {
    list(op, key).iter().copied()
}

fn list<'a>(op: &'a Op, key: &str) -> &'a [(i64, i64)] {
    let list = op.value.polled().and_then(|records| records.get(key));
    list.map_or(&[][..], Vec::as_slice)
}
