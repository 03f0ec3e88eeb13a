//! Ends the wait for an application that keeps exiting after the cluster has recovered.

use anyhow::{Result, bail};
use plimsoll_engine::system::Instance;
use tokio::time::Instant;

use super::status::{DrainResult, QUIET_IF_MISSING};
use crate::pipeline::PipelineContext;

/// An instance that exits this often without a commit is not going to drain. The first exit can still be
/// due to a fault.
const CRASHES_MAX: u64 = 4;

/// Counts the exits since the last commit.
pub(super) struct CrashWatch {
    since: Instant,
    /// How often each instance had exited by then.
    earlier_exits: Vec<u64>,
}

impl CrashWatch {
    pub fn new(cx: &PipelineContext) -> Self {
        Self {
            since: Instant::now(),
            earlier_exits: cx.instances.iter().map(exits).collect(),
        }
    }

    /// Returns whether an instance is in a crash loop.
    ///
    /// An application that restarts instead of retrying can exit several times in a second. The
    /// number of exits therefore counts only after the time that a client library gets to
    /// reconnect.
    pub fn is_loop(&self, cx: &PipelineContext) -> bool {
        let mut instances = cx.instances.iter().zip(&self.earlier_exits);
        self.since.elapsed() >= QUIET_IF_MISSING
            && instances.any(|(instance, earlier)| exits(instance) >= earlier + CRASHES_MAX)
    }
}

fn exits(instance: &Instance) -> u64 {
    instance.status().unexpected_exits
}

/// Returns the result for an application that keeps exiting. In a control run, no fault can be the cause.
pub(super) fn give_up(cx: &PipelineContext) -> Result<DrainResult> {
    if cx.is_control_run() {
        let most_crashed = cx.instances.iter().max_by_key(|instance| exits(instance));
        let log_tail = most_crashed.map(Instance::log_tail).unwrap_or_default();
        bail!("the application keeps exiting even without faults; check its input; {log_tail}");
    }
    Ok(DrainResult::NotDrained(format!(
        "an instance exited at least {CRASHES_MAX} times without a commit"
    )))
}
