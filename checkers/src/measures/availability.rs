//! Measures write and read outages per partition, for all clients and for each client location.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::outages::{OutageTracker, Spans};
use crate::facts::records::Event;
use crate::facts::{Facts, Partition};
use crate::history::{Header, Op, OpType, Outcome, Process};

/// Unavailability of writes and of reads.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Availability {
    /// Time during which no send was acknowledged.
    pub writes: Downtime,
    /// Time during which no read succeeded.
    pub reads: Downtime,
    /// The same for each client location, if the header records more than one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub by_location: BTreeMap<String, LocationAvailability>,
}

/// Unavailability for the clients at one location. These clients either share a node's side of
/// every network partition, or are never partitioned.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct LocationAvailability {
    /// Time during which none of their sends was acknowledged.
    pub writes: Downtime,
    /// Time during which none of their reads succeeded. `None` if they made no reads.
    pub reads: Option<Downtime>,
}

/// The outages of each partition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Downtime {
    /// The largest total downtime of any partition, in milliseconds.
    pub worst_ms: u64,
    /// The partition with the most downtime, if any had an outage.
    pub worst: Option<String>,
    /// The total downtime of each partition, in milliseconds.
    pub by_partition: BTreeMap<String, u64>,
    /// The (start, end) of each outage, in milliseconds since the start of the run.
    pub outages_ms: BTreeMap<String, Vec<(u64, u64)>>,
}

/// Outages by partition.
pub(crate) type ByPartition<'h> = BTreeMap<&'h str, Spans>;

/// Outages of writes and of reads.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadWriteOutages<'h> {
    pub(crate) writes: ByPartition<'h>,
    pub(crate) reads: ByPartition<'h>,
}

impl Availability {
    /// Summarizes the outages of all clients and of each location.
    ///
    /// An outage for all clients counts for every location, even one that was idle at the time.
    /// Otherwise a subset of the clients could appear more available than the whole.
    pub(crate) fn from_outages<'h>(
        all: &ReadWriteOutages<'h>,
        by_location: impl IntoIterator<Item = (String, ReadWriteOutages<'h>)>,
    ) -> Self {
        let summarize = |local: ReadWriteOutages<'h>| LocationAvailability {
            writes: Downtime::from_outages(&union(local.writes, &all.writes)),
            reads: (!local.reads.is_empty())
                .then(|| Downtime::from_outages(&union(local.reads, &all.reads))),
        };
        let locations = by_location.into_iter();
        Self {
            writes: Downtime::from_outages(&all.writes),
            reads: Downtime::from_outages(&all.reads),
            by_location: locations
                .map(|(location, local)| (location, summarize(local)))
                .collect(),
        }
    }
}

/// Groups the header's clients by location. The result is empty unless there are several locations.
pub(crate) fn clients_by_location(header: Option<&Header>) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut by_location: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for client in header.into_iter().flat_map(|header| header.clients.keys()) {
        if let Some(location) = header.and_then(|header| header.location_of(client)) {
            by_location.entry(location).or_default().insert(client);
        }
    }
    match by_location.len() {
        0 | 1 => BTreeMap::new(),
        _ => by_location,
    }
}

/// Returns the availability, and the write outages of each partition.
pub(super) fn measure(facts: &Facts<'_>) -> (Availability, Vec<Spans>) {
    let all = outages_for(facts, |_| true);
    let locations = clients_by_location(facts.history.header()).into_iter();
    let by_location = locations.map(|(location, clients)| {
        let local = |op: &Op| {
            let client = op.client.as_deref();
            client.is_some_and(|client| clients.contains(client))
        };
        (location.to_owned(), outages_for(facts, local))
    });
    let availability = Availability::from_outages(&all, by_location);
    (availability, all.writes.into_values().collect())
}

fn outages_for<'h>(
    facts: &Facts<'h>,
    include: impl Fn(&Op) -> bool + Copy,
) -> ReadWriteOutages<'h> {
    ReadWriteOutages {
        writes: writes(facts, include),
        reads: reads(facts, include),
    }
}

fn writes<'h>(facts: &Facts<'h>, include: impl Fn(&Op) -> bool + Copy) -> ByPartition<'h> {
    let partitions = facts.partitions.iter();
    partitions
        .map(|partition| {
            (
                partition.key,
                partition_writes(facts, partition, include).finish(&facts.windows),
            )
        })
        .collect()
}

