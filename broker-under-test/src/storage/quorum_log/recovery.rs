//! Recovery of a Raft log.
//!
//! A torn tail is truncated. Any other damage is an error, because the missing entries may have
//! counted toward a commit (Raft paper, section 5.4).

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::Path;

use super::super::{IoContext, StorageError, quarantine, sync_dir};
use super::{LedgerEntry, QuorumLog, SparseIndex};
use crate::core::raft::log::{
    FRAME_DATA_BYTES_MAX, FRAME_HEADER_BYTES, RaftLog, decode_frame, frame_bytes,
};

/// Number of bytes to inspect after the last valid entry: two maximum-size entries.
const REST_BYTES_MAX: u64 = 2 * (FRAME_HEADER_BYTES + FRAME_DATA_BYTES_MAX) as u64;
/// Maximum number of bytes to checksum while searching a damaged region for valid entries.
const CHECKED_BYTES_MAX: usize = 1 << 30;
/// Size of the read buffer.
const READ_BYTES: usize = 256 << 10;

/// The state that recovery expects a Raft log to have.
#[derive(Clone, Debug, Default)]
pub struct ExpectedRaftLog {
    /// The log's name for `--accept-loss`.
    pub name: String,
    /// The log's ledger entry.
    pub recorded: Option<LedgerEntry>,
    /// Whether the machine has not rebooted, in which case unsynced entries must also be present.
    pub is_same_boot: bool,
    /// Whether the operator accepts data loss in this log.
    pub is_accepted: bool,
}

impl ExpectedRaftLog {
    /// Describes how the scanned log contradicts the ledger, if it does.
    fn mismatch(&self, scan: &LogScan) -> Option<String> {
        let recorded = self.recorded?;
        let minimum = count(if self.is_same_boot {
            recorded.end
        } else {
            recorded.synced
        });
        let entries = scan.sparse_index.end().entries_before;
        if entries < minimum {
            return Some(format!(
                "the log ends at entry {entries}, but this node had written entry {minimum}"
            ));
        }
        let is_complete = self.is_same_boot || recorded.synced == recorded.end;
        let differs = scan
            .digest_at_ledger_end
            .is_some_and(|digest| is_complete && digest != recorded.digest);
        differs.then(|| "the entries differ from those that this node wrote".to_owned())
    }

    /// Checks that recovery may proceed, and quarantines damaged data. Returns a message that
    /// describes any repair.
    fn check(&self, path: &Path, scan: &LogScan) -> Result<Option<String>, StorageError> {
        let (end, next, display) = (scan.sparse_index.end().start, scan.next(), path.display());
        let rest = &scan.rest[..];
        let following = has_valid_entry_after(rest, next - 1, scan.log.last_term()).then(|| {
            format!("entry {next} at byte {end} is damaged and is followed by valid entries")
        });
        let truncated = format!("truncated {display} at byte {end} of {}", scan.size);
        Ok(match following.or_else(|| self.mismatch(scan)) {
            Some(reason) if !self.is_accepted => return Err(self.corruption_error(path, &reason)),
            Some(reason) if !path.exists() => Some(format!("{display}: {reason}; loss accepted")),
            Some(reason) => {
                let quarantined = quarantine::copy_tail(path, 0)?;
                Some(format!(
                    "{truncated}: {reason}; loss accepted, original saved as {}",
                    quarantined.display()
                ))
            }
            None if rest.is_empty() => None,
            None if end + rest.len() as u64 == scan.size && is_torn_frame(rest, next) => {
                Some(format!("{truncated}: a torn tail"))
            }
            None => {
                let quarantined = quarantine::copy_tail(path, end)?;
                Some(format!(
                    "{truncated}: tail saved as {}",
                    quarantined.display()
                ))
            }
        })
    }

    fn corruption_error(&self, path: &Path, reason: &str) -> StorageError {
        let name = &self.name;
        StorageError {
            action: "recover",
            path: path.to_owned(),
            source: std::io::Error::other(format!(
                "{reason}. This node acknowledged the missing entries, so starting it could lose \
                 committed data. Restore the file, or copy it from the current leader of the same \
                 quorum. If no other voter has it, use --accept-loss {name} to continue with the \
                 remaining entries"
            )),
        }
    }
}

/// The result of scanning a log file: a valid prefix and an unparsed tail.
#[derive(Default)]
struct LogScan {
    sparse_index: SparseIndex,
    log: RaftLog,
    /// The digest at the index recorded in the ledger.
    digest_at_ledger_end: Option<u32>,
    /// Up to `REST_BYTES_MAX` bytes after the last valid entry.
    rest: Vec<u8>,
    size: u64,
}

