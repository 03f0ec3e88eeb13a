//! Checks the counter workload: `add` and `read`.

mod lost_update;
mod sessions;
mod stale_read;
mod sums;
mod table;

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::{HistoryError, Model};
use plimsoll_checkers_core::verdict::Validity;
use plimsoll_linearizability::models::{Budget, ModelOptions, check_model};

use super::Analysis;
use super::findings::{Description, FindingCollector, Subject};
use super::indexed::{HistoryIndex, ReadLevel};
use super::levels::ReadConsistency;
use super::sessions::SessionResults;
use sums::Sums;
use table::Counter;

/// The step limit for the linearizability search.
const STEPS: u64 = 100_000_000;

pub(super) fn analyze(indexed: &HistoryIndex<'_>) -> Result<Analysis, HistoryError> {
    let mut analysis = Analysis::default();
    let counters = indexed.tables(Counter::new)?;
    for counter in &counters {
        let shortfall = lost_update::find(indexed, counter, &mut analysis.findings);
        analysis.lost += shortfall.unsigned_abs();
        *analysis.lost_adds.get_or_insert(0) += lost_update::fewest_adds(counter, shortfall);
    }
    for level in ReadLevel::ALL {
        let reads = counters.iter().flat_map(|counter| &counter.reads);
        let reads = reads.filter(|read| read.level == level).count() as u64;
        if reads == 0 {
            continue;
        }
        let mut consistency = ReadConsistency::new(reads);
        for counter in counters.iter().filter(|counter| counter.only_grows()) {
            let sums = Sums::new(indexed, counter.key);
            stale_read::find(indexed, counter, &sums, level, &mut analysis);
            let mut results = SessionResults::new(level, &mut consistency, &mut analysis.findings);
            sessions::find(indexed, counter, &sums, &mut results);
        }
        consistency.linearizable = check_order(indexed, level, &mut analysis.findings)?;
        if consistency.linearizable == Validity::Valid {
            consistency.sequential = Validity::Valid;
        }
        analysis.levels.insert(level, consistency);
    }
    Ok(analysis)
}

/// Checks all adds and the reads of one level against the counter model.
fn check_order(
    indexed: &HistoryIndex<'_>,
    level: ReadLevel,
    findings: &mut FindingCollector,
) -> Result<Validity, HistoryError> {
    let is_included = |read: Option<ReadLevel>| read.is_none_or(|read| read == level);
    let accesses = indexed
        .accesses
        .iter()
        .filter(|access| is_included(access.read));
    let mut positions: Vec<u32> = accesses
        .flat_map(|access| {
            let end = indexed.history.partner(access.inv as usize);
            [Some(access.inv), end.map(|end| end as u32)]
        })
        .flatten()
        .collect();
    positions.sort_unstable();
    let options = ModelOptions {
        budget: Budget {
            steps: STEPS,
            ..Budget::default()
        },
        ..ModelOptions::default()
    };
    let verdict = check_model(
        &indexed.history.subhistory(&positions),
        Model::Counter,
        &options,
    )?;
    for anomaly in &verdict.findings {
        findings.add(
            Anomaly::NotLinearizable,
            Subject::Reads(level),
            true,
            || Description {
                key: anomaly.affected_key().unwrap_or("the counter").to_owned(),
                values: Vec::new(),
                ops: anomaly.ops.clone(),
                time_ns: anomaly.time_ns,
                message: format!("{}.", anomaly.message.trim_end_matches('.')),
            },
        );
    }
    Ok(verdict.valid())
}
