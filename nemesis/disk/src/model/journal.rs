//! The ordered log of metadata changes that are not yet durable.
//!
//! As on ext4 and XFS, only a prefix of the log can become durable. A transaction is atomic.

use std::collections::VecDeque;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, lchown};
use std::path::{Path, PathBuf};
use std::time::Instant;

use nix::libc;

use super::{Ino, remove_entry};

/// A generous estimate of the memory that a change and its inode occupy.
const CHANGE_COST_BYTES: u64 = 1024;

/// A metadata change. Its paths are valid once all later changes have been reverted.
pub(super) enum Change {
    Create(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
    Exchange(PathBuf, PathBuf),
    /// The entry `from` was moved to `to` in the undo directory.
    Remove {
        ino: Ino,
        from: PathBuf,
        to: PathBuf,
    },
    /// The previous owner and mode. A symbolic link has no mode.
    Permissions {
        path: PathBuf,
        uid: u32,
        gid: u32,
        mode: Option<u32>,
    },
    /// The new size. The file's own undo record reverts this change.
    Resize {
        ino: Ino,
        size: u64,
    },
}

impl Change {
    pub(crate) fn revert(&self) -> io::Result<()> {
        match self {
            Self::Create(path) => remove_entry(path),
            Self::Rename { from, to } | Self::Remove { from, to, .. } => fs::rename(to, from),
            Self::Exchange(first, second) => exchange(first, second),
            Self::Permissions {
                path,
                uid,
                gid,
                mode,
            } => set_permissions(path, Some(*uid), Some(*gid), *mode),
            Self::Resize { .. } => Ok(()),
        }
    }
}

pub(super) struct Record {
    pub transaction: u64,
    pub time: Instant,
    pub change: Change,
}

#[derive(Default)]
pub(super) struct Journal {
    pub pending: VecDeque<Record>,
    /// The newest transaction, whether it is committed or not.
    pub head: u64,
}

impl Journal {
    /// Starts a transaction and returns its number.
    pub(crate) fn begin(&mut self) -> u64 {
        self.head += 1;
        self.head
    }

    /// Adds a change to the newest transaction.
    pub(crate) fn push(&mut self, change: Change) {
        self.pending.push_back(Record {
            transaction: self.head,
            time: Instant::now(),
            change,
        });
    }

    /// Removes the oldest change if it belongs to `transaction` or an earlier one.
    pub(crate) fn pop_through(&mut self, transaction: u64) -> Option<Change> {
        if self.is_committed(transaction) {
            return None;
        }
        self.pending.pop_front().map(|record| record.change)
    }

    pub(crate) fn is_committed(&self, transaction: u64) -> bool {
        self.pending
            .front()
            .is_none_or(|oldest| oldest.transaction > transaction)
    }

    pub(crate) fn cost_bytes(&self) -> u64 {
        self.pending.len() as u64 * CHANGE_COST_BYTES
    }
}

/// Swaps two entries without `renameat2`, which not every C library has.
///
/// The swap looks atomic through the mount, because the model serves one request at a time.
pub(super) fn exchange(first: &Path, second: &Path) -> io::Result<()> {
    let parked = first.with_file_name(".plimsoll-exchange");
    fs::rename(first, &parked)?;
    fs::rename(second, first)?;
    fs::rename(&parked, second)
}

pub(super) fn set_permissions(
    path: &Path,
    uid: Option<libc::uid_t>,
    gid: Option<libc::gid_t>,
    mode: Option<u32>,
) -> io::Result<()> {
    if uid.is_some() || gid.is_some() {
        lchown(path, uid, gid)?;
    }
    mode.map_or(Ok(()), |mode| {
        fs::set_permissions(path, Permissions::from_mode(mode & 0o7777))
    })
}
