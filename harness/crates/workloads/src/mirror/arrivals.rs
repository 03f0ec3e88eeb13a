//! Numbers the run's records, and tracks which of them have arrived in the backup.
//!
//! On clusters that several runs share, the mirror also copies the topics of earlier runs. Each topic
//! therefore has its own range of numbers: first one probe per partition, then the record of a
//! failover, and then the producers' records. The records that the group never processes come last.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const RANGES: i64 = 899_981;
const RANGE_SIZE: i64 = 100_000_000;
/// More than the partitions that a topic may have.
const PROBES_MAX: i64 = 10_000;
/// The number of records that the group never processes. It is small enough that MirrorMaker syncs
/// only the offset of the first one, and therefore translates that offset exactly.
const UNPROCESSED: i64 = 5;

pub(super) struct Arrivals {
    base: i64,
    arrived: BTreeSet<i64>,
    /// The partition and the time of each acknowledged record that has not arrived.
    awaited: BTreeMap<i64, (i32, u64)>,
    /// By source partition, when the newest record in the backup was acknowledged.
    copied_ns: BTreeMap<i32, u64>,
    /// When a record last arrived for the first time.
    pub latest_ns: u64,
    /// The longest time between the arrivals of two new records, not counting pauses that a fault
    /// explains.
    pub pause_ns_max: u64,
}

impl Arrivals {
    pub fn new(topic: &str) -> Self {
        let hash = |hash: i64, byte: u8| (31 * hash + i64::from(byte)) % RANGES;
        Self {
            base: (1 + topic.bytes().fold(0, hash)) * RANGE_SIZE,
            arrived: BTreeSet::new(),
            awaited: BTreeMap::new(),
            copied_ns: BTreeMap::new(),
            latest_ns: 0,
            pause_ns_max: 0,
        }
    }

    pub fn probe_value(&self, partition: i32) -> i64 {
        self.base + i64::from(partition)
    }

    pub fn failover_value(&self) -> i64 {
        self.base + PROBES_MAX
    }

    /// Returns the value of the producers' first record.
    pub fn first_value(&self) -> i64 {
        self.failover_value() + 1
    }

    /// Returns the values of the records that the group never processes.
    pub fn unprocessed_values(&self) -> Range<i64> {
        let end = self.base + RANGE_SIZE;
        end - UNPROCESSED..end
    }

    pub fn has_unprocessed(&self) -> bool {
        self.unprocessed_values()
            .any(|value| self.arrived.contains(&value))
    }

    pub fn is_of_this_run(&self, value: i64) -> bool {
        (self.base..self.base + RANGE_SIZE).contains(&value)
    }

    pub fn has_probe(&self, partition: i32) -> bool {
        self.arrived.contains(&self.probe_value(partition))
    }

    pub fn acknowledged(&mut self, partition: i32, value: i64, now_ns: u64) {
        self.awaited.insert(value, (partition, now_ns));
        // The copy can be faster than the acknowledgment.
        if self.arrived.contains(&value) {
            self.stop_awaiting(value);
        }
    }

    /// Records that the backup has `value`, and returns whether that is news.
    pub fn arrive(&mut self, value: i64, now_ns: u64, has_fault: bool) -> bool {
        let is_new = self.arrived.insert(value);
        if is_new {
            if self.arrived.len() > 1 && !has_fault {
                self.pause_ns_max = self.pause_ns_max.max(now_ns - self.latest_ns);
            }
            self.latest_ns = now_ns;
            self.stop_awaiting(value);
        }
        is_new
    }

    fn stop_awaiting(&mut self, value: i64) {
        if let Some((partition, acked_ns)) = self.awaited.remove(&value) {
            let copied_ns = self.copied_ns.entry(partition).or_default();
            *copied_ns = acked_ns.max(*copied_ns);
        }
    }

    /// Returns whether a record of `partition` has arrived that was acknowledged after `since_ns`.
    pub fn has_copied_since(&self, partition: i32, since_ns: u64) -> bool {
        self.copied_ns
            .get(&partition)
            .is_some_and(|acked_ns| *acked_ns > since_ns)
    }

    /// Returns whether every acknowledged record has arrived.
    pub fn is_complete(&self) -> bool {
        self.awaited.is_empty()
    }

    /// Returns whether the last acknowledged record of every partition has arrived in the backup.
    pub fn has_ends(&self) -> bool {
        let mut awaited = self.awaited.values();
        awaited.all(|(partition, acked_ns)| {
            self.copied_ns
                .get(partition)
                .is_some_and(|time_ns| time_ns >= acked_ns)
        })
    }
}
