//! Operations on directory entries and attributes. Each change is one journal transaction.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, FileType};
use std::io;
use std::os::unix::fs::{DirBuilderExt, DirEntryExt, MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::AT_FDCWD;
use nix::libc;
use nix::sys::stat::{Mode, SFlag, UtimensatFlags, mknod, utimensat};
use nix::sys::time::TimeSpec;

use super::inodes::UNDO;
use super::journal::{self, Change};
use super::{Ino, Link, Model, PROBE, PROBE_NAME, ROOT, Stat, UNDO_DIR, remove_entry};

pub(crate) enum NewEntry<'a> {
    /// A regular file, FIFO or socket. The mode includes the file type.
    Node {
        mode: u32,
    },
    Directory {
        mode: u32,
    },
    Symlink {
        target: &'a Path,
    },
}

pub(crate) struct DirEntry {
    /// The inode number, if the entry has been looked up.
    pub ino: Option<Ino>,
    pub file_type: FileType,
    pub name: OsString,
}

impl Model {
    /// Resolves an entry and takes a reference, which [`Model::forget`] returns.
    pub fn lookup(&mut self, link: &Link) -> io::Result<Stat> {
        if link.parent == ROOT && link.name == PROBE_NAME {
            return self.stat(PROBE);
        }
        let ino = self.resolve(link)?;
        self.inodes.get_mut(ino)?.lookups += 1;
        self.stat(ino)
    }

    pub fn forget(&mut self, ino: Ino, lookups: u64) -> io::Result<()> {
        let inode = self.inodes.get_mut(ino)?;
        inode.lookups = inode.lookups.saturating_sub(lookups);
        self.evict_if_unused(ino)
    }

    pub fn stat(&self, ino: Ino) -> io::Result<Stat> {
        let inode = self.inodes.get(ino)?;
        let metadata = match &inode.file {
            Some(file) => file.metadata()?,
            None => self.inodes.path(ino)?.symlink_metadata()?,
        };
        let removed = inode.removed_links().count() as u64;
        let nlink = if ino == ROOT {
            // The undo directory does not count. On btrfs, directories always have one link.
            metadata.nlink().saturating_sub(1).max(1)
        } else if inode.is_dir && removed > 0 {
            0
        } else {
            metadata.nlink().saturating_sub(removed)
        };
        Ok(Stat {
            ino,
            metadata,
            nlink,
        })
    }

    pub fn read_link(&self, ino: Ino) -> io::Result<PathBuf> {
        fs::read_link(self.inodes.path(ino)?)
    }

