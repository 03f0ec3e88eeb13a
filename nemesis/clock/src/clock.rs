//! The clock of one node: applying it to a command, changing it and reading it back.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use tempfile::TempPath;

use crate::control::{self, Control};
use crate::process_tree::ProcessTree;
use crate::{ClockError, Reading, library};

const PRELOAD: &str = "LD_PRELOAD";
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The clock of one node. It keeps its offset and rate when the node restarts.
///
/// Dropping it removes its files. Running processes keep the last offset and rate.
#[derive(Debug)]
pub struct Clock {
    library: TempPath,
    control: Control,
}

impl Clock {
    /// Writes the library and the control file into `dir`, which is created if necessary.
    ///
    /// The node's user must be able to enter `dir`. Several clocks can share a directory.
    ///
    /// # Errors
    /// [`ClockError::NoExec`] or [`ClockError::InvalidPath`] if the library cannot be preloaded from
    /// `dir`, and [`ClockError::Io`] if the files cannot be written.
    pub fn create(dir: &Path) -> Result<Self, ClockError> {
        let io = ClockError::io(dir);
        fs::create_dir_all(dir).map_err(io)?;
        let dir = dir.canonicalize().map_err(io)?;
        Ok(Self {
            library: library::install(&dir)?,
            control: Control::create(&dir).map_err(io)?,
        })
    }

    /// Makes the command and its descendants use this clock.
    ///
    /// It keeps the `LD_PRELOAD` value that the command sets or inherits. Call it after
    /// [`Command::env_clear`] and other changes to the environment.
    pub fn apply_to(&self, command: &mut Command) {
        let existing = match command.get_envs().find(|(name, _)| *name == PRELOAD) {
            Some((_, value)) => value.map(OsStr::to_owned),
            None => env::var_os(PRELOAD),
        };
        let mut preload = OsString::from(self.library.as_os_str());
        if let Some(existing) = existing.filter(|value| !value.is_empty()) {
            preload.push(":");
            preload.push(existing);
        }
        command
            .env(PRELOAD, preload)
            .env(control::VARIABLE, self.control.path());
    }

    /// Shifts the wall clock by `offset_ms`. A jump by the negation heals it.
    ///
    /// # Errors
    /// [`ClockError::InvalidJump`] if the total offset would exceed ten years.
    pub fn jump(&self, offset_ms: i64) -> Result<(), ClockError> {
        self.control.jump(offset_ms)
    }

    /// Sets the rate of the wall and monotonic clocks. 1000 is the true rate.
    ///
    /// Both clocks keep the offset that they have accumulated.
    ///
    /// # Errors
    /// [`ClockError::InvalidRate`] unless `per_mille` is between 100 and 1,000,000.
    pub fn set_rate(&self, per_mille: u32) -> Result<(), ClockError> {
        self.control.set_rate(per_mille)
    }

    /// Returns a time that the node read after the last change, blocking for up to `timeout`.
    ///
    /// `pids` is the node's process tree, which must run in the caller's PID namespace.
    ///
    /// # Errors
    /// [`ClockError::NoEffect`] if no process other than a shell read the clock through the library,
    /// or if a process bypasses the library and is not an ancestor of one that read it.
    pub fn read_back(&self, pids: &[i32], timeout: Duration) -> Result<Reading, ClockError> {
        let start = Instant::now();
        self.control.request_reports();
        loop {
            let expired = start.elapsed() >= timeout;
            let mut readings = self.control.readings();
            readings.retain(|(pid, _)| pids.contains(pid));
            if expired || !readings.is_empty() {
                match ProcessTree::inspect(pids, self.control.path()).select(&readings) {
                    Ok(reading) => return Ok(reading),
                    Err(reason) if expired => return Err(ClockError::NoEffect(reason)),
                    // A process that is starting has not loaded the library yet.
                    Err(_) => {}
                }
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}
