//! Recovery of a partition log.
//!
//! A *torn tail* is invalid data after the last offset that the log is expected to have. It is a
//! normal result of a crash and is truncated. Any other invalid data is *damage*: the log is
//! truncated there, the rest is quarantined, and a marker file flags the log until it is repaired.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::super::atomic_file;
use super::super::fingerprints::{self, Fingerprints, fingerprint_of};
use super::super::leader_epochs::{CheckpointState, ExpectedEpochs, LeaderEpochs};
use super::super::log_start::{self, LogStart};
use super::super::segment::Segment;
use super::super::{IoContext, StorageError, damage, layout, quarantine, topic_id};
use super::tail::{has_valid_batch_after, is_torn_batch};
use super::{DerivedState, SegmentLog, owner_of, remove_file};
use crate::core::metadata::LogEnd;
use crate::core::replica::{Damage, RecoveredLog};
use crate::record::batch::BatchHeader;

/// The state that recovery expects a partition log to have.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExpectedLog {
    /// The ledger's copy of the `log-start` file.
    pub(in crate::storage) start: Option<LogStart>,
    /// The log must reach at least this offset.
    pub end: i64,
    /// Records before this offset were synced.
    pub synced: i64,
    /// The exact previous end of the log, if it is known.
    pub exact_end: Option<LogEnd>,
    /// The recorded state of the leader epoch checkpoint.
    pub(in crate::storage) epochs: Option<CheckpointState>,
    /// Whether the ledger has no entry, so that recovery must rely on the log's own files.
    pub is_unlisted: bool,
}

/// The result of recovering a log.
#[derive(Debug)]
pub struct Recovery {
    /// The recovered state, including any damage.
    pub log: RecoveredLog,
    /// Messages that describe repairs.
    pub notes: Vec<String>,
}

struct RecoveryState {
    expected: ExpectedLog,
    fingerprints: Fingerprints,
    epochs: ExpectedEpochs,
    found: DerivedState,
    /// Invalid data at the end of a segment. It is a torn tail unless more records are expected.
    invalid_tail: Option<Damage>,
    /// The first damage found.
    damage: Option<Damage>,
    notes: Vec<String>,
}

impl RecoveryState {
    /// Records that data is missing from `offset`. A parse error at that offset is more specific,
    /// so it takes precedence.
    fn record_damage(&mut self, file: &Path, offset: i64, message: String) {
        let invalid_tail = self.invalid_tail.take().filter(|at| at.offset == offset);
        let damage = invalid_tail.unwrap_or_else(|| Damage::new(file.display(), offset, message));
        self.damage.get_or_insert(damage);
    }
}

