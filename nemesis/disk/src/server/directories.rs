//! Open directory handles and their listings.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::io;

use fuser::{FileHandle, FileType, INodeNo, ReplyDirectory};

use crate::model::DirEntry;

/// The inode number that libfuse lists for an entry that has not been looked up.
const UNKNOWN_INO: u64 = 0xffff_ffff;

#[derive(Default)]
pub(super) struct OpenDirectories {
    last_handle: u64,
    /// The entries at the last rewind, so that offsets stay valid while entries are removed.
    listings: HashMap<u64, Vec<DirEntry>>,
}

impl OpenDirectories {
    pub(crate) fn open(&mut self) -> FileHandle {
        self.last_handle += 1;
        FileHandle(self.last_handle)
    }

    /// Replies with the entries from `offset`. Calls `list` at the start of the directory.
    pub(crate) fn read(
        &mut self,
        dir: INodeNo,
        handle: FileHandle,
        offset: u64,
        list: impl FnOnce() -> io::Result<Vec<DirEntry>>,
        mut reply: ReplyDirectory,
    ) {
        let listing = self.listings.entry(handle.0).or_default();
        if offset == 0 || listing.is_empty() {
            match list() {
                Ok(entries) => *listing = entries,
                Err(error) => return reply.error(error.into()),
            }
        }
        fill_directory(&mut reply, dir, listing, offset);
        reply.ok();
    }

    pub(crate) fn release(&mut self, handle: FileHandle) {
        self.listings.remove(&handle.0);
    }
}

fn fill_directory(reply: &mut ReplyDirectory, dir: INodeNo, listing: &[DirEntry], offset: u64) {
    let dots = [(dir.0, "."), (UNKNOWN_INO, "..")]
        .map(|(ino, name)| (ino, FileType::Directory, OsStr::new(name)));
    let entries = listing.iter().map(|entry| {
        let kind = FileType::from_std(entry.file_type).unwrap_or(FileType::RegularFile);
        (
            entry.ino.unwrap_or(UNKNOWN_INO),
            kind,
            entry.name.as_os_str(),
        )
    });
    for (next, (ino, kind, name)) in
        (offset + 1..).zip(dots.into_iter().chain(entries).skip(offset as usize))
    {
        if reply.add(INodeNo(ino), next, kind, name) {
            break;
        }
    }
}
