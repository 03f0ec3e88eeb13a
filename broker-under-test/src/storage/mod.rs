//! On-disk storage: partition logs, Raft logs and metadata files.
//!
//! Storage runs on dedicated threads, so a slow disk never delays the core. It guarantees that:
//! - An operation completed as `Written` survives SIGKILL, and one completed as `Synced` survives a
//!   power loss.
//! - Writes to one log complete in submission order.
//! - Recovery verifies every batch and distinguishes a torn tail from other damage.
//! - Damaged data is quarantined rather than deleted.
//!
//! Layout of a data directory:
//! ```text
//! quorum.log                     the metadata log (framed Raft entries)
//! hard-state                     Raft term and vote
//! high-watermarks                high watermark checkpoint
//! clean-shutdown                 broker epoch of the last clean shutdown (KIP-966)
//! votes, replicas                ledgers of the Raft logs and the partition logs
//! groups/TOPIC-N.ID/             quorum.log and hard-state of a Raft-replicated partition
//! partitions/TOPIC-N/topic-id    topic ID (KIP-516)
//! partitions/TOPIC-N/log-start   log start offset and compaction point
//! partitions/TOPIC-N/segments    segment fingerprints
//! partitions/TOPIC-N/epochs      leader epoch checkpoint (KIP-101)
//! partitions/TOPIC-N/damage      marker of unrepaired damage
//! partitions/TOPIC-N/OFFSET.log  a segment, named by its 20-digit base offset
//! set-aside/, *.damaged-N        quarantined data
//! ```

mod atomic_file;
pub mod bounded_read;
mod compaction;
mod damage;
mod fingerprints;
pub mod groups;
mod layout;
mod leader_epochs;
pub mod ledger;
mod log_start;
pub mod meta;
mod offset_file;
mod open_files;
mod quarantine;
pub mod quorum_log;
pub mod recovery;
mod segment;
pub mod segment_log;
pub mod threads;
mod time_search;
mod topic_id;
pub mod votes;

use std::path::{Path, PathBuf};

use thiserror::Error;

/// A failed storage operation, with the attempted action, the path and the cause.
#[derive(Debug, Error)]
#[error("cannot {action} {}: {source}{}", path.display(), hint(source))]
pub struct StorageError {
    action: &'static str,
    path: PathBuf,
    source: std::io::Error,
}

/// Returns a hint to append to errors whose fix is not obvious.
fn hint(source: &std::io::Error) -> &'static str {
    use std::io::ErrorKind as Kind;
    match source.kind() {
        Kind::IsADirectory => "; expected a file but found a directory: move it away and restart",
        Kind::NotADirectory => "; expected a directory but found a file: move it away and restart",
        Kind::PermissionDenied => {
            "; run the broker as the owner of this path, or change its ownership"
        }
        _ => "",
    }
}

/// Adds the attempted action and the path to an I/O error.
pub(crate) trait IoContext<T> {
    fn context(self, action: &'static str, path: &Path) -> Result<T, StorageError>;
}

impl<T> IoContext<T> for std::io::Result<T> {
    fn context(self, action: &'static str, path: &Path) -> Result<T, StorageError> {
        self.map_err(|source| StorageError {
            action,
            path: path.to_owned(),
            source,
        })
    }
}

/// Syncs a directory, so that created, renamed and removed files survive a power loss.
fn sync_dir(dir: &Path) -> Result<(), StorageError> {
    std::fs::File::open(dir)
        .and_then(|dir| dir.sync_all())
        .context("sync the directory", dir)
}