impl SegmentLog {
    /// Like [`SegmentLog::open_expecting`], without an expected state.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn open(dir: &Path) -> Result<(Self, Recovery), StorageError> {
        Self::open_expecting(dir, ExpectedLog::default())
    }

    /// Opens or creates the log in `dir`, verifies every batch and truncates at the first invalid
    /// one.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn open_expecting(
        dir: &Path,
        expected: ExpectedLog,
    ) -> Result<(Self, Recovery), StorageError> {
        fs::create_dir_all(dir).context("create", dir)?;
        layout::remove_unfinished(dir)?;
        let owner = owner_of(dir);
        let mut files = layout::segment_files(dir)?;
        let (fingerprints, corrupt_fingerprints) = fingerprints::read(dir, &owner)?;
        let (epoch_checkpoint, epochs) = LeaderEpochs::open(dir, expected.epochs)?;
        let mut state = RecoveryState {
            expected,
            fingerprints,
            epochs,
            found: DerivedState::default(),
            invalid_tail: None,
            damage: None,
            notes: Vec::new(),
        };
        if corrupt_fingerprints > 0 {
            let message = format!("{}: the `segments` file is damaged", dir.display());
            state.notes.push(message + " and will be rebuilt");
        }
        let mut log = Self {
            dir: dir.to_owned(),
            segments: BTreeMap::new(),
            start: LogStart::default(),
            end: 0,
            generation: 0,
            needs_dir_sync: false,
            topic_id: topic_id::read(dir, &owner).unwrap_or(0),
            owner,
            synced: 0,
            epoch: 0,
            is_start_written: false,
            recorded_fingerprint: None,
            epoch_checkpoint,
        };
        log.find_start(&mut files, &mut state)?;
        for (base, path) in files {
            log.recover_segment(base, path, &mut state)?;
        }
        log.check_end_offset(&mut state)?;
        log.ensure_active_segment()?;
        if log.end < log.start.compacted {
            log.mark_incomplete()?;
        }
        log.save_fingerprints(&state.fingerprints, corrupt_fingerprints > 0)?;
        log.epoch_checkpoint.reconcile(&state.found.epochs)?;
        log.synced = log.end.min(expected.synced);
        log.epoch = state.found.epochs.latest().unwrap_or(0);
        let found = state.damage.map(|damage| Damage {
            former_end: expected.exact_end,
            ..damage
        });
        let damage = damage::reconcile(dir, &log.owner, found)?;
        let recovery = Recovery {
            log: RecoveredLog {
                topic_id: log.topic_id,
                start: log.start.offset,
                end: log.end,
                lacks_records: log.start.lacks_records,
                epochs: state.found.epochs.entries().to_vec(),
                producers: state.found.producers,
                high_watermark: 0,
                damage,
            },
            notes: state.notes,
        };
        Ok((log, recovery))
    }

    /// Recovers the log start offset and finishes any interrupted segment deletion.
    fn find_start(
        &mut self,
        files: &mut BTreeMap<i64, PathBuf>,
        state: &mut RecoveryState,
    ) -> Result<(), StorageError> {
        let path = self.dir.join(log_start::FILE);
        let written = log_start::read(&self.dir, &self.owner)?;
        let is_corrupt = matches!(written, atomic_file::FileState::Corrupt);
        if is_corrupt {
            quarantine::move_file(&path)?;
        }
        match (written, state.expected.start) {
            (atomic_file::FileState::Valid(start), _) => {
                (self.start, self.is_start_written) = (start, true)
            }
            (_, Some(expected)) => {
                let message = format!("restoring {} from the ledger", path.display());
                state.notes.push(message);
                self.set_start(expected)?;
            }
            (atomic_file::FileState::Corrupt, None) => {
                let message = "the log start offset is unreadable".to_owned();
                state.record_damage(&path, 0, message);
                self.mark_incomplete()?;
            }
            (atomic_file::FileState::Missing, None) => {}
        }
        let start = self.start;
        while (start.is_resetting
            || files
                .keys()
                .nth(1)
                .is_some_and(|next| *next <= start.offset))
            && let Some((_, path)) = files.pop_first()
        {
            remove_file(&path)?;
        }
        if start.is_resetting {
            self.set_start(LogStart {
                is_resetting: false,
                ..start
            })?;
        }
        // On a follower, the first segment can begin before the log start offset.
        let first = files.first_key_value().map(|(base, _)| *base);
        self.end = first.map_or(start.offset, |base| start.offset.min(base));
        match first {
            Some(base) if base > self.end => self.skip_missing_segments(base, state),
            _ => Ok(()),
        }
    }

    /// Handles missing leading segments. The log is marked incomplete, so a follower refetches it,
    /// and the remainder is served only if no replica has more.
    fn skip_missing_segments(
        &mut self,
        base: i64,
        state: &mut RecoveryState,
    ) -> Result<(), StorageError> {
        let message = format!("the first segment is missing; the next starts at offset {base}");
        state.record_damage(&self.dir.clone(), self.end, message);
        self.end = base;
        self.set_start(LogStart {
            offset: base,
            lacks_records: true,
            ..self.start
        })
    }

    fn recover_segment(
        &mut self,
        base: i64,
        path: PathBuf,
        state: &mut RecoveryState,
    ) -> Result<(), StorageError> {
        if base != self.end {
            let message = format!(
                "the previous segment is missing or ends at offset {}",
                self.end
            );
            state.record_damage(&path, self.end, message);
            quarantine::move_file(&path)?;
            return Ok(());
        }
        let (mut segment, length) = Segment::from_file(path)?;
        while segment.size < length {
            let next = segment.validate_next_batch(self.end)?;
            let next = next.and_then(|header| state.epochs.check(header));
            let is_foreign = |header: &BatchHeader| {
                let fingerprints = state.fingerprints.get(&base);
                segment.size == 0
                    && fingerprints
                        .is_some_and(|fingerprints| !fingerprints.contains(&fingerprint_of(header)))
            };
            match next {
                Ok(header) if is_foreign(&header) => {
                    let message = "the segment belongs to a different log".to_owned();
                    state.record_damage(&segment.path, base, message);
                    quarantine::move_file(&segment.path)?;
                    return Ok(());
                }
                Ok(header) => {
                    state.found.add_batch(&header);
                    segment.index_batch(&header);
                    self.end = header.last_offset() + 1;
                }
                Err(reason) => {
                    self.truncate_invalid_tail(&segment, length, &reason, state)?;
                    break;
                }
            }
        }
        segment.close();
        self.segments.insert(base, segment);
        Ok(())
    }

    /// Truncates invalid data from a segment. Anything other than a torn tail is quarantined first.
    fn truncate_invalid_tail(
        &self,
        segment: &Segment,
        length: u64,
        reason: &str,
        state: &mut RecoveryState,
    ) -> Result<(), StorageError> {
        let (path, size, end) = (&segment.path, segment.size, self.end);
        let message = format!("invalid data at byte {size} of {length}: {reason}");
        state.invalid_tail = Some(Damage::new(path.display(), end, message));
        let rest = segment.read_unindexed()?;
        let has_more = has_valid_batch_after(&rest, end);
        if has_more {
            state.record_damage(path, end, String::new());
        }
        let kept = if has_more || end < state.expected.end || !is_torn_batch(&rest, end) {
            let quarantined = quarantine::copy_tail(path, size)?;
            format!("; tail saved as {}", quarantined.display())
        } else {
            String::new()
        };
        let display = path.display();
        state.notes.push(format!(
            "truncated {display} at byte {size} of {length}, offset {end}: {reason}{kept}"
        ));
        segment.truncate_unindexed()
    }

    /// Detects a log that is valid but shorter than expected.
    fn check_end_offset(&mut self, state: &mut RecoveryState) -> Result<(), StorageError> {
        let last_base = state.fingerprints.keys().next_back().copied();
        // Fingerprints can be stale after a reset, so use them only if there is no ledger entry.
        if state.expected.is_unlisted
            && let Some(base) = last_base.filter(|base| *base >= self.end)
            && !self.segments.contains_key(&base)
        {
            let message = format!("the segment at offset {base} is missing");
            state.record_damage(&self.dir.clone(), self.end, message);
        }
        if self.end < state.expected.end {
            let last = self.segments.last_key_value();
            let file = last.map_or_else(|| self.dir.clone(), |(_, segment)| segment.path.clone());
            let message = format!("the log previously ended at offset {}", state.expected.end);
            state.record_damage(&file, self.end, message);
        }
        if self.end < self.start.offset {
            self.clear()?;
            self.end = self.start.offset;
            state.found = DerivedState::default();
        }
        Ok(())
    }

    /// Rewrites the fingerprint file unless it matches the recovered segments exactly.
    fn save_fingerprints(
        &mut self,
        fingerprints: &Fingerprints,
        is_damaged: bool,
    ) -> Result<(), StorageError> {
        let firsts = self.segments.iter();
        let firsts = firsts.filter_map(|(base, segment)| Some((*base, segment.fingerprint?)));
        let firsts: Vec<(i64, u32)> = firsts.collect();
        self.recorded_fingerprint = firsts.last().copied();
        let expected = fingerprints
            .iter()
            .flat_map(|(base, entry)| entry.iter().map(|first| (*base, *first)));
        if !is_damaged && expected.eq(firsts.iter().copied()) {
            Ok(())
        } else {
            fingerprints::replace(&self.dir, &self.owner, firsts.into_iter())
        }
    }
}
