//! `int-nonmonotonic-poll`: offsets do not increase within one poll.
//!
//! No configuration permits this. As in `jepsen.tests.kafka`, `int` means internal to one
//! operation.

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::IntNonmonotonicPoll,
    definition: "offsets do not increase within one poll",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    for read in &partition.reads {
        if read.rebalanced || !(read.ok || partition.is_third_party) {
            continue;
        }
        for pair in read.records.windows(2) {
            if let [(earlier, _), (later, _)] = pair
                && earlier >= later
            {
                report(facts, partition, read.completion, pair[0], pair[1], sink);
            }
        }
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    position: u32,
    before: (i64, i64),
    after: (i64, i64),
    sink: &mut FindingSink,
) {
    let op = facts.op(position);
    let mut records = witness::records(op, partition.key).skip_while(|&record| record != before);
    let proved = records.next() == Some(before) && records.any(|record| record == after);
    let (earlier_offset, earlier_value) = before;
    let (later_offset, later_value) = after;
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(later_offset),
            values: vec![earlier_value, later_value],
            ops: vec![op.index],
            time_ns: op.time,
            message: format!(
                "One poll of {} returned offset {earlier_offset} followed by offset {later_offset}.",
                partition.key,
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
