//! Checks the records that are in the backup: their order, their number, and when they arrived.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::FaultEffect;
use plimsoll_checkers_core::timeline::{FAULT_MARGIN_NS, FaultWindow};
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::facts::{Facts, Position, Record};
use super::records;

pub(super) fn check(facts: &Facts<'_>, verdict: &mut ModelVerdict) {
    if facts
        .records
        .values()
        .all(|record| record.arrival.is_none())
    {
        verdict.add_not_tested(Reason::NothingMirrored);
    }
    let faults = &facts.timeline.faults;
    if faults.iter().any(|fault| is_bypassed(facts, fault)) {
        verdict.add_not_tested(Reason::MirrorBypassed);
    }
    check_duplicates(facts, verdict);
    verdict.checked(
        Anomaly::ReorderedOutput,
        "the first copies of two records of one source partition are in the opposite order",
    );
    for (key, partition) in &facts.backup {
        check_order(facts, key, partition, verdict);
    }
}

/// Returns whether `fault` cut the mirror off, and a record was both sent and copied during it.
fn is_bypassed(facts: &Facts<'_>, fault: &FaultWindow) -> bool {
    let from_ns = fault.from_ns.saturating_add(FAULT_MARGIN_NS);
    let to_ns = fault.end_ns().saturating_sub(FAULT_MARGIN_NS);
    let has_crossed = |record: &Record<'_>| {
        record.invocation.time > from_ns && record.arrival.is_some_and(|op| op.time < to_ns)
    };
    facts.hits_mirror(fault, FaultEffect::Partition) && facts.records.values().any(has_crossed)
}

/// A record that a producer's retry stored twice in the primary is not the mirror's duplicate.
fn check_duplicates(facts: &Facts<'_>, verdict: &mut ModelVerdict) {
    verdict.checked(
        Anomaly::DuplicateOutput,
        "the mirror copied a record more than once",
    );
    let all = facts.records.values();
    let duplicated =
        Vec::from_iter(all.filter(|record| record.copies > record.source_offsets.len().max(1)));
    let count = duplicated.len() as u64;
    verdict.totals.duplicates = Some(count);
    if let Some(first) = duplicated.first() {
        let message = format!("The mirror copied {} more than once.", records(count));
        let finding = Finding::from_events(Anomaly::DuplicateOutput, message, [first.invocation])
            .caused_by(Component::Application, "The primary has fewer copies.")
            .permitted_if(Some("a mirror delivers at least once"));
        verdict.add(finding);
    }
}

/// A mirror may repartition, so only records that share both partitions have an order.
fn check_order(
    facts: &Facts<'_>,
    key: &str,
    partition: &BTreeMap<i64, i64>,
    verdict: &mut ModelVerdict,
) {
    let mut seen = BTreeSet::new();
    let mut latest: BTreeMap<&str, (Position, &Record<'_>)> = BTreeMap::new();
    for (offset, value) in partition {
        // Only the first copy of a record has to be in order.
        if !seen.insert(*value) {
            continue;
        }
        let Some(record) = facts.records.get(value) else {
            continue;
        };
        let Some(position) = record.served_at() else {
            continue;
        };
        let (later_position, later) = *latest.entry(record.key).or_insert((position, record));
        if position >= later_position {
            latest.insert(record.key, (position, record));
            continue;
        }
        let (_, source_offset) = position;
        let (_, later_offset) = later_position;
        let message = format!(
            "Offset {source_offset} of {} is at offset {offset} of {key}, after the copy of its offset {later_offset}.",
            record.key
        );
        let finding = Finding::from_events(
            Anomaly::ReorderedOutput,
            message,
            [later.invocation, record.invocation],
        );
        verdict.add(
            finding
                .with_key(key)
                .with_value(*value)
                .caused_by(Component::Application, "The primary has them in order."),
        );
    }
}
