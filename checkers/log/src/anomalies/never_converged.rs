//! `never-converged`: replicas still disagree at the settle limit although eventual consistency is
//! guaranteed.
//!
//! Unlike `divergent-replicas`, this check needs no barrier. It requires only that writes have
//! stopped and that each replica was read in full.

use plimsoll_checkers_core::finding::{Anomaly, Finding};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::{Facts, FinalLog, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::NeverConverged,
    definition: "replicas still disagree at the settle limit although convergence is guaranteed",
    find: Detector::Partition(find),
};

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let header = facts.history.header();
    if !header.is_some_and(|header| header.guarantees.eventual) {
        return;
    }
    let Some((first, rest)) = partition.finals.split_first() else {
        return;
    };
    for other in rest {
        let (left, right) = (records(partition, first), records(partition, other));
        if left != right {
            report(facts, partition, (first, &left), (other, &right), sink);
        }
    }
}

fn records(partition: &Partition<'_>, log: &FinalLog<'_>) -> Vec<(i64, i64)> {
    let mut records: Vec<(i64, i64)> = log.records(&partition.reads).collect();
    records.retain(|&(offset, value)| !partition.is_removable(offset, value));
    records.sort_unstable();
    records.dedup();
    records
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    (first, left): (&FinalLog<'_>, &[(i64, i64)]),
    (other, right): (&FinalLog<'_>, &[(i64, i64)]),
    sink: &mut FindingSink,
) {
    let lacks = |list: &[(i64, i64)], record: &(i64, i64)| list.binary_search(record).is_err();
    let difference = left
        .iter()
        .find(|record| lacks(right, record))
        .map(|record| (*record, first, other))
        .or_else(|| {
            let record = right.iter().find(|record| lacks(left, record))?;
            Some((*record, other, first))
        });
    let Some(((offset, value), present_in, absent_from)) = difference else {
        return;
    };
    let covering_op = |log: &FinalLog<'_>| {
        let row = log.covering(offset)?;
        Some(facts.op(partition.reads[row as usize].completion))
    };
    let (Some(present), Some(missing)) = (covering_op(present_in), covering_op(absent_from)) else {
        return;
    };
    let proved = witness::reads_at(present, partition.key, offset, value)
        && !witness::reads_at(missing, partition.key, offset, value);
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![value],
            ops: vec![present.index, missing.index],
            time_ns: missing.time,
            message: format!(
                "After writes stopped, {} has a record at offset {} of {} that {} does not have.",
                present_in.name(),
                offset,
                partition.key,
                absent_from.name(),
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
