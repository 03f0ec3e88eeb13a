//! Errors from loading and checking stored histories.

use std::io;
use std::path::{Path, PathBuf};

use plimsoll_checkers::history::HistoryError;
use plimsoll_engine::run_dir::CorruptionError;
use thiserror::Error;

/// An error that prevents checking a history or writing its report.
#[derive(Debug, Error)]
pub enum CheckError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// The file is not a well-formed history.
    #[error("{}: {source}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The line and the reason.
        source: HistoryError,
    },
    /// The `--guarantees` file is malformed.
    #[error("{}: invalid guarantees: {reason}", path.display())]
    InvalidGuarantees {
        /// The file.
        path: PathBuf,
        /// The parse error.
        reason: String,
    },
    /// An option does not apply to this history.
    #[error("{0}")]
    Option(String),
    /// The stored evidence from the nodes' disks cannot be loaded.
    #[error("{0}")]
    Evidence(#[from] plimsoll_report::evidence::EvidenceError),
    /// The run directory does not match its manifest.
    #[error(transparent)]
    Damaged(#[from] CorruptionError),
    /// The report could not be written.
    #[error("cannot write {}: {source}", path.display())]
    Unwritable {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
}

impl CheckError {
    /// Returns a function that attaches `path` to a read error.
    pub(super) fn unreadable(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        |source| Self::Unreadable {
            path: path.to_owned(),
            source,
        }
    }

    /// Returns a function that attaches `path` to a parse error.
    pub(super) fn malformed(path: &Path) -> impl Fn(HistoryError) -> Self + Copy {
        |source| Self::Malformed {
            path: path.to_owned(),
            source,
        }
    }
}
