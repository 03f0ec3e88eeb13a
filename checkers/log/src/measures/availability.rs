//! The downtime of a log: write and read outages per partition, for all clients and for each client
//! location. Both checkers use this tracker, and every report shows its result.
//!
//! Only what an ordinary client does counts. That excludes barriers, sends with `acks=0`, final
//! reads, and polls of a replica that the consumer chose.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Header;
use plimsoll_checkers_core::measures::{Spans, TopicOutages};
use plimsoll_checkers_core::timeline::FaultWindow;
use serde::Serialize;

use super::locations::Locations;

/// Unavailability of writes and of reads.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Availability {
    /// Time during which no send was acknowledged.
    pub writes: Downtime,
    /// Time during which no poll of the leader was served.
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
    /// The total downtime of each partition that had a request, in milliseconds.
    pub by_partition: BTreeMap<String, u64>,
    /// The (start, end) of each outage, in milliseconds since the start of the run.
    pub outages_ms: BTreeMap<String, Vec<(u64, u64)>>,
    /// The same in nanoseconds, which tell whether an outage ended just before a heal or just after it.
    #[serde(skip)]
    pub outages_ns: BTreeMap<String, Spans>,
    /// The longest outage that no success ended, in milliseconds. It is not set for a single location.
    #[serde(skip)]
    pub unended_ms: Option<u64>,
}

/// Outages by partition.
type ByPartition<'h> = BTreeMap<&'h str, Spans>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Write,
    Read,
}

/// A request that counts for availability.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request {
    pub access: Access,
    /// The index of the partition's key in the list that [`AvailabilityTracker::finish`] gets.
    pub partition: u32,
    /// The id of the client's location, or 0 if it has none.
    pub location: u8,
}

/// Measures [`Availability`] from requests and their completions, in order of time.
#[derive(Debug)]
pub(crate) struct AvailabilityTracker {
    pub locations: Locations,
    all: ClientOutages,
    by_location: Vec<ClientOutages>,
}

/// The outages of a group of clients.
#[derive(Debug, Clone, Default)]
struct ClientOutages {
    writes: TopicOutages,
    reads: TopicOutages,
    /// The high watermark of each partition in the latest response.
    watermarks: BTreeMap<u32, i64>,
}

impl ClientOutages {
    #[inline]
    fn of(&mut self, access: Access) -> &mut TopicOutages {
        match access {
            Access::Write => &mut self.writes,
            Access::Read => &mut self.reads,
        }
    }
}

impl AvailabilityTracker {
    pub(crate) fn new(header: Option<&Header>) -> Self {
        let locations = Locations::new(header);
        Self {
            all: ClientOutages::default(),
            by_location: vec![ClientOutages::default(); locations.names.len()],
            locations,
        }
    }

    #[inline]
    pub(crate) fn request(&mut self, request: Request, time: u64) {
        for clients in self.groups(request) {
            let outages = clients.of(request.access);
            outages.request(request.partition as usize, time);
        }
    }

    /// Records any completion other than the response to a poll.
    #[inline]
    pub(crate) fn complete(&mut self, request: Request, time: u64, is_served: bool) {
        for clients in self.groups(request) {
            let outages = clients.of(request.access);
            outages.complete(request.partition as usize, time, is_served);
        }
    }

    /// Records the response to a poll, which `is_stale` if an acknowledged record is at or above its
    /// high watermark `hw`. The consumer is not served if that watermark is also stuck.
    #[inline]
    pub(crate) fn complete_poll(&mut self, request: Request, time: u64, hw: i64, is_stale: bool) {
        for clients in self.groups(request) {
            let has_moved = clients.watermarks.insert(request.partition, hw) != Some(hw);
            let is_served = has_moved || !is_stale;
            (clients.reads).complete(request.partition as usize, time, is_served);
        }
    }

    /// Returns the groups that include the client of `request`.
    #[inline]
    fn groups(&mut self, request: Request) -> impl Iterator<Item = &mut ClientOutages> {
        let index = usize::from(request.location).wrapping_sub(1);
        std::iter::once(&mut self.all).chain(self.by_location.get_mut(index))
    }

