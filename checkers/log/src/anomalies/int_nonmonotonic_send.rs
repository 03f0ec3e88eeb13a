//! `int-nonmonotonic-send`: two sends of one operation are stored out of order.
//!
//! No configuration permits this. As in `jepsen.tests.kafka`, `int` means internal to one
//! operation.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::Scope;

use super::send_order::{groups, report_within};
use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::IntNonmonotonicSend,
    definition: "two sends of one operation are stored out of order",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    for group in groups(partition) {
        for pair in group.sends.windows(2) {
            // The sends of an aborted transaction have offsets, but are not known records.
            if let [Some(first), Some(second)] = pair
                && second.offset <= first.offset
            {
                let kind = (CHECK.anomaly, Scope::Any, "");
                report_within(facts, partition, (first, second), kind, sink);
            }
        }
    }
}
