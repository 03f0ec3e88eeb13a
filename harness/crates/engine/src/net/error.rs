//! Transport errors, and detection of those that the local machine causes.
//!
//! Running out of file descriptors, memory or ports ends the run. Recording such errors as failed
//! operations would blame the system under test.

use std::error::Error;
use std::io;

use nix::errno::Errno;

use crate::ClientError;

/// The reason a request has no response.
#[derive(Debug, thiserror::Error)]
pub enum TransportError {
    /// The connection failed or timed out, or the response was malformed.
    #[error("{}", .0.message())]
    Connection(ClientError),
    /// The harness could not perform the request.
    #[error("{0}")]
    Harness(String),
    /// The node lacks an optional API. The run can continue.
    #[error("{0}")]
    Unsupported(String),
    /// The node lacks an API version that the run requires.
    #[error("{0}")]
    Incompatible(String),
    /// TLS or SASL is misconfigured, or an ACL is missing. The request was not applied, and a retry
    /// would not help.
    #[error("{0}")]
    Rejected(String),
}

impl TransportError {
    /// Classifies the error for the engine. `?` would make every error indeterminate.
    pub fn into_client_error(self) -> ClientError {
        match self {
            TransportError::Connection(error) => error,
            TransportError::Unsupported(reason) => ClientError::Failed(reason),
            TransportError::Harness(reason)
            | TransportError::Incompatible(reason)
            | TransportError::Rejected(reason) => ClientError::Harness(reason),
        }
    }
}

impl From<ClientError> for TransportError {
    fn from(error: ClientError) -> TransportError {
        TransportError::Connection(error)
    }
}

/// Returns an error for a request that may have been applied.
pub fn lost(reason: impl Into<String>) -> TransportError {
    ClientError::Indeterminate(reason.into()).into()
}

/// Returns an error for a request of which no byte was written.
pub fn not_sent(reason: impl Into<String>) -> TransportError {
    ClientError::Failed(reason.into()).into()
}

/// Classifies an error in the action `what`, after part of the request may have been written.
pub fn io_error(what: &str, error: &io::Error) -> TransportError {
    if is_local_exhaustion(error) {
        harness_error(what, error)
    } else {
        lost(format!("connection lost: {error}"))
    }
}

/// Returns a harness failure for the action `what`.
pub fn harness_error(what: &str, error: &io::Error) -> TransportError {
    TransportError::Harness(format!("the harness could not {what}: {error}"))
}

/// Returns whether a system call failed because a local resource is exhausted.
pub fn is_local_exhaustion(error: &io::Error) -> bool {
    let errno = error.raw_os_error().map(Errno::from_raw);
    matches!(
        errno,
        Some(Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM | Errno::ENOBUFS | Errno::EADDRNOTAVAIL)
    )
}

/// Finds local resource exhaustion in the source chain of `error`.
pub fn local_cause<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a io::Error> {
    let causes = std::iter::successors(Some(error), |cause| (*cause).source());
    let mut system = causes.filter_map(|cause| cause.downcast_ref::<io::Error>());
    system.find(|cause| is_local_exhaustion(cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_local_exhaustion_from_node_errors() {
        let os_error = |errno: Errno| io::Error::from_raw_os_error(errno as i32);
        assert!(
            is_local_exhaustion(&os_error(Errno::EMFILE))
                && is_local_exhaustion(&os_error(Errno::EADDRNOTAVAIL))
        );
        assert!(
            !is_local_exhaustion(&os_error(Errno::ECONNREFUSED))
                && !is_local_exhaustion(&os_error(Errno::ETIMEDOUT))
        );
        let wrapped = anyhow::Error::new(os_error(Errno::ENFILE)).context("polling");
        assert!(local_cause(wrapped.as_ref()).is_some());
        let refused = anyhow::Error::new(os_error(Errno::ECONNRESET)).context("polling");
        assert!(local_cause(refused.as_ref()).is_none());
    }
}