    /// Returns the availability, and the write outages of each partition.
    ///
    /// An outage for all clients counts for every location, even one that was idle at the time.
    /// Otherwise a subset of the clients could appear more available than the whole.
    pub(crate) fn finish(
        self,
        keys: &[impl AsRef<str>],
        faults: &[FaultWindow],
    ) -> (Availability, Vec<Spans>) {
        let by_key = |outages: TopicOutages| {
            let partitions = outages.finish(faults).into_iter();
            ByPartition::from_iter(partitions.map(|(id, spans)| (keys[id].as_ref(), spans)))
        };
        let locations = self.by_location.into_iter();
        let (local_writes, local_reads): (Vec<_>, Vec<_>) = locations
            .map(|local| (by_key(local.writes), by_key(local.reads)))
            .unzip();
        let last_write_failures = self.all.writes.last_failures();
        let last_read_failures = self.all.reads.last_failures();
        let writes = without_local_waits(by_key(self.all.writes), &local_writes);
        let reads = without_local_waits(by_key(self.all.reads), &local_reads);
        let locations = local_writes.into_iter().zip(local_reads);
        let by_location = locations.map(|(local_writes, local_reads)| {
            let local_reads = Some(local_reads).filter(|outages| !outages.is_empty());
            LocationAvailability {
                writes: Downtime::from_outages(&union(local_writes, &writes)),
                reads: local_reads
                    .map(|local_outages| Downtime::from_outages(&union(local_outages, &reads))),
            }
        });
        let downtime = |outages: &ByPartition<'_>, last_failures: Vec<(usize, u64)>| {
            let unended = last_failures.into_iter().filter_map(|(id, failed)| {
                let &(from, to) = outages.get(keys[id].as_ref())?.last()?;
                (to == failed).then(|| to_ms(to - from))
            });
            Downtime {
                unended_ms: unended.max(),
                ..Downtime::from_outages(outages)
            }
        };
        let availability = Availability {
            writes: downtime(&writes, last_write_failures),
            reads: downtime(&reads, last_read_failures),
            by_location: self.locations.names.into_iter().zip(by_location).collect(),
        };
        (availability, writes.into_values().collect())
    }
}

/// Removes the outages of `all` in which only locations waited that had been waiting while another was served.
///
/// Clients that are cut off always have a request pending. Every pause between the requests of the other side
/// would otherwise be an outage for all.
fn without_local_waits<'h>(
    mut all: ByPartition<'h>,
    locations: &[ByPartition<'h>],
) -> ByPartition<'h> {
    for (key, spans) in &mut all {
        spans.retain(|&(from, to)| {
            let local_spans = locations.iter().filter_map(|local| local.get(key));
            let waits = local_spans.flatten();
            let waits = waits.filter(|(began, ended)| *began < to && from < *ended);
            let latest_start = waits.map(|(began, _)| *began).max();
            latest_start.is_none_or(|began| began >= from)
        });
    }
    all
}

/// Returns the union of two sets of outages, per partition.
fn union<'h>(mut local: ByPartition<'h>, all: &ByPartition<'h>) -> ByPartition<'h> {
    for (key, spans) in all {
        local.entry(key).or_default().extend(spans);
    }
    for spans in local.values_mut() {
        spans.sort_unstable();
        spans.dedup_by(|&mut (from, to), (_, last_to)| {
            let overlaps = from <= *last_to;
            if overlaps {
                *last_to = to.max(*last_to);
            }
            overlaps
        });
    }
    local
}

impl Downtime {
    /// Returns the largest downtime of any partition after `start_ms`, in milliseconds.
    pub fn worst_since_ms(&self, start_ms: u64) -> u64 {
        let after_start = |&(from, to): &(u64, u64)| to.saturating_sub(from.max(start_ms));
        let partitions = self.outages_ms.values();
        let sums = partitions.map(|outages| outages.iter().map(after_start).sum::<u64>());
        sums.max().unwrap_or(0)
    }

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
            self.outages_ns.insert(key.to_owned(), outages.to_vec());
        }
    }
}

fn to_ms(ns: u64) -> u64 {
    ns / 1_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_downtime_since_a_time_leaves_out_what_came_before() {
        let downtime = Downtime {
            outages_ms: BTreeMap::from([
                ("log-0".to_owned(), vec![(0, 10), (20, 55), (60, 62)]),
                ("log-1".to_owned(), vec![(0, 54)]),
            ]),
            ..Downtime::default()
        };
        let found = [0, 50, 70].map(|start_ms| downtime.worst_since_ms(start_ms));
        assert_eq!(found, [54, 7, 0]);
    }

    #[test]
    fn a_pause_of_the_served_side_is_no_outage_but_its_wait_is() {
        let outages = |spans: &[(u64, u64)]| ByPartition::from([("log-0", spans.to_vec())]);
        let cut_off = outages(&[(10, 100)]);
        let served = outages(&[(12, 20), (65, 80)]);
        let all = outages(&[(10, 20), (20, 40), (40, 60), (60, 80), (80, 100)]);
        assert_eq!(without_local_waits(all.clone(), &[]), all);
        assert_eq!(
            without_local_waits(all, &[cut_off, served]),
            outages(&[(10, 20), (60, 80)])
        );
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
