//! Recovers the partition logs and detects missing ones.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::super::leader_epochs::CheckpointState;
use super::super::ledger::Ledger;
use super::super::segment_log::{ExpectedLog, Owner, Recovery, SegmentLog};
use super::super::{IoContext, StorageError, damage, quarantine};
use super::{load, parse_dir_name, parse_name, partition_dir};
use crate::core::ids::{TopicId, TopicPartition};
use crate::core::io::MetaKey;
use crate::core::metadata::LogEnd;
use crate::core::replica::{Damage, RecoveredLog};

/// File name of the partition logs' ledger.
pub(super) const LEDGER: &str = "replicas";

/// The state of partition log recovery.
pub(super) struct LogRecovery {
    data_dir: PathBuf,
    pub ledger: Ledger,
    is_same_boot: bool,
    /// Whether the ledger had any valid slots.
    has_ledger: bool,
    high_watermarks: BTreeMap<(TopicPartition, TopicId), i64>,
    pub open: BTreeMap<TopicPartition, SegmentLog>,
    pub recovered: BTreeMap<TopicPartition, RecoveredLog>,
    /// Number of non-empty logs without a ledger entry.
    unknown: usize,
}

impl LogRecovery {
    pub(crate) fn new(data_dir: &Path, notes: &mut Vec<String>) -> Result<Self, StorageError> {
        let ledger = Ledger::open_with_notes(data_dir, LEDGER, notes)?;
        let marks: Vec<(TopicPartition, TopicId, i64)> =
            load(data_dir, MetaKey::HighWatermarks, notes)?.unwrap_or_default();
        let mark = |(tp, id, hw)| ((tp, id), hw);
        Ok(Self {
            data_dir: data_dir.to_owned(),
            is_same_boot: ledger.is_current_boot(),
            has_ledger: !ledger.is_empty(),
            ledger,
            high_watermarks: marks.into_iter().map(mark).collect(),
            open: BTreeMap::new(),
            recovered: BTreeMap::new(),
            unknown: 0,
        })
    }

    pub(crate) fn open_all(
        &mut self,
        partitions: &Path,
        notes: &mut Vec<String>,
    ) -> Result<(), StorageError> {
        for entry in std::fs::read_dir(partitions).context("list", partitions)? {
            let entry = entry.context("list", partitions)?.path();
            let Some(tp) = parse_dir_name(&entry) else {
                notes.push(format!(
                    "ignoring {}: not a partition directory",
                    entry.display()
                ));
                continue;
            };
            self.open_one(tp, &entry, notes)?;
        }
        if self.unknown > 0 {
            notes.push(format!(
                "cannot verify that {} logs are complete: they are not listed in {}",
                self.unknown,
                self.data_dir.join(LEDGER).display()
            ));
        }
        Ok(())
    }

    /// Returns a log's expected state, from the ledger and the high watermark checkpoint.
    fn expected(&self, tp: &TopicPartition, topic_id: TopicId) -> ExpectedLog {
        let key = (tp.clone(), topic_id);
        let mark = self.high_watermarks.get(&key).copied().unwrap_or(0);
        let recorded = self.ledger.get(&tp.to_string());
        let recorded = recorded.filter(|recorded| recorded.topic_id == topic_id);
        let end = match recorded {
            // Ignore the checkpoint: a follower may have truncated below its old high watermark.
            Some(recorded) if self.is_same_boot => recorded.end,
            recorded => recorded.map_or(0, |recorded| recorded.synced).max(mark),
        };
        ExpectedLog {
            is_unlisted: recorded.is_none(),
            start: recorded.and_then(|recorded| recorded.start),
            end,
            synced: recorded.map_or(0, |recorded| recorded.synced),
            exact_end: match recorded {
                Some(recorded) if self.is_same_boot => Some(LogEnd {
                    epoch: recorded.epoch,
                    offset: recorded.end,
                }),
                _ => None,
            },
            epochs: recorded.map(|recorded| CheckpointState {
                digest: recorded.digest,
                until: if self.is_same_boot {
                    recorded.end
                } else {
                    recorded.synced
                },
            }),
        }
    }

