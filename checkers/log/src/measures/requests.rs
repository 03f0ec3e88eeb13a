//! Passes the requests of a whole history to the availability tracker.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::{Op, OpType, Process};
use plimsoll_checkers_core::measures::Spans;

use super::availability::{Access, Availability, AvailabilityTracker, Request};
use crate::anomalies::stale_read_positions;
use crate::facts::Facts;

/// Returns the availability, and the write outages of each partition.
pub(super) fn availability(facts: &Facts<'_>) -> (Availability, Vec<Spans>) {
    let mut tracker = AvailabilityTracker::new(facts.history.header());
    let stale: BTreeMap<&str, BTreeSet<u32>> = (facts.partitions.iter())
        .map(|partition| (partition.key, stale_read_positions(partition)))
        .collect();
    let mut ids = BTreeMap::new();
    let mut keys = Vec::new();
    let ops = facts.history.ops();
    for (position, op) in ops.iter().enumerate() {
        if op.process == Process::Nemesis {
            continue;
        }
        let partner = facts.history.partner(position).map(|other| &ops[other]);
        let (invocation, completion) = match op.kind {
            OpType::Invoke => (op, partner.unwrap_or(op)),
            _ => (partner.unwrap_or(op), op),
        };
        let writes = written_keys(invocation, completion).filter(|key| stale.contains_key(key));
        let writes = writes.map(|key| (Access::Write, key));
        let reads = polled_keys(invocation, completion).into_iter();
        for (access, key) in writes.chain(reads.map(|key| (Access::Read, key))) {
            let partition = *ids.entry(key).or_insert_with(|| {
                keys.push(key);
                keys.len() as u32 - 1
            });
            let request = Request {
                access,
                partition,
                location: tracker.locations.lookup(invocation.client.as_deref()),
            };
            match (op.kind, access) {
                (OpType::Invoke, _) => tracker.request(request, op.time),
                (OpType::Ok, Access::Read) => {
                    let hw = op.reads.get(key).map_or(-1, |info| info.hw);
                    let is_stale = (stale.get(key))
                        .is_some_and(|positions| positions.contains(&(position as u32)));
                    tracker.complete_poll(request, op.time, hw, is_stale);
                }
                (kind, _) => tracker.complete(request, op.time, kind == OpType::Ok),
            }
        }
    }
    tracker.finish(&keys, &facts.timeline.faults)
}

/// Returns the partition of each record for which an operation awaits an acknowledgment.
fn written_keys<'h>(invocation: &'h Op, completion: &'h Op) -> impl Iterator<Item = &'h str> {
    let (invoked, completed) = (invocation.value.sends(), completion.value.sends());
    let acks = completion.acks.or(invocation.acks);
    let sends = if invocation.f == "barrier" || acks == Some(0) {
        &[]
    } else if invoked.len() == completed.len() {
        // Some third-party histories identify the record only in the completion.
        completed
    } else {
        invoked
    };
    sends.iter().map(|send| send.key.as_str())
}

/// Returns the partitions that a consumer polled from their leaders. A failed poll has no records,
/// so they come from the fetch metadata.
fn polled_keys<'h>(invocation: &'h Op, completion: &'h Op) -> BTreeSet<&'h str> {
    let is_final = || completion.reads.values().any(|info| info.is_final);
    let mut requested = invocation.reads.values();
    if !invocation.value.polls()
        || is_final()
        || requested.any(|request| request.is_final || request.any_replica)
    {
        return BTreeSet::new();
    }
    let keys = invocation.reads.keys().chain(completion.reads.keys());
    keys.map(String::as_str).collect()
}
