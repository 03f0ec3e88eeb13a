//! The leader epoch checkpoint, which stores the start offset of each epoch (KIP-101).
//!
//! The batch CRC does not cover the leader epoch. If corruption raised an epoch, healthy replicas
//! would truncate their logs to match. Each epoch is therefore recorded here before its first batch
//! is written, and recovery checks every batch against this file.
//!
//! A corrupt, truncated or stale checkpoint must not make a healthy log look damaged. The ledger
//! stores a digest of the checkpoint. If it does not match, the checkpoint is ignored and rebuilt.

use std::fs::File;
use std::path::{Path, PathBuf};

use super::offset_file::{self, Entry, encode};
use super::{IoContext, StorageError};
use crate::core::replica::epochs::EpochCache;
use crate::record::batch::BatchHeader;

const FILE: &str = "epochs";
/// A reserved epoch value that records a truncation to the entry's offset.
const TRUNCATED: u32 = u32::MAX;

/// The leader epoch checkpoint of one log.
#[derive(Debug)]
pub(super) struct LeaderEpochs {
    path: PathBuf,
    epochs: EpochCache,
    digest: u32,
    /// Whether the file contains corrupt entries.
    is_damaged: bool,
    is_dirty: bool,
}

/// The state of the checkpoint according to the ledger.
#[derive(Clone, Copy, Debug)]
pub(super) struct CheckpointState {
    /// The value of [`LeaderEpochs::digest`] at the last ledger update.
    pub digest: u32,
    /// The checkpoint covered all offsets below this one at that time.
    pub until: i64,
}

/// Returns the checksum salt. It includes the file name, so entries from other files are invalid.
fn checksum_salt(path: &Path) -> String {
    let log = path.parent().and_then(Path::file_name).unwrap_or_default();
    format!("{}/{FILE}", log.to_string_lossy())
}

fn extend_digest(digest: u32, owner: &str, entry: Entry) -> u32 {
    crc32c::crc32c_append(digest, &encode(owner, entry))
}

fn to_entry((epoch, start): &(i32, i64)) -> Entry {
    (*start, epoch.cast_unsigned())
}

fn apply(epochs: &mut EpochCache, (offset, epoch): Entry) {
    match epoch {
        TRUNCATED => epochs.truncate(offset),
        epoch => epochs.assign(epoch.cast_signed(), offset),
    }
}

impl LeaderEpochs {
    /// Opens the checkpoint in `dir`. Also returns the epochs that the log is known to have.
    pub(crate) fn open(
        dir: &Path,
        written: Option<CheckpointState>,
    ) -> Result<(Self, ExpectedEpochs), StorageError> {
        let path = dir.join(FILE);
        let owner = checksum_salt(&path);
        let (entries, damaged) = offset_file::read(&path, &owner)?;
        let mut epochs = EpochCache::default();
        let mut digest = 0;
        // Entries may have been appended after the last ledger update, so any prefix may match.
        let mut is_known = written.is_some_and(|written| written.digest == 0);
        for entry in entries {
            apply(&mut epochs, entry);
            digest = extend_digest(digest, &owner, entry);
            is_known |= written.is_some_and(|written| written.digest == digest);
        }
        let until = if is_known && damaged == 0 {
            written
        } else {
            None
        };
        let expected = ExpectedEpochs {
            epochs: epochs.clone(),
            until: until.map_or(0, |written| written.until),
        };
        let all = Self {
            path,
            epochs,
            digest,
            is_damaged: damaged > 0,
            // The previous process may not have synced the file.
            is_dirty: true,
        };
        Ok((all, expected))
    }

    /// Returns a checksum of all entries in write order.
    pub(crate) fn digest(&self) -> u32 {
        self.digest
    }

    /// Rewrites the file unless it already matches the epochs found in the log.
    pub(crate) fn reconcile(&mut self, found: &EpochCache) -> Result<(), StorageError> {
        let owner = checksum_salt(&self.path);
        let entries = || found.entries().iter().map(to_entry);
        let digest = entries().fold(0, |digest, entry| extend_digest(digest, &owner, entry));
        if digest != self.digest || self.is_damaged {
            offset_file::replace(&self.path, &owner, entries())?;
            (self.is_damaged, self.is_dirty) = (false, true);
        }
        (self.epochs, self.digest) = (found.clone(), digest);
        Ok(())
    }

    /// Records the epoch of a batch that is about to be written at offset `start`.
    pub(crate) fn assign(&mut self, epoch: i32, start: i64) -> Result<(), StorageError> {
        if self.epochs.latest() == Some(epoch) {
            return Ok(());
        }
        self.add(to_entry(&(epoch, start)))
    }

