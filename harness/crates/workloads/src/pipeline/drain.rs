//! Waits until the subject has processed all input, so that a missing output is a loss.
//!
//! Its position is what it has committed, or what it has fetched if it keeps its offsets elsewhere.
//! Committed offsets alone do not prove that: a subject that commits early may still hold records.
//! Its output must also stay quiet, and for much longer if some of it is missing.

use std::time::Duration;

use anyhow::{Result, ensure};
use plimsoll_checkers::history::events::Settled;
use plimsoll_checkers::history::pipeline::{Drain, EndOffsets, Observation, Offsets};
use plimsoll_engine::system::Instance;
use tokio::time::{Instant, sleep, timeout};

use super::feeder::{Feeder, Missing};
use super::group_observer::{is_rebalancing, owned};
use super::pacing::{QUIET, SLOW_INTERVAL};
use super::{PipelineContext, control_runs, restart, supervision};
use crate::PipelineKind;

/// The shortest quiet period if an output is missing. librdkafka waits up to 10 s before it reconnects.
const QUIET_IF_MISSING: Duration = Duration::from_secs(12);
/// A subject that keeps making progress gets this many settle limits.
const LIMITS_MAX: u32 = 4;
/// An application that exits this often without a commit is not going to drain.
const CRASHES_MAX: u64 = 5;

/// Waits for the cluster and then for the subject, and records both results.
pub(super) async fn run(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let start = Instant::now();
    let settled = timeout(cx.settle_limit(), settle(cx, feeder)).await.is_ok();
    cx.tasks.record(Settled::new(settled).to_op());
    let reason = if settled {
        await_subject(cx, feeder).await?.err()
    } else {
        Some("the cluster did not recover".to_owned())
    };
    if cx.config.kind == PipelineKind::App {
        cx.instances.iter().for_each(Instance::save_log);
        supervision::record_logs(cx);
    }
    let drain = Drain {
        drained: reason.is_none(),
        reason,
        waited_ms: u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX),
        committed: cx.committed(),
        end: feeder.end_offsets(),
    };
    cx.tasks.record(drain.to_op());
    Ok(())
}

async fn settle(cx: &PipelineContext, feeder: &mut Feeder) {
    loop {
        sleep(SLOW_INTERVAL).await;
        let lagging = cx.tasks.with_cluster(|cluster| cluster.first_not_in_sync());
        if lagging.await.is_none() {
            break;
        }
    }
    feeder.feed_rest().await;
    // Many consumers repeat a failed commit only when they receive another record.
    feeder.feed_each_partition().await;
}

/// Everything that changes while the subject makes progress.
#[derive(Default, PartialEq)]
struct Position {
    committed: Offsets,
    ends: EndOffsets,
    progress: Option<u64>,
}

/// The inner error is the reason that the subject has not drained.
async fn await_subject(cx: &PipelineContext, feeder: &mut Feeder) -> Result<Result<(), String>> {
    let start = Instant::now();
    let (mut position, mut moved, mut rebalanced) = (Position::default(), start, start);
    // The outer option is empty until the output has been read at this position.
    let mut missing: Option<Option<Missing>> = None;
    let crashes = || {
        cx.instances
            .iter()
            .map(|instance| instance.status().unexpected_exits)
            .sum::<u64>()
    };
    let has_stalled_early = cx
        .tasks
        .with_cluster(|cluster| cluster.has_stalled_early)
        .await;
    let mut crashes_at_commit = crashes();
    let mut may_expire = (cx.config.input.configs.iter()).any(|(name, _)| name == "retention.ms");
    loop {
        sleep(SLOW_INTERVAL).await;
        let current = Position {
            progress: cx.output_reader.count(cx).await?,
            committed: cx.position(),
            ends: cx.end_offsets(),
        };
        if current.committed != position.committed {
            crashes_at_commit = crashes();
        } else if cx.config.kind == PipelineKind::App
            && crashes() >= crashes_at_commit + CRASHES_MAX
        {
            let crashed = cx
                .instances
                .iter()
                .max_by_key(|instance| instance.status().unexpected_exits);
            ensure!(
                !cx.is_recording(),
                "the application keeps exiting even without faults; check its input; {}",
                crashed
                    .map(|instance| instance.log_tail())
                    .unwrap_or_default()
            );
            return Ok(Err(format!(
                "the application exited {CRASHES_MAX} times without a commit"
            )));
        }
        if current != position {
            (position, moved, missing) = (current, Instant::now(), None);
        }
        let state = cx.group_state();
        if state.as_ref().is_some_and(is_rebalancing) {
            rebalanced = Instant::now();
        }
        let status = Status {
            waited: start.elapsed(),
            quiet: moved.elapsed(),
            stable: rebalanced.elapsed(),
            lag: if cx.writer.properties().is_consumed {
                lag(&position.committed, &feeder.end_offsets())
            } else {
                0
            },
            has_open_transactions: cx.has_open_transactions(),
            has_later_stages: state.iter().flat_map(owned).any(|key| !cx.is_input(key))
                || cx
                    .config
                    .control_runs
                    .iter()
                    .any(|control_runs| !control_runs.passed_topics.is_empty()),
            // Without faults there is no backoff to wait for, and the shutdown flushes any buffer.
            may_be_buffering: missing.iter().flatten().any(|missing| missing.has_newest)
                && !cx.is_recording(),
            is_complete: missing == Some(None),
            must_commit: cx.subject.always_commits(),
            has_committed: cx.committed().values().any(|offset| *offset > 0),
            has_stalled_early,
        };
        if may_expire && status.lag > 0 && status.quiet.min(status.stable) >= QUIET_IF_MISSING {
            // Nobody commits past records that expired before they were read.
            may_expire = false;
            _ = timeout(cx.settle_limit(), feeder.feed_each_partition()).await;
        } else if missing.is_none() && status.quiet >= QUIET {
            missing = Some(if cx.subject.may_hold_outputs() {
                control_runs::missing_output(cx, feeder).await?
            } else {
                None
            });
        } else if let Some(result) = status.decide(cx.settle_limit()) {
            return match missing.flatten().filter(|_| result.is_ok()) {
                Some(missing) => restart::run(cx, feeder, &missing).await,
                None => Ok(result),
            };
        }
    }
}

