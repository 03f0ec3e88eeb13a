//! The inode table, which maps inode numbers to paths in the backing directory.
//!
//! A removed entry is moved to the undo directory, so every known inode has a path and the backing
//! file system cannot reuse its number. Our own numbers are never reused.

use std::collections::HashMap;
use std::ffi::{OsStr, OsString};
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::errno::Errno;

use super::{PROBE_NAME, UNDO_DIR};

pub(crate) type Ino = u64;

pub(crate) const ROOT: Ino = 1;
/// The undo directory.
pub(super) const UNDO: Ino = 2;
/// An empty file through which faults are verified. Writing or syncing it changes nothing.
pub(crate) const PROBE: Ino = 3;

/// A directory entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    pub parent: Ino,
    pub name: OsString,
}

impl Link {
    pub fn new(parent: Ino, name: impl AsRef<OsStr>) -> Self {
        let name = name.as_ref().to_owned();
        Self { parent, name }
    }
}

#[derive(Default)]
pub(super) struct Inode {
    /// The device and inode number of the backing file.
    backing_id: (u64, u64),
    pub is_dir: bool,
    /// The entries through which the inode has been reached. Other hard links may exist.
    pub links: Vec<Link>,
    /// References held by the kernel.
    pub lookups: u64,
    /// Removals that a power loss would revert.
    pub pending_removals: u32,
    /// The last journal transaction that a sync of this inode commits.
    pub transaction: u64,
    pub open_count: u32,
    pub file: Option<Arc<File>>,
}

impl Inode {
    pub(crate) fn removed_links(&self) -> impl Iterator<Item = &Link> {
        self.links.iter().filter(|link| link.parent == UNDO)
    }
}

pub(super) struct Inodes {
    root: PathBuf,
    table: HashMap<Ino, Inode>,
    by_backing_id: HashMap<(u64, u64), Ino>,
    last_ino: Ino,
    /// A new inode may be an evicted one with pending changes, which its next sync must commit.
    evicted_transaction_max: u64,
}

impl Inodes {
    pub(crate) fn new(root: &Path) -> Self {
        let mut inodes = Self {
            root: root.to_owned(),
            table: HashMap::new(),
            by_backing_id: HashMap::new(),
            last_ino: PROBE,
            evicted_transaction_max: 0,
        };
        inodes.clear();
        inodes
    }

    /// Drops all inodes except the fixed ones.
    pub(crate) fn clear(&mut self) {
        self.by_backing_id.clear();
        self.evicted_transaction_max = 0;
        self.table = [ROOT, PROBE].map(|ino| (ino, Inode::default())).into();
    }

    pub(crate) fn get(&self, ino: Ino) -> io::Result<&Inode> {
        self.table.get(&ino).ok_or(Errno::ESTALE.into())
    }

    pub(crate) fn get_mut(&mut self, ino: Ino) -> io::Result<&mut Inode> {
        self.table.get_mut(&ino).ok_or(Errno::ESTALE.into())
    }

    pub(crate) fn find(&self, device: u64, backing_ino: u64) -> Option<Ino> {
        self.by_backing_id.get(&(device, backing_ino)).copied()
    }

    /// Records that `link` leads to the backing file `metadata`.
    pub(crate) fn register(&mut self, link: &Link, metadata: &Metadata) -> Ino {
        let backing_id = (metadata.dev(), metadata.ino());
        let ino = *self.by_backing_id.entry(backing_id).or_insert_with(|| {
            self.last_ino += 1;
            self.last_ino
        });
        let inode = self.table.entry(ino).or_insert_with(|| Inode {
            backing_id,
            is_dir: metadata.is_dir(),
            links: Vec::with_capacity(1),
            transaction: self.evicted_transaction_max,
            ..Inode::default()
        });
        if !inode.links.contains(link) {
            inode.links.push(link.clone());
        }
        ino
    }

    pub(crate) fn remove(&mut self, ino: Ino) {
        if let Some(inode) = self.table.remove(&ino) {
            self.by_backing_id.remove(&inode.backing_id);
            self.evicted_transaction_max = self.evicted_transaction_max.max(inode.transaction);
        }
    }

    pub(crate) fn relink(&mut self, ino: Ino, from: &Link, to: &Link) -> io::Result<()> {
        let links = &mut self.get_mut(ino)?.links;
        links.retain(|link| link != from);
        links.push(to.clone());
        Ok(())
    }

    pub(crate) fn path(&self, ino: Ino) -> io::Result<PathBuf> {
        match ino {
            ROOT => Ok(self.root.clone()),
            UNDO => Ok(self.root.join(UNDO_DIR)),
            PROBE => Ok(self.root.join(UNDO_DIR).join(PROBE_NAME)),
            _ => self.link_path(self.get(ino)?.links.first().ok_or(Errno::ESTALE)?),
        }
    }

    pub(crate) fn link_path(&self, link: &Link) -> io::Result<PathBuf> {
        let mut path = self.path(link.parent)?;
        path.push(&link.name);
        Ok(path)
    }

    /// Returns the names in the root directory that the kernel may have cached.
    pub(crate) fn root_names(&self) -> Vec<OsString> {
        let links = self.table.values().flat_map(|inode| &inode.links);
        let in_root = links.filter(|link| link.parent == ROOT);
        in_root.map(|link| link.name.clone()).collect()
    }
}
