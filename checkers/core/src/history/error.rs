//! The errors for a malformed history.

use std::fmt::Display;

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
    pub fn new(line: u64, reason: impl Display) -> Self {
        let mut reason = reason.to_string();
        if let Some((end, _)) = reason.char_indices().nth(MAX_REASON) {
            reason.truncate(end);
            reason.push_str("...");
        }
        Self { line, reason }
    }
}

/// A rule of histories that one operation breaks. The full and the streaming check share these rules.
#[derive(Debug, Error)]
#[expect(missing_docs, reason = "each message describes its variant")]
pub enum OpError {
    #[error("more than 4,294,967,295 ops; split the history by partition")]
    TooMany,
    #[error("index {index} does not follow index {before}")]
    IndexOutOfOrder { index: u64, before: u64 },
    #[error("process {process} invokes an op while its previous op is still open")]
    StillOpen { process: u64 },
    #[error("process {process} continues after an indeterminate op")]
    AfterIndeterminate { process: u64 },
    #[error(
        "process {process} completes an op that it did not invoke; is the beginning of the history missing?"
    )]
    NotInvoked { process: u64 },
    #[error("process {process} completes \"{completed}\" but its open op is \"{open}\"")]
    OtherFunction {
        process: u64,
        completed: String,
        open: String,
    },
    #[error("process {process} completes a different kind of op than it invoked")]
    OtherKind { process: u64 },
    #[error("the completion's keys or values do not match its invocation")]
    OtherRecords,
    #[error(
        "the value of this \"{f}\" cannot be read: it must be a list of micro-ops with 64-bit integer offsets, and values that are 64-bit integers or strings of at most seven bytes"
    )]
    UnreadableValue { f: String },
    #[error("value {value} is sent to {key} a second time; values must be unique")]
    RepeatedValue { value: String, key: String },
    #[error("malformed \"{f}\" event: {error}")]
    MalformedEvent { f: String, error: serde_json::Error },
}
