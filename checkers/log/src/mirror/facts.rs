//! Follows each record from its send through the primary to the backup.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::events::Phase;
use plimsoll_checkers_core::history::mirror::{
    BackupRead, BackupRecords, BackupWrite, GroupMoved, GroupProcessed, KeysChanged, MirrorFound,
    SourceRecreated, SourceTrimmed,
};
use plimsoll_checkers_core::history::{FaultEffect, History, HistoryError, Observation, Op};
use plimsoll_checkers_core::timeline::{FaultWindow, Timeline};

/// A place in a source partition: how often the topic had been recreated, and the offset.
pub(super) type Position = (usize, i64);

/// One record that a producer tried to send.
pub(super) struct Record<'h> {
    /// The source partition.
    pub key: &'h str,
    pub invocation: &'h Op,
    /// Its acknowledgment, unless that came after the backup was read.
    pub ack: Option<&'h Op>,
    generation: usize,
    acked_offset: Option<i64>,
    /// The offsets at which the primary served it. A producer's retry can store it twice.
    pub source_offsets: BTreeSet<i64>,
    /// Whether the final read of the primary returned it.
    pub is_in_primary: bool,
    /// Whether the group processed it on the primary.
    pub is_processed: bool,
    /// When it was first seen in the backup.
    pub arrival: Option<&'h Op>,
    /// How many times the final read of the backup returned it.
    pub copies: usize,
}

impl Record<'_> {
    /// Returns the position at which the primary first served it.
    pub fn served_at(&self) -> Option<Position> {
        Some((self.generation, *self.source_offsets.first()?))
    }

    /// Returns the position at which the primary first served it, or else the acknowledged
    /// position.
    pub fn position(&self) -> Option<Position> {
        let acked = self.acked_offset.map(|offset| (self.generation, offset));
        self.served_at().or(acked)
    }
}

