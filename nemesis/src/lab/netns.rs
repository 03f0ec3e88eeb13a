//! Runs processes and creates sockets in a network namespace.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;

use nix::sched::{CloneFlags, setns};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
use nix::sys::stat::fstat;

use super::host_names;
use super::steps::LabError;

/// A handle to the network namespace of a node or a group of clients.
#[derive(Clone, Debug)]
pub struct Netns {
    name: String,
    addr: Ipv4Addr,
    file: Arc<File>,
    /// Whether commands get `name` as their host name.
    pub(super) has_host_name: bool,
}

impl Netns {
    pub(super) fn new(name: &str, addr: Ipv4Addr, file: File) -> Netns {
        Netns {
            name: name.to_owned(),
            addr,
            file: Arc::new(file),
            has_host_name: false,
        }
    }

    /// Opens the network namespace of an existing process, such as a container's.
    ///
    /// # Errors
    /// Fails if the process has exited or access is denied.
    pub fn from_process(name: &str, addr: Ipv4Addr, pid: i32) -> Result<Netns, LabError> {
        let path = format!("/proc/{pid}/ns/net");
        let file = File::open(path).map_err(LabError::Enter)?;
        Ok(Netns::new(name, addr, file))
    }

    /// Returns whether both handles refer to the same namespace.
    pub(crate) fn is_same(&self, other: &Netns) -> bool {
        let identity = |netns: &Netns| {
            fstat(&*netns.file)
                .ok()
                .map(|stat| (stat.st_dev, stat.st_ino))
        };
        Arc::ptr_eq(&self.file, &other.file)
            || (identity(self).is_some() && identity(self) == identity(other))
    }

    pub(super) fn fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }

    /// Returns the name of the node or client group.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the namespace's IP address.
    pub fn addr(&self) -> Ipv4Addr {
        self.addr
    }

    /// Returns a command that runs `program` in this namespace.
    pub fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        self.apply_to(&mut command);
        command
    }

    /// Configures `command` to run in this namespace, and under its host name if it has one.
    pub fn apply_to(&self, command: &mut Command) {
        if self.has_host_name {
            host_names::apply(self.name.clone(), command);
        }
        let file = Arc::clone(&self.file);
        // SAFETY: setns is a single system call; the descriptor lives in the closure.
        unsafe {
            command.pre_exec(move || enter(&file));
        }
    }

    /// Creates a non-blocking TCP socket in this namespace. Any thread can then use it.
    ///
    /// # Errors
    /// Fails if the namespace cannot be entered or the socket cannot be created.
    pub fn tcp_socket(&self) -> Result<OwnedFd, LabError> {
        self.within(|| {
            let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
            Ok(socket(AddressFamily::Inet, SockType::Stream, flags, None)?)
        })
    }

    /// Runs `work` on a temporary thread in this namespace and waits for it.
    ///
    /// # Errors
    /// Fails if the namespace cannot be entered, or if `work` fails or panics.
    pub fn within<T: Send>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send,
    ) -> Result<T, LabError> {
        let work = || {
            enter(&self.file)?;
            work()
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, work)?;
            let died = |_| Err(io::Error::other("the thread in the namespace panicked"));
            thread.join().unwrap_or_else(died)
        })
        .map_err(LabError::Enter)
    }
}

fn enter(file: &File) -> io::Result<()> {
    Ok(setns(file, CloneFlags::CLONE_NEWNET)?)
}