    pub fn list(&self, ino: Ino) -> io::Result<Vec<DirEntry>> {
        let path = self.inodes.path(ino)?;
        let device = path.metadata()?.dev();
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let name = entry.file_name();
            if ino != ROOT || name != UNDO_DIR {
                let ino = self.inodes.find(device, entry.ino());
                entries.push(DirEntry {
                    ino,
                    file_type: entry.file_type()?,
                    name,
                });
            }
        }
        Ok(entries)
    }

    /// Creates an entry that belongs to `uid` and `gid`, and looks it up.
    pub fn create(
        &mut self,
        link: &Link,
        entry: &NewEntry,
        uid: u32,
        gid: u32,
    ) -> io::Result<Stat> {
        let path = self.inodes.link_path(link)?;
        let inherits_group = self.stat(link.parent)?.metadata.mode() & libc::S_ISGID != 0;
        match *entry {
            NewEntry::Node { mode } => {
                let kind = SFlag::from_bits_truncate(mode & libc::S_IFMT);
                mknod(&path, kind, Mode::from_bits_truncate(mode), 0)?;
            }
            NewEntry::Directory { mode } => DirBuilder::new().mode(mode).create(&path)?,
            NewEntry::Symlink { target } => symlink(target, &path)?,
        }
        if let Err(error) = lchown(&path, Some(uid), (!inherits_group).then_some(gid)) {
            remove_entry(&path)?;
            return Err(error);
        }
        self.log_creation(link, path)
    }

    /// Creates a hard link and looks it up.
    pub fn link(&mut self, ino: Ino, link: &Link) -> io::Result<Stat> {
        let path = self.inodes.link_path(link)?;
        fs::hard_link(self.inodes.path(ino)?, &path)?;
        self.log_creation(link, path)
    }

    /// Removes a file or an empty directory.
    pub fn remove(&mut self, link: &Link) -> io::Result<()> {
        let ino = self.resolve(link)?;
        let removal = self.move_to_undo_dir(ino, link)?;
        self.log(&[link.parent, ino], [removal])
    }

    /// Renames an entry and atomically replaces any entry at `to`.
    pub fn rename(&mut self, from: &Link, to: &Link) -> io::Result<()> {
        let ino = self.resolve(from)?;
        let removal = match self.resolve(to) {
            Ok(replaced) if replaced == ino => return Ok(()),
            Ok(replaced) => Some(self.move_to_undo_dir(replaced, to)?),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let mut changed = vec![from.parent, to.parent, ino];
        if let Some(Change::Remove { ino, .. }) = removal {
            changed.push(ino);
        }
        match self.move_entry(ino, from, to) {
            Ok((from, to)) => self.log(
                &changed,
                removal.into_iter().chain([Change::Rename { from, to }]),
            ),
            Err(error) => {
                removal.map_or(Ok(()), |removal| self.cancel_removal(&removal, to))?;
                Err(error)
            }
        }
    }

    pub fn exchange(&mut self, first: &Link, second: &Link) -> io::Result<()> {
        let (first_ino, second_ino) = (self.resolve(first)?, self.resolve(second)?);
        let first_path = self.inodes.link_path(first)?;
        let second_path = self.inodes.link_path(second)?;
        journal::exchange(&first_path, &second_path)?;
        self.inodes.relink(first_ino, first, second)?;
        self.inodes.relink(second_ino, second, first)?;
        let changed = [first.parent, second.parent, first_ino, second_ino];
        self.log(&changed, [Change::Exchange(first_path, second_path)])
    }

    pub fn set_permissions(
        &mut self,
        ino: Ino,
        uid: Option<u32>,
        gid: Option<u32>,
        mode: Option<u32>,
    ) -> io::Result<()> {
        let path = self.inodes.path(ino)?;
        let old = path.symlink_metadata()?;
        // chmod would follow a symbolic link, possibly out of the backing directory.
        let mode = if old.is_symlink() { None } else { mode };
        journal::set_permissions(&path, uid, gid, mode)?;
        let mode = (!old.is_symlink()).then_some(old.mode());
        self.log(
            &[ino],
            [Change::Permissions {
                path,
                uid: old.uid(),
                gid: old.gid(),
                mode,
            }],
        )
    }

    pub(crate) fn set_times(&self, ino: Ino, atime: TimeSpec, mtime: TimeSpec) -> io::Result<()> {
        let path = self.inodes.path(ino)?;
        Ok(utimensat(
            AT_FDCWD,
            &path,
            &atime,
            &mtime,
            UtimensatFlags::NoFollowSymlink,
        )?)
    }

    fn resolve(&mut self, link: &Link) -> io::Result<Ino> {
        if link.parent == ROOT && link.name == UNDO_DIR {
            return Err(Errno::EPERM.into());
        }
        let metadata = self.inodes.link_path(link)?.symlink_metadata()?;
        Ok(self.inodes.register(link, &metadata))
    }

    fn log_creation(&mut self, link: &Link, path: PathBuf) -> io::Result<Stat> {
        let stat = self.lookup(link)?;
        self.log(&[link.parent, stat.ino], [Change::Create(path)])?;
        Ok(stat)
    }

    fn move_entry(&mut self, ino: Ino, from: &Link, to: &Link) -> io::Result<(PathBuf, PathBuf)> {
        let old_path = self.inodes.link_path(from)?;
        let new_path = self.inodes.link_path(to)?;
        fs::rename(&old_path, &new_path)?;
        self.inodes.relink(ino, from, to)?;
        Ok((old_path, new_path))
    }

    fn move_to_undo_dir(&mut self, ino: Ino, link: &Link) -> io::Result<Change> {
        if self.inodes.get(ino)?.is_dir && fs::read_dir(self.inodes.path(ino)?)?.next().is_some() {
            return Err(Errno::ENOTEMPTY.into());
        }
        let (from, to) =
            self.move_entry(ino, link, &Link::new(UNDO, self.journal.head.to_string()))?;
        self.inodes.get_mut(ino)?.pending_removals += 1;
        Ok(Change::Remove { ino, from, to })
    }

    /// Takes back the removal of `link` by a rename that then failed.
    fn cancel_removal(&mut self, removal: &Change, link: &Link) -> io::Result<()> {
        if let Change::Remove { ino, .. } = *removal {
            self.move_entry(ino, &Link::new(UNDO, self.journal.head.to_string()), link)?;
            self.inodes.get_mut(ino)?.pending_removals -= 1;
        }
        Ok(())
    }
}