pub(super) struct Facts<'h> {
    pub history: &'h History,
    pub timeline: &'h Timeline,
    pub found: Option<MirrorFound>,
    /// The records by value.
    pub records: BTreeMap<i64, Record<'h>>,
    /// The positions that the mirror has copied from each source partition.
    pub copied: BTreeMap<&'h str, BTreeSet<Position>>,
    /// The values of the records that have a copy with another record key.
    pub changed_keys: BTreeSet<i64>,
    /// The values in the final read of the primary, by partition and offset.
    primary: BTreeMap<&'h str, BTreeMap<i64, i64>>,
    /// The values in the final read of the backup, by partition and offset.
    pub backup: BTreeMap<String, BTreeMap<i64, i64>>,
    /// The event that ends the final read of the backup.
    pub read: Option<&'h Op>,
    /// The source partitions whose final read reached the barrier.
    pub read_sources: BTreeSet<&'h str>,
    pub writes: Vec<(&'h Op, BackupWrite)>,
    pub moved: Option<(&'h Op, GroupMoved)>,
    pub trims: Vec<(&'h Op, SourceTrimmed)>,
    recreations: Vec<(&'h Op, SourceRecreated)>,
}

/// Returns the observations of one type. A malformed one is an error, since it could look like a loss.
fn all<T: Observation>(history: &History) -> Result<Vec<(&Op, T)>, HistoryError> {
    let mut found = Vec::new();
    for (position, op) in history.ops().iter().enumerate() {
        if T::is(op) {
            let malformed = || {
                let reason = format!("malformed \"{}\" event", T::NAME);
                HistoryError::new(history.line_of(position), reason)
            };
            found.push((op, T::from_op(op).ok_or_else(malformed)?));
        }
    }
    Ok(found)
}

impl<'h> Facts<'h> {
    pub fn new(history: &'h History, timeline: &'h Timeline) -> Result<Self, HistoryError> {
        let changed_keys = all::<KeysChanged>(history)?.into_iter();
        let mut facts = Self {
            history,
            timeline,
            found: all::<MirrorFound>(history)?.pop().map(|(_, found)| found),
            records: BTreeMap::new(),
            copied: BTreeMap::new(),
            changed_keys: changed_keys
                .flat_map(|(_, changed)| changed.values)
                .collect(),
            primary: BTreeMap::new(),
            backup: BTreeMap::new(),
            read: all::<BackupRead>(history)?.first().map(|(op, _)| *op),
            read_sources: BTreeSet::new(),
            writes: all(history)?,
            moved: all(history)?.pop(),
            trims: all(history)?,
            recreations: all(history)?,
        };
        facts.add_sends();
        facts.add_final_polls();
        facts.add_processed(all(history)?);
        facts.add_copies(all(history)?);
        Ok(facts)
    }

    fn generation_at(&self, op: &Op) -> usize {
        let recreations = self.recreations.iter();
        recreations
            .filter(|(recreation, _)| recreation.index < op.index)
            .count()
    }

    fn add_sends(&mut self) {
        let history = self.history;
        let read_index = self.read.map_or(u64::MAX, |read| read.index);
        for operation in history
            .operations()
            .filter(|operation| operation.f() == "send")
        {
            let invocation = operation.invocation;
            let Some(send) = invocation.value.sends().first() else {
                continue;
            };
            let ack = operation.acknowledgment();
            let record = Record {
                key: &send.key,
                invocation,
                ack: ack.filter(|ack| ack.index < read_index),
                generation: self.generation_at(invocation),
                acked_offset: ack.and_then(|ack| ack.value.sends().first()?.offset),
                source_offsets: BTreeSet::new(),
                is_in_primary: false,
                is_processed: false,
                arrival: None,
                copies: 0,
            };
            self.records.insert(send.value, record);
        }
    }

    /// The workload polls only in its final read.
    fn add_final_polls(&mut self) {
        let history = self.history;
        let barriers = history.ok_operations("barrier");
        let barriers = barriers.filter_map(|barrier| barrier.completion?.value.sends().first());
        let barriers =
            BTreeMap::from_iter(barriers.map(|barrier| (barrier.key.as_str(), barrier.offset)));
        let polls = history.ok_operations("poll");
        let polls = polls.filter_map(|poll| poll.completion?.value.polled());
        for (key, polled) in polls.flat_map(|poll| poll.iter()) {
            let barrier = barriers.get(key.as_str()).copied().flatten();
            for &(offset, value) in polled {
                if barrier.is_some_and(|barrier| offset >= barrier) {
                    self.read_sources.insert(key.as_str());
                }
                let partition = self.primary.entry(key.as_str()).or_default();
                partition.insert(offset, value);
                if let Some(record) = self.records.get_mut(&value) {
                    record.is_in_primary = true;
                    record.source_offsets.insert(offset);
                }
            }
        }
    }

    fn add_processed(&mut self, batches: Vec<(&Op, GroupProcessed)>) {
        for (offset, value) in batches.into_iter().flat_map(|(_, batch)| batch.records) {
            if let Some(record) = self.records.get_mut(&value) {
                record.is_processed = true;
                record.source_offsets.insert(offset);
            }
        }
    }

    fn add_copies(&mut self, batches: Vec<(&'h Op, BackupRecords)>) {
        let unprocessed = self
            .found
            .as_ref()
            .map_or(&[][..], |found| &found.unprocessed);
        for (op, batch) in batches {
            let partition = self.backup.entry(batch.key).or_default();
            for (offset, value) in batch.records {
                if batch.is_final && unprocessed.contains(&value) {
                    partition.insert(offset, value);
                }
                let Some(record) = self.records.get_mut(&value) else {
                    continue;
                };
                record.arrival.get_or_insert(op);
                let copied = self.copied.entry(record.key).or_default();
                copied.extend(record.position());
                if batch.is_final && partition.insert(offset, value).is_none() {
                    record.copies += 1;
                }
            }
        }
    }

    /// Returns the record that the primary finally has at the offset of the `lost` one.
    pub fn replacement(&self, lost: &Record<'_>) -> Option<&Record<'h>> {
        let (_, offset) = lost.position()?;
        self.records.get(self.primary.get(lost.key)?.get(&offset)?)
    }

    /// Returns the number of acknowledged records that the final read of the backup lacks.
    pub fn count_absent(&self) -> u64 {
        let acked = self.records.values().filter(|record| record.ack.is_some());
        acked.filter(|record| record.copies == 0).count() as u64
    }

    /// Returns whether records were written before the mirror first started, and the backup has none.
    pub fn lacks_earlier_records(&self) -> bool {
        let earlier = self
            .found
            .as_ref()
            .map_or(&[][..], |found| &found.unprocessed);
        let mut copies = self.backup.values().flat_map(BTreeMap::values);
        !earlier.is_empty() && !copies.any(|copy| earlier.contains(copy))
    }

    /// Returns whether the harness deleted this position of the source partition `key`.
    pub fn was_deleted(&self, key: &str, (generation, offset): Position) -> bool {
        generation < self.recreations.len()
            || self.trims.iter().any(|(op, trim)| {
                trim.key == key && self.generation_at(op) == generation && offset < trim.offset
            })
    }

    /// Returns the first deletion of source records.
    pub fn first_deletion(&self) -> Option<&'h Op> {
        let trims = self.trims.iter().map(|(op, _)| *op);
        let recreations = self.recreations.iter().map(|(op, _)| *op);
        trims.chain(recreations).min_by_key(|op| op.index)
    }

    /// Returns whether every broker of the primary was down when the backup was read.
    pub fn is_primary_destroyed(&self) -> bool {
        let Some((found, read)) = self.found.as_ref().zip(self.read) else {
            return false;
        };
        found.primary.iter().all(|broker| {
            self.timeline.faults.iter().any(|fault| {
                fault.description.stops_node()
                    && fault.has_target(broker)
                    && fault.contains(read.time)
            })
        })
    }

    /// Returns whether `fault` has this `effect` on the mirror.
    pub fn hits_mirror(&self, fault: &FaultWindow, effect: FaultEffect) -> bool {
        let header = self.history.header();
        let mut instances = header.into_iter().flat_map(|header| &header.instances);
        fault.description.effect == effect && instances.any(|instance| fault.has_target(instance))
    }

    /// Returns whether the mirror's link was degraded when the backup was read.
    pub fn has_slow_link(&self) -> bool {
        self.read.is_some_and(|read| {
            let mut faults = self.timeline.faults.iter();
            faults.any(|fault| {
                self.hits_mirror(fault, FaultEffect::Impair) && fault.contains(read.time)
            })
        })
    }

    /// Returns whether the backup was read only after the mirror had had its time to catch up.
    pub fn was_read_after_heal(&self) -> bool {
        let times = self.history.phase_start(Phase::Heal).zip(self.read);
        times.is_some_and(|(heal, read)| heal.index < read.index)
    }
}
