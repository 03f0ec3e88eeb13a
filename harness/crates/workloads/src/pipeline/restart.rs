//! Gives an application that has finished with outputs missing a last chance to write them.

use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::pipeline::{Observation, Restart};
use tokio::time::{Instant, sleep, timeout};

use super::feeder::{Feeder, Missing};
use super::group_observer::{is_rebalancing, owned};
use super::pacing::{QUIET, SLOW_INTERVAL};
use super::{PipelineContext, control_runs};

/// Restarts the application once. The inner error is the reason that it did not come to rest again.
pub(super) async fn run(
    cx: &PipelineContext,
    feeder: &Feeder,
    missing: &Missing,
) -> Result<Result<(), String>> {
    let mut missing = missing.clone();
    // Without ids, it is unknown whether the newest outputs are among the missing ones.
    if missing.has_newest || missing.ids.is_empty() {
        if !shut_down(cx).await {
            let reason = "the application may still hold output, and did not shut down";
            return Ok(Err(reason.to_owned()));
        }
        match control_runs::missing_output(cx, feeder).await? {
            // The first run without faults does not know yet which inputs need an output.
            Some(still) if !cx.is_recording() => missing = still,
            _ => return Ok(Ok(())),
        }
    }
    let restart = Restart {
        missing: missing.ids,
        has_stopped: missing.has_newest,
    };
    cx.tasks.record(restart.to_op());
    let before = Vec::from_iter(
        cx.instances
            .iter()
            .map(|instance| instance.status().incarnation),
    );
    cx.instances.restart();
    let reason = "the application did not come to rest after a restart";
    match timeout(2 * cx.settle_limit(), await_rest(cx, &before)).await {
        Ok(result) => result.map(Ok),
        Err(_) => Ok(Err(reason.to_owned())),
    }
}

/// A buffer that is flushed by size never fills once the input ends. A graceful shutdown either
/// flushes it or proves that its records are lost. Returns whether all instances exited.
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

/// Waits until the instances have started again, and the output has stopped growing. `before` has
/// their earlier incarnations.
async fn await_rest(cx: &PipelineContext, before: &[u64]) -> Result<()> {
    let old_members = cx.group_state().unwrap_or_default().members;
    let has_group = !old_members.is_empty()
        || cx
            .config
            .control_runs
            .iter()
            .any(|control_runs| control_runs.has_members);
    let has_started = || {
        let mut instances = cx.instances.iter().zip(before);
        let state = cx.group_state().unwrap_or_default();
        let is_new = state
            .members
            .iter()
            .all(|member| old_members.iter().all(|old| old.id != member.id));
        let has_joined = is_new && !is_rebalancing(&state) && owned(&state).next().is_some();
        instances.all(|(instance, before)| {
            instance.is_spare() || instance.status().incarnation > *before
        }) && (has_joined || !has_group)
    };
    // Without a group, only the control runs show how long a start takes.
    let start_ms = cx
        .config
        .control_runs
        .as_ref()
        .and_then(|control_runs| control_runs.start_ms);
    let quiet = if has_group {
        QUIET
    } else {
        QUIET + start_ms.map_or(cx.settle_limit() / 6, |ms| 2 * Duration::from_millis(ms))
    };
    let (mut count, mut moved) = (None, Instant::now());
    while moved.elapsed() < quiet {
        sleep(SLOW_INTERVAL).await;
        let current = cx.output_reader.count(cx).await?;
        if std::mem::replace(&mut count, current) != current || !has_started() {
            moved = Instant::now();
        }
    }
    Ok(())
}