    fn open_one(
        &mut self,
        tp: TopicPartition,
        dir: &Path,
        notes: &mut Vec<String>,
    ) -> Result<(), StorageError> {
        let recorded = self.ledger.get(&tp.to_string());
        let topic_id = match (SegmentLog::owner(dir)?, recorded) {
            (Owner::Topic(written), Some(recorded))
                if written != recorded.topic_id
                    && self.expected(&tp, recorded.topic_id).end > 0 =>
            {
                return self.quarantine_misplaced(dir, notes);
            }
            (Owner::Topic(written), _) => written,
            (Owner::OtherPartition, Some(_)) => return self.quarantine_misplaced(dir, notes),
            (Owner::Unknown, Some(recorded)) => {
                let dir_name = dir.display();
                notes.push(format!(
                    "{dir_name}: restoring the damaged `topic-id` file from the ledger"
                ));
                SegmentLog::write_topic_id(dir, recorded.topic_id)?;
                recorded.topic_id
            }
            (Owner::Unknown | Owner::OtherPartition, None) => {
                return self.quarantine_unknown(tp, dir, notes);
            }
        };
        let expected = self.expected(&tp, topic_id);
        let (log, recovery) = SegmentLog::open_expecting(dir, expected)?;
        self.unknown += usize::from(recorded.is_none() && log.end() > 0);
        self.insert(tp, log, recovery, notes)
    }

    /// Quarantines a directory that holds the wrong log. `open_missing` then reports the loss.
    fn quarantine_misplaced(
        &self,
        dir: &Path,
        notes: &mut Vec<String>,
    ) -> Result<(), StorageError> {
        let quarantined = quarantine::move_dir(&self.data_dir, dir)?;
        notes.push(format!(
            "{} held the log of another topic or partition and was moved to {}",
            dir.display(),
            quarantined.display()
        ));
        Ok(())
    }

    fn insert(
        &mut self,
        tp: TopicPartition,
        log: SegmentLog,
        mut recovery: Recovery,
        notes: &mut Vec<String>,
    ) -> Result<(), StorageError> {
        notes.append(&mut recovery.notes);
        let key = (tp.clone(), recovery.log.topic_id);
        recovery.log.high_watermark = self.high_watermarks.get(&key).copied().unwrap_or(0);
        self.ledger.record(&tp.to_string(), log.ledger_entry())?;
        self.recovered.insert(tp.clone(), recovery.log);
        self.open.insert(tp, log);
        Ok(())
    }

    /// Quarantines a log whose topic ID is unknown. An empty one is kept, because it results from
    /// an interrupted creation.
    fn quarantine_unknown(
        &mut self,
        tp: TopicPartition,
        dir: &Path,
        notes: &mut Vec<String>,
    ) -> Result<(), StorageError> {
        let (log, recovery) = SegmentLog::open(dir)?;
        if log.bytes() == 0 && recovery.notes.is_empty() && recovery.log.damage.is_none() {
            return self.insert(tp, log, recovery, notes);
        }
        drop(log);
        let quarantined = quarantine::move_dir(&self.data_dir, dir)?;
        let message = "the log was moved here because its topic ID is unknown";
        let damage = Damage::new(quarantined.display(), 0, message);
        let log = RecoveredLog {
            damage: Some(damage),
            ..RecoveredLog::default()
        };
        self.recovered.insert(tp, log);
        Ok(())
    }

    /// Recreates logs whose directory is missing, and marks them as damaged.
    ///
    /// The high watermark checkpoint can list deleted logs, so it is used only if the ledger is
    /// lost.
    pub(crate) fn open_missing(&mut self, notes: &mut Vec<String>) -> Result<(), StorageError> {
        let from_ledger = self.ledger.logs();
        let from_ledger =
            from_ledger.filter_map(|(name, recorded)| Some((parse_name(name)?, recorded.topic_id)));
        let from_checkpoint = if self.has_ledger {
            Vec::new()
        } else {
            self.high_watermarks.keys().cloned().collect()
        };
        let is_missing = |(tp, topic_id): (TopicPartition, TopicId)| {
            let recorded = self.ledger.get(&tp.to_string()).unwrap_or_default();
            let expected = self.expected(&tp, topic_id);
            let had_records = expected.end > recorded.start.map_or(0, |start| start.offset);
            let exists = self.recovered.contains_key(&tp);
            (!exists).then_some((tp, topic_id, expected, had_records))
        };
        let missing: Vec<_> = from_ledger
            .chain(from_checkpoint)
            .filter_map(is_missing)
            .collect();
        for (tp, topic_id, expected, had_records) in missing {
            if !had_records {
                self.ledger.remove(&tp.to_string())?;
                continue;
            }
            let dir = partition_dir(&self.data_dir, &tp);
            let log = SegmentLog::create(&dir, topic_id)?;
            let message = format!(
                "the directory is missing, with all records up to offset {}",
                expected.end
            );
            let start = expected.start.map_or(0, |start| start.offset);
            let damage = Damage {
                former_end: expected.exact_end,
                ..Damage::new(dir.display(), start, message)
            };
            damage::write(&dir, &tp.to_string(), &damage)?;
            let recovery = Recovery {
                log: RecoveredLog {
                    topic_id,
                    damage: Some(damage),
                    ..RecoveredLog::default()
                },
                notes: Vec::new(),
            };
            self.insert(tp, log, recovery, notes)?;
        }
        Ok(())
    }
}
