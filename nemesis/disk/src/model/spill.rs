//! On-disk storage for the durable content of overwritten and truncated pages.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

pub(super) const PAGE_BYTES: u64 = 4096;

pub(super) type Page = [u8; PAGE_BYTES as usize];

pub(super) const ZERO_PAGE: Page = [0; PAGE_BYTES as usize];

/// The offset of a page in the spill file.
pub(super) struct Slot(u64);

pub(super) struct Spill {
    file: File,
    len: u64,
    free: Vec<Slot>,
}

impl Spill {
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        Ok(Self {
            file: File::create_new(path)?,
            len: 0,
            free: Vec::new(),
        })
    }

    pub(crate) fn store(&mut self, page: &Page) -> io::Result<Slot> {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.len += PAGE_BYTES;
            Slot(self.len - PAGE_BYTES)
        });
        self.file.write_all_at(page, slot.0)?;
        Ok(slot)
    }

    pub(crate) fn load(&self, slot: &Slot) -> io::Result<Page> {
        let mut page = ZERO_PAGE;
        self.file.read_exact_at(&mut page, slot.0)?;
        Ok(page)
    }

    pub(crate) fn release(&mut self, slot: Slot) {
        self.free.push(slot);
    }
}
