//! Maps the result of a Produce request to the outcome of its operation.
//!
//! A send is `fail` only if it was never written to a socket, or if its [error code](error_code) proves
//! that nothing was appended.

use plimsoll_checkers::history::{Outcome, error_code};
use plimsoll_engine::ClientError;

use super::Response;

/// Why a batch was not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendError {
    /// `Fail` only if the batch definitely had no effect.
    pub outcome: Outcome,
    /// The error for the history.
    pub message: String,
}

impl SendError {
    /// Returns the error of a batch that was never sent.
    pub fn not_sent(message: impl Into<String>) -> Self {
        Self {
            outcome: Outcome::Fail,
            message: message.into(),
        }
    }

    /// Returns the error of a batch that may have taken effect.
    pub fn indeterminate(message: impl Into<String>) -> Self {
        Self {
            outcome: Outcome::Info,
            message: message.into(),
        }
    }
}

/// Returns the offset of a batch that was sent with `acks=all`.
///
/// # Errors
/// If the batch was not acknowledged.
pub fn base_offset(result: Result<Response, ClientError>) -> Result<i64, SendError> {
    match result {
        Ok(Response::Produced { code: 0, offset }) => Ok(offset),
        Ok(Response::Produced { code, .. }) => Err(SendError {
            outcome: error_code::produce_outcome(code, -1),
            message: error_code::name(code),
        }),
        Ok(_) => Err(SendError::indeterminate("unexpected response type")),
        Err(error) => Err(SendError {
            outcome: error.outcome(),
            message: error.message().to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsent_request_fails_and_lost_response_is_indeterminate() {
        assert_eq!(ClientError::Failed(String::new()).outcome(), Outcome::Fail);
        assert_eq!(
            ClientError::Indeterminate(String::new()).outcome(),
            Outcome::Info
        );
    }
}
