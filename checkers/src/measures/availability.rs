//! When a partition served nobody though somebody asked: outages of writes and of reads, for all
//! clients and for those of each place.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value as Json;

use super::outages::{Outages, Spans};
use crate::facts::records::{Ended, Event};
use crate::facts::{Facts, Partition};
use crate::history::{Header, Op, OpType, Process};

/// Unavailability of writes and of reads.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Availability {
    /// No send was acknowledged.
    pub writes: Unavailable,
    /// No read was answered.
    pub reads: Unavailable,
    /// The same for the clients of each place, where the header says who lives where.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub by_place: BTreeMap<String, AtPlace>,
}

/// Unavailability as the clients of one place met it: those on one node's side of every cut, or
/// those that are never cut off.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct AtPlace {
    /// No send of theirs was acknowledged.
    pub writes: Unavailable,
    /// No read of theirs was answered. `None` if none of them read.
    pub reads: Option<Unavailable>,
}

/// Sums of outages by partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Unavailable {
    /// The worst partition's sum.
    pub worst_ms: u64,
    /// Which that is.
    pub worst: Option<String>,
    /// Every partition's sum.
    pub by_partition: BTreeMap<String, u64>,
    /// When: (from, to) in milliseconds since the run's start.
    pub outages_ms: BTreeMap<String, Vec<(u64, u64)>>,
}

/// Outages by partition.
pub(crate) type ByPartition<'h> = BTreeMap<&'h str, Spans>;

/// Outages of writes and of reads.
#[derive(Debug, Clone, Default)]
pub(crate) struct Both<'h> {
    pub(crate) writes: ByPartition<'h>,
    pub(crate) reads: ByPartition<'h>,
}

impl Availability {
    /// From the outages of everybody and those of each place's clients.
    ///
    /// What served nobody served none of them, whether they asked just then or not: otherwise a part of
    /// the clients could be cut off for less time than all of them.
    pub(crate) fn of<'h>(
        all: &Both<'h>,
        by_place: impl IntoIterator<Item = (String, Both<'h>)>,
    ) -> Self {
        let at = |theirs: Both<'h>| AtPlace {
            writes: Unavailable::of(&joined(theirs.writes, &all.writes)),
            reads: (!theirs.reads.is_empty())
                .then(|| Unavailable::of(&joined(theirs.reads, &all.reads))),
        };
        let places = by_place.into_iter();
        Self {
            writes: Unavailable::of(&all.writes),
            reads: Unavailable::of(&all.reads),
            by_place: places.map(|(place, theirs)| (place, at(theirs))).collect(),
        }
    }
}

/// The clients of each place by the header; nothing where all live in one.
pub(crate) fn clients_by_place(header: Option<&Header>) -> BTreeMap<&str, BTreeSet<&str>> {
    let clients = header.map(|header| &header.clients);
    let mut by_place: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (client, fields) in clients.into_iter().flatten() {
        if let Some(place) = fields.get("place").and_then(Json::as_str) {
            by_place.entry(place).or_default().insert(client);
        }
    }
    match by_place.len() {
        0 | 1 => BTreeMap::new(),
        _ => by_place,
    }
}

/// Availability, and the outages of writes by partition.
pub(super) fn measure(facts: &Facts<'_>) -> (Availability, Vec<Spans>) {
    let all = both(facts, |_| true);
    let places = clients_by_place(facts.history.header()).into_iter();
    let by_place = places.map(|(place, clients)| {
        let theirs = |op: &Op| {
            let client = op.client.as_deref();
            client.is_some_and(|client| clients.contains(client))
        };
        (place.to_owned(), both(facts, theirs))
    });
    let availability = Availability::of(&all, by_place);
    (availability, all.writes.into_values().collect())
}

fn both<'h>(facts: &Facts<'h>, counts: impl Fn(&Op) -> bool + Copy) -> Both<'h> {
    Both {
        writes: writes(facts, counts),
        reads: reads(facts, counts),
    }
}

fn writes<'h>(facts: &Facts<'h>, counts: impl Fn(&Op) -> bool + Copy) -> ByPartition<'h> {
    let partitions = facts.partitions.iter();
    partitions
        .map(|one| {
            (
                one.key,
                writes_of(facts, one, counts).finish(&facts.windows),
            )
        })
        .collect()
}

