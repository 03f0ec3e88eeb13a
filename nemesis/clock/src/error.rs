//! Errors from setting up, changing and reading a node's clock.

use std::io;
use std::path::{Path, PathBuf};

use crate::limits::{MAX_OFFSET_MS, RATES};

/// The reason that a clock fault could not be injected or verified.
#[derive(Debug, thiserror::Error)]
pub enum ClockError {
    /// The library or the control file could not be created.
    #[error("cannot create the files for clock faults in {dir}: {source}")]
    Io {
        /// The directory for the files.
        dir: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The directory does not allow executable mappings.
    #[error(
        "cannot load the clock library from {0}; use a directory on a file system that is not mounted noexec"
    )]
    NoExec(PathBuf),
    /// `LD_PRELOAD` cannot express the directory's path.
    #[error("LD_PRELOAD cannot express {0}; use a directory without spaces, colons or `$`")]
    InvalidPath(PathBuf),
    /// The library does not exist for this processor architecture.
    #[error("clock faults require x86-64 or AArch64")]
    UnsupportedArchitecture,
    /// The rate, in per mille, is out of range.
    #[error("invalid clock rate {0}; use a rate in {RATES:?} per mille")]
    InvalidRate(u32),
    /// The jump, in milliseconds, would move the wall clock too far.
    #[error("cannot jump by {0} ms; keep the wall clock within {MAX_OFFSET_MS} ms of the host's")]
    InvalidJump(i64),
    /// The node does not read its clock through the library, for the given reason.
    #[error("the clock fault has no effect: {0}")]
    NoEffect(String),
}

impl ClockError {
    pub(crate) fn io(dir: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io {
            dir: dir.to_owned(),
            source,
        }
    }
}
