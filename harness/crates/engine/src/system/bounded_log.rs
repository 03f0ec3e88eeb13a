//! Size-limited logs of child processes. A node in an error loop can print hundreds of MB/s.
//!
//! A log that exceeds 32 MiB loses its middle. The beginning has the configuration and the first
//! error, and the end has the reason for an exit.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::thread::Builder;
use std::time::Duration;

use plimsoll_console::secret;

const MAX_BYTES: u64 = 32 << 20;
/// Kept at each end of a trimmed log.
const KEPT_BYTES: usize = 8 << 20;
const GAP_MARKER: &[u8] = b"\n[plimsoll: this log exceeded 32 MiB; output was omitted here]\n";
const PIPE_BYTES: usize = 64 << 10;
const MAX_LINE_BYTES: u64 = 1 << 20;
/// A descendant of the process may hold the pipe open indefinitely.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Appends a process's output to a size-limited file. Dropping it calls [`BoundedLog::drain`].
pub struct BoundedLog {
    /// Disconnects when the copying thread has finished.
    finished: Receiver<()>,
}

impl BoundedLog {
    /// Returns a pipe whose contents are appended to `path`.
    ///
    /// # Errors
    /// If the file cannot be opened, or no pipe or thread can be created.
    pub fn open(path: &Path) -> io::Result<(BoundedLog, PipeWriter)> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        let (reader, writer) = io::pipe()?;
        let (running, finished) = channel();
        let path = path.to_owned();
        Builder::new().name("log".to_owned()).spawn(move || {
            copy(reader, file, &path);
            drop(running);
        })?;
        Ok((BoundedLog { finished }, writer))
    }

    /// Redirects stdout and stderr of `command` to `path`. The command holds the pipe open, so drop
    /// it once it has been spawned.
    ///
    /// # Errors
    /// See [`BoundedLog::open`].
    pub fn capture(command: &mut Command, path: &Path) -> io::Result<BoundedLog> {
        let (log, pipe) = BoundedLog::open(path)?;
        command.stdout(pipe.try_clone()?).stderr(pipe);
        Ok(log)
    }

    /// Waits, for up to 2 s, until all output of an exited process is in the file.
    pub fn drain(&self) {
        let _disconnected = self.finished.recv_timeout(DRAIN_TIMEOUT);
    }
}

impl Drop for BoundedLog {
    fn drop(&mut self) {
        self.drain();
    }
}

fn copy(pipe: PipeReader, mut file: File, path: &Path) {
    let mut pipe = BufReader::with_capacity(PIPE_BYTES, pipe);
    if secret::any_known() {
        return copy_redacted(pipe, file, path);
    }
    loop {
        let chunk = match pipe.fill_buf() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Ok([]) | Err(_) => return,
            Ok(chunk) => chunk,
        };
        // Keep reading on a full disk: a blocked or broken pipe would be an unrecorded fault.
        let _discarded = file.write_all(chunk).and_then(|()| trim(path));
        let length = chunk.len();
        pipe.consume(length);
    }
}

/// Copies whole lines, so that no read splits a secret.
fn copy_redacted(mut pipe: BufReader<PipeReader>, mut file: File, path: &Path) {
    let mut line = Vec::new();
    while let Ok(1..) = pipe
        .by_ref()
        .take(MAX_LINE_BYTES)
        .read_until(b'\n', &mut line)
    {
        let text = secret::hide_known(&String::from_utf8_lossy(&line));
        let _discarded = file.write_all(text.as_bytes()).and_then(|()| trim(path));
        line.clear();
    }
}

/// Removes the middle of an oversized log in place, so that a writer in append mode can continue.
/// Whatever another process appends during the call is lost.
pub(super) fn trim(path: &Path) -> io::Result<()> {
    let length = fs::metadata(path)?.len();
    if length <= MAX_BYTES {
        return Ok(());
    }
    let file = OpenOptions::new().read(true).write(true).open(path)?;
    let mut tail = vec![0; KEPT_BYTES];
    file.read_exact_at(&mut tail, length - KEPT_BYTES as u64)?;
    let tail_offset = (KEPT_BYTES + GAP_MARKER.len()) as u64;
    file.write_all_at(GAP_MARKER, KEPT_BYTES as u64)?;
    file.write_all_at(&tail, tail_offset)?;
    file.set_len(tail_offset + KEPT_BYTES as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn capture_scripts(scripts: &[&str]) -> String {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("broker.log");
        for script in scripts {
            let mut command = Command::new("sh");
            command.args(["-c", script]);
            let log = BoundedLog::capture(&mut command, &path).expect("a log");
            assert!(command.status().expect("sh runs").success());
            drop(command);
            log.finished.recv().expect_err("nothing is sent");
        }
        fs::read_to_string(path).expect("text")
    }

    #[test]
    fn a_short_log_is_complete_across_restarts() {
        assert_eq!(
            capture_scripts(&["echo a; echo b >&2", "echo c"]),
            "a\nb\nc\n"
        );
    }

    #[test]
    fn a_flood_keeps_its_beginning_and_end_across_restarts() {
        let flood = "yes error | head -c 30000000";
        let log = capture_scripts(&["echo first", flood, flood, "echo last"]);
        assert!(log.len() as u64 <= MAX_BYTES, "{} bytes", log.len());
        assert!(log.starts_with("first\nerror\n"));
        assert!(log.ends_with("error\nlast\n"));
        assert_eq!(log.matches("output was omitted here").count(), 1);
    }
}
