//! The index and time of an event, for code that refers to an event without holding it.

use super::op::Op;

/// When an event was recorded. Moments are ordered as the history is, even if their times are equal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// The `index` of the event, by which a finding cites it.
    pub index: u64,
    /// Nanoseconds since the start of the run.
    pub time_ns: u64,
}

impl Op {
    /// Returns when this event was recorded.
    pub fn moment(&self) -> Moment {
        Moment {
            index: self.index,
            time_ns: self.time,
        }
    }
}

impl From<&Op> for Moment {
    fn from(op: &Op) -> Self {
        op.moment()
    }
}
