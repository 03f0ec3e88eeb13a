//! `failed-restart`: after a storage fault, a node exited at every start, or kept a log directory offline.
//!
//! Refusing to serve damaged data is safe, so this is an availability finding and never makes the verdict
//! invalid. It is a permitted outage if a fault had damaged one of the node's files. After any other storage
//! fault the node should have started, and the verdict is unknown.

use plimsoll_checkers_core::coverage::{
    NotTested, failed_restart, faults_incomplete, steps_incomplete,
};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::FaultAction::{CorruptFile, CorruptRecords};

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::Facts;

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::FailedRestart,
    definition: "after a storage fault, a node exited at every start, or kept a log directory offline",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    for op in &facts.nemesis {
        let Some(failed) = failed_restart(op) else {
            continue;
        };
        let description = failed.reason.to_string();
        let is_damaged = is_damaged(facts, &failed.node, op.time);
        sink.add(
            true,
            Finding {
                scope: if is_damaged {
                    Scope::Damaged
                } else {
                    Scope::Any
                },
                key: failed.node,
                ops: vec![op.index],
                time_ns: op.time,
                message: format!("{}.", description.trim_end_matches('.')),
                ..Finding::of(Anomaly::FailedRestart)
            },
        );
    }
}

/// Explains why the planned faults were not completed. A node that refuses its damaged files ends a run
/// early, which is no obstacle unless a required step was left out.
pub(crate) fn unfinished_faults(facts: &Facts<'_>) -> Option<NotTested> {
    let is_outage = facts
        .nemesis
        .iter()
        .all(|op| failed_restart(op).is_none_or(|failed| is_damaged(facts, &failed.node, op.time)));
    if is_outage {
        steps_incomplete(facts.history)
    } else {
        faults_incomplete(facts.history)
    }
}

/// Damage outlasts a successful start. A broker that has shut down cleanly trusts its files, and finds it
/// only after a later crash.
fn is_damaged(facts: &Facts<'_>, node: &str, time_ns: u64) -> bool {
    facts.timeline.faults.during(0, time_ns).any(|fault| {
        fault.has_target(node)
            && matches!(fault.description.action, Some(CorruptFile | CorruptRecords))
    })
}
