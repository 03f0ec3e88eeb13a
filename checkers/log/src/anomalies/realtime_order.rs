//! `realtime-order`: a record has a lower offset than one that was acknowledged or read before it
//! was sent.
//!
//! Offsets fix the order of a log, so linearizability needs no search. Each operation has an *order
//! key*. An append at offset `o` has key `2o + 1`. A read that ends at offset `l` has a key of at
//! least `2(l + 1)`, with no upper bound because reads may be stale. A linearization exists unless
//! an operation with a higher key completes before one with a lower key is invoked, so two
//! operations prove any violation.
//!
//! Lost records and unconfirmed `acks=1` acknowledgments are excluded.
//!
//! Source: Herlihy and Wing, "Linearizability: A Correctness Condition for Concurrent Objects"
//! (1990).

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::{OpType, Outcome, words};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::holes::last_known_offset;
use crate::facts::records::{Event, Read, Send};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::RealtimeOrder,
    definition: "a record has a lower offset than one that was acknowledged or read before it was sent",
    find: Detector::Partition(find),
};

#[derive(Clone, Copy)]
enum KeySource {
    None,
    Send(u32),
    Read(u32),
}

/// The highest order key so far, and the operation that has it.
struct Newest {
    key: i128,
    source: KeySource,
}

impl Newest {
    fn raise(&mut self, key: i128, source: KeySource) {
        if key > self.key {
            *self = Self { key, source };
        }
    }
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut newest = Newest {
        key: 0,
        source: KeySource::None,
    };
    for &event in &partition.events {
        match event {
            Event::SendInvoked(row) => {
                let send = &partition.sends[row as usize];
                if let Some((_, high)) = partition.offset_range(send)
                    && newest.key > read_key(high)
                {
                    report(facts, partition, newest.source, send, high, sink);
                }
            }
            Event::SendReturned(row) => {
                let send = &partition.sends[row as usize];
                if let Some(offset) = confirmed_offset(partition, send) {
                    newest.raise(append_key(offset), KeySource::Send(row));
                }
            }
            Event::ReadReturned(row) => {
                let read = &partition.reads[row as usize];
                if read.ok
                    && let Some(last) = last_known_offset(partition, read)
                {
                    newest.raise(read_key(last), KeySource::Read(row));
                }
            }
            Event::ReadInvoked(_) => {}
        }
    }
}

/// Returns the order key of an append. Keys are 128 bits wide so that no offset overflows them.
pub(crate) fn append_key(offset: i64) -> i128 {
    2 * i128::from(offset) + 1
}

/// Returns the lowest order key of a read whose last record is at offset `last`.
///
/// Newly invoked appends are also compared by this key, so that a record that was read before it
/// was sent is reported only as `phantom-read`.
pub(crate) fn read_key(last: i64) -> i128 {
    append_key(last) + 1
}

/// Returns an offset at which an acknowledged record was already stored when its send completed.
///
/// The surviving copy of a retried record may have been appended after the acknowledgment, so it
/// counts only if it is at the acknowledged offset.
pub(crate) fn confirmed_offset(partition: &Partition<'_>, send: &Send) -> Option<i64> {
    // An indeterminate send has no completion time, even if reads prove that it took effect.
    if !send.acked() || send.outcome != Outcome::Ok {
        return None;
    }
    let (low, high) = partition.offset_range(send)?;
    let is_acked_copy = send
        .offset
        .is_some_and(|offset| offset == low || offset == high);
    match (send.attempts, send.offset) {
        (1, Some(_)) if is_acked_copy => Some(low),
        (1, None) => Some(low),
        (_, Some(offset)) if is_acked_copy => Some(offset),
        _ => None,
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    source: KeySource,
    late: &Send,
    offset: i64,
    sink: &mut FindingSink,
) {
    let (before, earlier_offset, precedent) = match source {
        KeySource::None => return,
        KeySource::Send(row) => {
            let send = &partition.sends[row as usize];
            let Some(at) = confirmed_offset(partition, send) else {
                return;
            };
            let precedent = format!(
                "{} had been acknowledged at offset {at}",
                partition.describe(send.value)
            );
            (send.completion, at, precedent)
        }
        KeySource::Read(row) => {
            let read = &partition.reads[row as usize];
            let Some(last) = last_known_offset(partition, read) else {
                return;
            };
            (
                read.completion,
                last,
                format!("a read had returned offset {last}"),
            )
        }
    };
    let proof = Proof {
        before,
        earlier_offset,
        late,
        offset,
        located_by: locating_read(partition, late),
    };
    let message = format!(
        "Record {} of {} was sent after {precedent}, but it is stored at offset {offset}.",
        words::display(late.value),
        partition.key,
    );
    sink.add(
        proof.verify(facts, partition),
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![late.value],
            ops: proof.ops(facts),
            time_ns: facts.op(late.invoke).time,
            message,
            scope: if partition.has_final_log() {
                Scope::Any
            } else {
                Scope::Unconfirmed
            },
            ..Finding::of(CHECK.anomaly)
        },
    );
}

/// Returns the read that establishes a record's offset, if no acknowledgment does.
pub(super) fn locating_read<'p, 'h>(
    partition: &'p Partition<'h>,
    send: &Send,
) -> Option<&'p Read<'h>> {
    if send.acked() && send.offset.is_some() {
        None
    } else {
        partition.reads.get(send.last_read as usize)
    }
}

struct Proof<'p, 'h> {
    before: u32,
    earlier_offset: i64,
    late: &'p Send,
    offset: i64,
    located_by: Option<&'p Read<'h>>,
}

impl Proof<'_, '_> {
    fn verify(&self, facts: &Facts<'_>, partition: &Partition<'_>) -> bool {
        let (key, value) = (partition.key, self.late.value);
        let (before, invocation) = (facts.op(self.before), facts.op(self.late.invoke));
        let is_stored = match self.located_by {
            Some(read) => witness::reads_value(facts.op(read.completion), key, value),
            None => witness::acknowledges(facts.op(self.late.completion), key, value),
        };
        let reaches = before.kind == OpType::Ok
            && (witness::records(before, key).any(|(offset, _)| offset == self.earlier_offset)
                || sends_to(before, key));
        is_stored
            && reaches
            && before.index < invocation.index
            && invocation.kind == OpType::Invoke
            && self.earlier_offset > self.offset
    }

    fn ops(&self, facts: &Facts<'_>) -> Vec<u64> {
        let end = match self.located_by {
            Some(_) => self.late.invoke,
            None => self.late.completion,
        };
        let mut ops = vec![facts.index(self.before), facts.index(end)];
        ops.extend(self.located_by.map(|read| facts.index(read.completion)));
        ops
    }
}

fn sends_to(op: &plimsoll_checkers_core::history::Op, key: &str) -> bool {
    op.value.sends().iter().any(|mop| mop.key == key)
}
