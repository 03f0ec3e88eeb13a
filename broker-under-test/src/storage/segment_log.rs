//! An on-disk partition log, stored as a sequence of segments.
//!
//! Each segment file is named by its base offset. Retention deletes whole segments from the front.
//! The new log start offset is saved first, so recovery can finish an interrupted deletion.

mod recovery;
mod tail;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::{Bytes, BytesMut};

pub use self::recovery::{ExpectedLog, Recovery};
use super::layout::{self, segment_files};
use super::leader_epochs::LeaderEpochs;
use super::ledger::LedgerEntry;
use super::log_start::{self, LogStart};
use super::segment::Segment;
use super::{IoContext, StorageError, fingerprints, quarantine, sync_dir, topic_id};
use crate::core::ids::TopicId;
use crate::core::io::CleaningPlan;
use crate::core::metadata::SegmentLimits;
use crate::core::metadata::retention::SegmentSummary;
use crate::core::replica::epochs::EpochCache;
use crate::core::replica::producers::ProducerStates;
use crate::record::batch::{self, BatchHeader};

/// Number of bytes that compaction reads per step.
const SLICE_BYTES: usize = 2 << 20;

/// An open log of one replica.
#[derive(Debug)]
pub struct SegmentLog {
    dir: PathBuf,
    /// Segments by base offset. There is always at least one.
    segments: BTreeMap<i64, Segment>,
    /// The log start offset and the compaction point.
    start: LogStart,
    end: i64,
    generation: u64,
    /// Whether a new segment's directory entry must be synced along with its records.
    needs_dir_sync: bool,
    /// The directory name, which salts the checksums of the log's metadata files.
    owner: String,
    topic_id: TopicId,
    /// Records before this offset are durable.
    synced: i64,
    /// Leader epoch of the last record. It can be higher after a truncation.
    epoch: i32,
    /// Whether the `log-start` file exists.
    is_start_written: bool,
    /// The most recently recorded base offset and fingerprint.
    recorded_fingerprint: Option<(i64, u32)>,
    epoch_checkpoint: LeaderEpochs,
}

/// The owner of a log directory, according to its files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The log belongs to the partition in the directory name and has this topic ID.
    Topic(TopicId),
    /// The `topic-id` file is missing or corrupt.
    Unknown,
    /// The files belong to a different partition.
    OtherPartition,
}

