//! `phantom-read`: a successful read returned a record that had not been sent to the partition.
//!
//! No configuration permits this. Each record is reported once, with the first read that returned
//! it.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::words::display;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::NEVER;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::PhantomRead,
    definition: "a read returned a record that had not been sent",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut reported = BTreeSet::new();
    for &(row, index) in &partition.phantoms {
        let read = &partition.reads[row as usize];
        let (offset, value) = read.records[index as usize];
        if reported.insert(value) {
            report(
                facts,
                partition,
                read.completion,
                None,
                (offset, value),
                sink,
            );
        }
    }
    for send in &partition.sends {
        let Some(read) = partition.reads.get(send.first_read as usize) else {
            continue;
        };
        // Barriers are resent with the same value, so a read can precede one of their sends.
        if send.barrier || send.first_read == NEVER || read.completion > send.invoke {
            continue;
        }
        if let Some(&record) = read.records.iter().find(|(_, value)| *value == send.value) {
            report(
                facts,
                partition,
                read.completion,
                Some(send.invoke),
                record,
                sink,
            );
        }
    }
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    read: u32,
    sent: Option<u32>,
    (offset, value): (i64, i64),
    sink: &mut FindingSink,
) {
    let op = facts.op(read);
    let proved =
        witness::reads_at(op, partition.key, offset, value) && sent.is_none_or(|sent| sent > read);
    let detail = match (sent, sent_elsewhere(facts, partition, value)) {
        (Some(_), _) => "before it was sent".to_owned(),
        (None, Some(key)) => format!("which was sent only to {key}"),
        (None, None) => "which was never sent".to_owned(),
    };
    let mut ops = vec![op.index];
    ops.extend(sent.map(|sent| facts.index(sent)));
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![value],
            ops,
            time_ns: op.time,
            message: format!(
                "A read of {} returned record {} at offset {offset}, {detail}.",
                partition.key,
                display(value)
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}

fn sent_elsewhere<'h>(facts: &Facts<'h>, partition: &Partition<'_>, value: i64) -> Option<&'h str> {
    facts
        .partitions
        .iter()
        .find(|other| other.key != partition.key && other.send_of(value).is_some())
        .map(|other| other.key)
}
