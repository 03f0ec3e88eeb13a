//! The ways in which changes become durable: syncs, their age and the memory limit.

use std::io;
use std::time::Instant;

use super::inodes::UNDO;
use super::journal::Change;
use super::{Ino, Model, PROBE, remove_entry};

impl Model {
    /// Makes a file or directory durable, with all metadata changes up to its own last one.
    pub fn sync(&mut self, ino: Ino) -> io::Result<()> {
        self.commit_through(self.inodes.get(ino)?.transaction)?;
        self.mark_clean(ino);
        self.evict_if_unused(ino)
    }

    /// Makes the changes durable that have reached the writeback age at `now`.
    pub(crate) fn write_back_expired(&mut self, now: Instant) -> io::Result<()> {
        let age = self.config.writeback_age;
        while self.powered
            && self
                .oldest_change()
                .is_some_and(|time| now.duration_since(time) >= age)
        {
            self.write_back_oldest()?;
        }
        Ok(())
    }

    pub(super) fn enforce_memory_limit(&mut self) -> io::Result<()> {
        while self.powered
            && self.dirty_bytes + self.journal.cost_bytes() > self.config.memory_limit_bytes
        {
            self.write_back_oldest()?;
        }
        Ok(())
    }

    /// Records one transaction. A sync of any inode in `changed` commits it.
    pub(super) fn log(
        &mut self,
        changed: &[Ino],
        changes: impl IntoIterator<Item = Change>,
    ) -> io::Result<()> {
        let transaction = self.journal.begin();
        changes
            .into_iter()
            .for_each(|change| self.journal.push(change));
        for &ino in changed {
            self.inodes.get_mut(ino)?.transaction = transaction;
        }
        self.enforce_memory_limit()
    }

    /// Syncs a file after a change that has no undo record.
    pub(super) fn sync_with_journal(&mut self, ino: Ino) -> io::Result<()> {
        self.inodes.get_mut(ino)?.transaction = self.journal.head;
        self.sync(ino)
    }

    pub(super) fn commit_through(&mut self, transaction: u64) -> io::Result<()> {
        while let Some(change) = self.journal.pop_through(transaction) {
            match change {
                Change::Resize { ino, size } => {
                    if let Some(undo) = self.dirty.get_mut(&ino) {
                        undo.commit_resize(size);
                    }
                }
                Change::Remove { ino, .. } => {
                    self.inodes.get_mut(ino)?.pending_removals -= 1;
                    self.evict_if_unused(ino)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Deletes an inode's removed links and drops it, as far as nothing refers to them.
    pub(super) fn evict_if_unused(&mut self, ino: Ino) -> io::Result<()> {
        let Ok(inode) = self.inodes.get(ino) else {
            return Ok(());
        };
        if ino <= PROBE || inode.lookups > 0 || inode.pending_removals > 0 {
            return Ok(());
        }
        for link in inode.removed_links() {
            remove_entry(&self.inodes.link_path(link)?)?;
        }
        let inode = self.inodes.get_mut(ino)?;
        inode.links.retain(|link| link.parent != UNDO);
        // A directory stays, because the paths of dirty files lead through it.
        if inode.links.is_empty() || !(inode.is_dir || self.dirty.contains_key(&ino)) {
            self.mark_clean(ino);
            self.inodes.remove(ino);
        }
        Ok(())
    }

    fn mark_clean(&mut self, ino: Ino) {
        if let Some(undo) = self.dirty.remove(&ino) {
            self.dirty_by_age.remove(&(undo.dirty_since, ino));
            self.dirty_bytes -= undo.cost_bytes();
            undo.release(&mut self.spill);
        }
    }

    fn oldest_change(&self) -> Option<Instant> {
        let metadata = self.journal.pending.front().map(|record| record.time);
        let data = self.dirty_by_age.first().map(|&(time, _)| time);
        metadata.into_iter().chain(data).min()
    }

    fn write_back_oldest(&mut self) -> io::Result<()> {
        match (self.journal.pending.front(), self.dirty_by_age.first()) {
            (Some(record), file) if file.is_none_or(|&(time, _)| record.time <= time) => {
                self.commit_through(record.transaction)
            }
            (_, Some(&(_, ino))) => self.sync(ino),
            _ => Ok(()),
        }
    }
}
