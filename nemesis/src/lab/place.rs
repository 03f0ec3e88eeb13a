//! A place: one network namespace of the lab with an address of its own, for
//! a node or for clients. Processes are started in it, and sockets are made in
//! it for clients that live in the runner.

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

use super::steps::LabError;

/// One network namespace of the lab.
#[derive(Clone, Debug)]
pub struct Place {
    name: String,
    addr: Ipv4Addr,
    netns: Arc<File>,
}

impl Place {
    pub(super) fn new(name: &str, addr: Ipv4Addr, netns: File) -> Place {
        Place {
            name: name.to_owned(),
            addr,
            netns: Arc::new(netns),
        }
    }

    /// The network namespace of a process that is none of the lab's.
    pub fn of_process(name: &str, addr: Ipv4Addr, pid: i32) -> Result<Place, LabError> {
        let path = format!("/proc/{pid}/ns/net");
        let netns = File::open(path).map_err(LabError::Enter)?;
        Ok(Place::new(name, addr, netns))
    }

    /// Whether both are one namespace.
    pub fn is_same(&self, other: &Place) -> bool {
        let of = |place: &Place| {
            fstat(&*place.netns)
                .ok()
                .map(|stat| (stat.st_dev, stat.st_ino))
        };
        Arc::ptr_eq(&self.netns, &other.netns) || (of(self).is_some() && of(self) == of(other))
    }

    pub(super) fn netns(&self) -> BorrowedFd<'_> {
        self.netns.as_fd()
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn addr(&self) -> Ipv4Addr {
        self.addr
    }

    /// A command that will run in this place, for nodes and foreign clients.
    pub fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        self.put(&mut command);
        command
    }

    /// Makes a command start in this place.
    pub fn put(&self, command: &mut Command) {
        let netns = Arc::clone(&self.netns);
        // SAFETY: setns is a single system call; the descriptor lives in the closure.
        unsafe {
            command.pre_exec(move || enter(&netns));
        }
    }

    /// A new non-blocking TCP socket that belongs to this place for good. It is
    /// made on a thread of its own, since entering a namespace is per thread.
    pub fn tcp_socket(&self) -> Result<OwnedFd, LabError> {
        self.within(|| {
            let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
            Ok(socket(AddressFamily::Inet, SockType::Stream, flags, None)?)
        })
    }

    /// Runs something short on a thread that has entered this place.
    pub fn within<T: Send>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send,
    ) -> Result<T, LabError> {
        let work = || {
            enter(&self.netns)?;
            work()
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, work)?;
            let died = |_| Err(io::Error::other("the thread in a place died"));
            thread.join().unwrap_or_else(died)
        })
        .map_err(LabError::Enter)
    }
}

fn enter(netns: &File) -> io::Result<()> {
    Ok(setns(netns, CloneFlags::CLONE_NEWNET)?)
}
