//! `not-linearizable` and `not-sequential` for a grow-only set.
//!
//! In any total order, the reads form a chain under set inclusion. Each read is ranked by its
//! position in the chain. Each add is ranked just before the first read that contains its element,
//! or last if there is none. The history is consistent if and only if the ranks respect real time
//! (linearizability) or client order (sequential consistency).
//!
//! Unobserved indeterminate adds are ignored. If the replicas converged, their value counts as one
//! more read.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::verdict::Validity;

use super::table::{NONE, Set};
use super::{describe, reads, verification};
use crate::findings::{FindingCollector, Subject};
use crate::indexed::{HistoryIndex, NEVER, ReadLevel};

/// The order that the ranks must respect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Precedence {
    RealTime,
    ClientOrder,
}

/// An operation with its rank in the chain.
#[derive(Debug, Clone, Copy)]
struct RankedOp {
    /// [`NONE`] for the final read.
    access: u32,
    client: u32,
    inv: u32,
    ret: u32,
    rank: u32,
}

/// Combines two results: invalid outranks unknown, which outranks valid.
pub(super) fn worse(first: Validity, other: Validity) -> Validity {
    match (first, other) {
        (Validity::Invalid, _) | (_, Validity::Invalid) => Validity::Invalid,
        (Validity::Unknown, _) | (_, Validity::Unknown) => Validity::Unknown,
        _ => Validity::Valid,
    }
}

pub(super) fn check(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    level: ReadLevel,
    before: Precedence,
    findings: &mut FindingCollector,
) -> Validity {
    let mut chain: Vec<(&[u32], u32)> = reads(set, level)
        .map(|read| (read.members.as_slice(), read.access))
        .collect();
    chain.extend(
        set.agreed()
            .map(|final_values| (final_values.as_slice(), NONE)),
    );
    chain.sort_by_key(|(members, _)| members.len());
    for pair in chain.windows(2) {
        let (smaller, first_read) = pair[0];
        let (larger, other_read) = pair[1];
        let Some(missing) = first_missing(smaller, larger) else {
            continue;
        };
        let more = first_missing(larger, smaller);
        return report_incomparable_reads(
            indexed,
            set,
            (level, before),
            [first_read, other_read],
            [Some(missing), more],
            findings,
        );
    }
    let ops = ranked_ops(indexed, set, level, &chain);
    match contradiction(ops, before) {
        None => Validity::Valid,
        Some((first, other)) => report_order(indexed, set, (level, before), first, other, findings),
    }
}

/// Returns an element of the first sorted slice that is not in the second.
fn first_missing(first: &[u32], other: &[u32]) -> Option<u32> {
    let mut rest = other;
    first.iter().copied().find(|element| {
        let skipped = rest.partition_point(|other| other < element);
        rest = &rest[skipped..];
        rest.first() != Some(element)
    })
}

fn ranked_ops(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    level: ReadLevel,
    chain: &[(&[u32], u32)],
) -> Vec<RankedOp> {
    let mut first = vec![NONE; set.elements.len()];
    let mut rank_of = BTreeMap::new();
    let mut rank = 0;
    let mut last: Option<&[u32]> = None;
    for (members, access) in chain {
        if last.is_none_or(|last| last.len() < members.len()) {
            rank += 2;
            for &element in *members {
                let known = &mut first[element as usize];
                *known = (*known).min(rank - 1);
            }
        }
        last = Some(members);
        rank_of.insert(*access, rank);
    }
    let adds = set.elements.iter().zip(first);
    let adds =
        adds.filter(|(add, first)| add.access != NONE && (add.ret != NEVER || *first != NONE));
    let adds = adds.map(|(add, first)| RankedOp {
        access: add.access,
        client: add.client,
        inv: add.inv,
        ret: add.ret,
        rank: first.min(rank + 1),
    });
    let reads = reads(set, level).map(|read| RankedOp {
        access: read.access,
        client: read.client,
        inv: read.inv,
        ret: read.ret,
        rank: rank_of.get(&read.access).copied().unwrap_or(0),
    });
    let span = indexed.replicas.last().map(|round| round.span());
    let end = span
        .zip(rank_of.get(&NONE))
        .map(|((first, last), &rank)| RankedOp {
            access: NONE,
            client: NONE,
            inv: first,
            ret: last,
            rank,
        });
    adds.chain(reads).chain(end).collect()
}