impl SegmentLog {
    /// Creates an empty log in `dir`, deleting any existing one.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn create(dir: &Path, id: TopicId) -> Result<Self, StorageError> {
        Self::remove(dir)?;
        fs::create_dir_all(dir).context("create", dir)?;
        Self::write_topic_id(dir, id)?;
        let (mut log, _) = Self::open(dir)?;
        // A new log may stay empty for a long time, so do not hold a descriptor for it.
        log.close_file();
        sync_parent(dir)?;
        Ok(log)
    }

    /// Determines the owner of the log in `dir`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn owner(dir: &Path) -> Result<Owner, StorageError> {
        let name = owner_of(dir);
        if let Some(id) = topic_id::read(dir, &name) {
            return Ok(Owner::Topic(id));
        }
        let (expected, invalid) = fingerprints::read(dir, &name)?;
        Ok(if expected.is_empty() && invalid > 0 {
            Owner::OtherPartition
        } else {
            Owner::Unknown
        })
    }

    /// Writes the `topic-id` file of the log in `dir`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn write_topic_id(dir: &Path, id: TopicId) -> Result<(), StorageError> {
        topic_id::write(dir, &owner_of(dir), id)
    }

    /// Deletes the log in `dir`, if it exists.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn remove(dir: &Path) -> Result<(), StorageError> {
        match fs::remove_dir_all(dir) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            result => {
                result.context("remove", dir)?;
                sync_parent(dir)
            }
        }
    }

    /// Quarantines the log in `dir`, if it exists. An empty log is deleted instead.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn quarantine(data_dir: &Path, dir: &Path) -> Result<(), StorageError> {
        if !dir.exists() {
            return Ok(());
        }
        let mut files = segment_files(dir)?.into_values();
        let has_records = |path: PathBuf| fs::metadata(path).is_ok_and(|file| file.len() > 0);
        if !files.any(has_records) {
            return Self::remove(dir);
        }
        quarantine::move_dir(data_dir, dir)?;
        sync_parent(dir)
    }

    /// Returns the total size of all segments in bytes.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.segments.values().map(|segment| segment.size).sum()
    }

    /// Returns the log start offset.
    #[must_use]
    pub fn start(&self) -> i64 {
        self.start.offset
    }

    /// Returns the log end offset.
    #[must_use]
    pub fn end(&self) -> i64 {
        self.end
    }

    /// Returns the number of truncations and resets since the log was opened.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Appends complete batches at offset `at`, rolling segments according to `limits`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if `at` is not the log end offset.
    pub fn append(
        &mut self,
        at: i64,
        bytes: &Bytes,
        limits: SegmentLimits,
    ) -> Result<(), StorageError> {
        if at != self.end {
            let message = format!(
                "the batches start at offset {at}, but the log ends at {}",
                self.end
            );
            return Err(std::io::Error::other(message)).context("append to", &self.dir);
        }
        self.active_mut().reopen()?;
        // The byte range for the next write to the active segment.
        let (mut from, mut to) = (0, 0);
        for (header, _) in batch::batches(bytes).flatten() {
            let (epoch, begins) = (header.leader_epoch, header.base_offset);
            self.epoch_checkpoint.assign(epoch, begins)?;
            if self.active().is_full_for(&header, limits) {
                self.active_mut().write_indexed(&bytes[from..to])?;
                self.record_fingerprint()?;
                from = to;
                self.roll()?;
            }
            self.active_mut().index_batch(&header);
            self.end = header.last_offset() + 1;
            self.epoch = header.leader_epoch;
            to += header.size;
        }
        self.active_mut().write_indexed(&bytes[from..to])?;
        self.record_fingerprint()
    }

    /// Records the fingerprint of the active segment if it has changed.
    fn record_fingerprint(&mut self) -> Result<(), StorageError> {
        let last = self.segments.last_key_value();
        let fingerprint = last.and_then(|(base, segment)| Some((*base, segment.fingerprint?)));
        if fingerprint != self.recorded_fingerprint
            && let Some((base, first)) = fingerprint
        {
            fingerprints::add(&self.dir, &self.owner, base, first)?;
            self.recorded_fingerprint = fingerprint;
        }
        Ok(())
    }

    /// Returns the state to record in the ledger.
    #[must_use]
    pub(crate) fn ledger_entry(&self) -> LedgerEntry {
        LedgerEntry {
            topic_id: self.topic_id,
            start: self.is_start_written.then_some(self.start),
            end: self.end,
            synced: self.synced,
            epoch: self.epoch,
            digest: self.epoch_checkpoint.digest(),
        }
    }

    /// Returns whether the active segment's file is open.
    #[cfg(test)]
    pub(super) fn is_file_open(&self) -> bool {
        self.active().is_open()
    }

    /// Closes the active segment's file until the next append.
    pub(super) fn close_file(&mut self) {
        self.active_mut().close();
    }

    /// Syncs all segments and the leader epoch checkpoint.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        self.segments.values_mut().try_for_each(Segment::sync)?;
        self.epoch_checkpoint.sync()?;
        if self.needs_dir_sync {
            sync_dir(&self.dir)?;
            self.needs_dir_sync = false;
        }
        self.synced = self.end;
        Ok(())
    }

    /// Truncates the log to offset `to`, which must be a batch boundary.
    ///
    /// Returns `false` if the remaining log is incomplete, because compaction had replaced some of
    /// its records with records that are now truncated.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn truncate(&mut self, to: i64) -> Result<bool, StorageError> {
        self.generation += 1;
        if to >= self.end {
            return Ok(!self.start.lacks_records);
        }
        if to < self.start.compacted {
            self.mark_incomplete()?;
        }
        self.epoch_checkpoint.truncate(to)?;
        let following = self.segments.split_off(&(to + 1));
        // Delete from the end, so that a crash cannot leave a gap.
        for segment in following.into_values().rev() {
            remove_file(&segment.path)?;
        }
        sync_dir(&self.dir)?;
        self.end = to;
        self.synced = self.synced.min(to);
        self.ensure_active_segment()?;
        let active = self.active_mut();
        active.reopen()?;
        active.truncate(to)?;
        self.record_fingerprint()?;
        Ok(!self.start.lacks_records)
    }

    /// Discards all records and restarts the log at offset `at`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn restart(&mut self, at: i64) -> Result<(), StorageError> {
        self.generation += 1;
        let begins = |is_resetting| LogStart {
            offset: at,
            compacted: at,
            lacks_records: false,
            is_resetting,
        };
        // Set the flag first, so that recovery discards the old segments after a crash.
        self.set_start(begins(true))?;
        self.epoch_checkpoint.truncate(i64::MIN)?;
        self.clear()?;
        (self.end, self.synced) = (at, at);
        self.ensure_active_segment()?;
        self.set_start(begins(false))
    }

    /// Records that the log is missing records. Only [`SegmentLog::restart`] clears this.
    fn mark_incomplete(&mut self) -> Result<(), StorageError> {
        self.set_start(LogStart {
            lacks_records: true,
            ..self.start
        })
    }

    fn set_start(&mut self, start: LogStart) -> Result<(), StorageError> {
        log_start::write(&self.dir, &self.owner, start)?;
        self.start = start;
        self.is_start_written = true;
        Ok(())
    }

    /// Advances the log start offset according to `plan` and deletes the segments before it.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn clean(&mut self, plan: &CleaningPlan) -> Result<(), StorageError> {
        let minimum = plan.start.max(self.start()).min(self.end);
        let offset = if plan.retention.is_limited() {
            let facts = self.facts();
            plan.retention
                .start(minimum, &facts, plan.committed, plan.now_ms)
        } else {
            minimum
        };
        if offset == self.start() {
            return Ok(());
        }
        self.set_start(LogStart {
            offset,
            ..self.start
        })?;
        if offset == self.end && self.active().size > 0 {
            self.roll()?;
        }
        while self
            .segments
            .keys()
            .nth(1)
            .is_some_and(|next| *next <= offset)
            && let Some((_, segment)) = self.segments.pop_first()
        {
            remove_file(&segment.path)?;
        }
        Ok(())
    }

    /// Returns the dirty offset range if it is large enough to be worth compacting.
    pub(super) fn dirty_range(&self, plan: &CleaningPlan) -> Option<(i64, i64)> {
        let lag_ms = i64::try_from(plan.compaction_lag_ms?).unwrap_or(i64::MAX);
        let latest_ms = plan.now_ms.saturating_sub(lag_ms);
        let (mut old, mut new, mut until) = (0, 0, self.start());
        let facts = self.facts();
        // Skip the active segment.
        for segment in facts.iter().take(facts.len() - 1) {
            if segment.end > plan.committed || segment.latest_ms > latest_ms {
                break;
            }
            let is_new = segment.end > self.start.compacted;
            *if is_new { &mut new } else { &mut old } += segment.bytes;
            until = segment.end;
        }
        // Require half of the bytes to be dirty, like Kafka's default `min.cleanable.dirty.ratio`.
        (new > 0 && new >= old).then_some((self.start.compacted.max(self.start()), until))
    }

    /// Syncs the segment at offset `base`.
    pub(super) fn sync_segment(&mut self, base: i64) -> Result<(), StorageError> {
        self.segments.get_mut(&base).map_or(Ok(()), Segment::sync)
    }

    /// Saves the compaction point before any record is removed. All records before `until` must
    /// already be durable.
    pub(super) fn set_compaction_point(&mut self, until: i64) -> Result<(), StorageError> {
        self.set_start(LogStart {
            compacted: until,
            ..self.start
        })
    }

    /// Returns the base offsets of the segments that start before `until`.
    pub(super) fn segments_before(&self, until: i64) -> Vec<i64> {
        self.segments
            .range(..until)
            .map(|(base, _)| *base)
            .collect()
    }

    /// Reads complete batches from byte `position` of the segment at offset `base`. The result is
    /// empty at the end of the segment, or if the segment does not exist.
    pub(super) fn slice(&self, base: i64, position: u64) -> Result<Bytes, StorageError> {
        let mut bytes = BytesMut::new();
        if let Some(segment) = self.segments.get(&base) {
            segment.read_into(position, i64::MAX, (SLICE_BYTES, true), &mut bytes)?;
        }
        Ok(bytes.freeze())
    }

    /// Returns whether the segment at offset `base` may have a timestamp of at least `from_ms`.
    pub(super) fn may_hold(&self, base: i64, from_ms: i64) -> bool {
        let segment = self.segments.get(&base);
        segment.is_some_and(|segment| segment.latest_ms() >= from_ms)
    }

    /// Returns the temporary path for compacting the segment at offset `base`.
    pub(super) fn compaction_path(&self, base: i64) -> PathBuf {
        layout::compaction_path(&self.dir, base)
    }

    /// Replaces the segment at offset `base` with its compacted version, if that is smaller.
    pub(super) fn replace(
        &mut self,
        base: i64,
        mut compacted: Segment,
    ) -> Result<(), StorageError> {
        let old = self.segments.get_mut(&base);
        let Some(old) = old.filter(|old| compacted.size < old.size) else {
            return remove_file(&compacted.path);
        };
        compacted.sync()?;
        compacted.close();
        if compacted.fingerprint != old.fingerprint
            && let Some(first) = compacted.fingerprint
        {
            fingerprints::add(&self.dir, &self.owner, base, first)?;
        }
        fs::rename(&compacted.path, &old.path).context("replace", &old.path)?;
        compacted.path = std::mem::take(&mut old.path);
        *old = compacted;
        sync_dir(&self.dir)
    }

    fn facts(&self) -> Vec<SegmentSummary> {
        let ends = self.segments.keys().skip(1).copied().chain([self.end]);
        let facts = |(end, segment): (i64, &Segment)| SegmentSummary {
            end,
            bytes: segment.size,
            latest_ms: segment.latest_ms(),
        };
        ends.zip(self.segments.values()).map(facts).collect()
    }

    /// Reads complete batches, from the one that contains `from` up to `end` (exclusive).
    ///
    /// The result is limited to `max_bytes`. If `min_one_batch` is set, the first batch is returned
    /// even if it is larger (KIP-74).
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn read(
        &self,
        from: i64,
        end: i64,
        max_bytes: u32,
        min_one_batch: bool,
    ) -> Result<Bytes, StorageError> {
        let mut found = BytesMut::new();
        let Some((first, _)) = self.segments.range(..=from).next_back() else {
            return Ok(found.freeze());
        };
        let limit = (max_bytes as usize, min_one_batch);
        for segment in self.segments.range(first..).map(|(_, segment)| segment) {
            let Some(position) = segment.position_of(from)? else {
                continue;
            };
            if segment.read_into(position, end, limit, &mut found)? {
                break;
            }
        }
        Ok(found.freeze())
    }

    /// Rebuilds the idempotent producer state from all batch headers (KIP-98).
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn producers(&self) -> Result<ProducerStates, StorageError> {
        let mut found = DerivedState::default();
        for segment in self.segments.values() {
            segment.headers(|header| found.add_batch(header))?;
        }
        Ok(found.producers)
    }

    /// Starts a new segment at the log end offset.
    fn roll(&mut self) -> Result<(), StorageError> {
        if let Some(full) = self.segments.last_entry() {
            full.into_mut().close();
        }
        let path = self.dir.join(format!("{:020}.log", self.end));
        let segment = Segment::create(path)?;
        self.needs_dir_sync = true;
        self.segments.insert(self.end, segment);
        Ok(())
    }

    fn ensure_active_segment(&mut self) -> Result<(), StorageError> {
        if self.segments.is_empty() {
            self.roll()?;
        }
        Ok(())
    }

    /// Deletes all segments, newest first.
    fn clear(&mut self) -> Result<(), StorageError> {
        while let Some((_, segment)) = self.segments.pop_last() {
            remove_file(&segment.path)?;
        }
        sync_dir(&self.dir)
    }

    fn active(&self) -> &Segment {
        self.segments
            .last_key_value()
            .map(|(_, segment)| segment)
            .expect("an open log has at least one segment")
    }

    fn active_mut(&mut self) -> &mut Segment {
        self.segments
            .last_entry()
            .map(std::collections::btree_map::OccupiedEntry::into_mut)
            .expect("an open log has at least one segment")
    }
}

/// Returns the directory name, which salts the checksums of the log's metadata files.
fn owner_of(dir: &Path) -> String {
    let name = dir.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

fn remove_file(path: &Path) -> Result<(), StorageError> {
    fs::remove_file(path).context("remove", path)
}

fn sync_parent(dir: &Path) -> Result<(), StorageError> {
    dir.parent().map_or(Ok(()), sync_dir)
}

/// State that is rebuilt from a log's batch headers.
#[derive(Default)]
struct DerivedState {
    epochs: EpochCache,
    producers: ProducerStates,
}

impl DerivedState {
    fn add_batch(&mut self, header: &BatchHeader) {
        self.epochs.assign(header.leader_epoch, header.base_offset);
        self.producers.record(header);
    }
}

#[cfg(test)]
mod tests;
