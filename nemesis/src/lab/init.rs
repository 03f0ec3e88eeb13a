//! The lab's init process (PID 1) starts the runner, reaps orphans and forwards signals.
//!
//! It exits when the runner or the launcher does. The kernel then kills all other processes in the
//! lab (see pid_namespaces(7)).

use std::io;
use std::os::fd::{AsFd, FromRawFd, OwnedFd};
use std::process::Command;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::sys::signal::kill;
use nix::unistd::{Pid, write};

use super::executable::running_exe;
use super::signals::{EXIT_HARNESS_FAILURE, Signals, Wakeup, exit_code, reap, unblock_signals};
use super::stage::{PIPE_VARIABLE, STAGE_VARIABLE};
use super::steps::LabError;

const ANY_CHILD: libc::pid_t = -1;

/// Runs the init stage and returns the code with which the process must exit.
///
/// # Errors
/// Fails if the process was not started by a launcher, or cannot start the runner.
pub fn run_init() -> Result<i32, LabError> {
    let init_error = |e: io::Error| LabError::Environment(format!("init process: {e}"));
    let lifeline = inherited_lifeline()?;
    // Confirm to the launcher that the init stage was reached.
    write(&lifeline, &[1]).map_err(|e| init_error(e.into()))?;
    let signals = Signals::for_init().map_err(init_error)?;
    let mut runner = Command::new(running_exe());
    runner
        .args(std::env::args_os().skip(1))
        .env(STAGE_VARIABLE, "runner")
        .env_remove(PIPE_VARIABLE);
    unblock_signals(&mut runner);
    let runner = runner.spawn().map_err(init_error)?;
    let runner = libc::pid_t::try_from(runner.id())
        .map_err(|_| LabError::Environment("the runner's pid is out of range".to_owned()))?;
    supervise(runner, &lifeline, &signals).map_err(init_error)
}

fn inherited_lifeline() -> Result<OwnedFd, LabError> {
    let number = std::env::var(PIPE_VARIABLE)
        .ok()
        .and_then(|text| text.parse::<i32>().ok())
        .ok_or_else(|| LabError::Environment(format!("{PIPE_VARIABLE} is not set")))?;
    // SAFETY: the launcher passed ownership of this descriptor to this process.
    let fd = unsafe { OwnedFd::from_raw_fd(number) };
    fcntl(&fd, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))
        .map_err(|e| LabError::Environment(format!("{PIPE_VARIABLE}={number}: {e}")))?;
    Ok(fd)
}

fn supervise(runner: libc::pid_t, lifeline: &OwnedFd, signals: &Signals) -> io::Result<i32> {
    loop {
        while let Some((pid, status)) = reap(ANY_CHILD)? {
            if pid == runner {
                return Ok(exit_code(status));
            }
        }
        match signals.wait(lifeline.as_fd())? {
            Wakeup::PeerExited => return Ok(EXIT_HARNESS_FAILURE),
            // The runner has not been reaped, so its PID is still valid.
            Wakeup::Forward(signal) => _ = kill(Pid::from_raw(runner), signal),
            Wakeup::Other => {}
        }
    }
}
