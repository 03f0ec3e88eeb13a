//! `two-leaders`: a broker still claims leadership in an old leader epoch after the cluster has
//! settled.
//!
//! A deposed leader can do so during a network partition, but no configuration permits it once all
//! faults are healed and the settle limit has passed.

use super::{AnomalyCheck, Detector};
use crate::facts::Facts;
use crate::finding::{Finding, FindingSink};
use crate::guarantees::Scope;

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: "two-leaders",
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
                anomaly: CHECK.anomaly,
                key: claim.key.clone(),
                offset: None,
                values: Vec::new(),
                ops: vec![op.index],
                time_ns: op.time,
                sentence: format!(
                    "{} still claims to lead {} in epoch {} after settling, but the current epoch is {}.",
                    claim.node, claim.key, claim.leader_epoch, claim.newest_epoch,
                ),
                scope: Scope::Any,
            },
        );
    }
}
