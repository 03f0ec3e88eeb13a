//! Detects runs that ended abnormally: harness failures, failed restarts, unfinished scenarios and
//! early stops.

use crate::facts::faults::nemesis_value;
use crate::history::{History, Op, Process, Value};

/// The `f` of the nemesis operation that records a harness failure.
pub const HARNESS_FAILED: &str = "harness-failed";
/// The same op in older histories.
pub(crate) const OLD_HARNESS_FAILED: &str = "test-bed-failed";

/// The `f` of the nemesis operation that records why a scenario did not reach its last step.
pub const SCENARIO_INCOMPLETE: &str = "scenario-incomplete";

/// The `f` of the nemesis operation that records the exit of a node with damaged storage.
pub const NODE_EXIT: &str = "node-exit";

/// The `f` of the nemesis operation that replaces the barrier in a partition that the harness must not
/// write to. It has the `key`, and the leader's log `end` offset after the last recorded send.
pub const LOG_END: &str = "log-end";

/// The `f` of the nemesis operation that records the `reason` why some records could not be checked.
pub const UNCHECKED: &str = "unchecked";

/// A node that stayed down, because it exited every time that it was restarted.
pub(crate) struct FailedRestart<'h> {
    pub op: &'h Op,
    pub node: &'h str,
    /// A clause that quotes the node's log.
    pub description: String,
}

impl<'h> FailedRestart<'h> {
    /// Returns the failure that `op` records, if any.
    pub(crate) fn from_op(op: &'h Op) -> Option<Self> {
        let fields = nemesis_value(op).filter(|_| op.f == NODE_EXIT)?;
        let text = |name| fields.get(name)?.as_str();
        let (node, cause) = (text("node")?, text("cause").unwrap_or_default());
        (text("next") == Some("gave-up")).then(|| Self {
            op,
            node,
            description: format!("{node} did not restart after a storage fault: {cause}"),
        })
    }
}

/// The reason given for not counting a finding after a harness failure.
pub(crate) const UNRELIABLE_RUN: &str =
    "the harness failed, so findings from this run are not reliable";

/// Returns the cause of the harness failure, if the history records one.
pub(crate) fn harness_failure(history: &History) -> Option<String> {
    recorded_reason(history, HARNESS_FAILED)
        .or_else(|| recorded_reason(history, OLD_HARNESS_FAILED))
}

/// Explains why the planned faults were not completed, if they were not. Such a run is never valid.
pub(crate) fn faults_incomplete(history: &History) -> Option<String> {
    if let Some(failed) = history.ops().iter().find_map(FailedRestart::from_op) {
        return Some(failed.description);
    }
    let reason = recorded_reason(history, SCENARIO_INCOMPLETE)?;
    Some(format!("the scenario did not finish: {reason}"))
}

pub(crate) fn recorded_reason(history: &History, f: &str) -> Option<String> {
    let op = nemesis_op(history, f)?;
    let reason = match &op.value {
        Value::Other(value) => value.get("reason").and_then(|reason| reason.as_str()),
        _ => None,
    };
    Some(reason.unwrap_or("no reason was recorded").to_owned())
}

fn nemesis_op<'h>(history: &'h History, f: &str) -> Option<&'h Op> {
    let mut ops = history.ops().iter();
    ops.find(|op| op.process == Process::Nemesis && op.f == f)
}

/// Describes when the run was interrupted, if it was.
#[expect(clippy::cast_precision_loss, reason = "times for display")]
pub(crate) fn stopped(history: &History) -> Option<String> {
    let seconds = |ns: u64| ns as f64 / 1e9;
    let op = nemesis_op(history, "stopped")?;
    let header = history.header();
    let limit = header.and_then(|header| header.time_limit_ms);
    let limit_text = limit.map_or(String::new(), |ms| {
        format!(" of {:.1} s", seconds(ms.saturating_mul(1_000_000)))
    });
    let after = seconds(op.time);
    Some(format!(
        "the run was stopped after {after:.1} s{limit_text}"
    ))
}
