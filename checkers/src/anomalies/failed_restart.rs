//! `failed-restart`: a node exited every time that it was restarted after a storage fault.
//!
//! Refusing to serve damaged data is safe, so this is an availability finding. Like `not-recovered`,
//! it makes the verdict unknown and never invalid.

use super::{AnomalyCheck, Detector};
use crate::facts::Facts;
use crate::finding::{Finding, FindingSink};
use crate::guarantees::Scope;
use crate::run_status::{describe_failed_restart, failed_restart};

pub(crate) const NAME: &str = "failed-restart";

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: NAME,
    definition: "a node exited every time that it was restarted after a storage fault",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    for op in &facts.nemesis {
        let Some(exit) = failed_restart(op) else {
            continue;
        };
        let description = describe_failed_restart(&exit);
        sink.add(
            true,
            Finding {
                anomaly: NAME,
                key: exit.node,
                offset: None,
                values: Vec::new(),
                ops: vec![op.index],
                time_ns: op.time,
                sentence: format!("{}.", description.trim_end_matches('.')),
                scope: Scope::Any,
            },
        );
    }
}
