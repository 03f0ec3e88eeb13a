//! Signal forwarding and child reaping for the launcher and init.

use std::cell::Cell;
use std::io::{self, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, SigmaskHow, Signal, sigprocmask};
use nix::sys::signalfd::{SfdFlags, SignalFd};

/// The exit code if the lab was killed or its launcher exited.
pub(super) const EXIT_HARNESS_FAILURE: i32 = 3;

/// The exit code if the lab was interrupted before the run began. The verdict is unknown.
const EXIT_UNKNOWN: i32 = 2;

/// The reason that [`Signals::wait`] returned.
pub(super) enum Wakeup {
    /// The other end of the lifeline was closed.
    PeerExited,
    /// A signal must be forwarded to the child.
    Forward(Signal),
    /// A child changed state, or there is nothing to do.
    Other,
}

/// Blocks termination signals and SIGCHLD in the calling thread, and reads them from a descriptor.
///
/// Init inherits the launcher's mask, so the signals are blocked in all of init's threads.
pub(super) struct Signals {
    fd: SignalFd,
    before: SigSet,
    /// Signals that the terminal sends to the runner directly, and that must not arrive twice.
    not_forwarded_from_kernel: SigSet,
    was_interrupted: Cell<bool>,
}

impl Signals {
    /// Leaves SIGCHLD unread, because other threads may be waiting for their own children.
    pub(crate) fn for_launcher() -> io::Result<Signals> {
        Signals::block(SigSet::empty(), Signal::SIGINT.into())
    }

    pub(crate) fn for_init() -> io::Result<Signals> {
        Signals::block(Signal::SIGCHLD.into(), SigSet::all())
    }

    fn block(mut set: SigSet, not_forwarded_from_kernel: SigSet) -> io::Result<Signals> {
        set.add(Signal::SIGINT);
        set.add(Signal::SIGTERM);
        // A blocked signal is queued even if it is ignored.
        if sighup_enabled() {
            set.add(Signal::SIGHUP);
        }
        let fd = SignalFd::with_flags(&set, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)?;
        set.add(Signal::SIGCHLD);
        let before = set.thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
        Ok(Signals {
            fd,
            before,
            not_forwarded_from_kernel,
            was_interrupted: Cell::new(false),
        })
    }

    /// Waits until a signal arrives or `lifeline` is closed.
    pub(crate) fn wait(&self, lifeline: BorrowedFd<'_>) -> io::Result<Wakeup> {
        let mut fds = [lifeline, self.fd.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        match poll(&mut fds, PollTimeout::NONE) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        if fds[0].any() != Some(false) {
            return Ok(Wakeup::PeerExited);
        }
        let Some(info) = self.fd.read_signal()? else {
            return Ok(Wakeup::Other);
        };
        let signal = Signal::try_from(info.ssi_signo.cast_signed())?;
        if signal != Signal::SIGCHLD {
            self.was_interrupted.set(true);
        }
        let already_delivered =
            info.ssi_code == libc::SI_KERNEL && self.not_forwarded_from_kernel.contains(signal);
        if signal == Signal::SIGCHLD || already_delivered {
            return Ok(Wakeup::Other);
        }
        Ok(Wakeup::Forward(signal))
    }
}

/// Returns `false` if this process ignores SIGHUP, as it does under `nohup`.
pub fn sighup_enabled() -> bool {
    // SAFETY: a sigaction is plain data, for which zeros are valid.
    let mut current: libc::sigaction = unsafe { std::mem::zeroed() };
    // SAFETY: with a null new action, the call only writes the current action to the struct.
    let result = unsafe { libc::sigaction(libc::SIGHUP, std::ptr::null(), &raw mut current) };
    result != 0 || current.sa_sigaction != libc::SIG_IGN
}

/// Restores the signal mask unless the lab was interrupted, because the caller may continue without a lab.
impl Drop for Signals {
    fn drop(&mut self) {
        // A signal that arrived during teardown was meant for the lab. Left pending, it would kill
        // this process before it returns the lab's exit code.
        while let Ok(Some(_)) = self.fd.read_signal() {}
        // After one Ctrl-C, another can follow at any time before this process exits.
        if !self.was_interrupted.get() {
            let _ = self.before.thread_set_mask();
        }
    }
}

/// Clears the inherited signal mask in `command`, so that it and its descendants receive SIGTERM.
pub(super) fn unblock_signals(command: &mut Command) {
    let unblock = || {
        Ok(sigprocmask(
            SigmaskHow::SIG_SETMASK,
            Some(&SigSet::empty()),
            None,
        )?)
    };
    // SAFETY: sigprocmask is async-signal-safe and touches only the set given.
    unsafe {
        command.pre_exec(unblock);
    }
}

/// Reaps an exited child without blocking, and returns its PID and status. -1 means any child.
pub(super) fn reap(pid: libc::pid_t) -> io::Result<Option<(libc::pid_t, i32)>> {
    waitpid(pid, libc::WNOHANG)
}

fn waitpid(pid: libc::pid_t, flags: i32) -> io::Result<Option<(libc::pid_t, i32)>> {
    let mut status = 0;
    // SAFETY: `waitpid` writes only to `status`. nix's wrapper fails for a child that was killed by
    // a real-time signal.
    match unsafe { libc::waitpid(pid, &raw mut status, flags) } {
        0 => Ok(None),
        -1 => Err(io::Error::last_os_error()),
        pid => Ok(Some((pid, status))),
    }
}

/// Waits for a child and returns its exit code.
pub(super) fn wait_for_exit(pid: libc::pid_t) -> io::Result<i32> {
    loop {
        match waitpid(pid, 0) {
            Ok(Some((_, status))) => return Ok(exit_code(status)),
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
    }
}

/// Converts a wait status to an exit code, and prints a message if the child was killed.
pub(super) fn exit_code(status: libc::c_int) -> i32 {
    if libc::WIFEXITED(status) {
        return libc::WEXITSTATUS(status);
    }
    let signal = libc::WTERMSIG(status);
    // The terminal may be gone.
    let print = |text: &str| _ = writeln!(io::stderr(), "plimsoll: {text}");
    if matches!(signal, libc::SIGINT | libc::SIGTERM | libc::SIGHUP) {
        print("interrupted before the run began");
        return EXIT_UNKNOWN;
    }
    print(&format!(
        "harness failure: the run was killed by signal {signal}. If it had started, its directory \
         contains a partial history, which `plimsoll check DIR` can check."
    ));
    EXIT_HARNESS_FAILURE
}
