//! Mounting and unmounting with mount(2), which needs no setuid helper in a user namespace.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use fuser::{Config, Notifier, Session, SessionACL};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::stat::{Mode, umask};
use nix::unistd::{getegid, geteuid};
use parking_lot::Mutex;

use super::Event;
use super::faults::Faults;
use super::filesystem::FaultFs;
use super::state::DiskState;
use crate::model::Model;
use crate::{DiskConfig, DiskError};

const WRITEBACK_INTERVAL: Duration = Duration::from_millis(100);

/// Checks that this process can open the FUSE device.
///
/// # Errors
/// [`DiskError::Unsupported`], which says how to get access.
pub fn check_support() -> Result<(), DiskError> {
    open_device().map(drop)
}

fn open_device() -> Result<File, DiskError> {
    File::options()
        .read(true)
        .write(true)
        .open("/dev/fuse")
        .map_err(DiskError::Unsupported)
}

pub(super) struct Mount {
    /// The absolute path of the mount point.
    pub dir: PathBuf,
    pub state: Arc<Mutex<DiskState>>,
    pub notifier: Notifier,
}

impl Mount {
    pub(crate) fn new(
        dir: &Path,
        config: DiskConfig,
        events: mpsc::Sender<Event>,
    ) -> io::Result<Self> {
        let device = open_device().map_err(io::Error::other)?;
        let dir = enter_backing_dir(dir)?;
        let model = Model::new(Path::new("."), config)?;
        let state = Arc::new(Mutex::new(DiskState {
            model,
            faults: Faults::default(),
            keep_cache: true,
        }));
        let session = start_session(&dir, device, FaultFs::new(Arc::clone(&state)))
            .or_else(|error| state.lock().model.close().and(Err(error)))?;
        let notifier = session.notifier();
        thread::spawn(move || {
            // The session's worker threads inherit this.
            super::priority::raise();
            events.send(Event::Disconnected(session.run()))
        });
        spawn_writeback(Arc::clone(&state));
        Ok(Self {
            dir,
            state,
            notifier,
        })
    }

    /// Detaches the mount. Its remaining users get `ENOTCONN` once this process has exited.
    pub(crate) fn unmount(self) -> io::Result<()> {
        let detached = umount2(&self.dir, MntFlags::MNT_DETACH);
        self.close()?;
        Ok(detached?)
    }

    /// Removes the undo data.
    pub(crate) fn close(self) -> io::Result<()> {
        let mut state = self.state.lock();
        let result = state.model.close();
        // The lock is never released, so no request can reach the closed model.
        std::mem::forget(state);
        result
    }
}

/// Makes `dir` the working directory, through which it stays reachable once the mount covers it.
fn enter_backing_dir(dir: &Path) -> io::Result<PathBuf> {
    // A server that was killed with SIGKILL leaves a disconnected mount behind.
    if File::open(dir).is_err_and(|error| error.kind() == io::ErrorKind::NotConnected) {
        umount2(dir, MntFlags::MNT_DETACH)?;
    }
    let dir = dir.canonicalize()?;
    std::env::set_current_dir(&dir)?;
    // The kernel has already applied the caller's umask.
    umask(Mode::empty());
    let (_, open_files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, open_files_max, open_files_max)?;
    Ok(dir)
}

fn start_session(dir: &Path, device: File, filesystem: FaultFs) -> io::Result<Session<FaultFs>> {
    let options = format!(
        "fd={},rootmode=40000,user_id={},group_id={},allow_other,default_permissions",
        device.as_raw_fd(),
        geteuid(),
        getegid()
    );
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOATIME;
    mount(
        Some("plimsoll"),
        dir,
        Some("fuse.plimsoll"),
        flags,
        Some(options.as_str()),
    )
    .map_err(|errno| {
        io::Error::other(format!(
            "{errno}. Mounting requires root or a user namespace. A container needs \
             `--cap-add SYS_ADMIN` and, under AppArmor, `--security-opt apparmor=unconfined`"
        ))
    })?;
    Session::from_fd(
        filesystem,
        device.into(),
        SessionACL::All,
        Config::default(),
    )
    .or_else(|error| {
        umount2(dir, MntFlags::MNT_DETACH)
            .map_err(io::Error::from)
            .and(Err(error))
    })
}

fn spawn_writeback(state: Arc<Mutex<DiskState>>) {
    thread::spawn(move || {
        loop {
            thread::sleep(WRITEBACK_INTERVAL);
            if let Err(error) = state.lock().model.write_back_expired(Instant::now()) {
                eprintln!("file system writeback failed: {error}");
            }
        }
    });
}
