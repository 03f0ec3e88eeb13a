//! Why a request has no response, and whether it may have been applied.

use std::io;

use nix::libc::{EMFILE, ENFILE};
use plimsoll_checkers::history::Outcome;

/// The reason a request has no successful response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientError {
    /// The request was definitely not applied and never will be (`fail`).
    Failed(String),
    /// The request may have been applied, or may be applied later (`info`).
    Indeterminate(String),
    /// The test itself is broken. The run ends without findings.
    Harness(String),
}

impl ClientError {
    /// Returns the text that is recorded in the history.
    pub fn message(&self) -> &str {
        let (Self::Failed(text) | Self::Indeterminate(text) | Self::Harness(text)) = self;
        text
    }

    /// Returns the outcome of a write that ended with this error.
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Failed(_) => Outcome::Fail,
            Self::Indeterminate(_) | Self::Harness(_) => Outcome::Info,
        }
    }
}

impl<E: Into<anyhow::Error>> From<E> for ClientError {
    fn from(error: E) -> Self {
        let error = error.into();
        let errno = error
            .chain()
            .find_map(|cause| cause.downcast_ref::<io::Error>()?.raw_os_error());
        let message = crate::exit::error_chain(&error);
        match errno {
            // Running out of descriptors must not count as unavailability of the system.
            Some(EMFILE | ENFILE) => Self::Harness(message),
            _ => Self::Indeterminate(message),
        }
    }
}
