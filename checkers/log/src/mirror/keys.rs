//! Checks that a mirror keeps each record's key, and keeps the records of one key together. Compaction
//! and the order of a key's records depend on both.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::record_key;
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::facts::Facts;
use super::records;

pub(super) fn check(facts: &Facts<'_>, verdict: &mut ModelVerdict) {
    let Some(count) = facts.found.as_ref().and_then(|found| found.record_keys) else {
        return;
    };
    verdict.checked(
        Anomaly::ChangedKey,
        "a copy lacks the key of its source record",
    );
    verdict.checked(
        Anomaly::SplitKey,
        "records with the same key and source partition are in different partitions of the backup",
    );
    let findings = [find_changed(facts), find_split(facts, count)];
    for finding in findings.into_iter().flatten() {
        verdict.add(finding.caused_by(Component::Application, "The mirror wrote these copies."));
    }
}

fn find_changed(facts: &Facts<'_>) -> Option<Finding> {
    let values = facts.changed_keys.iter();
    let changed = Vec::from_iter(values.filter_map(|value| facts.records.get(value)));
    let message = format!(
        "The mirror dropped or changed the key of {}.",
        records(changed.len() as u64)
    );
    Some(Finding::from_events(
        Anomaly::ChangedKey,
        message,
        [changed.first()?.invocation],
    ))
}

fn find_split(facts: &Facts<'_>, key_count: NonZeroU32) -> Option<Finding> {
    let mut first_copies = BTreeMap::new();
    for (partition, values) in &facts.backup {
        for (value, record) in values
            .values()
            .filter_map(|value| facts.records.get_key_value(value))
        {
            let source = (record.key, record_key(*value, key_count));
            let (other, first) = *first_copies.entry(source).or_insert((partition, record));
            if other != partition {
                let message = format!(
                    "Records of {} with the same key are in {other} and in {partition}, so they have no order.",
                    record.key
                );
                let sends = [first.invocation, record.invocation];
                return Some(Finding::from_events(Anomaly::SplitKey, message, sends));
            }
        }
    }
    None
}
