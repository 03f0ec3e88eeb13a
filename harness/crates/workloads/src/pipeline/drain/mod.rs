//! Waits until the subject has processed all input, so that a missing output is a loss.
//!
//! The subject must have consumed every input: it has committed them, or fetched them if it keeps its
//! offsets elsewhere. That alone is not enough, because a subject that commits early may still hold
//! records. Its output must also stay quiet, and for much longer if some of it is missing. Only if
//! the request log shows that the subject has finished, or the harness drives it and knows that it is
//! idle, does the wait end at once.
//!
//! If outputs are missing and all of their inputs are committed, it waits for no further commit.

mod commits;
mod crashes;
mod restart;
mod status;

use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::events::{Settled, Stall};
use plimsoll_checkers::history::pipeline::{
    ControlRuns, Drain, EndOffsets, GroupState, Observation, Offsets,
};
use plimsoll_engine::session::ClientStage;
use plimsoll_engine::system::Instance;
use tokio::time::{Instant, sleep, timeout};

use self::commits::CommitWatch;
use self::crashes::CrashWatch;
pub(super) use self::status::rest_if_missing;
use self::status::{DrainResult, QUIET_IF_MISSING, Status};
use super::feeder::{Feeder, Missing};
use super::group_observer::{is_rebalancing, owned};
use super::pacing::{QUICK_INTERVAL, QUIET, SLOW_INTERVAL, until};
use super::{PipelineContext, control_runs, other_topics, requests, routing, supervision};
use crate::PipelineKind;

/// How long the clients get to finish their close after the faults. The checker calls a call blocked
/// after 30 s.
const CLOSE_LIMIT: Duration = Duration::from_secs(35);

/// Waits for the cluster and then for the subject, and records both results.
pub(super) async fn run(cx: &PipelineContext, feeder: &mut Feeder) -> Result<()> {
    let start = Instant::now();
    // The feeder is the only producer that a scenario waits for.
    let limit = cx.remaining_limit(&[Stall::Cluster, Stall::Producer]).await;
    let settled = timeout(limit, settle(cx, feeder)).await.is_ok();
    cx.observed.borrow_mut().is_unsettled = !settled;
    let recovery = Settled {
        was_steady: cx.config.is_steady,
        ..Settled::new(settled)
    };
    cx.tasks.record(recovery.to_op());
    let mut commits = CommitWatch::new(cx);
    let result = if !settled {
        DrainResult::NotDrained("the cluster did not recover".to_owned())
    } else if !await_close(cx).await {
        DrainResult::NotDrained("a client did not close".to_owned())
    } else {
        tokio::select! {
            biased;
            reason = super::batches::conclusion(cx) => DrainResult::NotDrained(reason),
            result = await_subject(cx, feeder, &mut commits) => result?,
        }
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
        resting_commit: reason.is_none().then(|| commits.resting(cx)),
        reason,
        waited_ms: u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX),
        committed: cx.committed(),
        end: cx.input_ends(),
    };
    cx.tasks.record(drain.to_op());
    Ok(())
}

/// Waits until every replica is in sync, and then sends the last inputs.
async fn settle(cx: &PipelineContext, feeder: &mut Feeder) {
    let mut is_in_sync = cx.config.is_steady;
    while !is_in_sync {
        sleep(SLOW_INTERVAL).await;
        let lagging = cx.tasks.with_cluster(|cluster| cluster.first_not_in_sync());
        is_in_sync = lagging.await.is_none();
    }
    feeder.feed_rest().await;
    // Many consumers repeat a failed commit only when they receive another record.
    feeder.feed_each_partition().await;
}

/// Waits for a close that has outlasted its step, and returns whether none is left.
async fn await_close(cx: &PipelineContext) -> bool {
    let closed = cx.tasks.clients_reached(ClientStage::Closed);
    cx.tasks.control().stage != ClientStage::Closing || timeout(CLOSE_LIMIT, closed).await.is_ok()
}

/// Waits until the subject is known to be idle, with every input committed and every transaction ended.
async fn await_idle_subject(cx: &PipelineContext) {
    let is_done = || cx.subject.is_idle() && lag(&cx.committed(), &cx.input_ends()) == 0;
    loop {
        until(is_done).await;
        // The last transaction may be newer than the last poll of the end offsets.
        routing::refresh_ends(cx).await;
        if is_done() && !cx.has_open_transactions() {
            return;
        }
        sleep(QUICK_INTERVAL).await;
    }
}

