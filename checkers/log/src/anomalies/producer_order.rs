//! `producer-order`: a record is stored after one that was handed to the same producer later.
//!
//! Kafka guarantees this order per partition with `enable.idempotence=true` (KIP-98) or
//! `max.in.flight.requests.per.connection=1`. There is one finding per overtaken record. Its
//! `values` are that record and the one that overtook it, and its `offset` is the former's.
//!
//! Only positions that a read returned count, and only the first copy of a duplicate. Lost records
//! and failed sends have checks of their own. The raw client waits for each response, so
//! `realtime-order` covers it.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::words::display;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::copies::{self, StoredCopy};
use crate::facts::records::{Event, Send};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::ProducerOrder,
    definition: "a record is stored after one that was handed to the same producer later",
    find: Detector::Partition(find),
};

/// The first copy of a record.
#[derive(Clone, Copy)]
struct Position<'p> {
    row: usize,
    send: &'p Send,
    offset: i64,
}

/// Two records, named by the order in which the producer received them.
struct Inversion<'p> {
    earlier: Position<'p>,
    later: Position<'p>,
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    if !facts.has_producer_instances {
        return;
    }
    let inversions = inversions(partition);
    if inversions.is_empty() {
        return;
    }
    let coverage = Coverage::new(partition);
    let records = inversions
        .iter()
        .flat_map(|pair| [pair.earlier, pair.later]);
    let copies = copies::find(partition, records.map(|record| record.send.value));
    let copy =
        |record: Position<'_>| StoredCopy::at(copies.get(&record.send.value)?, record.offset);
    for pair in inversions
        .iter()
        .filter(|pair| coverage.rules_out_an_earlier_copy(pair))
    {
        let scope = if follows_expiry(facts, partition, pair.later) {
            Scope::Expired
        } else {
            scope(pair, copy(pair.earlier).zip(copy(pair.later)))
        };
        report(facts, partition, pair, scope, sink);
    }
}

/// Walks the sends backward, tracking the lowest offset among each producer's later records.
fn inversions<'p>(partition: &'p Partition<'_>) -> Vec<Inversion<'p>> {
    let mut lowest: Vec<Option<Position<'p>>> = Vec::new();
    let mut inversions = Vec::new();
    for (row, send) in partition.sends.iter().enumerate().rev() {
        let (Some(producer), Some(offset)) = (
            send.producer.map(usize::from),
            first_offset(partition, send),
        ) else {
            continue;
        };
        if producer >= lowest.len() {
            lowest.resize(producer + 1, None);
        }
        let earlier = Position { row, send, offset };
        match lowest[producer] {
            Some(later) if later.offset < offset => inversions.push(Inversion { earlier, later }),
            _ => lowest[producer] = Some(earlier),
        }
    }
    inversions.reverse();
    inversions
}

/// Returns the lowest offset at which a record was read, unless that copy was later truncated.
/// Offsets from before and after a truncation cannot be compared.
fn first_offset(partition: &Partition<'_>, send: &Send) -> Option<i64> {
    if send.barrier || send.outcome == Outcome::Fail {
        return None;
    }
    let offset = send.lowest_read_offset()?;
    let survived = match partition.known[partition.offsets.rank(offset)?] {
        Some(value) => value == send.value,
        // Retention and compaction leave an offset empty, whereas truncation reuses it or ends
        // the log below it.
        None => partition
            .barrier
            .is_some_and(|barrier| offset < barrier.offset),
    };
    survived.then_some(offset)
}

/// The offsets that were read.
///
/// A retry can store `a b a`. If compaction or retention removes the first `a` before anyone reads
/// it, the rest looks reordered although it is not.
struct Coverage {
    /// Sorted and distinct.
    read: Vec<i64>,
    /// For each send, the lowest offset that was still free when it began.
    floors: Vec<i64>,
}

impl Coverage {
    fn new(partition: &Partition<'_>) -> Self {
        let mut is_read = vec![false; partition.offsets.len()];
        let records = partition
            .reads
            .iter()
            .filter(|read| read.ok)
            .flat_map(|read| read.records);
        for rank in records.filter_map(|&(offset, _)| partition.offsets.rank(offset)) {
            is_read[rank] = true;
        }
        let ranks = (0..is_read.len()).filter(|&rank| is_read[rank]);
        Self {
            read: ranks.map(|rank| partition.offsets.number(rank)).collect(),
            floors: floors(partition),
        }
    }