/// The time that either covers, partition by partition.
fn joined<'h>(mut theirs: ByPartition<'h>, all: &ByPartition<'h>) -> ByPartition<'h> {
    for (key, spans) in all {
        theirs.entry(key).or_default().extend(spans);
    }
    for spans in theirs.values_mut() {
        spans.sort_unstable();
        spans.dedup_by(|next, last| {
            let meets = next.0 <= last.1;
            if meets {
                last.1 = last.1.max(next.1);
            }
            meets
        });
    }
    theirs
}

impl Unavailable {
    fn of(outages: &ByPartition<'_>) -> Self {
        let mut all = Self::default();
        for (key, spans) in outages {
            all.add(key, spans);
        }
        all
    }

    fn add(&mut self, key: &str, outages: &[(u64, u64)]) {
        let sum = in_ms(outages.iter().map(|(from, to)| to - from).sum());
        self.by_partition.insert(key.to_owned(), sum);
        if sum > self.worst_ms {
            self.worst_ms = sum;
            self.worst = Some(key.to_owned());
        }
        if !outages.is_empty() {
            let spans = outages.iter().map(|&(from, to)| (in_ms(from), in_ms(to)));
            self.outages_ms.insert(key.to_owned(), spans.collect());
        }
    }
}

fn writes_of(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    counts: impl Fn(&Op) -> bool,
) -> Outages {
    let mut outages = Outages::default();
    for &event in &partition.events {
        let (Event::SendInvoked(row) | Event::SendReturned(row)) = event else {
            continue;
        };
        let send = &partition.sends[row as usize];
        if send.barrier || send.acks == Some(0) || !counts(facts.op(send.invoke)) {
            continue;
        }
        match (event, send.ended) {
            (Event::SendInvoked(_), _) => outages.ask(facts.op(send.invoke).time),
            (_, Ended::Ok) => outages.serve(facts.op(send.ret).time),
            _ => outages.refuse(facts.op(send.ret).time),
        }
    }
    outages
}

/// Polls by partition. A refused poll names its partition at most in its
/// circumstances, so those of either end are asked.
fn reads<'h>(facts: &Facts<'h>, counts: impl Fn(&Op) -> bool) -> ByPartition<'h> {
    let mut by_key: BTreeMap<&str, Outages> = BTreeMap::new();
    let ops = facts.history.ops();
    for (position, op) in ops.iter().enumerate() {
        if !op.value.polls() || op.process == Process::Nemesis || !counts(op) {
            continue;
        }
        let partner = facts.history.partner(position).map(|other| &ops[other]);
        let is_final = |op: &Op| op.reads.values().any(|info| info.is_final);
        if is_final(op) || partner.is_some_and(is_final) {
            continue;
        }
        let mut keys: Vec<&str> = op.reads.keys().map(String::as_str).collect();
        if let Some(other) = partner {
            keys.extend(other.reads.keys().map(String::as_str));
        }
        keys.sort_unstable();
        keys.dedup();
        for key in keys {
            let outages = by_key.entry(key).or_default();
            match op.kind {
                OpType::Invoke => outages.ask(op.time),
                OpType::Ok => outages.serve(op.time),
                OpType::Fail | OpType::Info => outages.refuse(op.time),
            }
        }
    }
    let by_key = by_key.into_iter();
    by_key
        .map(|(key, reads)| (key, reads.finish(&facts.windows)))
        .collect()
}

fn in_ms(ns: u64) -> u64 {
    ns / 1_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_side_without_consumers_has_no_read_figure() {
        let reads = ByPartition::from([("log-0", Vec::new())]);
        let all = Both {
            reads,
            ..Both::default()
        };
        let sides = [
            ("n1".to_owned(), all.clone()),
            ("n2".to_owned(), Both::default()),
        ];
        let sides = Availability::of(&all, sides).by_place;
        assert_eq!(
            sides["n1"].reads.as_ref().map(|reads| reads.worst_ms),
            Some(0)
        );
        assert_eq!(sides["n2"].reads, None);
    }

    #[test]
    fn a_part_of_the_clients_is_out_for_as_long_as_all_of_them_are() {
        let all = ByPartition::from([("log-0", vec![(10, 20), (40, 60)]), ("log-1", vec![(1, 2)])]);
        let theirs = ByPartition::from([("log-0", vec![(15, 30), (70, 80)])]);
        let expected = ByPartition::from([
            ("log-0", vec![(10, 30), (40, 60), (70, 80)]),
            ("log-1", vec![(1, 2)]),
        ]);
        assert_eq!(joined(theirs, &all), expected);
    }
}
