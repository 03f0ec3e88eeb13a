//! Errors from injecting and healing faults.

use std::io;

use crate::lab::LabError;
use crate::schedule::PlannedFault;

/// A failure to inject, verify or heal a fault. This is a harness failure, never a finding.
#[derive(Debug, thiserror::Error)]
pub enum InjectError {
    /// The fault was applied, but its effect was not observed.
    #[error("fault {id} ({name}) failed verification: {reason}")]
    NotVerified {
        /// The fault's ID.
        id: u64,
        /// The fault's name.
        name: &'static str,
        /// The check that failed.
        reason: String,
    },
    /// The fault may still be active.
    #[error("fault {id} ({name}) could not be healed: {reason}")]
    NotHealed {
        /// The fault's ID.
        id: u64,
        /// The fault's name.
        name: &'static str,
        /// The cause of the failure.
        reason: String,
    },
    /// An I/O operation failed.
    #[error("{operation}: {error}")]
    Io {
        /// The operation, such as `restarting n1`.
        operation: String,
        /// The underlying error.
        error: io::Error,
    },
    /// `nft` failed with this message.
    #[error("nft rejected the partition rules: {0}")]
    Nft(String),
    /// An operation in a network namespace failed.
    #[error(transparent)]
    Lab(#[from] LabError),
}

impl InjectError {
    pub(super) fn not_verified(planned: &PlannedFault, reason: String) -> InjectError {
        let (id, name) = (planned.id, planned.fault.name());
        InjectError::NotVerified { id, name, reason }
    }

    /// Creates an [`InjectError::Io`].
    pub fn io(operation: impl Into<String>, error: io::Error) -> InjectError {
        InjectError::Io {
            operation: operation.into(),
            error,
        }
    }
}
