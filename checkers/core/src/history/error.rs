//! The error for a malformed history.

use thiserror::Error;

/// The maximum length of a reason in characters. Some reasons quote the input.
const MAX_REASON: usize = 600;

/// A malformed history. `line` counts from 1 and includes the header's line.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("line {line}: {reason}")]
pub struct HistoryError {
    /// The line at which reading stopped.
    pub line: u64,
    /// A description of the problem.
    pub reason: String,
}

impl HistoryError {
    /// Creates an error at `line`, truncating a long `reason`.
    pub fn new(line: u64, reason: impl Into<String>) -> Self {
        let mut reason = reason.into();
        if let Some((end, _)) = reason.char_indices().nth(MAX_REASON) {
            reason.truncate(end);
            reason.push_str("...");
        }
        Self { line, reason }
    }
}
