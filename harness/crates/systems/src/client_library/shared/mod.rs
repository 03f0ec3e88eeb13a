//! Runs many Java clients in one JVM, because starting a JVM costs more than a short run.
//!
//! Each client is a *session* of that JVM. A small process, the stand-in, takes the place of the adapter, so
//! the rest of the harness sees an ordinary process with pipes, a log and an exit code.
//!
//! Each client still has its own threads, connections and log. When a client ends, its connections are closed
//! before the library can flush, commit or leave, as if its process had died. The clients register no JMX
//! beans. Only a soak shares a JVM, and only among runs that have no faults other than request faults.
//!
//! The socket has an abstract name. It therefore has no file to leave behind and no path that can be too long,
//! and only processes in the JVM's network namespace can reach it.

mod stand_in;

use std::hash::{BuildHasher, RandomState};
use std::io::{BufRead, BufReader};
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};
use plimsoll_engine::enter::own_exe;
use plimsoll_engine::system::spawn_until_exit;
use serde::{Deserialize, Serialize};

pub use self::stand_in::run_stand_in;
use super::AdapterProgram;

/// The hidden subcommand that calls [`run_stand_in`].
pub const STAND_IN_COMMAND: &str = "adapter-session";
/// What the JVM writes to stderr once it has started. Later output goes to the sessions.
const SERVING: &str = "serving";

/// A JVM that serves the clients of many runs. It ends when it is dropped, or when this process dies.
#[derive(Debug)]
pub struct SharedAdapter {
    process: Child,
    address: SharedAddress,
}

/// Tells another process how to use a [`SharedAdapter`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedAddress {
    /// The command of the adapter that it replaces.
    command: Vec<String>,
    /// The abstract name of its socket.
    socket: String,
}

impl SharedAdapter {
    /// Starts the shared process of `program`. Returns `None` if its clients are cheap enough to start alone.
    ///
    /// # Errors
    /// If the socket cannot be created or the process does not start.
    pub fn start(program: &AdapterProgram) -> Result<Option<SharedAdapter>> {
        let Some((executable, arguments)) = program.shared_command.split_first() else {
            return Ok(None);
        };
        let title = &program.title;
        let socket = format!("plimsoll-{:016x}", RandomState::new().hash_one(title));
        let listener = UnixListener::bind_addr(&SocketAddr::from_abstract_name(&socket)?)
            .with_context(|| format!("creating the socket for {title}"))?;
        let mut command = Command::new(executable);
        command
            .args(arguments)
            .stdin(OwnedFd::from(listener))
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            // Ctrl-C must not fail the runs that are still ending.
            .process_group(0);
        let process = spawn_until_exit(command)
            .with_context(|| format!("cannot start {executable} for {title}"))?;
        let command = program.command.clone();
        let mut shared = SharedAdapter {
            process,
            address: SharedAddress { command, socket },
        };
        let stderr = shared.process.stderr.take().context("no stderr")?;
        let mut log = Vec::new();
        for line in BufReader::new(stderr).lines().map_while(Result::ok) {
            if line == SERVING {
                return Ok(Some(shared));
            }
            log.push(line);
        }
        bail!(
            "the shared JVM for {title} did not start:\n{}",
            log.join("\n")
        )
    }

    /// Returns whether it still serves. Once it has died, every run that uses it is a harness failure.
    pub fn is_running(&mut self) -> bool {
        matches!(self.process.try_wait(), Ok(None))
    }

    /// Returns what a run needs in order to use it.
    pub fn address(&self) -> SharedAddress {
        self.address.clone()
    }

    /// Returns the ID of its process.
    pub fn pid(&self) -> u32 {
        self.process.id()
    }
}

impl Drop for SharedAdapter {
    fn drop(&mut self) {
        // These fail only if it has been reaped already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl SharedAddress {
    /// Makes `program` start stand-ins instead of adapters, unless it is another library or version.
    ///
    /// # Errors
    /// If this executable cannot be located.
    pub fn redirect(&self, program: &mut AdapterProgram) -> Result<()> {
        if program.command == self.command {
            let exe = own_exe()?.display().to_string();
            program.command = vec![exe, STAND_IN_COMMAND.to_owned(), self.socket.clone()];
        }
        Ok(())
    }
}
