//! Vanished read: a member received a record that the final log does not have at that offset.
//!
//! Offsets are reused after a truncation, so they prove nothing else about that partition.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::partition::Partition;
use super::{Context, at, member};

pub(super) const DEFINITION: &str = "a member received a record that is not in the final log";

pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Option<Finding> {
    let read = cx.facts.input_log.results.get(partition.key)?;
    let (first, last) = (partition.log.first(), partition.log.last());
    // Only its acknowledgment says which record an expired offset had.
    let inputs = (cx.facts.inputs.iter()).filter(|input| input.partition == partition.key);
    let acked = inputs.filter_map(|input| Some((input.offset?, input.id)));
    let expired = BTreeMap::from_iter(acked.filter(|input| input.0 < read.log_start));
    // Retention and compaction remove offsets, but never replace a record or shorten the log.
    let has_vanished = |&&(offset, id): &&(i64, i64)| {
        let stored = partition.log.get(partition.rank(offset));
        // A corrupt record has a negative id.
        id < 0
            || expired.get(&offset).is_some_and(|acked_id| *acked_id != id)
            || stored.map_or(last.is_some(), |record| {
                record.offset == offset && record.id != id
            })
    };
    let mut batches = partition
        .batches
        .iter()
        .take_while(|batch| batch.poll.index < first.map_or(read.op, |read| read.op).index);
    let (poll, (offset, id)) =
        batches.find_map(|batch| Some((batch.poll, batch.records.iter().find(has_vanished)?)))?;
    let stored = partition.log.get(partition.rank(*offset)).or(last);
    let proof = stored.map_or(read.op, |read| read.op);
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
