//! `G1a` (aborted read): a successful read returned a record whose send definitely failed.
//!
//! No configuration permits this. The check relies on the client recording `fail` only for errors
//! that rule out an append.
//!
//! Source: Adya, Liskov and O'Neil, "Generalized Isolation Level Definitions" (ICDE 2000).

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{OpType, Outcome, words};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::NEVER;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::G1a,
    definition: "a read returned a record whose send definitely failed",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    for send in &partition.sends {
        if send.outcome != Outcome::Fail || send.barrier || send.first_read == NEVER {
            continue;
        }
        let read = &partition.reads[send.first_read as usize];
        let (failed, poll) = (facts.op(send.completion), facts.op(read.completion));
        let proved = failed.kind == OpType::Fail
            && witness::sends_value(failed, partition.key, send.value)
            && poll.kind == OpType::Ok
            && witness::reads_value(poll, partition.key, send.value);
        let error = failed.error.as_deref().unwrap_or("no error recorded");
        let message = format!(
            "The send of record {} to {} definitely failed ({error}), but a read returned it.",
            words::display(send.value),
            partition.key,
        );
        sink.add(
            proved,
            Finding {
                key: partition.key.to_owned(),
                offset: send.lowest_read_offset(),
                values: vec![send.value],
                ops: vec![failed.index, poll.index],
                time_ns: poll.time,
                message,
                ..Finding::of(CHECK.anomaly)
            },
        );
    }
}