    /// Records that the log is about to be truncated to offset `to`.
    pub(crate) fn truncate(&mut self, to: i64) -> Result<(), StorageError> {
        match self.epochs.entries().last() {
            Some((_, start)) if *start >= to => self.add((to, TRUNCATED)),
            _ => Ok(()),
        }
    }

    fn add(&mut self, entry: Entry) -> Result<(), StorageError> {
        let owner = checksum_salt(&self.path);
        offset_file::add(&self.path, &owner, entry)?;
        apply(&mut self.epochs, entry);
        self.digest = extend_digest(self.digest, &owner, entry);
        self.is_dirty = true;
        Ok(())
    }

    /// Syncs the file. Call this before the ledger marks the corresponding records as durable.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        if self.is_dirty && !self.epochs.entries().is_empty() {
            let synced = File::open(&self.path).and_then(|file| file.sync_data());
            synced.context("sync", &self.path)?;
            self.is_dirty = false;
        }
        Ok(())
    }
}

/// The leader epochs that recovery expects to find in a log.
#[derive(Debug)]
pub(super) struct ExpectedEpochs {
    epochs: EpochCache,
    until: i64,
}

impl ExpectedEpochs {
    /// Returns the epoch of the batch at `offset`, if it is known.
    fn at(&self, offset: i64) -> Option<i32> {
        if offset >= self.until {
            return None;
        }
        self.epochs.epoch_before(offset + 1)
    }

    /// Returns `header` unless its leader epoch contradicts the checkpoint.
    pub(crate) fn check(&self, header: BatchHeader) -> Result<BatchHeader, String> {
        match self.at(header.base_offset) {
            Some(epoch) if epoch != header.leader_epoch => Err(format!(
                "the batch has leader epoch {}, expected {epoch}",
                header.leader_epoch
            )),
            _ => Ok(header),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Writes epoch 1 at offset 0 and epoch 2 at 10, then truncates to 5 and writes epoch 4.
    fn written(dir: &Path) -> CheckpointState {
        let (mut epochs, _) = LeaderEpochs::open(dir, None).unwrap();
        epochs.assign(1, 0).unwrap();
        epochs.assign(1, 3).unwrap();
        epochs.assign(2, 10).unwrap();
        epochs.truncate(12).unwrap();
        epochs.truncate(5).unwrap();
        epochs.assign(4, 5).unwrap();
        let digest = epochs.digest();
        CheckpointState { digest, until: 8 }
    }

    fn expected(dir: &Path, written: CheckpointState) -> Vec<Option<i32>> {
        let (_, expected) = LeaderEpochs::open(dir, Some(written)).unwrap();
        [0, 4, 5, 7, 8].map(|offset| expected.at(offset)).to_vec()
    }

    #[test]
    fn expects_epochs_up_to_the_offset_in_the_ledger() {
        let dir = tempfile::tempdir().unwrap();
        let state = written(dir.path());
        let all = vec![Some(1), Some(1), Some(4), Some(4), None];
        assert_eq!(expected(dir.path(), state), all);
        // Simulate a crash between the checkpoint write and the ledger update.
        let (mut epochs, _) = LeaderEpochs::open(dir.path(), None).unwrap();
        epochs.assign(5, 8).unwrap();
        assert_eq!(expected(dir.path(), state), all);
        epochs.reconcile(&EpochCache::new(vec![(4, 5)])).unwrap();
        let digest = epochs.digest();
        let rest = vec![None, None, Some(4), Some(4), None];
        assert_eq!(
            expected(dir.path(), CheckpointState { digest, until: 8 }),
            rest
        );
    }

    #[test]
    fn ignores_checkpoint_that_does_not_match_the_ledger() {
        let dir = tempfile::tempdir().unwrap();
        let state = written(dir.path());
        let path = dir.path().join(FILE);
        let whole = fs::read(&path).unwrap();
        let flipped = [&whole[..20], &[whole[20] ^ 1], &whole[21..]].concat();
        let longer = [&whole[..], b"garbage"].concat();
        for corrupted in [&whole[..32], &whole[..20], &[], &flipped, &longer] {
            fs::write(&path, corrupted).unwrap();
            assert_eq!(expected(dir.path(), state), vec![None; 5], "{corrupted:?}");
        }
        // Recovery rebuilds the checkpoint from the log.
        let (mut epochs, _) = LeaderEpochs::open(dir.path(), Some(state)).unwrap();
        epochs
            .reconcile(&EpochCache::new(vec![(1, 0), (4, 5)]))
            .unwrap();
        let digest = epochs.digest();
        let all = vec![Some(1), Some(1), Some(4), Some(4), None];
        assert_eq!(
            expected(dir.path(), CheckpointState { digest, until: 8 }),
            all
        );
    }
}