impl LogScan {
    fn from_file(file: &File, expected: Option<LedgerEntry>) -> io::Result<Self> {
        let (mut scan, mut frame) = (Self::default(), Vec::new());
        let mut reader = BufReader::with_capacity(READ_BYTES, file);
        while read_frame(&mut reader, &mut frame)?
            && let Some((index, entry, _)) = decode_frame(&frame)
            && index == scan.next()
        {
            scan.sparse_index.push(&frame);
            scan.log.push(entry);
            scan.log.release(index);
            if expected.is_some_and(|recorded| count(recorded.end) == index) {
                scan.digest_at_ledger_end = Some(scan.sparse_index.end().digest);
            }
        }
        let mut file = file;
        scan.size = file.metadata()?.len();
        file.seek(SeekFrom::Start(scan.sparse_index.end().start))?;
        file.take(REST_BYTES_MAX).read_to_end(&mut scan.rest)?;
        Ok(scan)
    }

    fn next(&self) -> u64 {
        self.log.last_index() + 1
    }
}

/// Reads the next frame. Returns `false` if it is incomplete or its length is invalid.
fn read_frame(reader: &mut impl Read, frame: &mut Vec<u8>) -> io::Result<bool> {
    frame.clear();
    let header = FRAME_HEADER_BYTES as u64;
    reader.by_ref().take(header).read_to_end(frame)?;
    let Some(length) = frame_bytes(frame) else {
        return Ok(false);
    };
    let data = length.saturating_sub(frame.len()) as u64;
    reader.by_ref().take(data).read_to_end(frame)?;
    Ok(frame.len() == length)
}

impl QuorumLog {
    /// Opens the log in `dir` without checking it against a ledger.
    ///
    /// # Errors
    /// See [`QuorumLog::open_expecting`].
    pub fn open(dir: &Path) -> Result<(Self, RaftLog), StorageError> {
        Self::open_expecting(dir, &ExpectedRaftLog::default(), &mut Vec::new())
    }

    /// Recovers the log in `dir`, and adds a message to `notes` for each repair. The returned
    /// [`RaftLog`] holds no payloads in memory.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is damaged and the loss is not accepted.
    pub fn open_expecting(
        dir: &Path,
        expected: &ExpectedRaftLog,
        notes: &mut Vec<String>,
    ) -> Result<(Self, RaftLog), StorageError> {
        let path = dir.join("quorum.log");
        let scan =
            match File::open(&path).and_then(|file| LogScan::from_file(&file, expected.recorded)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => LogScan::default(),
                scan => scan.context("read", &path)?,
            };
        notes.extend(expected.check(&path, &scan)?);
        std::fs::create_dir_all(dir).context("create", dir)?;
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        let file = options.open(&path).context("open", &path)?;
        let end = scan.sparse_index.end();
        file.set_len(end.start)
            .context("truncate the torn tail of", &path)?;
        sync_dir(dir)?;
        let synced = expected.recorded.map_or(0, |recorded| recorded.synced);
        let log = Self {
            path,
            file,
            synced: count(synced).min(end.entries_before),
            sparse_index: scan.sparse_index,
        };
        Ok((log, scan.log))
    }
}

fn count(to_i64: i64) -> u64 {
    u64::try_from(to_i64).unwrap_or(0)
}

/// Returns whether `bytes` is a partial write of entry `index`, or is all zeros.
fn is_torn_frame(bytes: &[u8], index: u64) -> bool {
    let stated = bytes.get(8..16).unwrap_or_default();
    let mut begins = stated.iter().zip(index.to_be_bytes());
    begins.all(|(a, b)| *a == b) || bytes.iter().all(|byte| *byte == 0)
}

/// Returns whether a valid entry with an index above `last` follows the invalid one at the start of
/// `bytes`.
///
/// Candidates are filtered by index and term first, since checksumming them all could take minutes.
fn has_valid_entry_after(bytes: &[u8], last: u64, last_term: u64) -> bool {
    let index_max = last + 1 + (bytes.len() / FRAME_HEADER_BYTES) as u64;
    let number = |at: usize| {
        let number = bytes.get(at..at + 8)?.try_into().ok()?;
        Some(u64::from_be_bytes(number))
    };
    let mut checked = 0;
    (1..bytes.len()).any(|at| {
        let is_plausible = number(at + 8).is_some_and(|index| index > last && index <= index_max)
            && number(at + 16).is_some_and(|term| term >= last_term);
        if !is_plausible || checked >= CHECKED_BYTES_MAX {
            return false;
        }
        let length = frame_bytes(&bytes[at..]).filter(|length| at + length <= bytes.len());
        let Some(length) = length else {
            return false;
        };
        checked += length;
        decode_frame(&bytes[at..]).is_some()
    })
}
