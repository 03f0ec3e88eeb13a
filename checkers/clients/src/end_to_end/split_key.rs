//! `split-key`: two inputs with the same key have outputs with the same key, and no partition has both.
//!
//! Kafka orders only the records of one partition, so no consumer can tell which of them is the newer.
//! Outputs without a key, or with different keys, do not claim to belong together.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};

use crate::affected::Affected;
use crate::{Facts, InputKey, PipelineVerdict};

const EVIDENCE: &str = "The producer chooses the partition of each record.";

/// By input id, the partitions that have an output of that input.
type Placements = BTreeMap<i64, BTreeSet<String>>;

/// Returns the number of outputs with which a key moved to another partition.
pub(super) fn check(facts: &Facts<'_>, subject: Component, verdict: &mut PipelineVerdict) -> u64 {
    let by_keys = placements_by_keys(facts);
    if by_keys.is_empty() {
        return 0;
    }
    verdict.checked(
        Anomaly::SplitKey,
        "the outputs of one key are in several partitions, so no consumer can read them in order",
    );
    let mut moved = 0;
    for ((_, key), placements) in &by_keys {
        let mut placements = placements.iter();
        let Some((mut earlier, mut homes)) = placements.next() else {
            continue;
        };
        for (id, partitions) in placements {
            if !partitions.is_disjoint(homes) {
                continue;
            }
            if let (Some(from), Some(to)) = (homes.first(), partitions.first()) {
                let message = format!(
                    "Inputs {earlier} and {id} have the same key, and both outputs have the key {key}, but they are in {from} and {to}."
                );
                let inputs = [earlier, id].into_iter().filter_map(|id| facts.input(*id));
                let events = inputs.map(|input| input.op);
                let finding = Finding::from_events(Anomaly::SplitKey, message, events)
                    .with_key(to.as_str())
                    .caused_by(subject, EVIDENCE);
                let affected = Affected::Moved {
                    id: *id,
                    after: *earlier,
                };
                verdict.add_with(affected, finding);
                moved += 1;
            }
            (earlier, homes) = (id, partitions);
        }
    }
    moved
}

/// Groups the outputs by the key of their input and by their own.
fn placements_by_keys<'h>(facts: &Facts<'h>) -> BTreeMap<(InputKey<'h>, String), Placements> {
    let mut by_keys: BTreeMap<_, Placements> = BTreeMap::new();
    for entry in &facts.output_keys {
        for (id, key) in &entry.records {
            if let Some(input_key) = facts.input_key(*id) {
                let placements = by_keys.entry((input_key, key.clone())).or_default();
                let partitions = placements.entry(*id).or_default();
                partitions.insert(entry.partition.clone());
            }
        }
    }
    by_keys
}
