//! Errors from loading and checking stored histories.

use std::io;
use std::path::Path;

use plimsoll_checkers::history::HistoryError;
use plimsoll_engine::usage::{self, UsageError};

/// Returns a function that attaches `path` to a read error.
pub(super) fn unreadable(path: &Path) -> impl Fn(io::Error) -> UsageError + Copy {
    move |source| usage::unreadable("", path, &source)
}

/// Returns a function that attaches `path` to a parse error.
pub(super) fn malformed(path: &Path) -> impl Fn(HistoryError) -> UsageError + Copy {
    |source| UsageError(format!("{}: {source}", path.display()))
}
