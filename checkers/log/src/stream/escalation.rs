//! The error with which a streaming check stops processing a partition.

use plimsoll_checkers_core::finding::Anomaly;

/// A reason to pass a partition to the full checker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Escalation {
    /// A suspected anomaly: its kind, offset and record value.
    Anomaly(Anomaly, i64, i64),
    /// A description of input that the streaming checker cannot decide.
    Unsupported(&'static str),
}
