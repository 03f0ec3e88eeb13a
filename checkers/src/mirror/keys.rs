//! Checks that a mirror keeps each record's key, and keeps the records of one key together. Compaction
//! and the order of a key's records depend on both.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use super::facts::Facts;
use super::records;
use crate::attribution::Component;
use crate::history::record_key;
use crate::models::Anomaly;
use crate::pipeline::VerdictBuilder;

const CHANGED: &str = "changed-key";
const SPLIT: &str = "split-key";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut VerdictBuilder) {
    let Some(count) = facts.found.as_ref().and_then(|it| it.record_keys) else {
        return;
    };
    verdict.checked(CHANGED, "a copy lacks the key of its source record");
    verdict.checked(
        SPLIT,
        "records with the same key and source partition are in different partitions of the backup",
    );
    let findings = [find_changed(facts), find_split(facts, count)];
    for finding in findings.into_iter().flatten() {
        verdict
            .add(finding.attributed_to(Component::Application, "The mirror wrote these copies."));
    }
}

fn find_changed(facts: &Facts<'_>) -> Option<Anomaly> {
    let values = facts.changed_keys.iter();
    let changed = Vec::from_iter(values.filter_map(|it| facts.records.get(it)));
    let message = format!(
        "The mirror dropped or changed the key of {}.",
        records(changed.len() as u64)
    );
    Some(Anomaly::from_events(
        CHANGED,
        message,
        [changed.first()?.invocation],
    ))
}

fn find_split(facts: &Facts<'_>, key_count: NonZeroU32) -> Option<Anomaly> {
    let mut first_copies = BTreeMap::new();
    for (partition, values) in &facts.backup {
        for (value, record) in values
            .values()
            .filter_map(|it| facts.records.get_key_value(it))
        {
            let source = (record.key, record_key(*value, key_count));
            let (other, first) = *first_copies.entry(source).or_insert((partition, record));
            if other != partition {
                let message = format!(
                    "Records of {} with the same key are in {other} and in {partition}, so they have no order.",
                    record.key
                );
                let sends = [first.invocation, record.invocation];
                return Some(Anomaly::from_events(SPLIT, message, sends));
            }
        }
    }
    None
}
