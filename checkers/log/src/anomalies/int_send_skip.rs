//! `int-send-skip`: other records are stored between two sends of one operation.
//!
//! This is normal with several producers, so it is always permitted. As in `jepsen.tests.kafka`,
//! `int` means internal to one operation.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::Scope;

use super::send_order::{groups, report_within};
use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::IntSendSkip,
    definition: "other records are stored between two sends of one operation",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    for group in groups(partition) {
        for pair in group.sends.windows(2) {
            if let [Some(first), Some(second)] = pair
                && second.index - first.index > 1
            {
                let kind = (
                    CHECK.anomaly,
                    Scope::Expected,
                    ", with other records between them",
                );
                report_within(facts, partition, (first, second), kind, sink);
            }
        }
    }
}
