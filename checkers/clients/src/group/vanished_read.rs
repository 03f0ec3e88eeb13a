//! Vanished read: a member received a record that the final log does not have at that offset.
//!
//! Offsets are reused after a truncation, so they prove nothing else about that partition.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::pipeline::PartitionRead;

use super::Context;
use super::partition::Partition;
use crate::events::{at, member};

pub(super) const DEFINITION: &str = "a member received a record that is not in the final log";

pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Option<Finding> {
    let read = cx.facts.input_log.results.get(partition.key)?;
    // Only its acknowledgment says which record an expired offset had.
    let expired_ids: BTreeMap<i64, i64> = cx
        .facts
        .inputs
        .iter()
        .filter(|input| input.partition == partition.key)
        .filter_map(|input| Some((input.offset?, input.id)))
        .filter(|(offset, _)| *offset < read.log_start)
        .collect();
    let final_read_start = partition.log.first().map_or(read.op, |record| record.op);
    let (poll, offset, id) = partition
        .batches
        .iter()
        .take_while(|batch| batch.poll.index < final_read_start.index)
        .flat_map(|batch| {
            batch
                .records
                .iter()
                .map(|&(offset, id)| (batch.poll, offset, id))
        })
        .find(|&(_, offset, id)| has_vanished(partition, read, &expired_ids, offset, id))?;
    let nearest = partition
        .log
        .get(partition.rank(offset))
        .or(partition.log.last());
    let proof = nearest.map_or(read.op, |record| record.op);
    let message = format!(
        "{} received record {id} at offset {offset} of {} at {}, but the final log does not have it there. The partition's positions and commits were not checked.",
        member(poll),
        partition.key,
        at(poll)
    );
    let finding = Finding::from_events(Anomaly::VanishedRead, message, [proof, poll]).caused_by(
        Component::Unknown,
        "Either the brokers truncated the log, or the library returned the wrong record.",
    );
    Some(cx.facts.permit_if_broker_loss(finding))
}

/// Retention and compaction remove offsets, but never replace a record or shorten the log.
fn has_vanished(
    partition: &Partition<'_>,
    read: &PartitionRead,
    expired_ids: &BTreeMap<i64, i64>,
    offset: i64,
    id: i64,
) -> bool {
    let is_corrupt = id < 0;
    if is_corrupt
        || expired_ids
            .get(&offset)
            .is_some_and(|acked_id| *acked_id != id)
    {
        return true;
    }
    match partition.log.get(partition.rank(offset)) {
        Some(stored) => stored.offset == offset && stored.id != id,
        // The log ends before the offset.
        None if !partition.log.is_empty() => true,
        // A log whose records have all expired is empty too, but it keeps its end offset.
        None => read.error.is_none() && offset >= read.hw,
    }
}