async fn await_subject(
    cx: &PipelineContext,
    feeder: &mut Feeder,
    commits: &mut CommitWatch,
) -> Result<DrainResult> {
    let mut wait = Wait::begin(cx).await;
    let mut crashes = CrashWatch::new(cx);
    let mut may_expire = cx
        .config
        .input
        .configs
        .iter()
        .any(|(name, _)| name == "retention.ms");
    loop {
        let idle = timeout(SLOW_INTERVAL, await_idle_subject(cx));
        if idle.await.is_ok() {
            return Ok(DrainResult::Drained);
        }
        let position = Position::observe(cx).await?;
        if position.consumed != wait.position.consumed {
            crashes = CrashWatch::new(cx);
        } else if cx.config.kind == PipelineKind::App && crashes.is_loop(cx) {
            return crashes::give_up(cx);
        }
        wait.update(cx, position);
        if wait.output == OutputState::Unread && has_finished(cx, feeder).await? {
            return Ok(DrainResult::Drained);
        }
        let status = wait.status(cx, feeder, commits);
        commits.update(cx, status.time_at_rest());
        if may_expire && status.lag > 0 && status.time_at_rest() >= QUIET_IF_MISSING {
            // A consumer commits past records that expired before it read them only when it
            // receives a newer record, so send one to each partition.
            may_expire = false;
            _ = timeout(cx.settle_limit(), feeder.feed_each_partition()).await;
        } else if commits.needs_batch(cx, status.time_at_rest()) {
            _ = timeout(cx.settle_limit(), commits.feed_batch(cx, feeder)).await;
            wait.output = OutputState::Unread;
        } else if wait.output == OutputState::Unread && status.quiet >= QUIET {
            wait.output = read_output(cx, feeder).await?;
        } else if let Some(result) = status.decide(cx.settle_limit()) {
            return match (result, wait.output) {
                (DrainResult::Drained, OutputState::Incomplete(missing)) => {
                    restart::run(cx, feeder, missing).await
                }
                (DrainResult::Drained, _) => Ok(DrainResult::Drained),
                (result, _) => {
                    cx.observed.borrow_mut().stuck_for = status.stuck_for();
                    Ok(result)
                }
            };
        }
    }
}

/// Returns whether the request log shows that nothing more will happen: the application's last write was
/// the commit of its last inputs, no send is in flight, and every output is there.
async fn has_finished(cx: &PipelineContext, feeder: &Feeder) -> Result<bool> {
    // A control run must keep watching, to learn whether outputs follow the last commit. With later
    // stages, a commit of the input does not show that those stages have finished.
    if !is_output_visible(cx) || cx.is_control_run() || has_later_stages(cx) {
        return Ok(false);
    }
    let ends_with_last_commit = || {
        requests::record(cx);
        let ends_with_commit = cx.observed.borrow().writes.ends_with_commit;
        ends_with_commit
            && lag(&cx.committed(), &cx.input_ends()) == 0
            && !cx.has_open_transactions()
    };
    // The application may write again while its output is being read.
    Ok(ends_with_last_commit()
        && control_runs::missing_output(cx, feeder).await?.is_none()
        && ends_with_last_commit())
}

/// Returns whether the subject is an application of which only topics are checked.
fn is_output_visible(cx: &PipelineContext) -> bool {
    cx.config.kind == PipelineKind::App
        && cx.output_reader.properties.is_in_cluster
        && !cx.subject.has_invariant()
}

/// Everything that changes while the subject makes progress.
#[derive(Default, PartialEq)]
struct Position {
    /// The number of outputs, if the subject writes any.
    outputs: Option<u64>,
    /// The number of those in its other output topics, unless a leader did not respond.
    other_outputs: Option<u64>,
    /// How far it has got in its input.
    consumed: Offsets,
    ends: EndOffsets,
}

impl Position {
    async fn observe(cx: &PipelineContext) -> Result<Self> {
        Ok(Self {
            outputs: cx.output_reader.count(cx).await?,
            other_outputs: other_topics::count_outputs(cx).await,
            consumed: cx.position(),
            ends: cx.end_offsets(),
        })
    }

    /// Returns whether the subject was seen to stay at the `earlier` position.
    fn is_still(&self, earlier: &Self) -> bool {
        self == earlier && self.other_outputs.is_some()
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
    /// When the subject last got further in its input.
    last_consumption: Instant,
    /// When the group was last seen rebalancing.
    last_rebalance: Instant,
    output: OutputState,
    has_stalled_early: bool,
    stuck_limit: Option<Duration>,
}

impl Wait {
    async fn begin(cx: &PipelineContext) -> Self {
        let start = Instant::now();
        Self {
            start,
            position: Position::default(),
            last_change: start,
            last_consumption: start,
            last_rebalance: start,
            output: OutputState::Unread,
            has_stalled_early: cx
                .tasks
                .with_cluster(|cluster| cluster.has_stalled_early)
                .await,
            stuck_limit: stuck_limit(cx).await,
        }
    }

