//! `not-recovered`: a partition had no leader or an incomplete ISR at the settle limit.
//!
//! The cluster may only have needed more time, so this makes the verdict unknown and never invalid.

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::Facts;

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::NotRecovered,
    definition: "a partition had no leader or an incomplete ISR at the settle limit",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    let Some((op, settled)) = facts
        .settled
        .as_ref()
        .filter(|(_, outcome)| !outcome.settled)
    else {
        return;
    };
    for key in &settled.unsettled {
        sink.add(
            true,
            Finding {
                key: key.clone(),
                ops: vec![op.index],
                time_ns: op.time,
                message: format!("{key} had no leader or an incomplete ISR at the settle limit."),
                ..Finding::of(CHECK.anomaly)
            },
        );
    }
}
