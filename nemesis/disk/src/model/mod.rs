//! The durability model: a backing directory plus the records that undo its unsynced changes.
//!
//! Every change is applied to the backing directory at once. Metadata changes are recorded in one
//! ordered journal, and data changes in an undo record per file. A sync discards records, and a
//! power loss applies them. The model knows nothing about FUSE and never syncs the backing files.

mod corruption;
mod data;
mod file_undo;
mod inodes;
mod journal;
mod namespace;
mod power;
mod spill;
#[cfg(test)]
mod tests;
mod writeback;

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, DirBuilder, File, Metadata};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;

use crate::DiskConfig;
use file_undo::FileUndo;
use inodes::Inodes;
pub(crate) use inodes::{Ino, Link, PROBE, ROOT};
use journal::Journal;
pub(crate) use namespace::{DirEntry, NewEntry};
use spill::Spill;

/// The directory in the backing root that holds undo data. The mount never shows it.
const UNDO_DIR: &str = ".plimsoll-undo";

/// The name of the file [`PROBE`] in the root. It can be opened, but is never listed.
pub(crate) const PROBE_NAME: &str = ".plimsoll-probe";

/// An inode as the mount shows it.
pub(crate) struct Stat {
    pub ino: Ino,
    pub metadata: Metadata,
    /// The link count without the links that only the undo log holds.
    pub nlink: u64,
}

pub(crate) struct Model {
    root: PathBuf,
    config: DiskConfig,
    inodes: Inodes,
    journal: Journal,
    dirty: HashMap<Ino, FileUndo>,
    dirty_by_age: BTreeSet<(Instant, Ino)>,
    /// The sum of [`FileUndo::cost_bytes`] over `dirty`.
    dirty_bytes: u64,
    spill: Spill,
    powered: bool,
    rng: ChaCha8Rng,
}

impl Model {
    /// Starts tracking the directory `root`, whose current content counts as durable.
    pub fn new(root: &Path, config: DiskConfig) -> io::Result<Self> {
        Ok(Self {
            spill: create_undo_dir(root)?,
            root: root.to_owned(),
            inodes: Inodes::new(root),
            journal: Journal::default(),
            dirty: HashMap::new(),
            dirty_by_age: BTreeSet::new(),
            dirty_bytes: 0,
            powered: true,
            rng: ChaCha8Rng::seed_from_u64(config.seed),
            config,
        })
    }

    /// Returns whether the files stand for the objects of a remote store.
    pub fn is_remote(&self) -> bool {
        self.config.is_remote
    }

    /// Removes the undo data, which leaves the current state in the backing directory.
    pub fn close(&mut self) -> io::Result<()> {
        fs::remove_dir_all(self.root.join(UNDO_DIR))
    }

    /// Declares the backing directory durable and invalidates all inode numbers.
    fn reset(&mut self) -> io::Result<()> {
        self.inodes.clear();
        self.journal = Journal::default();
        self.dirty.clear();
        self.dirty_by_age.clear();
        self.dirty_bytes = 0;
        self.powered = true;
        self.spill = create_undo_dir(&self.root)?;
        Ok(())
    }
}

/// Creates an empty undo directory, replacing any that a killed server left behind.
fn create_undo_dir(root: &Path) -> io::Result<Spill> {
    let dir = root.join(UNDO_DIR);
    if dir.symlink_metadata().is_ok() {
        remove_entry(&dir)?;
    }
    DirBuilder::new().mode(0o700).create(&dir)?;
    File::create_new(dir.join(PROBE_NAME))?;
    Spill::create(&dir.join("spill"))
}

/// Removes a file or a directory tree without following symbolic links.
pub(crate) fn remove_entry(path: &Path) -> io::Result<()> {
    if path.symlink_metadata()?.is_dir() {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    }
}
