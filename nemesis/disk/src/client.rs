//! The handle that controls a file system server.
//!
//! It never accesses the mount path, which may exist only in the server's container.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use crate::protocol::{Request, Response};
use crate::{DiskConfig, DiskError, DiskFault, FlippedBit, PowerLoss, Truncation};

const CALL_TIMEOUT: Duration = Duration::from_secs(60);
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// A mounted fault-injecting file system.
///
/// Dropping it unmounts the file system and leaves all data, synced or not, in the directory. The
/// server also unmounts when this process is killed.
#[derive(Debug)]
pub struct Disk {
    server: Child,
    connection: Mutex<Connection>,
}

#[derive(Debug)]
struct Connection {
    requests: Option<ChildStdin>,
    responses: Receiver<Response>,
    requests_sent: u64,
}

impl Disk {
    /// Starts `server`, a command that runs [`serve`](crate::serve), and mounts over `dir`.
    ///
    /// `dir` is a path in the server's mount namespace. Its current content counts as durable.
    ///
    /// # Errors
    /// If the server cannot be started or cannot mount.
    pub fn mount(mut server: Command, dir: &Path, config: &DiskConfig) -> Result<Disk, DiskError> {
        // In its own process group, the server outlives a Ctrl-C until the nodes have stopped.
        server.process_group(0);
        server.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut server = server.spawn().map_err(DiskError::Spawn)?;
        let stdout = server.stdout.take().ok_or(DiskError::ServerExited)?;
        let connection = Mutex::new(Connection {
            requests: server.stdin.take(),
            responses: read_responses(stdout),
            requests_sent: 0,
        });
        let disk = Disk { server, connection };
        disk.call::<()>(&Request::Mount {
            dir: dir.to_owned(),
            config: config.clone(),
        })?;
        Ok(disk)
    }

    /// Stops writeback until [`restore_power`](Self::restore_power). Call it just before SIGKILL.
    ///
    /// Requests are not blocked: a sync that succeeds before the process dies is durable, so the
    /// power fails at the moment of the kill. Dirty mapped pages that the kernel flushes when the
    /// process exits do not become durable, however long the power stays off.
    ///
    /// # Errors
    /// If the server does not respond.
    pub fn cut_power(&self) -> Result<(), DiskError> {
        self.call(&Request::CutPower)
    }

    /// Discards unsynced state and resumes writeback. All users of the mount must have exited.
    ///
    /// # Errors
    /// If the state cannot be reverted, or the mount does not show the reverted state.
    pub fn restore_power(&self) -> Result<PowerLoss, DiskError> {
        self.call(&Request::RestorePower)
    }

    /// Empties the directory and returns the total size of the removed files in bytes.
    ///
    /// The entries named in `keep` remain, and become durable. All users of the mount must have exited.
    ///
    /// # Errors
    /// If an entry cannot be removed.
    pub fn wipe(&self, keep: &[String]) -> Result<u64, DiskError> {
        self.call(&Request::Wipe {
            keep: keep.to_vec(),
        })
    }

    /// Starts a fault, verifies it through the mount and returns one sentence of evidence.
    ///
    /// Calls nest: the fault lasts until each has been healed. A power loss does not end it.
    ///
    /// # Errors
    /// If the fault cannot be verified. It is then not active.
    pub fn inject(&self, fault: DiskFault) -> Result<String, DiskError> {
        self.call(&Request::Inject(fault))
    }

    /// Ends the oldest injection of `fault` and returns how many application requests it affected.
    ///
    /// Returns 0 if the fault is not active.
    ///
    /// # Errors
    /// If the server does not respond.
    pub fn heal(&self, fault: DiskFault) -> Result<u64, DiskError> {
        self.call(&Request::Heal(fault))
    }

    /// Flips one random bit, durably and visibly to running readers, and reads it back.
    ///
    /// The file is one whose path relative to the root matches one of the glob `patterns`, in which
    /// `*` also matches `/`. An empty list matches every file. The zeros at the end of a file are
    /// spared, because they are usually preallocated space. Returns `None` if no such file has data.
    ///
    /// # Errors
    /// If a pattern is invalid, or the mount does not show the flipped bit.
    pub fn flip_bit(
        &self,
        patterns: &[String],
        seed: u64,
    ) -> Result<Option<FlippedBit>, DiskError> {
        let patterns = patterns.to_vec();
        self.call(&Request::FlipBit { patterns, seed })
    }

    /// Durably cuts a file at a random byte of its data. The file is chosen as in [`Self::flip_bit`].
    ///
    /// # Errors
    /// If a pattern is invalid, or the mount cannot be probed.
    pub fn truncate(
        &self,
        patterns: &[String],
        seed: u64,
    ) -> Result<Option<Truncation>, DiskError> {
        let patterns = patterns.to_vec();
        self.call(&Request::Truncate { patterns, seed })
    }

    /// Returns whether the root has a file or directory with this name.
    ///
    /// # Errors
    /// If the server does not respond.
    pub fn contains(&self, name: &str) -> Result<bool, DiskError> {
        self.call(&Request::Contains(name.to_owned()))
    }

    fn call<T: DeserializeOwned>(&self, request: &Request) -> Result<T, DiskError> {
        let mut connection = self.connection.lock();
        connection.send(request)?;
        Ok(serde_json::from_value(connection.receive()?)?)
    }
}

impl Connection {
    fn send(&mut self, request: &Request) -> Result<(), DiskError> {
        let line = serde_json::to_string(request)? + "\n";
        let pipe = self.requests.as_mut().ok_or(DiskError::ServerExited)?;
        self.requests_sent += 1;
        pipe.write_all(line.as_bytes())
            .map_err(|_| DiskError::ServerExited)
    }

    fn receive(&self) -> Result<serde_json::Value, DiskError> {
        loop {
            match self.responses.recv_timeout(CALL_TIMEOUT) {
                Ok(response) if response.number == self.requests_sent => {
                    return response.result.map_err(DiskError::Failed);
                }
                Ok(_late) => {}
                Err(RecvTimeoutError::Timeout) => return Err(DiskError::Timeout(CALL_TIMEOUT)),
                Err(RecvTimeoutError::Disconnected) => return Err(DiskError::ServerExited),
            }
        }
    }
}

/// Reads on a thread, so that calls can time out. Skips lines that a wrapper command printed.
fn read_responses(stdout: ChildStdout) -> Receiver<Response> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(stdout)
            .lines()
            .map_while(Result::ok)
            .filter_map(|line| serde_json::from_str(&line).ok())
            .try_for_each(|response| sender.send(response))
    });
    receiver
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.connection.get_mut().requests = None;
        if !exits_within(&mut self.server, EXIT_TIMEOUT) && self.server.kill().is_ok() {
            exits_within(&mut self.server, Duration::from_secs(1));
        }
    }
}

/// Reaps `child` if it exits within `timeout`.
pub(crate) fn exits_within(child: &mut Child, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    while matches!(child.try_wait(), Ok(None)) {
        if Instant::now() >= deadline {
            return false;
        }
        thread::sleep(Duration::from_millis(2));
    }
    true
}
