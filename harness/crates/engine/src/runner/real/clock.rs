//! The clock of a run in real time.

use std::time::Instant;

/// Converts instants to times in the history. The runner and the tasks share one, so their times can be compared.
#[derive(Clone, Copy, Debug)]
pub struct HistoryClock {
    /// The instant whose time is 0.
    pub start: Instant,
}

impl HistoryClock {
    /// Returns the nanoseconds from the start of the run to `instant`, or 0 for an earlier instant.
    pub fn time_ns(self, instant: Instant) -> u64 {
        // This must not read the system's clock. A pause of the thread between two readings would move one
        // request past another, such as an output past the commit that had waited for it.
        let elapsed = instant.saturating_duration_since(self.start);
        u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX)
    }
}