    fn rules_out_an_earlier_copy(&self, pair: &Inversion<'_>) -> bool {
        let end = pair.later.offset;
        let start = self.floors[pair.earlier.row].min(end);
        let below = |limit: i64| self.read.partition_point(|&offset| offset < limit) as u64;
        pair.earlier.send.attempts == 1 || below(end) - below(start) == end.abs_diff(start)
    }
}

fn floors(partition: &Partition<'_>) -> Vec<i64> {
    let mut floors = vec![0; partition.sends.len()];
    let mut free = 0;
    for &event in &partition.events {
        match event {
            Event::SendInvoked(row) => floors[row as usize] = free,
            Event::SendReturned(row) => {
                let send = &partition.sends[row as usize];
                if is_confirmed(send)
                    && let Some(offset) = first_offset(partition, send)
                {
                    free = offset.saturating_add(1).max(free);
                }
            }
            Event::ReadInvoked(_) | Event::ReadReturned(_) => {}
        }
    }
    floors
}

/// Returns whether a read returned the record at its acknowledged offset.
fn is_confirmed(send: &Send) -> bool {
    let offsets = send.offset.zip(send.read_offsets);
    send.acked() && offsets.is_some_and(|(acked, (low, high))| acked == low || acked == high)
}

/// A broker that has forgotten a producer accepts any sequence number from it.
fn follows_expiry(facts: &Facts<'_>, partition: &Partition<'_>, record: Position<'_>) -> bool {
    let Position { send, offset, .. } = record;
    let read = partition.reads.get(send.first_read as usize);
    let acked = (send.offset == Some(offset)).then_some(send.completion);
    let seen = acked
        .into_iter()
        .chain(read.map(|read| read.completion))
        .min();
    seen.is_some_and(|at| {
        partition.may_have_forgotten(facts.history, send, (offset, facts.op(at).time))
    })
}

/// Classifies what could explain the inversion even though the settings guarantee order.
fn scope(pair: &Inversion<'_>, copies: Option<(StoredCopy, StoredCopy)>) -> Scope {
    let (earlier, later) = (pair.earlier.send, pair.later.send);
    let is_idempotent = copies.is_some_and(|(copy, _)| copy.producer().is_some());
    if !earlier.acked() {
        Scope::Unacknowledged
    } else if copies.is_some_and(|(earlier, later)| later.was_produced_before(&earlier)) {
        Scope::Any
    } else if !is_confirmed(earlier) {
        Scope::Unconfirmed
    } else if is_idempotent || earlier.final_offsets.is_none() || later.final_offsets.is_none() {
        Scope::Truncation
    } else {
        Scope::Any
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    pair: &Inversion<'_>,
    scope: Scope,
    sink: &mut FindingSink,
) {
    let Inversion { earlier, later } = *pair;
    let (first, second) = (facts.op(earlier.send.invoke), facts.op(later.send.invoke));
    let [producer, other] =
        [first, second].map(|op| facts.history.header()?.producer_of(op.client.as_deref()?));
    let reads = [earlier, later].map(|record| read_returning(facts, partition, record));
    let proved = producer == other
        && first.index <= second.index
        && witness::sends_value(first, partition.key, earlier.send.value)
        && witness::sends_value(second, partition.key, later.send.value)
        && reads.iter().all(Option::is_some);
    let mut ops = vec![first.index, second.index];
    ops.extend(reads.into_iter().flatten());
    ops.sort_unstable();
    ops.dedup();
    let message = format!(
        "Record {} was handed to producer instance \"{}\" before record {}, but {} stores them at offsets {} and {}.",
        display(earlier.send.value),
        producer.unwrap_or_default(),
        display(later.send.value),
        partition.key,
        earlier.offset,
        later.offset,
    );
    let finding = Finding {
        key: partition.key.to_owned(),
        offset: Some(earlier.offset),
        values: vec![earlier.send.value, later.send.value],
        ops,
        time_ns: first.time,
        message,
        scope,
        ..Finding::of(Anomaly::ProducerOrder)
    };
    sink.add(proved, finding);
}

/// Returns the index of a read that returned `record`, which is nearly always its first read.
fn read_returning(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    record: Position<'_>,
) -> Option<u64> {
    let first = partition.reads.get(record.send.first_read as usize);
    let mut reads = first
        .into_iter()
        .chain(&partition.reads)
        .map(|read| facts.op(read.completion));
    let read =
        reads.find(|op| witness::reads_at(op, partition.key, record.offset, record.send.value))?;
    Some(read.index)
}
