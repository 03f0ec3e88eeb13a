//! Gives an application that has finished with outputs missing a last chance to write them.

use anyhow::Result;
use plimsoll_checkers::history::pipeline::{GroupMember, Observation, Restart};
use tokio::time::{Instant, sleep, timeout};

use super::Position;
use super::status::DrainResult;
use crate::pipeline::feeder::{Feeder, Missing};
use crate::pipeline::group_observer::{is_rebalancing, owned};
use crate::pipeline::pacing::{QUIET, SLOW_INTERVAL};
use crate::pipeline::{PipelineContext, control_runs};

/// Restarts the application once, and waits until it has come to rest again.
pub(super) async fn run(
    cx: &PipelineContext,
    feeder: &Feeder,
    mut missing: Missing,
) -> Result<DrainResult> {
    // Without ids, it is unknown whether the newest outputs are among the missing ones.
    if missing.has_newest || missing.ids.is_empty() {
        if !shut_down(cx).await {
            let reason = "the application may still hold output, and did not shut down";
            return Ok(DrainResult::NotDrained(reason.to_owned()));
        }
        let Some(still_missing) = control_runs::missing_output(cx, feeder).await? else {
            return Ok(DrainResult::Drained);
        };
        // A control run does not know yet which inputs need an output.
        if cx.is_control_run() {
            return Ok(DrainResult::Drained);
        }
        missing = still_missing;
    }
    let restart = Restart {
        missing: missing.ids,
        has_stopped: missing.has_newest,
    };
    cx.tasks.record(restart.to_op());
    let old_incarnations: Vec<u64> = cx
        .instances
        .iter()
        .map(|instance| instance.status().incarnation)
        .collect();
    cx.instances.restart();
    match timeout(2 * cx.settle_limit(), await_rest(cx, &old_incarnations)).await {
        Ok(result) => result.map(|()| DrainResult::Drained),
        Err(_) => {
            let reason = "the application did not come to rest after a restart";
            Ok(DrainResult::NotDrained(reason.to_owned()))
        }
    }
}

/// Shuts the instances down gracefully, and returns whether all of them exited.
///
/// A buffer that is flushed by size never fills once the input ends. A graceful shutdown either
/// flushes it or proves that its records are lost.
async fn shut_down(cx: &PipelineContext) -> bool {
    cx.instances.stop();
    let exited = async {
        while cx.instances.is_any_running() {
            sleep(SLOW_INTERVAL).await;
        }
        sleep(QUIET).await;
    };
    timeout(cx.settle_limit(), exited).await.is_ok()
}

/// Waits until the instances have started again, and have stopped making progress.
async fn await_rest(cx: &PipelineContext, old_incarnations: &[u64]) -> Result<()> {
    let old_members = cx.group_state().unwrap_or_default().members;
    let has_group = !old_members.is_empty()
        || cx
            .control_runs()
            .is_some_and(|control_runs| control_runs.has_members);
    let required_quiet = if has_group {
        QUIET
    } else {
        // Without a group, only the control runs show how long a start takes.
        QUIET
            + cx.startup_time()
                .map_or(cx.settle_limit() / 6, |time| 2 * time)
    };
    let mut position = Position::default();
    let mut last_change = Instant::now();
    while last_change.elapsed() < required_quiet {
        sleep(SLOW_INTERVAL).await;
        let current = Position::observe(cx).await?;
        let is_back =
            have_restarted(cx, old_incarnations) && (!has_group || have_rejoined(cx, &old_members));
        if !current.is_still(&position) || !is_back {
            position = current;
            last_change = Instant::now();
        }
    }
    Ok(())
}

/// Returns whether every instance that is in use has a new process.
fn have_restarted(cx: &PipelineContext, old_incarnations: &[u64]) -> bool {
    cx.instances
        .iter()
        .zip(old_incarnations)
        .all(|(instance, old)| instance.is_spare() || instance.status().incarnation > *old)
}

/// Returns whether the group is stable, owns partitions and has only new members.
fn have_rejoined(cx: &PipelineContext, old_members: &[GroupMember]) -> bool {
    let Some(state) = cx.group_state() else {
        return false;
    };
    let is_old = |member: &GroupMember| old_members.iter().any(|old| old.id == member.id);
    !state.members.iter().any(is_old) && !is_rebalancing(&state) && owned(&state).next().is_some()
}
