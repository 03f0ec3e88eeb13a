//! Maps the result of a Produce request to the outcome of its operation.
//!
//! A send is `fail` only if it was never written to a socket, or if its [error code](error_code) proves
//! that nothing was appended.

use plimsoll_checkers::history::{Outcome, error_code};
use plimsoll_engine::ClientError;

use super::Response;

/// Returns the offset of a batch that was sent with `acks=all`.
///
/// # Errors
/// The outcome and the error of a batch that was not acknowledged.
pub fn base_offset(result: Result<Response, ClientError>) -> Result<i64, (Outcome, String)> {
    match result {
        Ok(Response::Produced { code: 0, offset }) => Ok(offset),
        Ok(Response::Produced { code, .. }) => Err((
            error_code::produce_outcome(code, -1),
            error_code::name(code),
        )),
        Ok(_) => Err((Outcome::Info, "unexpected response type".to_owned())),
        Err(error) => Err((error.outcome(), error.message().to_owned())),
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
