//! `not-recovered`: a partition had no leader or an incomplete ISR at the settle limit.
//!
//! The cluster may only have needed more time, so this makes the verdict unknown and never invalid.

use super::{AnomalyCheck, Detector};
use crate::facts::Facts;
use crate::finding::{Finding, FindingSink};
use crate::guarantees::Scope;

pub(crate) const NAME: &str = "not-recovered";

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: NAME,
    definition: "a partition had no leader or an incomplete ISR at the settle limit",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    let Some((op, settled)) = facts.settled.as_ref().filter(|(_, it)| !it.settled) else {
        return;
    };
    for key in &settled.unsettled {
        sink.add(
            true,
            Finding {
                anomaly: CHECK.anomaly,
                key: key.clone(),
                offset: None,
                values: Vec::new(),
                ops: vec![op.index],
                time_ns: op.time,
                sentence: format!("{key} had no leader or an incomplete ISR at the settle limit."),
                scope: Scope::Any,
            },
        );
    }
}
