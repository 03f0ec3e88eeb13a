//! The session guarantees: `monotonic-reads`, `read-your-writes`, `monotonic-writes` and
//! `writes-follow-reads`.
//!
//! These checks use the order keys of `realtime-order`, with each client's own order in place of
//! real time. A guarantee is violated if a client's operation has a lower key than an earlier one.
//!
//! Only the high watermark bounds how much a read could have seen. The two read guarantees are
//! therefore reported only if linearizable reads are guaranteed. Otherwise they affect just the
//! measured consistency level. Final reads belong to no session.
//!
//! Source: Terry et al., "Session Guarantees for Weakly Consistent Replicated Data" (1994).

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::{Op, Process, words};
use plimsoll_checkers_core::verdict::SessionGuarantee;

use super::realtime_order::{append_key, confirmed_offset, locating_read, read_key};
use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::holes::last_known_offset;
use crate::facts::records::{Event, NEVER, Read, Send};
use crate::facts::{Facts, Partition};

/// Returns whether the guarantee constrains reads.
fn constrains_reads(guarantee: SessionGuarantee) -> bool {
    matches!(
        guarantee,
        SessionGuarantee::MonotonicReads | SessionGuarantee::ReadYourWrites
    )
}

pub(super) const MONOTONIC_READS: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::MonotonicReads,
    definition: "a client's read saw less of the log than its earlier read",
    find: Detector::Partition(|facts, partition, sink| {
        find(SessionGuarantee::MonotonicReads, facts, partition, sink);
    }),
};

pub(super) const READ_YOUR_WRITES: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::ReadYourWrites,
    definition: "a client's read missed its own acknowledged write",
    find: Detector::Partition(|facts, partition, sink| {
        find(SessionGuarantee::ReadYourWrites, facts, partition, sink);
    }),
};

pub(super) const MONOTONIC_WRITES: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::MonotonicWrites,
    definition: "a client's write is stored before its earlier write",
    find: Detector::Partition(|facts, partition, sink| {
        find(SessionGuarantee::MonotonicWrites, facts, partition, sink);
    }),
};

pub(super) const WRITES_FOLLOW_READS: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::WritesFollowReads,
    definition: "a client's write is stored before a record that it had already read",
    find: Detector::Partition(|facts, partition, sink| {
        find(SessionGuarantee::WritesFollowReads, facts, partition, sink);
    }),
};

/// Two operations of one client that violate a session guarantee.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pair {
    pub guarantee: SessionGuarantee,
    before: Row,
    /// The offset that the earlier op reached.
    earlier_offset: i64,
    after: Row,
    /// The offset of the later append, or the high watermark of the later read.
    later_offset: i64,
}

#[derive(Debug, Clone, Copy)]
enum Row {
    Send(u32),
    Read(u32),
}

/// A client's highest order key so far, with the offset and operation that set it.
type Floor = Option<(i128, i64, Row)>;

fn find(
    guarantee: SessionGuarantee,
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    sink: &mut FindingSink,
) {
    let header = facts.history.header();
    let guaranteed = header.is_some_and(|header| header.guarantees.linearizable_reads);
    if constrains_reads(guarantee) && !guaranteed {
        return;
    }
    for pair in pairs(facts, partition, guaranteed) {
        if pair.guarantee == guarantee {
            report(facts, partition, &pair, sink);
        }
    }
}

