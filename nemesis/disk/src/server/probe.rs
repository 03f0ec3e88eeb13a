//! Observations through the mount, made by a short-lived copy of the server process.

use std::env;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::statvfs::statvfs;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::client::exits_within;
use crate::model::PROBE_NAME;

const PROBE_VARIABLE: &str = "PLIMSOLL_DISK_PROBE";
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Serialize, Deserialize)]
enum Probe {
    Write { dir: PathBuf },
    ReadByte { path: PathBuf, offset: u64 },
    Sizes { paths: Vec<PathBuf> },
    Truncate { path: PathBuf, size: u64 },
}

/// The outcome of writing and syncing one byte.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct WriteOutcome {
    pub write_errno: Option<i32>,
    pub sync_errno: Option<i32>,
    pub elapsed: Duration,
    pub free_blocks: u64,
}

pub(super) fn write(dir: &Path) -> io::Result<WriteOutcome> {
    spawn(&Probe::Write {
        dir: dir.to_owned(),
    })
}

/// Returns `None` if the file or the offset does not exist.
pub(super) fn read_byte(path: PathBuf, offset: u64) -> io::Result<Option<u8>> {
    spawn(&Probe::ReadByte { path, offset })
}

/// Returns the size of each file, or `None` if it does not exist.
pub(super) fn sizes(paths: Vec<PathBuf>) -> io::Result<Vec<Option<u64>>> {
    spawn(&Probe::Sizes { paths })
}

/// Cuts a file to `size` and syncs it. Returns whether it was longer, and both succeeded.
pub(super) fn truncate(path: PathBuf, size: u64) -> io::Result<bool> {
    spawn(&Probe::Truncate { path, size })
}

fn spawn<T: DeserializeOwned>(probe: &Probe) -> io::Result<T> {
    // If the dynamic loader was run as a program, it is the executable, and only the kernel's copy
    // of the arguments still names this program.
    let command_line = std::fs::read("/proc/self/cmdline")?;
    let words = command_line
        .strip_suffix(b"\0")
        .unwrap_or(&command_line)
        .split(|byte| *byte == 0);
    let mut args = words.map(OsStr::from_bytes);
    // This path works even if the executable has been replaced or deleted.
    let mut child = Command::new("/proc/self/exe")
        .arg0(args.next().unwrap_or_default())
        .args(args)
        .env(PROBE_VARIABLE, serde_json::to_string(probe)?)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    if !exits_within(&mut child, PROBE_TIMEOUT) {
        child.kill()?;
        exits_within(&mut child, Duration::from_secs(1));
        return Err(io::Error::other(format!(
            "the probe did not finish within {PROBE_TIMEOUT:?}"
        )));
    }
    let output = child.wait_with_output()?;
    serde_json::from_slice(&output.stdout)
        .map_err(|_| io::Error::other(format!("the probe failed ({})", output.status)))
}

/// Runs the probe that the environment asks for, if any, and prints its result.
pub(super) fn run_if_requested() -> Option<io::Result<()>> {
    env::var(PROBE_VARIABLE).ok().map(|probe| run(&probe))
}

fn run(probe: &str) -> io::Result<()> {
    let output = match serde_json::from_str(probe)? {
        Probe::Write { dir } => serde_json::to_string(&write_and_sync(&dir)?),
        Probe::ReadByte { path, offset } => {
            let mut byte = [0];
            let read = File::open(path).and_then(|file| file.read_exact_at(&mut byte, offset));
            serde_json::to_string(&read.ok().map(|()| byte[0]))
        }
        Probe::Sizes { paths } => {
            let size = |path: &PathBuf| path.metadata().ok().map(|metadata| metadata.len());
            serde_json::to_string(&paths.iter().map(size).collect::<Vec<_>>())
        }
        Probe::Truncate { path, size } => {
            serde_json::to_string(&shorten(&path, size).unwrap_or(false))
        }
    };
    writeln!(io::stdout(), "{}", output?)
}

fn shorten(path: &Path, size: u64) -> io::Result<bool> {
    let file = File::options().write(true).open(path)?;
    if file.metadata()?.len() <= size {
        return Ok(false);
    }
    file.set_len(size)?;
    file.sync_all()?;
    Ok(true)
}

fn write_and_sync(dir: &Path) -> io::Result<WriteOutcome> {
    let file = File::options().write(true).open(dir.join(PROBE_NAME))?;
    let errno = |result: io::Result<()>| result.err().and_then(|error| error.raw_os_error());
    let start = Instant::now();
    Ok(WriteOutcome {
        write_errno: errno(file.write_all_at(&[0], 0)),
        sync_errno: errno(file.sync_all()),
        elapsed: start.elapsed(),
        free_blocks: statvfs(dir)?.blocks_available(),
    })
}
