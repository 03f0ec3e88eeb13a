//! A fault as an injector receives it.

use serde::{Deserialize, Serialize};

use crate::faults::Fault;
pub use crate::faults::UNTIL_HEALED_MS;

/// The duration of a fault that is never healed.
pub const FOREVER_MS: u64 = u64::MAX;

/// A fault with a start time and a duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedFault {
    /// An identifier that is unique within the run.
    pub id: u64,
    /// The start time, in milliseconds after the clients start.
    pub at_ms: u64,
    /// The duration in milliseconds, or [`FOREVER_MS`] or [`UNTIL_HEALED_MS`].
    pub lasts_ms: u64,
    /// The fault to inject.
    pub fault: Fault,
}

impl PlannedFault {
    /// Returns whether the fault is never healed.
    pub fn is_forever(&self) -> bool {
        self.lasts_ms == FOREVER_MS
    }
}
