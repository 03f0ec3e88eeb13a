//! Reads the events that the members of a group record.

use std::ops::RangeInclusive;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::calls::ConsumerCall;
use plimsoll_checkers_core::history::member::{CLOSE, COMMIT};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN};
use plimsoll_checkers_core::history::{History, HistoryError, Moment, Op, Operation};
use plimsoll_checkers_core::statistics::seconds;
use serde::de::DeserializeOwned;

/// The name of the operation that returns records.
pub(crate) const POLL: &str = "poll";

/// The value of an event does not have the form that its name requires.
pub(crate) struct MalformedValue;

pub(crate) fn parse_value<T: DeserializeOwned>(op: &Op) -> Result<T, MalformedValue> {
    T::deserialize(op.value.to_json().as_ref()).map_err(|_| MalformedValue)
}

/// Calls `visit` with each event and its partner: the completion of an invocation, or the invocation
/// of a completion. An event without a partner is passed twice.
pub(crate) fn for_each_event<'h>(
    history: &'h History,
    mut visit: impl FnMut(&'h Op, &'h Op) -> Result<(), MalformedValue>,
) -> Result<(), HistoryError> {
    let ops = history.ops();
    for (position, op) in ops.iter().enumerate() {
        let partner = history.partner(position).map_or(op, |other| &ops[other]);
        if visit(op, partner).is_err() {
            let reason = format!("the value of this \"{}\" is malformed", op.f);
            return Err(HistoryError::new(history.line_of(position), reason));
        }
    }
    Ok(())
}

/// Returns the instance that recorded `op`, or an empty name for an event of the harness.
pub(crate) fn member(op: &Op) -> &str {
    op.client.as_deref().unwrap_or_default()
}

/// Formats the time of `event`.
pub(crate) fn at(event: impl Into<Moment>) -> String {
    seconds(event.into().time_ns)
}

/// Returns the cause of something that happened during or after `call`.
pub(crate) fn cause_in_call(call: &Op) -> Option<CauseKind> {
    cause_in_function(call.f.as_str())
}

/// Each kind of call has its own cause, so that accepting a crash in one does not hide a crash in another.
fn cause_in_function(function: &str) -> Option<CauseKind> {
    match function {
        POLL => Some(CauseKind::InPoll),
        COMMIT => Some(CauseKind::InCommit),
        CLOSE => Some(CauseKind::InClose),
        TXN | EMPTY_TXN => Some(CauseKind::InTransaction),
        f if ConsumerCall::MEMBERSHIP.contains(&f) => Some(CauseKind::InSubscription),
        f if ConsumerCall::LOCAL.contains(&f) => Some(CauseKind::InPartitionCall),
        _ => None,
    }
}

/// The harness writes barriers and inputs itself, without a library and without the proxy.
pub(crate) fn is_library_send(history: &History, op: &Op) -> bool {
    let producer = || history.header()?.producer_of(op.client.as_deref()?);
    op.f == TXN || (op.f == "send" && producer().is_some())
}

/// Returns the offset and the id of each record that `op` polled from `partition`.
pub(crate) fn polled_records<'h>(op: &'h Op, partition: &str) -> &'h [(i64, i64)] {
    match op.value.polled().and_then(|polled| polled.get(partition)) {
        Some(records) => records,
        None => &[],
    }
}

/// Returns the offset of the last record that `op` polled from `partition`.
pub(crate) fn last_polled_offset(op: &Op, partition: &str) -> Option<i64> {
    let &(offset, _) = polled_records(op, partition).last()?;
    Some(offset)
}

/// Returns the number of records that `op` polled from all partitions.
pub(crate) fn polled_count(op: &Op) -> u64 {
    let batches = op.value.polled().into_iter().flatten();
    batches.map(|(_, records)| records.len() as u64).sum()
}

/// Splits polled records into ranges of consecutive offsets.
pub(crate) fn offset_ranges(records: &[(i64, i64)]) -> impl Iterator<Item = RangeInclusive<i64>> {
    records
        .chunk_by(|(offset, _), (next, _)| offset.saturating_add(1) == *next)
        .map(|chunk| {
            let (first, _) = chunk[0];
            let (last, _) = chunk[chunk.len() - 1];
            first..=last
        })
}

/// Returns the ids of the inputs that a transaction without records has consumed.
pub(crate) fn dropped_ids(empty_txn: &Operation<'_>) -> Vec<i64> {
    let value = empty_txn.input();
    let ids = value["dropped"].as_array().into_iter().flatten();
    ids.filter_map(serde_json::Value::as_i64).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_kinds_of_call_have_different_causes() {
        for (function, expected) in [
            (POLL, CauseKind::InPoll),
            (COMMIT, CauseKind::InCommit),
            (TXN, CauseKind::InTransaction),
            (ConsumerCall::MEMBERSHIP[0], CauseKind::InSubscription),
        ] {
            assert_eq!(cause_in_function(function), Some(expected));
        }
    }
}
