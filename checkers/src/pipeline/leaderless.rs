//! Recognizes the faults that only hide the leaders of some partitions from the clients.
//!
//! The coordinator and the other partitions are as healthy as before. Such a fault therefore explains
//! neither a rebalance nor a stall of another partition.

use super::facts::Facts;
use crate::FaultWindow;
use crate::history::events::{FaultEvent, FaultPhase, Rejection};

/// Faults inject it only into Metadata responses.
const ERROR: &str = "LEADER_NOT_AVAILABLE";

/// Returns the rejection with which `fault` hid leaders, if it is such a fault.
pub(super) fn rejection(facts: &Facts<'_>, fault: &FaultWindow) -> Option<Rejection> {
    let events = facts.history.ops().iter().filter_map(FaultEvent::from_op);
    let mut own = events.filter(|it| it.id == fault.id);
    // All rejections of a fault have the same error and partitions.
    let rejection = own.find_map(|event| match event.phase {
        FaultPhase::Healed { rejections, .. } => rejections.into_iter().next(),
        _ => None,
    })?;
    (rejection.error == ERROR && !rejection.partitions.is_empty()).then_some(rejection)
}