/// Finds two ops where the first precedes the second but has a higher rank.
fn contradiction(ops: Vec<RankedOp>, before: Precedence) -> Option<(RankedOp, RankedOp)> {
    let ends = ops
        .iter()
        .filter(|op| op.ret != NEVER)
        .map(|op| (op.ret, true, *op));
    let mut events: Vec<(u32, bool, RankedOp)> = ops
        .iter()
        .map(|op| (op.inv, false, *op))
        .chain(ends)
        .collect();
    events.sort_by_key(|(at, is_end, _)| (*at, *is_end));
    let mut furthest: BTreeMap<u32, RankedOp> = BTreeMap::new();
    for (_, is_end, op) in events {
        let scope = match before {
            Precedence::RealTime => 0,
            Precedence::ClientOrder if op.client == NONE => continue,
            Precedence::ClientOrder => op.client,
        };
        let known = furthest.get(&scope).copied();
        match (is_end, known) {
            (false, Some(known)) if known.rank > op.rank => return Some((known, op)),
            (true, known) if known.is_none_or(|known| known.rank < op.rank) => {
                furthest.insert(scope, op);
            }
            _ => {}
        }
    }
    None
}

fn anomaly(before: Precedence) -> Anomaly {
    match before {
        Precedence::RealTime => Anomaly::NotLinearizable,
        Precedence::ClientOrder => Anomaly::NotSequential,
    }
}

/// Reports two reads of which neither is a subset of the other.
fn report_incomparable_reads(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    (level, before): (ReadLevel, Precedence),
    reads: [u32; 2],
    missing: [Option<u32>; 2],
    findings: &mut FindingCollector,
) -> Validity {
    let [Some(first), Some(other)] = missing else {
        return Validity::Unknown;
    };
    let known: Vec<u32> = reads.into_iter().filter(|read| *read != NONE).collect();
    let verified =
        reads
            .iter()
            .zip([(first, other), (other, first)])
            .all(|(&read, (has, lacks))| {
                let in_raw_history = || {
                    verification::has(indexed, read, set.name(has))
                        && verification::lacks(indexed, read, set.name(lacks))
                };
                // The final read is not a client op, so it cannot be verified this way.
                read == NONE || in_raw_history()
            });
    findings.add(anomaly(before), Subject::Reads(level), verified, || {
        let message = format!(
            "One read of {} contained {} but not {}, and another contained {} but not {}; no order of the adds explains both.",
            indexed.key_name(set.key), set.name(first), set.name(other), set.name(other), set.name(first),
        );
        describe(indexed, set, &[first, other], &known, message)
    });
    if verified {
        Validity::Invalid
    } else {
        Validity::Unknown
    }
}

/// Reports two ops whose ranks contradict their required order.
fn report_order(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    (level, before): (ReadLevel, Precedence),
    first: RankedOp,
    other: RankedOp,
    findings: &mut FindingCollector,
) -> Validity {
    let Some((element, through)) = order_evidence(set, level, first, other) else {
        return Validity::Unknown;
    };
    let name = set.name(element);
    let reader = through.unwrap_or(other.access);
    let verified = (other.access == NONE
        || verification::precedes(indexed, first.access, other.access))
        && verification::has(indexed, first.access, name)
        && (reader == NONE || verification::lacks(indexed, reader, name));
    findings.add(anomaly(before), Subject::Reads(level), verified, || {
        let accesses = [Some(first.access), through, Some(other.access)];
        let accesses: Vec<u32> = accesses
            .into_iter()
            .flatten()
            .filter(|at| *at != NONE)
            .collect();
        let message = format!(
            "{name} was already in {} when a later operation began, but a read orders that operation first.",
            indexed.key_name(set.key)
        );
        describe(indexed, set, &[element], &accesses, message)
    });
    if verified {
        Validity::Invalid
    } else {
        Validity::Unknown
    }
}

/// Returns an element that the earlier op proves present and a later read omits. If `other` is an
/// add, also returns the read that observed it.
fn order_evidence(
    set: &Set,
    level: ReadLevel,
    first: RankedOp,
    other: RankedOp,
) -> Option<(u32, Option<u32>)> {
    let read_of = |access: u32| reads(set, level).find(|read| read.access == access);
    let added = |access: u32| {
        let element = set
            .elements
            .iter()
            .position(|element| element.access == access);
        element.map(|element| element as u32)
    };
    let present: Vec<u32> = match read_of(first.access) {
        Some(read) => read.members.clone(),
        None => added(first.access).into_iter().collect(),
    };
    if other.access == NONE {
        let final_values = set.agreed()?;
        return first_missing(&present, final_values).map(|element| (element, None));
    }
    if let Some(read) = read_of(other.access) {
        return first_missing(&present, &read.members).map(|element| (element, None));
    }
    let added = added(other.access)?;
    let mut early = reads(set, level).filter(|read| read.contains(added));
    early.find_map(|read| Some((first_missing(&present, &read.members)?, Some(read.access))))
}
