//! The FUSE request handlers, which apply the active faults and call the model.
//!
//! The page cache is write-through: each `write` reaches the server, and cached reads do not. The
//! kernel turns `O_SYNC`, `O_DSYNC` and `msync` into fsync requests, and implements file locks.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use fuser::{
    BsdFileFlags, Errno, FileHandle, Filesystem, FopenFlags, Generation, INodeNo, LockOwner,
    OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty,
    ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, Request, TimeOrNow, WriteFlags,
};
use nix::fcntl::FallocateFlags;
use nix::sys::statvfs::statvfs;
use nix::sys::time::TimeSpec;
use parking_lot::Mutex;

use super::directories::OpenDirectories;
use super::faults::{Origin, SLOW_SYNC, SLOW_WRITE};
use super::replies::{self, CACHE_TTL};
use super::state::{DiskState, origin};
use crate::DiskFault;
use crate::model::{Link, Model, NewEntry, Stat};

pub(super) struct FaultFs {
    state: Arc<Mutex<DiskState>>,
    directories: Mutex<OpenDirectories>,
}

impl FaultFs {
    pub(crate) fn new(state: Arc<Mutex<DiskState>>) -> Self {
        Self {
            state,
            directories: Mutex::default(),
        }
    }

    /// Runs a change that needs no free space, unless a fault prevents it.
    fn change<T>(&self, change: impl FnOnce(&mut Model) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state.lock();
        state.faults.check(Origin::Application, false)?;
        change(&mut state.model)
    }

    /// Runs a change that needs free space, unless a fault prevents it.
    fn allocate<T>(&self, change: impl FnOnce(&mut Model) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state.lock();
        state.faults.check(Origin::Application, true)?;
        change(&mut state.model)
    }

    fn create_entry(
        &self,
        parent: INodeNo,
        name: &OsStr,
        entry: &NewEntry,
        owner: Owner,
    ) -> io::Result<Stat> {
        self.allocate(|model| model.create(&Link::new(parent.0, name), entry, owner.uid, owner.gid))
    }

    fn sync(&self, ino: INodeNo, reply: ReplyEmpty) {
        let mut state = self.state.lock();
        let delay = state.faults.delay(origin(ino), SLOW_SYNC);
        let result = state
            .faults
            .check(origin(ino), false)
            .and_then(|()| state.model.sync(ino.0));
        drop(state);
        replies::after(delay, move || replies::empty(reply, result));
    }
}