/// Returns the violating pairs, at most one per later operation and guarantee.
///
/// If `trust_hw` is set, a read's high watermark determines its order key.
pub(crate) fn pairs(facts: &Facts<'_>, partition: &Partition<'_>, trust_hw: bool) -> Vec<Pair> {
    let sessions = Sessions::new(facts, partition);
    let mut floors: BTreeMap<u32, (Floor, Floor)> = BTreeMap::new();
    let mut pairs = Vec::new();
    for &event in &partition.events {
        match event {
            Event::SendInvoked(row) => {
                let send = &partition.sends[row as usize];
                let Some((appended, read)) = floors.get(&sessions.by_send[row as usize]) else {
                    continue;
                };
                if let Some((_, high)) = partition.offset_range(send) {
                    // A record that was read before it was sent is reported as `phantom-read`.
                    let key = if trust_hw {
                        append_key(high)
                    } else {
                        read_key(high)
                    };
                    let after = (Row::Send(row), high, key);
                    compare(
                        &mut pairs,
                        SessionGuarantee::MonotonicWrites,
                        appended,
                        after,
                    );
                    compare(&mut pairs, SessionGuarantee::WritesFollowReads, read, after);
                }
            }
            Event::ReadInvoked(row) => {
                let poll = &partition.reads[row as usize];
                let hw = poll.info.map_or(-1, |info| info.hw);
                let Some((appended, read)) = floors.get(&sessions.by_read[row as usize]) else {
                    continue;
                };
                if trust_hw && poll.ok && !poll.is_final && hw >= 0 {
                    let after = (Row::Read(row), hw, watermark_key(hw));
                    compare(
                        &mut pairs,
                        SessionGuarantee::ReadYourWrites,
                        appended,
                        after,
                    );
                    compare(&mut pairs, SessionGuarantee::MonotonicReads, read, after);
                }
            }
            Event::SendReturned(row) => {
                let send = &partition.sends[row as usize];
                if let Some(at) = confirmed_offset(partition, send) {
                    let (appended, _) = floors.entry(sessions.by_send[row as usize]).or_default();
                    raise(appended, append_key(at), at, Row::Send(row));
                }
            }
            Event::ReadReturned(row) => {
                let poll = &partition.reads[row as usize];
                if poll.ok && !poll.is_final {
                    let (_, read) = floors.entry(sessions.by_read[row as usize]).or_default();
                    raise_read(read, partition, poll, row, trust_hw);
                }
            }
        }
    }
    pairs
}

fn raise_read(
    floor: &mut Floor,
    partition: &Partition<'_>,
    read: &Read<'_>,
    row: u32,
    trust_hw: bool,
) {
    if let Some(last) = last_known_offset(partition, read) {
        raise(floor, read_key(last), last, Row::Read(row));
    }
    let hw = read.info.map_or(-1, |info| info.hw);
    if trust_hw && hw > 0 {
        raise(floor, watermark_key(hw), hw - 1, Row::Read(row));
    }
}

/// Returns the order key of a read that could see every offset below `hw`.
fn watermark_key(hw: i64) -> i128 {
    2 * i128::from(hw)
}

fn raise(floor: &mut Floor, key: i128, offset: i64, op_row: Row) {
    if floor.is_none_or(|(highest, ..)| key > highest) {
        *floor = Some((key, offset, op_row));
    }
}

fn compare(
    pairs: &mut Vec<Pair>,
    guarantee: SessionGuarantee,
    floor: &Floor,
    (after, later_offset, key): (Row, i64, i128),
) {
    if let Some((highest, earlier_offset, before)) = *floor
        && highest > key
    {
        pairs.push(Pair {
            guarantee,
            before,
            earlier_offset,
            after,
            later_offset,
        });
    }
}

/// The session number of each send and read, by row.
struct Sessions {
    by_send: Vec<u32>,
    by_read: Vec<u32>,
}

impl Sessions {
    fn new(facts: &Facts<'_>, partition: &Partition<'_>) -> Self {
        let mut numbers: BTreeMap<(Option<&str>, u64), u32> = BTreeMap::new();
        let mut number = |position: u32| {
            let next = numbers.len() as u32;
            *numbers.entry(session(facts.op(position))).or_insert(next)
        };
        Self {
            by_send: partition
                .sends
                .iter()
                .map(|send| number(send.invoke))
                .collect(),
            by_read: partition
                .reads
                .iter()
                .map(|read| number(read.invoke))
                .collect(),
        }
    }
}

/// Identifies a session by client name, or by process if the operation has no client.
fn session(op: &Op) -> (Option<&str>, u64) {
    match (op.client.as_deref(), op.process) {
        (Some(client), _) => (Some(client), 0),
        (None, Process::Client(process)) => (None, process),
        (None, Process::Nemesis) => (None, u64::MAX),
    }
}

