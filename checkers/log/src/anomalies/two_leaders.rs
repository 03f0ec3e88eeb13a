//! `two-leaders`: a broker still claims leadership in an old leader epoch after the cluster has
//! settled.
//!
//! A deposed leader can do so during a network partition, but no configuration permits it once all
//! faults are healed and the settle limit has passed.

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::Facts;

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::TwoLeaders,
    definition: "a broker claims leadership in an old leader epoch after the cluster has settled",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    let Some((op, settled)) = &facts.settled else {
        return;
    };
    for claim in &settled.two_leaders {
        sink.add(
            claim.leader_epoch < claim.newest_epoch,
            Finding {
                key: claim.key.clone(),
                ops: vec![op.index],
                time_ns: op.time,
                message: format!(
                    "{} still claims to lead {} in epoch {} after settling, but the current epoch is {}.",
                    claim.node, claim.key, claim.leader_epoch, claim.newest_epoch,
                ),
                ..Finding::of(CHECK.anomaly)
},
        );
    }
}