    fn update(&mut self, cx: &PipelineContext, position: Position) {
        if position.consumed != self.position.consumed {
            self.last_consumption = Instant::now();
        }
        if !position.is_still(&self.position) {
            self.position = position;
            self.last_change = Instant::now();
            self.output = OutputState::Unread;
        }
        if cx.group_state().as_ref().is_some_and(is_rebalancing) {
            self.last_rebalance = Instant::now();
        }
    }

    fn status(&self, cx: &PipelineContext, feeder: &Feeder, commits: &CommitWatch) -> Status {
        let lacks_newest_output =
            matches!(&self.output, OutputState::Incomplete(missing) if missing.has_newest);
        Status {
            waited: self.start.elapsed(),
            quiet: self.last_change.elapsed(),
            since_consumption: self.last_consumption.elapsed(),
            stuck_limit: self.stuck_limit,
            since_rebalance: self.last_rebalance.elapsed(),
            lag: self.awaited_inputs(cx, feeder, commits),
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

    /// Returns the number of inputs that the subject is still expected to consume.
    fn awaited_inputs(&self, cx: &PipelineContext, feeder: &Feeder, commits: &CommitWatch) -> i64 {
        if !cx.input_writer.properties().is_consumed {
            return 0;
        }
        if cx.subject.always_commits() {
            return lag(&self.position.consumed, &cx.input_ends());
        }
        match &self.output {
            OutputState::Complete if commits.may_never_reach_end() => 0,
            // The complete output shows that the application has recovered, so its next commit is
            // not worth waiting for.
            OutputState::Complete
                if commits.is_rare() && is_output_visible(cx) && !feeder.is_exhausted() =>
            {
                0
            }
            OutputState::Complete => lag(&commits.consumed(cx), &cx.acked_ends()),
            // The newest inputs have outputs, so the application has already gone past the inputs
            // whose outputs are missing.
            OutputState::Incomplete(missing)
                if commits.may_never_reach_end()
                    && !missing.has_newest
                    && !missing.ids.is_empty() =>
            {
                0
            }
            // The inputs whose outputs are missing are all committed, so waiting for another commit
            // cannot help. The exception is an output that is compared with the control runs as a
            // whole, which needs every input to be processed.
            OutputState::Incomplete(missing)
                if commits.have_passed(cx, &missing.ids)
                    && !cx.control_runs().is_some_and(ControlRuns::needs_all_inputs) =>
            {
                0
            }
            OutputState::Incomplete(_) | OutputState::Unread => {
                lag(&commits.consumed(cx), &cx.input_ends())
            }
        }
    }
}

/// Returns how much longer to wait for members that the scenario has already waited for in vain.
///
/// An application gets the whole limit, because it may commit rarely or never.
async fn stuck_limit(cx: &PipelineContext) -> Option<Duration> {
    let remaining = cx.remaining_limit(&[Stall::Consumers]).await;
    let has_stalled = remaining < cx.settle_limit();
    if !has_stalled || !cx.subject.always_commits() {
        return None;
    }
    if !cx.config.is_steady {
        return Some(remaining.max(cx.subject.stuck_limit(Duration::ZERO)));
    }
    // In a steady run, the broker was healthy for the whole of the scenario's wait, so that time
    // already counts toward the checker's limit.
    Some(cx.subject.stuck_limit(cx.steady_stall().await).max(QUIET))
}

/// Returns whether records pass through other topics on their way to the output.
fn has_later_stages(cx: &PipelineContext) -> bool {
    // Some frameworks own an empty topic to elect a leader. Only the request log can show that.
    let may_have_records =
        |key: &str| !cx.has_fetched() || cx.observed.borrow().fetched.contains_key(key);
    let owns_other_topic =
        |state: GroupState| owned(&state).any(|key| !cx.is_input(key) && may_have_records(key));
    cx.group_state().is_some_and(owns_other_topic)
        || cx
            .control_runs()
            .is_some_and(|control_runs| control_runs.has_stages())
}

/// Returns the number of inputs that have not been consumed.
///
/// An input follows each transaction marker, so no partition ends with an offset that consumers skip.
fn lag(consumed: &Offsets, ends: &Offsets) -> i64 {
    let position = |key| consumed.get(key).copied().unwrap_or(0).max(0);
    ends.iter()
        .map(|(key, end)| (end - position(key)).max(0))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_is_not_at_rest_while_an_output_cannot_be_counted() {
        let position = |other_outputs| Position {
            other_outputs,
            ..Position::default()
        };
        assert!(position(Some(3)).is_still(&position(Some(3))));
        assert!(!position(Some(4)).is_still(&position(Some(3))));
        assert!(!position(None).is_still(&position(None)));
    }

    #[test]
    fn a_commit_beyond_one_end_does_not_hide_lag_elsewhere() {
        let offsets = |a, b| Offsets::from([("t-0".to_owned(), a), ("t-1".to_owned(), b)]);
        assert_eq!(lag(&offsets(9, -1), &offsets(5, 3)), 3);
    }
}
