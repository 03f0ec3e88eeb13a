//! Decides whether a subject has drained, and how long to wait for one that has not.

use std::time::Duration;

/// The shortest quiet period if an output is missing. librdkafka waits up to 10 s before it reconnects.
pub(super) const QUIET_IF_MISSING: Duration = Duration::from_secs(12);
/// A subject that keeps making progress gets this many times as long as one that makes none.
const PROGRESS_FACTOR: u32 = 4;

/// Returns for how long the output of a committed input is usually awaited.
pub(in crate::pipeline) fn rest_if_missing(settle_limit: Duration) -> Duration {
    QUIET_IF_MISSING.max(settle_limit / 6)
}

/// How the wait for the subject has ended.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DrainResult {
    /// It has processed all input.
    Drained,
    /// It may not have, for this reason.
    NotDrained(String),
}

/// The state of the subject at one moment of the wait.
#[derive(Clone, Copy, Default)]
pub(super) struct Status {
    /// The time since the cluster recovered.
    pub waited: Duration,
    /// The time since the subject last consumed or wrote anything.
    pub quiet: Duration,
    /// The time since it last got further in its input.
    pub since_consumption: Duration,
    /// After a stall, how long it may be [stuck](Self::stuck_for). Outputs do not count then, because
    /// transactions that fail forever write them too.
    pub stuck_limit: Option<Duration>,
    /// The time since the group was rebalancing.
    pub since_rebalance: Duration,
    /// The number of inputs that it has not consumed.
    pub lag: i64,
    pub has_open_transactions: bool,
    /// Records pass through other topics, such as the repartition topics of Kafka Streams.
    pub has_later_stages: bool,
    /// The last input of a partition has no output.
    pub may_be_buffering: bool,
    /// The output was read while the subject was quiet, and nothing is missing from it.
    pub is_complete: bool,
    /// False for an application, which may store its offsets elsewhere.
    pub must_commit: bool,
    pub has_committed: bool,
    /// The run has tested no fault and cannot be valid, so progress does not extend the wait.
    pub has_stalled_early: bool,
}

impl Status {
    /// Returns `None` to keep waiting.
    pub fn decide(&self, settle_limit: Duration) -> Option<DrainResult> {
        let has_rested = self.time_at_rest() >= self.required_rest(settle_limit);
        if self.is_caught_up() && (self.is_complete || has_rested) {
            return Some(DrainResult::Drained);
        }
        if self.has_time_left(settle_limit) {
            return None;
        }
        if self.lacks_only_commits() {
            return Some(DrainResult::Drained);
        }
        Some(DrainResult::NotDrained(format!(
            "{} after a wait of {} s",
            self.obstacle(),
            self.waited.as_secs()
        )))
    }

    /// Returns how long the subject has been quiet in a stable group.
    pub fn time_at_rest(&self) -> Duration {
        self.quiet.min(self.since_rebalance)
    }

    /// Returns how long the subject has consumed nothing in a stable group.
    pub fn stuck_for(&self) -> Duration {
        self.since_consumption.min(self.since_rebalance)
    }

    fn is_caught_up(&self) -> bool {
        self.lag == 0 && !self.has_open_transactions
    }

    /// Returns whether the output is complete, and the subject may simply not commit its offsets.
    fn lacks_only_commits(&self) -> bool {
        self.is_complete && !self.must_commit && !self.has_open_transactions
    }

    /// Returns how long the subject must be at rest before a missing output is no longer expected.
    fn required_rest(&self, settle_limit: Duration) -> Duration {
        // A later stage may hold its output for a commit interval or a session timeout.
        if self.has_later_stages || self.may_be_buffering {
            QUIET_IF_MISSING.max(settle_limit * 2 / 3)
        } else {
            rest_if_missing(settle_limit)
        }
    }

    fn has_time_left(&self, settle_limit: Duration) -> bool {
        let quiet_limit = self.quiet_limit(settle_limit);
        if let Some(limit) = self.stuck_limit
            && self.lag > 0
            && (self.stuck_for() >= limit || self.since_consumption >= quiet_limit)
        {
            return false;
        }
        let total_limit = if self.has_stalled_early {
            quiet_limit
        } else {
            PROGRESS_FACTOR * quiet_limit
        };
        self.quiet < quiet_limit && self.waited < total_limit
    }

