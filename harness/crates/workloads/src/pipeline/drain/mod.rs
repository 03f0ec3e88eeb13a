//! Waits until the subject has processed all input, so that a missing output is a loss.
//!
//! The subject must have consumed every input: it has committed them, or fetched them if it keeps its
//! offsets elsewhere. That alone is not enough, because a subject that commits early may still hold
//! records. Its output must also stay quiet, and for much longer if some of it is missing.

mod restart;
mod status;

use anyhow::{Result, bail};
use plimsoll_checkers::history::events::Settled;
use plimsoll_checkers::history::pipeline::{Drain, EndOffsets, GroupState, Observation, Offsets};
use plimsoll_engine::system::Instance;
use tokio::time::{Instant, sleep, timeout};

use self::status::{DrainResult, QUIET_IF_MISSING, Status};
use super::feeder::{Feeder, Missing};
use super::group_observer::{is_rebalancing, owned};
use super::pacing::{QUIET, SLOW_INTERVAL};
use super::{PipelineContext, control_runs, supervision};
use crate::PipelineKind;

/// An application that exits this often without a commit is not going to drain.
const CRASHES_MAX: u64 = 5;

/// Waits for the cluster and then for the subject, and records both results.
pub(super) async fn run(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let start = Instant::now();
    let settled = timeout(cx.settle_limit(), settle(cx, feeder)).await.is_ok();
    cx.tasks.record(Settled::new(settled).to_op());
    let result = if settled {
        await_subject(cx, feeder).await?
    } else {
        DrainResult::NotDrained("the cluster did not recover".to_owned())
    };
    if cx.config.kind == PipelineKind::App {
        cx.instances.iter().for_each(Instance::save_log);
        supervision::record_logs(cx);
    }
    let reason = match result {
        DrainResult::Drained => None,
        DrainResult::NotDrained(reason) => Some(reason),
    };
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

/// Waits until every replica is in sync, and then sends the last inputs.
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

async fn await_subject(cx: &PipelineContext, feeder: &mut Feeder) -> Result<DrainResult> {
    let mut wait = Wait::begin(cx).await;
    let mut crashes_at_commit = crashes(cx);
    let mut may_expire = cx
        .config
        .input
        .configs
        .iter()
        .any(|(name, _)| name == "retention.ms");
    loop {
        sleep(SLOW_INTERVAL).await;
        let position = Position::observe(cx).await?;
        if position.consumed != wait.position.consumed {
            crashes_at_commit = crashes(cx);
        } else if cx.config.kind == PipelineKind::App
            && crashes(cx) >= crashes_at_commit + CRASHES_MAX
        {
            return give_up_after_crashes(cx);
        }
        wait.update(cx, position);
        let status = wait.status(cx, feeder);
        if may_expire && status.lag > 0 && status.time_at_rest() >= QUIET_IF_MISSING {
            // Nobody commits past records that expired before they were read, unless a new one follows.
            may_expire = false;
            _ = timeout(cx.settle_limit(), feeder.feed_each_partition()).await;
        } else if wait.output == OutputState::Unread && status.quiet >= QUIET {
            wait.output = read_output(cx, feeder).await?;
        } else if let Some(result) = status.decide(cx.settle_limit()) {
            return match (result, wait.output) {
                (DrainResult::Drained, OutputState::Incomplete(missing)) => {
                    restart::run(cx, feeder, missing).await
                }
                (result, _) => Ok(result),
            };
        }
    }
}

/// Everything that changes while the subject makes progress.
#[derive(Default, PartialEq)]
struct Position {
    /// The number of outputs, if the subject writes any.
    outputs: Option<u64>,
    /// How far it has got in its input.
    consumed: Offsets,
    ends: EndOffsets,
}

impl Position {
    async fn observe(cx: &PipelineContext) -> Result<Self> {
        Ok(Self {
            outputs: cx.output_reader.count(cx).await?,
            consumed: cx.position(),
            ends: cx.end_offsets(),
        })
    }
}

/// What is known about the output at the current [`Position`].
#[derive(PartialEq)]
enum OutputState {
    /// It has not been read since the position changed.
    Unread,
    Complete,
    Incomplete(Missing),
}

async fn read_output(cx: &PipelineContext, feeder: &Feeder) -> Result<OutputState> {
    // The harness drives the other subjects, and they hold no output after a commit.
    if !cx.subject.may_hold_outputs() {
        return Ok(OutputState::Complete);
    }
    Ok(match control_runs::missing_output(cx, feeder).await? {
        Some(missing) => OutputState::Incomplete(missing),
        None => OutputState::Complete,
    })
}

/// What the subject has done since the cluster recovered.
struct Wait {
    start: Instant,
    position: Position,
    /// When `position` last changed.
    last_change: Instant,
    /// When the group was last seen rebalancing.
    last_rebalance: Instant,
    output: OutputState,
    has_stalled_early: bool,
}

impl Wait {
    async fn begin(cx: &PipelineContext) -> Self {
        let start = Instant::now();
        Self {
            start,
            position: Position::default(),
            last_change: start,
            last_rebalance: start,
            output: OutputState::Unread,
            has_stalled_early: cx
                .tasks
                .with_cluster(|cluster| cluster.has_stalled_early)
                .await,
        }
    }

    fn update(&mut self, cx: &PipelineContext, position: Position) {
        if position != self.position {
            self.position = position;
            self.last_change = Instant::now();
            self.output = OutputState::Unread;
        }
        if cx.group_state().as_ref().is_some_and(is_rebalancing) {
            self.last_rebalance = Instant::now();
        }
    }

    fn status(&self, cx: &PipelineContext, feeder: &Feeder) -> Status {
        let lacks_newest_output =
            matches!(&self.output, OutputState::Incomplete(missing) if missing.has_newest);
        Status {
            waited: self.start.elapsed(),
            quiet: self.last_change.elapsed(),
            since_rebalance: self.last_rebalance.elapsed(),
            lag: if cx.input_writer.properties().is_consumed {
                lag(&self.position.consumed, &feeder.end_offsets())
            } else {
                0
            },
            has_open_transactions: cx.has_open_transactions(),
            has_later_stages: has_later_stages(cx),
            // Without faults there is no backoff to wait for, and the shutdown flushes any buffer.
            may_be_buffering: lacks_newest_output && !cx.is_control_run(),
            is_complete: self.output == OutputState::Complete,
            must_commit: cx.subject.always_commits(),
            has_committed: cx.has_committed(),
            has_stalled_early: self.has_stalled_early,
        }
    }
}

/// Returns whether records pass through other topics on their way to the output.
fn has_later_stages(cx: &PipelineContext) -> bool {
    let owns_other_topic = |state: GroupState| owned(&state).any(|key| !cx.is_input(key));
    cx.group_state().is_some_and(owns_other_topic)
        || cx
            .control_runs()
            .is_some_and(|control_runs| control_runs.has_stages())
}

/// Returns the number of inputs that have not been consumed.
///
/// The input is written without transactions, so no offset is a marker that consumers skip.
fn lag(consumed: &Offsets, ends: &Offsets) -> i64 {
    let position = |key| consumed.get(key).copied().unwrap_or(0).max(0);
    ends.iter()
        .map(|(key, end)| (end - position(key)).max(0))
        .sum()
}

/// Returns how often the instances have exited by themselves.
fn crashes(cx: &PipelineContext) -> u64 {
    cx.instances
        .iter()
        .map(|instance| instance.status().unexpected_exits)
        .sum()
}

/// Ends the wait for an application that keeps exiting. In a control run, no fault can be the cause.
fn give_up_after_crashes(cx: &PipelineContext) -> Result<DrainResult> {
    if cx.is_control_run() {
        let most_crashed = cx
            .instances
            .iter()
            .max_by_key(|instance| instance.status().unexpected_exits);
        let log_tail = most_crashed
            .map(|instance| instance.log_tail())
            .unwrap_or_default();
        bail!("the application keeps exiting even without faults; check its input; {log_tail}");
    }
    Ok(DrainResult::NotDrained(format!(
        "the application exited {CRASHES_MAX} times without a commit"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_beyond_one_end_does_not_hide_lag_elsewhere() {
        let offsets = |a, b| Offsets::from([("t-0".to_owned(), a), ("t-1".to_owned(), b)]);
        assert_eq!(lag(&offsets(9, -1), &offsets(5, 3)), 3);
    }
}