/// The input is written without transactions, so no offset is a marker that consumers skip.
fn lag(committed: &Offsets, ends: &Offsets) -> i64 {
    let position = |key| committed.get(key).copied().unwrap_or(0).max(0);
    ends.iter()
        .map(|(key, end)| (end - position(key)).max(0))
        .sum()
}

#[derive(Clone, Copy, Default)]
struct Status {
    waited: Duration,
    /// The time since the [`Position`] changed.
    quiet: Duration,
    /// The time since the group was rebalancing.
    stable: Duration,
    lag: i64,
    has_open_transactions: bool,
    /// Records pass through other topics, such as the repartition topics of Kafka Streams.
    has_later_stages: bool,
    /// The last input of a partition has no output.
    may_be_buffering: bool,
    /// No output is missing, and the position has been unchanged for [`QUIET`].
    is_complete: bool,
    /// False for an application, which may store its offsets elsewhere.
    must_commit: bool,
    has_committed: bool,
    /// The run has tested no fault and cannot be valid, so progress does not extend the wait.
    has_stalled_early: bool,
}

impl Status {
    /// Returns `None` to keep waiting. `limit` is the time allowed without progress.
    fn decide(&self, limit: Duration) -> Option<Result<(), String>> {
        // A later stage may hold its output for a commit interval or a session timeout.
        let share = if self.has_later_stages || self.may_be_buffering {
            limit * 2 / 3
        } else {
            limit / 6
        };
        let required = share.max(QUIET_IF_MISSING);
        let is_caught_up = self.lag == 0 && !self.has_open_transactions;
        if is_caught_up && (self.is_complete || self.quiet.min(self.stable) >= required) {
            return Some(Ok(()));
        }
        let limit = if is_caught_up {
            limit.max(2 * required)
        } else {
            limit
        };
        let lacks_only_commits =
            self.is_complete && !self.must_commit && !self.has_open_transactions;
        let limit = if lacks_only_commits && !self.has_committed {
            // Kafka Streams makes its first commit after a third of the default limit.
            limit * 2 / 5
        } else {
            limit
        };
        let limits = if self.has_stalled_early {
            1
        } else {
            LIMITS_MAX
        };
        if self.quiet < limit && self.waited < limits * limit {
            return None;
        }
        if lacks_only_commits {
            return Some(Ok(()));
        }
        Some(Err(format!(
            "{} {} s after the cluster recovered",
            self.obstacle(),
            self.waited.as_secs()
        )))
    }

    fn obstacle(&self) -> String {
        match self.lag {
            1.. => format!("the consumer lag was still {}", self.lag),
            _ if self.has_open_transactions => "a transaction was still open".to_owned(),
            _ if self.stable < self.quiet => "the group was still rebalancing".to_owned(),
            _ => "the output was still growing".to_owned(),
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
            stable: quiet,
            ..Status::default()
        };
        edit(&mut status);
        status
            .decide(Duration::from_secs(90))
            .map(|result| result.is_ok())
    }

    #[test]
    fn missing_output_needs_a_long_quiet_period_in_a_stable_group() {
        assert_eq!(decide(2, |status| status.is_complete = true), Some(true));
        assert_eq!(decide(14, |_| {}), None);
        assert_eq!(decide(15, |_| {}), Some(true));
        assert_eq!(decide(45, |status| status.has_later_stages = true), None);
        assert_eq!(
            decide(90, |status| status.stable = Duration::ZERO),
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

    #[test]
    fn a_commit_beyond_one_end_does_not_hide_lag_elsewhere() {
        let offsets = |a, b| Offsets::from([("t-0".to_owned(), a), ("t-1".to_owned(), b)]);
        assert_eq!(lag(&offsets(9, -1), &offsets(5, 3)), 3);
    }
}