/// Returns the union of two sets of outages, per partition.
fn union<'h>(mut local: ByPartition<'h>, all: &ByPartition<'h>) -> ByPartition<'h> {
    for (key, spans) in all {
        local.entry(key).or_default().extend(spans);
    }
    for spans in local.values_mut() {
        spans.sort_unstable();
        spans.dedup_by(|next, last| {
            let overlaps = next.0 <= last.1;
            if overlaps {
                last.1 = last.1.max(next.1);
            }
            overlaps
        });
    }
    local
}

impl Downtime {
    fn from_outages(outages: &ByPartition<'_>) -> Self {
        let mut all = Self::default();
        for (key, spans) in outages {
            all.add(key, spans);
        }
        all
    }

    fn add(&mut self, key: &str, outages: &[(u64, u64)]) {
        let sum = to_ms(outages.iter().map(|(from, to)| to - from).sum());
        self.by_partition.insert(key.to_owned(), sum);
        if sum > self.worst_ms {
            self.worst_ms = sum;
            self.worst = Some(key.to_owned());
        }
        if !outages.is_empty() {
            let spans = outages.iter().map(|&(from, to)| (to_ms(from), to_ms(to)));
            self.outages_ms.insert(key.to_owned(), spans.collect());
        }
    }
}

fn partition_writes(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    include: impl Fn(&Op) -> bool,
) -> OutageTracker {
    let mut outages = OutageTracker::default();
    for &event in &partition.events {
        let (Event::SendInvoked(row) | Event::SendReturned(row)) = event else {
            continue;
        };
        let send = &partition.sends[row as usize];
        if send.barrier || send.acks == Some(0) || !include(facts.op(send.invoke)) {
            continue;
        }
        match (event, send.outcome) {
            (Event::SendInvoked(_), _) => outages.request(facts.op(send.invoke).time),
            (_, Outcome::Ok) => outages.succeed(facts.op(send.completion).time),
            _ => outages.fail(facts.op(send.completion).time),
        }
    }
    outages
}

/// Returns the read outages. A failed poll has no records, so its partitions come from the fetch
/// metadata of its invocation or completion.
fn reads<'h>(facts: &Facts<'h>, include: impl Fn(&Op) -> bool) -> ByPartition<'h> {
    let mut by_key: BTreeMap<&str, OutageTracker> = BTreeMap::new();
    let ops = facts.history.ops();
    for (position, op) in ops.iter().enumerate() {
        if !op.value.polls() || op.process == Process::Nemesis || !include(op) {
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
                OpType::Invoke => outages.request(op.time),
                OpType::Ok => outages.succeed(op.time),
                OpType::Fail | OpType::Info => outages.fail(op.time),
            }
        }
    }
    let by_key = by_key.into_iter();
    by_key
        .map(|(key, reads)| (key, reads.finish(&facts.windows)))
        .collect()
}

fn to_ms(ns: u64) -> u64 {
    ns / 1_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn location_without_consumers_has_no_read_measurement() {
        let reads = ByPartition::from([("log-0", Vec::new())]);
        let all = ReadWriteOutages {
            reads,
            ..ReadWriteOutages::default()
        };
        let sides = [
            ("n1".to_owned(), all.clone()),
            ("n2".to_owned(), ReadWriteOutages::default()),
        ];
        let sides = Availability::from_outages(&all, sides).by_location;
        assert_eq!(
            sides["n1"].reads.as_ref().map(|reads| reads.worst_ms),
            Some(0)
        );
        assert_eq!(sides["n2"].reads, None);
    }

    #[test]
    fn location_outages_include_global_outages() {
        let all = ByPartition::from([("log-0", vec![(10, 20), (40, 60)]), ("log-1", vec![(1, 2)])]);
        let local = ByPartition::from([("log-0", vec![(15, 30), (70, 80)])]);
        let expected = ByPartition::from([
            ("log-0", vec![(10, 30), (40, 60), (70, 80)]),
            ("log-1", vec![(1, 2)]),
        ]);
        assert_eq!(union(local, &all), expected);
    }
}