fn report(facts: &Facts<'_>, partition: &Partition<'_>, pair: &Pair, sink: &mut FindingSink) {
    let invoke_of = |op_row: Row| match op_row {
        Row::Send(row) => partition.sends[row as usize].invoke,
        Row::Read(row) => partition.reads[row as usize].invoke,
    };
    let (before, invocation) = (
        facts.op(end_of(partition, pair.before)),
        facts.op(invoke_of(pair.after)),
    );
    let mut ops = vec![before.index, facts.index(end_of(partition, pair.after))];
    if let Row::Send(row) = pair.after {
        let send = &partition.sends[row as usize];
        ops.extend(locating_read(partition, send).map(|read| facts.index(read.completion)));
    }
    let proved = session(facts.op(invoke_of(pair.before))) == session(invocation)
        && before.index < invocation.index
        && reaches(before, partition.key, pair.earlier_offset)
        && is_out_of_order(facts, partition, pair);
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(pair.later_offset),
            values: values_of(partition, pair),
            ops,
            time_ns: invocation.time,
            message: sentence(partition, pair, invocation),
            scope: if partition.has_final_log() || constrains_reads(pair.guarantee) {
                Scope::Any
            } else {
                Scope::Unconfirmed
            },
            ..Finding::of(pair.guarantee.anomaly())
        },
    );
}

fn end_of(partition: &Partition<'_>, op_row: Row) -> u32 {
    match op_row {
        Row::Send(row) => {
            let send = &partition.sends[row as usize];
            match send.completion {
                NEVER => send.invoke,
                completion => completion,
            }
        }
        Row::Read(row) => partition.reads[row as usize].completion,
    }
}

/// Returns whether the recorded operation supports that the partition had reached `offset`.
fn reaches(op: &Op, key: &str, offset: i64) -> bool {
    let sent = op.value.sends().iter().any(|send| send.key == key);
    let seen = witness::records(op, key).any(|(read, _)| read >= offset);
    let watermark = op.reads.get(key).is_some_and(|info| info.hw > offset);
    sent || seen || watermark
}

fn is_out_of_order(facts: &Facts<'_>, partition: &Partition<'_>, pair: &Pair) -> bool {
    match pair.after {
        Row::Send(row) => {
            let send: &Send = &partition.sends[row as usize];
            let is_stored = match locating_read(partition, send) {
                Some(read) => {
                    witness::reads_value(facts.op(read.completion), partition.key, send.value)
                }
                None => witness::sends_value(facts.op(send.completion), partition.key, send.value),
            };
            let below = match pair.before {
                Row::Send(_) => pair.later_offset < pair.earlier_offset,
                Row::Read(_) => pair.later_offset <= pair.earlier_offset,
            };
            is_stored && below
        }
        Row::Read(row) => {
            let op = facts.op(partition.reads[row as usize].completion);
            let hw = op.reads.get(partition.key).map_or(i64::MAX, |info| info.hw);
            hw <= pair.earlier_offset
        }
    }
}

fn values_of(partition: &Partition<'_>, pair: &Pair) -> Vec<i64> {
    let value = |op_row: Row| match op_row {
        Row::Send(row) => Some(partition.sends[row as usize].value),
        Row::Read(_) => None,
    };
    value(pair.before)
        .into_iter()
        .chain(value(pair.after))
        .collect()
}

fn sentence(partition: &Partition<'_>, pair: &Pair, invocation: &Op) -> String {
    let subject = match (&invocation.client, invocation.process) {
        (Some(client), _) => format!("Client {client}"),
        (None, process) => format!("Process {process}"),
    };
    let earlier = match pair.before {
        Row::Send(_) => "received an acknowledgment for",
        Row::Read(_) => "had read up to",
    };
    let later = match pair.after {
        Row::Send(row) => {
            let value = words::display(partition.sends[row as usize].value);
            format!(
                "its later write of record {value} is stored at offset {}",
                pair.later_offset
            )
        }
        Row::Read(_) => format!("its later read had high watermark {}", pair.later_offset),
    };
    format!(
        "{subject} {earlier} offset {} of {}, but {later}.",
        pair.earlier_offset, partition.key
    )
}
