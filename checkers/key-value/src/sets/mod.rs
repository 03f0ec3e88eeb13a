//! Checks the set workload: `add` of unique elements and `read` of the whole set.

mod chain;
mod lost_update;
mod phantom_read;
mod sessions;
mod stale_read;
mod table;
mod verification;

use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::verdict::Validity;

use super::Analysis;
use super::findings::Description;
use super::indexed::{HistoryIndex, ReadLevel};
use super::levels::ReadConsistency;
use super::sessions::SessionResults;
use chain::Precedence;
use table::{Read, Set};

pub(super) fn analyze(indexed: &HistoryIndex<'_>) -> Result<Analysis, HistoryError> {
    let mut analysis = Analysis::default();
    let sets = indexed.tables(Set::new)?;
    for set in &sets {
        phantom_read::find(indexed, set, &mut analysis.findings);
        analysis.lost += lost_update::find(indexed, set, &mut analysis.findings);
    }
    for level in ReadLevel::ALL {
        let reads = sets.iter().flat_map(|set| &set.reads);
        let reads = reads.filter(|read| read.level == level).count() as u64;
        if reads == 0 {
            continue;
        }
        let mut consistency = ReadConsistency::new(reads);
        for set in &sets {
            stale_read::find(indexed, set, level, &mut analysis);
            let mut results = SessionResults::new(level, &mut consistency, &mut analysis.findings);
            sessions::find(indexed, set, &mut results);
        }
        let check = |before: Precedence, analysis: &mut Analysis| {
            let each = sets
                .iter()
                .map(|set| chain::check(indexed, set, level, before, &mut analysis.findings));
            each.fold(Validity::Valid, chain::worse)
        };
        consistency.linearizable = check(Precedence::RealTime, &mut analysis);
        consistency.sequential = match consistency.linearizable {
            Validity::Valid => Validity::Valid,
            // Sequential consistency of each set does not imply it for all sets together.
            _ => match check(Precedence::ClientOrder, &mut analysis) {
                Validity::Valid if sets.len() > 1 => Validity::Unknown,
                validity => validity,
            },
        };
        analysis.levels.insert(level, consistency);
    }
    Ok(analysis)
}

/// Describes a finding about `elements`. The last of `accesses` is the violating operation.
fn describe(
    indexed: &HistoryIndex<'_>,
    set: &Set,
    elements: &[u32],
    accesses: &[u32],
    message: String,
) -> Description {
    let mut reported = accesses
        .iter()
        .map(|&at| indexed.reported_op(&indexed.accesses[at as usize]));
    Description {
        key: indexed.key_name(set.key).to_owned(),
        values: elements
            .iter()
            .filter_map(|&element| set.name(element).number())
            .collect(),
        ops: reported.clone().map(|op| op.index).collect(),
        time_ns: reported.next_back().map_or(0, |op| op.time),
        message,
    }
}

/// Returns the reads at `level`.
fn reads(set: &Set, level: ReadLevel) -> impl Iterator<Item = &Read> {
    set.reads.iter().filter(move |read| read.level == level)
}
