//! `failed-restart`: a node exited every time that it was restarted after a storage fault.
//!
//! Refusing to serve damaged data is safe, so this is an availability finding. Like `not-recovered`,
//! it makes the verdict unknown and never invalid.

use plimsoll_checkers_core::coverage::{describe_failed_restart, failed_restart};
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::Facts;

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::FailedRestart,
    definition: "a node exited every time that it was restarted after a storage fault",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    for op in &facts.nemesis {
        let Some(exit) = failed_restart(op) else {
            continue;
        };
        let description = describe_failed_restart(&exit).to_string();
        sink.add(
            true,
            Finding {
                key: exit.node,
                ops: vec![op.index],
                time_ns: op.time,
                message: format!("{}.", description.trim_end_matches('.')),
                ..Finding::of(Anomaly::FailedRestart)
            },
        );
    }
}
