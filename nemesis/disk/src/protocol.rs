//! The messages between a [`Disk`](crate::Disk) and its server, sent as one JSON value per line.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Settings of one mounted file system.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DiskConfig {
    /// The age at which an unsynced change becomes durable. Defaults to 30 s, as on Linux.
    pub writeback_age: Duration,
    /// Whether a random, sector-granular part of the unsynced data survives a power loss.
    pub torn_writes: bool,
    /// The amount of unsynced data and undo records above which the oldest changes become durable.
    pub memory_limit_bytes: u64,
    /// The seed for torn writes.
    pub seed: u64,
    /// Whether the files stand for the objects of a remote store. Opening one is then a request, which
    /// an I/O error fails and a slow disk delays.
    pub is_remote: bool,
}

impl Default for DiskConfig {
    fn default() -> Self {
        Self {
            writeback_age: Duration::from_secs(30),
            torn_writes: false,
            memory_limit_bytes: 256 << 20,
            seed: 0,
            is_remote: false,
        }
    }
}

/// A fault that lasts until it is healed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum DiskFault {
    /// Writes, syncs and namespace changes fail with `EIO`. Reads succeed.
    IoError,
    /// Requests that allocate space fail with `ENOSPC`, and `statfs` reports no free space.
    Full,
    /// Each write takes 10 ms longer and each sync 100 ms longer, about 100 times an SSD's latency.
    Slow,
}

/// What a power loss discarded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PowerLoss {
    /// Bytes that were written and did not survive. A byte written twice counts once.
    pub bytes_lost: u64,
    /// Files whose content or size was reverted.
    pub files_affected: u64,
    /// Creations, links, renames, removals and permission changes that were reverted.
    pub entries_reverted: u64,
}

/// The position of a flipped bit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlippedBit {
    /// The file, relative to the root of the file system.
    pub path: PathBuf,
    /// The offset of the byte in the file.
    pub offset: u64,
    /// The bit in that byte, where 0 is the least significant.
    pub bit: u8,
}

/// A file that has lost its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Truncation {
    /// The file, relative to the root of the file system.
    pub path: PathBuf,
    /// The size that it has now, in bytes.
    pub size: u64,
    /// The number of bytes that it lost, without any zeros at its end.
    pub bytes_lost: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Mount { dir: PathBuf, config: DiskConfig },
    CutPower,
    RestorePower,
    Wipe { keep: Vec<String> },
    Inject(DiskFault),
    Heal(DiskFault),
    FlipBit { patterns: Vec<String>, seed: u64 },
    Truncate { patterns: Vec<String>, seed: u64 },
    Contains(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Response {
    /// The number of the request, counted from 1, so that a late response can be recognized.
    pub number: u64,
    pub result: Result<serde_json::Value, String>,
}
