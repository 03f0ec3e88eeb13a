//! An on-disk Raft log: one file of framed entries, with a sparse index in memory.

mod recovery;
mod sparse_index;

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

pub use self::recovery::ExpectedRaftLog;
use self::sparse_index::{Position, SparseIndex};
use super::ledger::LedgerEntry;
use super::{IoContext, StorageError};
use crate::core::messages::peer::Entry;
use crate::core::raft::log::{FRAME_HEADER_BYTES, decode_frame, frame_bytes};

/// An open Raft log.
#[derive(Debug)]
pub struct QuorumLog {
    path: PathBuf,
    file: File,
    sparse_index: SparseIndex,
    /// Number of durable entries.
    synced: u64,
}

impl QuorumLog {
    /// Returns the state to record in the ledger.
    #[must_use]
    pub(crate) fn ledger_entry(&self) -> LedgerEntry {
        self.ledger_entry_at(self.sparse_index.end())
    }

    /// Returns the state to record in the ledger before truncating from index `from`.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn ledger_entry_before(&self, from: u64) -> Result<LedgerEntry, StorageError> {
        Ok(self.ledger_entry_at(self.position_of(from)?))
    }

    fn ledger_entry_at(&self, position: Position) -> LedgerEntry {
        let to_i64 = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
        LedgerEntry {
            end: to_i64(position.entries_before),
            synced: to_i64(position.entries_before.min(self.synced)),
            digest: position.digest,
            ..LedgerEntry::default()
        }
    }

    /// Returns the position of entry `index`, or the end of the log if there is no such entry.
    fn position_of(&self, index: u64) -> Result<Position, StorageError> {
        let position = self.sparse_index.find(index, |at| {
            let mut header = [0; 8];
            self.file.read_exact_at(&mut header, at)?;
            Ok(header)
        });
        position.context("read", &self.path)
    }

    /// Reads up to `max_bytes` of entries from index `from`. The first entry is returned even if it
    /// is larger.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the first entry is corrupt.
    pub fn read(&self, from: u64, max_bytes: usize) -> Result<Vec<Entry>, StorageError> {
        let (start, end) = (self.position_of(from)?.start, self.sparse_index.end().start);
        let rest = usize::try_from(end - start).unwrap_or(usize::MAX);
        let mut bytes = vec![0; rest.min(max_bytes.max(FRAME_HEADER_BYTES))];
        let read = |bytes: &mut [u8]| self.file.read_exact_at(bytes, start);
        read(&mut bytes).context("read", &self.path)?;
        let first = frame_bytes(&bytes).unwrap_or(0);
        if first > bytes.len() {
            bytes.resize(first.min(rest), 0);
            read(&mut bytes).context("read", &self.path)?;
        }
        let (mut entries, mut at) = (Vec::new(), 0);
        while let Some((_, entry, used)) = decode_frame(&bytes[at..]) {
            entries.push(entry);
            at += used;
        }
        if entries.is_empty() && rest > 0 {
            let message = format!("entry {from} has changed since it was written");
            return Err(std::io::Error::other(message)).context("read", &self.path);
        }
        Ok(entries)
    }

    /// Appends encoded entries, which must start at the next index.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        let at = self.sparse_index.end().start;
        self.file
            .write_all_at(bytes, at)
            .context("append to", &self.path)?;
        let mut rest = bytes;
        while let Some((frame, following)) =
            frame_bytes(rest).and_then(|length| rest.split_at_checked(length))
        {
            self.sparse_index.push(frame);
            rest = following;
        }
        Ok(())
    }

    /// Syncs all appended entries.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        self.file.sync_data().context("sync", &self.path)?;
        self.synced = self.sparse_index.end().entries_before;
        Ok(())
    }

    /// Removes entry `from` and all later entries.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) fn truncate_from(&mut self, from: u64) -> Result<(), StorageError> {
        let position = self.position_of(from)?;
        if position.entries_before < self.sparse_index.end().entries_before {
            self.sparse_index.truncate(position);
            let end = position.start;
            self.file.set_len(end).context("truncate", &self.path)?;
            self.sync()?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bytes::{Bytes, BytesMut};

    use super::*;
    use crate::core::messages::peer::Entry;
    use crate::core::raft::log::encode_frame;

    fn frames(from: u64, terms: &[u64]) -> Bytes {
        let mut bytes = BytesMut::new();
        for (index, term) in (from..).zip(terms) {
            let data = Bytes::from(vec![7; 20]);
            encode_frame(index, &Entry { term: *term, data }, &mut bytes);
        }
        bytes.freeze()
    }

    #[test]
    fn recovers_after_truncation_and_a_torn_tail() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        log.append(&frames(1, &[1, 1, 2])).unwrap();
        log.truncate_from(3).unwrap();
        log.append(&frames(3, &[3])).unwrap();
        log.append(&frames(4, &[3])[..30]).unwrap();
        let (expected, mut notes) = (ExpectedRaftLog::default(), Vec::new());
        let result = QuorumLog::open_expecting(dir.path(), &expected, &mut notes);
        let (log, expected) = result.unwrap();
        assert!(notes[0].contains("a torn tail"), "{notes:?}");
        let entries = log.read(1, usize::MAX).unwrap();
        let terms: Vec<u64> = entries.iter().map(|entry| entry.term).collect();
        assert_eq!(terms, vec![1, 1, 3]);
        assert_eq!((expected.last_index(), expected.last_term()), (3, 3));
    }

    #[test]
    fn finds_entries_and_digests_throughout_a_large_log() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        let mut states = vec![log.ledger_entry()];
        for index in 1..=9_000 {
            log.append(&frames(index, &[index])).unwrap();
            states.push(log.ledger_entry());
        }
        let terms = |log: &QuorumLog, from, max_bytes| -> Vec<u64> {
            let entries = log.read(from, max_bytes).unwrap();
            entries.iter().map(|entry| entry.term).collect()
        };
        for from in [1, 2, 1_490, 1_491, 5_000, 9_000] {
            assert_eq!(terms(&log, from, 1), [from]);
            let before = usize::try_from(from).unwrap() - 1;
            assert_eq!(log.ledger_entry_before(from).unwrap(), states[before]);
        }
        assert_eq!(terms(&log, 8_999, 1 << 20), [8_999, 9_000]);
        assert!(terms(&log, 9_001, 1 << 20).is_empty());
        log.truncate_from(6_001).unwrap();
        log.append(&frames(6_001, &[7])).unwrap();
        assert_eq!(terms(&log, 6_000, 1 << 20), [6_000, 7]);
        let (again, _) = QuorumLog::open(dir.path()).unwrap();
        assert_eq!(again.ledger_entry().digest, log.ledger_entry().digest);
        assert_eq!(terms(&again, 6_000, 1 << 20), [6_000, 7]);
    }

    #[test]
    fn read_rejects_corrupt_entry() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        log.append(&frames(1, &[1, 1, 2])).unwrap();
        let size = u64::try_from(frames(1, &[1]).len()).unwrap();
        log.file.write_all_at(&[9], 2 * size - 1).unwrap();
        assert_eq!(log.read(1, usize::MAX).unwrap().len(), 1);
        let reason = log.read(2, usize::MAX).unwrap_err().to_string();
        assert!(reason.contains("entry 2 has changed"), "{reason}");
    }

    /// Big-endian integers in a payload resemble frame headers, which must not slow down recovery.
    #[test]
    fn recognizes_torn_tail_that_resembles_frame_headers() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        log.append(&frames(1, &[1, 1])).unwrap();
        let numbers = (1_000_000_u64..2_000_000).flat_map(u64::to_be_bytes);
        let (term, data) = (1, numbers.collect());
        let mut frame = BytesMut::new();
        encode_frame(3, &Entry { term, data }, &mut frame);
        log.append(&frame[..frame.len() - 1]).unwrap();
        let (expected, mut notes) = (ExpectedRaftLog::default(), Vec::new());
        let result = QuorumLog::open_expecting(dir.path(), &expected, &mut notes);
        assert_eq!(result.unwrap().1.last_index(), 2);
        assert!(notes[0].contains("a torn tail"), "{notes:?}");
    }

    #[test]
    fn damage_in_the_middle_is_an_error_and_not_a_torn_tail() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        log.append(&frames(1, &[1, 1, 2])).unwrap();
        let path = dir.path().join("quorum.log");
        let mut bytes = std::fs::read(&path).unwrap();
        bytes[60] ^= 1;
        std::fs::write(&path, bytes).unwrap();
        let error = QuorumLog::open(dir.path()).unwrap_err();
        assert!(error.to_string().contains("entry 2"), "{error}");
    }

    /// Applies `damage` to a log with terms 1, 1 and 2, and returns the recovery error, if any.
    fn recovery_error(damage: impl FnOnce(&Path), is_same_boot: bool) -> Option<String> {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, _) = QuorumLog::open(dir.path()).unwrap();
        log.append(&frames(1, &[1, 1])).unwrap();
        log.sync().unwrap();
        log.append(&frames(3, &[2])).unwrap();
        damage(&dir.path().join("quorum.log"));
        let mut expected = ExpectedRaftLog {
            name: "it".to_owned(),
            recorded: Some(log.ledger_entry()),
            is_same_boot,
            is_accepted: false,
        };
        let result = QuorumLog::open_expecting(dir.path(), &expected, &mut Vec::new());
        let reason = result.err().map(|error| error.to_string());
        if reason.is_some() {
            expected.is_accepted = true;
            QuorumLog::open_expecting(dir.path(), &expected, &mut Vec::new()).unwrap();
            QuorumLog::open(dir.path()).unwrap();
        }
        reason
    }

    #[test]
    fn rejects_truncated_or_replaced_log_unless_loss_is_accepted() {
        let size = frames(1, &[1]).len();
        let truncated = |count: usize| {
            move |path: &Path| {
                let bytes = std::fs::read(path).unwrap();
                std::fs::write(path, &bytes[..count * size]).unwrap();
            }
        };
        assert_eq!(recovery_error(|_| {}, true), None);
        assert!(
            recovery_error(truncated(2), true)
                .unwrap()
                .contains("--accept-loss it")
        );
        // The machine has lost power, and the last entry was not synced.
        assert_eq!(recovery_error(truncated(2), false), None);
        assert!(recovery_error(truncated(1), false).is_some());
        assert!(recovery_error(|path| std::fs::remove_file(path).unwrap(), false).is_some());
        let other = |path: &Path| std::fs::write(path, frames(1, &[1, 2, 2])).unwrap();
        assert!(
            recovery_error(other, true)
                .unwrap()
                .contains("entries differ")
        );
    }
}