impl Filesystem for FaultFs {
    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        replies::entry(
            reply,
            self.state.lock().model.lookup(&Link::new(parent.0, name)),
        );
    }

    fn forget(&self, _: &Request, ino: INodeNo, lookups: u64) {
        // There is no reply, and inodes from before a power loss are expected to be unknown.
        let _ = self.state.lock().model.forget(ino.0, lookups);
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        replies::attr(reply, self.state.lock().model.stat(ino.0));
    }

    fn setattr(
        &self,
        _: &Request,
        ino: INodeNo,
        mode: Option<u32>,
        uid: Option<u32>,
        gid: Option<u32>,
        size: Option<u64>,
        atime: Option<TimeOrNow>,
        mtime: Option<TimeOrNow>,
        _ctime: Option<SystemTime>,
        _: Option<FileHandle>,
        _crtime: Option<SystemTime>,
        _chgtime: Option<SystemTime>,
        _bkuptime: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        _kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let result = self.change(|model| {
            if let Some(size) = size {
                model.truncate(ino.0, size)?;
            }
            if mode.or(uid).or(gid).is_some() {
                model.set_permissions(ino.0, uid, gid, mode)?;
            }
            if atime.or(mtime).is_some() {
                model.set_times(ino.0, to_timespec(atime), to_timespec(mtime))?;
            }
            model.stat(ino.0)
        });
        replies::attr(reply, result);
    }

    fn readlink(&self, _: &Request, ino: INodeNo, reply: ReplyData) {
        match self.state.lock().model.read_link(ino.0) {
            Ok(target) => reply.data(target.as_os_str().as_bytes()),
            Err(error) => reply.error(error.into()),
        }
    }

    fn mknod(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _umask: u32,
        _rdev: u32,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        replies::entry(
            reply,
            self.create_entry(parent, name, &NewEntry::Node { mode }, owner),
        );
    }

    fn mkdir(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _umask: u32,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        replies::entry(
            reply,
            self.create_entry(parent, name, &NewEntry::Directory { mode }, owner),
        );
    }

    fn symlink(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        reply: ReplyEntry,
    ) {
        replies::entry(
            reply,
            self.create_entry(parent, name, &NewEntry::Symlink { target }, owner),
        );
    }

    fn create(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        _umask: u32,
        _flags: i32,
        _kill_suid_gid: bool,
        owner: Owner,
        reply: ReplyCreate,
    ) {
        let result = self
            .create_entry(parent, name, &NewEntry::Node { mode }, owner)
            .and_then(|stat| {
                self.state.lock().model.open(stat.ino)?;
                replies::to_attr(&stat)
            });
        match result {
            Ok(attr) => reply.created(
                &CACHE_TTL,
                &attr,
                Generation(0),
                FileHandle(0),
                open_flags(true),
            ),
            Err(error) => reply.error(error.into()),
        }
    }

    fn link(&self, _: &Request, ino: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        replies::entry(
            reply,
            self.allocate(|model| model.link(ino.0, &Link::new(parent.0, name))),
        );
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        replies::empty(
            reply,
            self.change(|model| model.remove(&Link::new(parent.0, name))),
        );
    }

    fn rmdir(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.unlink(request, parent, name, reply);
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        new_parent: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        let (from, to) = (Link::new(parent.0, name), Link::new(new_parent.0, new_name));
        // The kernel has already enforced RENAME_NOREPLACE.
        let result = match flags - RenameFlags::RENAME_NOREPLACE {
            RenameFlags::RENAME_EXCHANGE => self.change(|model| model.exchange(&from, &to)),
            flags if flags.is_empty() => self.change(|model| model.rename(&from, &to)),
            _ => Err(nix::Error::EINVAL.into()),
        };
        replies::empty(reply, result);
    }

    fn open(
        &self,
        _: &Request,
        ino: INodeNo,
        _: OpenFlags,
        _kill_suid_gid: bool,
        reply: ReplyOpen,
    ) {
        let mut state = self.state.lock();
        let (delay, result) = state.open(ino);
        let flags = open_flags(state.keep_cache);
        drop(state);
        replies::after(delay, move || match result {
            Ok(()) => reply.opened(FileHandle(0), flags),
            Err(error) => reply.error(error.into()),
        });
    }

    fn release(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _flush: bool,
        reply: ReplyEmpty,
    ) {
        self.state.lock().model.release(ino.0);
        reply.ok();
    }

    fn read(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        match self.state.lock().model.read(ino.0, offset, size as usize) {
            Ok(data) => reply.data(&data),
            Err(error) => reply.error(error.into()),
        }
    }

    fn write(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        flags: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let mut state = self.state.lock();
        let delay = state.faults.delay(origin(ino), SLOW_WRITE);
        let result = state.write(ino, offset, data, flags);
        drop(state);
        let len = data.len() as u32;
        replies::after(delay, move || match result {
            Ok(()) => reply.written(len),
            Err(error) => reply.error(error.into()),
        });
    }

    fn fallocate(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        offset: u64,
        len: u64,
        mode: i32,
        reply: ReplyEmpty,
    ) {
        let mode = FallocateFlags::from_bits_retain(mode);
        let change = |model: &mut Model| model.allocate(ino.0, offset, len, mode);
        let frees_space = mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE);
        replies::empty(
            reply,
            if frees_space {
                self.change(change)
            } else {
                self.allocate(change)
            },
        );
    }

    fn fsync(&self, _: &Request, ino: INodeNo, _: FileHandle, _datasync: bool, reply: ReplyEmpty) {
        self.sync(ino, reply);
    }

    fn fsyncdir(
        &self,
        _: &Request,
        ino: INodeNo,
        _: FileHandle,
        _datasync: bool,
        reply: ReplyEmpty,
    ) {
        self.sync(ino, reply);
    }

    fn opendir(&self, _: &Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        reply.opened(self.directories.lock().open(), FopenFlags::empty());
    }

    fn readdir(
        &self,
        _: &Request,
        ino: INodeNo,
        handle: FileHandle,
        offset: u64,
        reply: ReplyDirectory,
    ) {
        let list = || self.state.lock().model.list(ino.0);
        self.directories
            .lock()
            .read(ino, handle, offset, list, reply);
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.directories.lock().release(handle);
        reply.ok();
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        let full = self.state.lock().faults.is_active(DiskFault::Full);
        let free = |blocks| if full { 0 } else { blocks };
        match statvfs(".") {
            Ok(backing) => reply.statfs(
                backing.blocks(),
                free(backing.blocks_free()),
                free(backing.blocks_available()),
                backing.files(),
                backing.files_free(),
                backing.block_size() as u32,
                backing.name_max() as u32,
                backing.fragment_size() as u32,
            ),
            Err(errno) => reply.error(Errno::from_i32(errno as i32)),
        }
    }
}

fn open_flags(keep_cache: bool) -> FopenFlags {
    let mut flags = FopenFlags::FOPEN_NOFLUSH;
    flags.set(FopenFlags::FOPEN_KEEP_CACHE, keep_cache);
    flags
}

fn to_timespec(time: Option<TimeOrNow>) -> TimeSpec {
    match time {
        None => TimeSpec::UTIME_OMIT,
        Some(TimeOrNow::Now) => TimeSpec::UTIME_NOW,
        Some(TimeOrNow::SpecificTime(time)) => {
            time.duration_since(UNIX_EPOCH).unwrap_or_default().into()
        }
    }
}
