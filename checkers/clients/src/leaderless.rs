//! Recognizes the faults that only hide the leaders of some partitions from the clients.
//!
//! The coordinator and the other partitions are as healthy as before. Such a fault therefore explains
//! neither a rebalance nor a stall of another partition.

use plimsoll_checkers_core::history::events::{Rejection, RejectionError};
use plimsoll_checkers_core::timeline::FaultWindow;

/// Returns the rejection with which `fault` hid leaders, if it is such a fault.
pub(super) fn rejection(fault: &FaultWindow) -> Option<&Rejection> {
    // All rejections of a fault have the same error and partitions.
    let rejection = fault.rejections.first()?;
    // Faults inject this error only into Metadata responses.
    let hides_leaders = rejection.error == RejectionError::LeaderNotAvailable;
    (hides_leaders && !rejection.partitions.is_empty()).then_some(rejection)
}