    /// Returns how long to wait for a subject that makes no progress.
    fn quiet_limit(&self, settle_limit: Duration) -> Duration {
        let mut limit = settle_limit;
        if self.is_caught_up() {
            // A short settle limit must still leave time for the required rest.
            limit = limit.max(2 * self.required_rest(settle_limit));
        }
        if self.lacks_only_commits() && !self.has_committed {
            // Kafka Streams makes its first commit after a third of the default limit.
            limit = limit * 2 / 5;
        }
        limit
    }

    /// Says what kept the subject from draining.
    fn obstacle(&self) -> String {
        if self.lag > 0 {
            format!("the consumer lag was still {}", self.lag)
        } else if self.has_open_transactions {
            "a transaction was still open".to_owned()
        } else if self.since_rebalance < self.quiet {
            "the group was still rebalancing".to_owned()
        } else {
            "the output was still growing".to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether a subject that has committed everything has drained, after `edit`.
    fn decide(quiet_s: u64, edit: impl FnOnce(&mut Status)) -> Option<bool> {
        let quiet = Duration::from_secs(quiet_s);
        let mut status = Status {
            waited: quiet,
            quiet,
            since_rebalance: quiet,
            ..Status::default()
        };
        edit(&mut status);
        status
            .decide(Duration::from_secs(90))
            .map(|result| result == DrainResult::Drained)
    }

    #[test]
    fn missing_output_needs_a_long_quiet_period_in_a_stable_group() {
        assert_eq!(decide(2, |status| status.is_complete = true), Some(true));
        assert_eq!(decide(14, |_| {}), None);
        assert_eq!(decide(15, |_| {}), Some(true));
        assert_eq!(decide(45, |status| status.has_later_stages = true), None);
        assert_eq!(
            decide(90, |status| status.since_rebalance = Duration::ZERO),
            Some(false)
        );
    }

    #[test]
    fn waits_longer_for_output_that_may_be_buffered() {
        assert_eq!(decide(59, |status| status.may_be_buffering = true), None);
        assert_eq!(
            decide(60, |status| status.may_be_buffering = true),
            Some(true)
        );
    }

    #[test]
    fn outlasts_the_default_session_timeout_and_commit_interval() {
        assert_eq!(decide(45 + 30, |status| status.lag = 1), None);
        assert_eq!(decide(90, |status| status.lag = 1), Some(false));
    }

    #[test]
    fn progress_extends_the_wait_up_to_a_bound() {
        assert_eq!(decide(1, |status| status.waited *= 359), None);
        assert_eq!(decide(1, |status| status.waited *= 360), Some(false));
    }

    #[test]
    fn progress_does_not_extend_the_wait_after_a_stall_before_the_first_fault() {
        for (waited_s, expected) in [(89, None), (90, Some(false))] {
            let edit = |status: &mut Status| {
                status.waited = Duration::from_secs(waited_s);
                status.has_stalled_early = true;
            };
            assert_eq!(decide(1, edit), expected);
        }
    }

    #[test]
    fn after_a_stall_only_consumption_extends_the_wait() {
        for (lag, since_consumption_s, since_rebalance_s, expected) in [
            (1, 22, 100, None),
            (1, 23, 100, Some(false)),
            (0, 23, 100, None),
            (1, 89, 1, None),
            (1, 90, 1, Some(false)),
        ] {
            let edit = |status: &mut Status| {
                status.lag = lag;
                status.stuck_limit = Some(Duration::from_secs(23));
                status.since_consumption = Duration::from_secs(since_consumption_s);
                status.since_rebalance = Duration::from_secs(since_rebalance_s);
            };
            assert_eq!(decide(1, edit), expected, "{since_consumption_s}");
        }
    }

    #[test]
    fn complete_output_replaces_commits_but_not_the_end_of_a_transaction() {
        assert_eq!(
            decide(90, |status| (status.is_complete, status.lag) = (true, 1)),
            Some(true)
        );
        assert_eq!(
            decide(90, |status| (
                status.is_complete,
                status.has_open_transactions
            ) = (true, true)),
            Some(false)
        );
    }
}
