//! `poll-skip`: a consumer skipped records between one poll and the next.
//!
//! If the fetch offset is recorded, one poll proves the skip: a known record lies between that
//! offset and the first returned record. Otherwise consecutive polls of a process are compared, as
//! in `jepsen.tests.kafka`. An `assign` or `subscribe` resets the partitions that it omits.

use plimsoll_checkers_core::finding::Anomaly;

use super::int_poll_skip::skipped;
use super::nonmonotonic_poll::{Direction, report, steps};
use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::PollSkip,
    definition: "a consumer skipped records between one poll and the next",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    skipped(facts, partition, CHECK.anomaly, false, sink);
    if !partition.is_third_party {
        return;
    }
    for step in steps(facts, partition) {
        if step.delta > 1 {
            report(
                facts,
                partition,
                &step,
                CHECK.anomaly,
                Direction::Forward,
                sink,
            );
        }
    }
}
