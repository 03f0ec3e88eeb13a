//! `lost-update`: an element was acknowledged before the final read and is on no replica. The
//! workload never removes elements.

use plimsoll_checkers_core::finding::Anomaly;

use super::table::Set;
use super::{describe, verification};
use crate::findings::FindingCollector;
use crate::indexed::{HistoryIndex, NEVER};

/// Reports lost elements and returns their number.
pub(super) fn find(indexed: &HistoryIndex<'_>, set: &Set, findings: &mut FindingCollector) -> u64 {
    let Some(round) = indexed.replicas.last() else {
        return 0;
    };
    let (final_read_start, _) = round.span();
    let mut is_stored = vec![false; set.elements.len()];
    for &element in set.final_values.iter().flatten() {
        is_stored[element as usize] = true;
    }
    let mut lost = 0;
    for (element, add) in (0..).zip(&set.elements) {
        if add.ret == NEVER || add.ret >= final_read_start || is_stored[element as usize] {
            continue;
        }
        lost += 1;
        let text = add.name.to_string();
        // Verify by searching the raw replica contents for the element as a whole token.
        let is_named = |final_values: &String| {
            final_values
                .split([',', '[', ']', ' '])
                .any(|word| word == text)
        };
        let key = indexed.keys.name(set.key);
        let mut reports = round.reports.values();
        let verified = verification::has(indexed, add.access, &add.name)
            && !reports.any(|report| report.texts(key).iter().any(is_named));
        let overtaken_ns = || {
            let mut later = set.elements.iter().zip(&is_stored).skip(element as usize);
            let survivor = later.find(|(other, is_stored)| {
                **is_stored && other.inv > add.ret && other.ret != NEVER
            });
            survivor.map(|(other, _)| indexed.op(other.ret).time)
        };
        findings.add_loss(Anomaly::LostUpdate, verified, overtaken_ns, || {
            let message = format!(
                "The add of {} to {} was acknowledged, but no replica has it at the end.",
                add.name,
                indexed.key_name(set.key)
            );
            describe(indexed, set, &[element], &[add.access], message)
        });
    }
    lost
}
