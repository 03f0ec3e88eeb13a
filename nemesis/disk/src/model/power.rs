//! Power loss and the loss of the whole disk.
//!
//! Both invalidate all inode numbers, so that the kernel cannot reuse a cached page.

use std::ffi::OsString;
use std::io;

use rand::RngExt;

use super::journal::Change;
use super::{Ino, Model, UNDO_DIR};
use crate::PowerLoss;

impl Model {
    /// Stops writeback. Only an explicit sync can still make a change durable.
    pub fn cut_power(&mut self) {
        self.powered = false;
    }

    /// Returns the names in the root directory that the kernel may have cached.
    pub(crate) fn cached_root_names(&self) -> Vec<OsString> {
        self.inodes.root_names()
    }

    /// Reverts all changes that are not durable and resumes writeback.
    pub fn restore_power(&mut self) -> io::Result<PowerLoss> {
        if self.config.torn_writes {
            self.commit_random_prefix()?;
        }
        let mut loss = PowerLoss::default();
        // Data comes first, while the inode table still has the current paths.
        for (_, ino) in std::mem::take(&mut self.dirty_by_age) {
            self.revert_file(ino, &mut loss)?;
        }
        let mut last_counted = None;
        for record in self.journal.pending.iter().rev() {
            record.change.revert()?;
            let is_entry = !matches!(record.change, Change::Resize { .. });
            if is_entry && last_counted.replace(record.transaction) != Some(record.transaction) {
                loss.entries_reverted += 1;
            }
        }
        self.reset()?;
        Ok(loss)
    }

    /// Removes every entry that `keep` does not name, and returns the total size of the files.
    pub fn wipe(&mut self, keep: &[String]) -> io::Result<u64> {
        let bytes = crate::erase(&self.root, &[keep, &[UNDO_DIR.to_owned()]].concat())?;
        self.reset()?;
        Ok(bytes)
    }

    /// Commits the whole journal half of the time, because only then can the newest writes tear.
    fn commit_random_prefix(&mut self) -> io::Result<()> {
        let Some(oldest) = self.journal.pending.front() else {
            return Ok(());
        };
        let prefix = self
            .rng
            .random_range(oldest.transaction - 1..=self.journal.head);
        let whole = self.rng.random();
        self.commit_through(if whole { self.journal.head } else { prefix })
    }

    fn revert_file(&mut self, ino: Ino, loss: &mut PowerLoss) -> io::Result<()> {
        let Some(undo) = self.dirty.remove(&ino) else {
            return Ok(());
        };
        let file = self.file(ino)?;
        let size = file.metadata()?.len();
        // Data cannot survive without the metadata changes that preceded it.
        let committed = self.journal.is_committed(self.inodes.get(ino)?.transaction);
        let survivors = if self.config.torn_writes && committed {
            undo.torn_survivors(size, &mut self.rng)
        } else {
            undo.no_survivors()
        };
        let bytes_lost = undo.revert(&file, &survivors, &self.spill)?;
        loss.bytes_lost += bytes_lost;
        loss.files_affected += u64::from(bytes_lost > 0 || survivors.size != size);
        Ok(())
    }
}
