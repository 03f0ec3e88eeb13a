//! Ends the tests of a job within a minute of a time budget.
//!
//! No test begins after the deadline. One that is in progress gets a little longer to finish its faults.
//! It is then stopped as by Ctrl-C, so it still heals, reads and has a verdict. Only if that takes too
//! long is it killed.

use std::time::{Duration, Instant, SystemTime};

use serde::{Deserialize, Serialize};

/// How long after the deadline a test is killed. The rest of the minute is for the caller's reports.
const KILL_DELAY: Duration = Duration::from_secs(55);

/// The end of a time budget. It is a wall-clock time, because it crosses a process boundary.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Deadline(SystemTime);

impl Deadline {
    /// How long after the deadline a test that still injects faults is stopped.
    pub const STOP_DELAY: Duration = Duration::from_secs(15);

    /// Returns the end of a `budget` of which `elapsed` has been spent. It may be in the past.
    pub fn new(budget: Duration, elapsed: Duration) -> Option<Self> {
        let start = SystemTime::now().checked_sub(elapsed)?;
        start.checked_add(budget).map(Self)
    }

    /// Returns whether no further test may begin.
    pub fn has_passed(self) -> bool {
        self.time_left(Duration::ZERO).is_zero()
    }

    /// Returns whether the tests in progress have been told to stop.
    pub fn has_stopped_tests(self) -> bool {
        self.time_left(Self::STOP_DELAY).is_zero()
    }

    /// Returns when a test must stop injecting faults.
    pub(crate) fn stop_time(self) -> Option<Instant> {
        Instant::now().checked_add(self.time_left(Self::STOP_DELAY))
    }

    /// Returns whether a test that is still running must be killed.
    pub(crate) fn is_overdue(self) -> bool {
        self.time_left(KILL_DELAY).is_zero()
    }

    fn time_left(self, delay: Duration) -> Duration {
        match self.0.duration_since(SystemTime::now()) {
            Ok(ahead) => ahead.saturating_add(delay),
            Err(behind) => delay.saturating_sub(behind.duration()),
        }
    }
}

#[cfg(test)]
#[test]
fn tests_first_cease_to_begin_and_are_then_stopped_and_then_killed() {
    let budget = Duration::from_secs(600);
    for (elapsed_s, expected) in [
        (0, [false, false, false]),
        (600, [true, false, false]),
        (615, [true, true, false]),
        (655, [true, true, true]),
    ] {
        let deadline = Deadline::new(budget, Duration::from_secs(elapsed_s)).unwrap();
        let states = [
            deadline.has_passed(),
            deadline.has_stopped_tests(),
            deadline.is_overdue(),
        ];
        assert_eq!(states, expected, "{elapsed_s}");
    }
}
