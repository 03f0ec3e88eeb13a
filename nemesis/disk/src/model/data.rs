//! Operations on the content and size of regular files.

use std::collections::hash_map::Entry;
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;

use nix::fcntl::{FallocateFlags, fallocate};
use nix::libc;
use nix::unistd::{Whence, lseek};

use super::file_undo::FileUndo;
use super::journal::Change;
use super::spill::{PAGE_BYTES, Spill};
use super::{Ino, Model, PROBE};

/// A truncation that removes more than this is synced, because saving the data would stall the node.
const REVERSIBLE_TRUNCATION_BYTES_MAX: u64 = 64 << 20;

impl Model {
    /// Keeps the backing file open until the matching [`Model::release`].
    pub fn open(&mut self, ino: Ino) -> io::Result<()> {
        let file = self.file(ino)?;
        let inode = self.inodes.get_mut(ino)?;
        inode.file = Some(file);
        inode.open_count += 1;
        Ok(())
    }

    pub fn release(&mut self, ino: Ino) {
        if let Ok(inode) = self.inodes.get_mut(ino) {
            inode.open_count = inode.open_count.saturating_sub(1);
            if inode.open_count == 0 {
                inode.file = None;
            }
        }
    }

    pub fn read(&self, ino: Ino, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let file = self.file(ino)?;
        let mut data = vec![0; len];
        // Linux returns a short read from a regular file only at its end.
        let read = file.read_at(&mut data, offset)?;
        data.truncate(read);
        Ok(data)
    }

    pub fn write(&mut self, ino: Ino, offset: u64, data: &[u8]) -> io::Result<()> {
        if ino == PROBE || data.is_empty() {
            return Ok(());
        }
        let range = offset..offset + data.len() as u64;
        self.modify(ino, |file, undo, spill| {
            undo.preserve(file, range.clone(), spill)?;
            undo.record_write(range);
            file.write_all_at(data, offset)
        })?;
        self.enforce_memory_limit()
    }

    pub fn truncate(&mut self, ino: Ino, size: u64) -> io::Result<()> {
        let file = self.file(ino)?;
        let old_size = file.metadata()?.len();
        if old_size.saturating_sub(size) > REVERSIBLE_TRUNCATION_BYTES_MAX {
            file.set_len(size)?;
            return self.sync_with_journal(ino);
        }
        self.modify(ino, |file, undo, spill| {
            undo.preserve(file, size..old_size, spill)?;
            file.set_len(size)?;
            undo.record_resize(size);
            Ok(())
        })?;
        self.log(&[ino], [Change::Resize { ino, size }])
    }

    pub(crate) fn allocate(
        &mut self,
        ino: Ino,
        offset: u64,
        len: u64,
        mode: FallocateFlags,
    ) -> io::Result<()> {
        let file = self.file(ino)?;
        let allocate = || Ok(fallocate(&*file, mode, offset as i64, len as i64)?);
        if !(mode - FallocateFlags::FALLOC_FL_KEEP_SIZE).is_empty() {
            // Punching a hole and zeroing a range are synced, which a real file system may do too.
            allocate()?;
            return self.sync_with_journal(ino);
        }
        let size = offset + len;
        if !mode.is_empty() || size <= file.metadata()?.len() {
            return allocate();
        }
        self.modify(ino, |_, _, _| allocate())?;
        self.log(&[ino], [Change::Resize { ino, size }])
    }

    /// Returns whether writing up to `end` from `offset` needs a new block.
    pub(crate) fn write_allocates(&self, ino: Ino, offset: u64, end: u64) -> io::Result<bool> {
        let file = self.file(ino)?;
        let metadata = file.metadata()?;
        let size = metadata.len();
        if end > size.next_multiple_of(PAGE_BYTES) {
            return Ok(true);
        }
        // SEEK_HOLE also reports preallocated blocks, so it is used only for sparse files.
        let sparse = metadata.blocks() * 512 < size;
        let hole = lseek(&*file, offset as i64, Whence::SeekHole);
        Ok(sparse && hole.is_ok_and(|hole| (hole as u64) < end.min(size)))
    }

    pub(super) fn file(&self, ino: Ino) -> io::Result<Arc<File>> {
        match &self.inodes.get(ino)?.file {
            Some(file) => Ok(Arc::clone(file)),
            None => open_backing(&self.inodes.path(ino)?).map(Arc::new),
        }
    }

    /// Marks a file dirty and runs `change` on it and its undo record.
    fn modify(
        &mut self,
        ino: Ino,
        change: impl FnOnce(&File, &mut FileUndo, &mut Spill) -> io::Result<()>,
    ) -> io::Result<()> {
        let file = self.file(ino)?;
        // A write updates the inode, and that update is ordered after all earlier metadata changes.
        self.inodes.get_mut(ino)?.transaction = self.journal.head;
        let undo = match self.dirty.entry(ino) {
            Entry::Occupied(entry) => {
                self.dirty_bytes -= entry.get().cost_bytes();
                entry.into_mut()
            }
            Entry::Vacant(entry) => {
                let undo = entry.insert(FileUndo::new(file.metadata()?.len()));
                self.dirty_by_age.insert((undo.dirty_since, ino));
                undo
            }
        };
        let result = change(&file, undo, &mut self.spill);
        self.dirty_bytes += undo.cost_bytes();
        result
    }
}

/// Opens a file for writing if possible. The kernel has already checked the caller's permissions.
pub(super) fn open_backing(path: &Path) -> io::Result<File> {
    let open = |write| {
        File::options()
            .read(true)
            .write(write)
            .custom_flags(libc::O_NOFOLLOW)
            .open(path)
    };
    open(true).or_else(|_| open(false))
}
