//! The errors of an adapter: whether the request took effect, and what the caller can do next.

use plimsoll_checkers::history::Outcome;
use plimsoll_engine::system::excerpt;
use serde::Deserialize;

/// The state of the client after an error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ErrorKind {
    /// The client is still usable. An open transaction must be aborted.
    #[default]
    Other,
    /// A transactional call timed out. The caller may only repeat it or restart the client.
    Retriable,
    /// A newer client has the same transactional ID or group instance ID.
    Fenced,
    /// The client must be restarted.
    Fatal,
    /// The library lacks a feature or rejects a setting.
    Unsupported,
    /// The process closed its stdout.
    #[serde(skip)]
    Exited,
    /// The process violated the protocol, or its adapter failed. Either is a harness failure.
    #[serde(skip)]
    Protocol,
}

/// A request that did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct AdapterError {
    /// The state of the client.
    #[serde(default)]
    pub kind: ErrorKind,
    /// Whether the request definitely had no effect.
    #[serde(default)]
    pub certain: bool,
    /// The library's description.
    #[serde(rename = "error")]
    pub message: String,
}

impl AdapterError {
    /// Returns the outcome of the request that ended with this error.
    pub(crate) fn outcome(&self) -> Outcome {
        if self.certain {
            Outcome::Fail
        } else {
            Outcome::Info
        }
    }

    pub(super) fn indeterminate(kind: ErrorKind, message: String) -> Self {
        Self {
            kind,
            certain: false,
            message,
        }
    }

    pub(super) fn protocol(what: &str) -> Self {
        Self::indeterminate(ErrorKind::Protocol, format!("the client {what}"))
    }

    pub(super) fn malformed(line: &str, reason: &str) -> Self {
        Self::protocol(&format!(
            "printed an invalid line: {} ({reason})",
            excerpt(line)
        ))
    }
}
