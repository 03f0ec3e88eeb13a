//! Checks the register workload: `read`, `write` and `cas` by key, with unique written values.

mod linearizable;
mod lost_write;
mod order;
mod phantom_read;
mod sequential;
mod sessions;
mod siblings;
mod stale_read;
mod table;
mod verification;

pub use siblings::Siblings;

use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::verdict::Validity;
use plimsoll_linearizability::models::Subhistory;

use super::Analysis;
use super::findings::FindingCollector;
use super::indexed::{HistoryIndex, ReadLevel};
use super::levels::ReadConsistency;
use super::sessions::SessionResults;
use table::{Register, Versions};

pub(super) fn analyze(indexed: &HistoryIndex<'_>) -> Result<Analysis, HistoryError> {
    let mut analysis = Analysis::default();
    let registers = indexed.tables(Register::new)?;
    for register in &registers {
        phantom_read::find(indexed, register, &mut analysis.findings);
        analysis.lost += lost_write::find(indexed, register, &mut analysis.findings);
        analysis
            .siblings
            .add_register(indexed, register, &mut analysis.findings);
    }
    for level in ReadLevel::ALL {
        let reads = registers.iter().flat_map(|register| &register.reads);
        let reads = reads.filter(|read| read.level == level).count() as u64;
        if reads == 0 {
            continue;
        }
        let mut consistency = ReadConsistency::new(reads);
        for register in &registers {
            stale_read::find(indexed, register, level, &mut analysis);
            let mut results = SessionResults::new(level, &mut consistency, &mut analysis.findings);
            sessions::find(indexed, register, &mut results);
        }
        check_orders(
            indexed,
            &registers,
            level,
            &mut consistency,
            &mut analysis.findings,
        );
        analysis.levels.insert(level, consistency);
    }
    Ok(analysis)
}

/// Checks linearizability, and then sequential consistency if that fails.
fn check_orders(
    indexed: &HistoryIndex<'_>,
    registers: &[Register],
    level: ReadLevel,
    consistency: &mut ReadConsistency,
    findings: &mut FindingCollector,
) {
    let subhistories = registers
        .iter()
        .map(|register| linearizable::subhistory(indexed, register, level));
    let subhistories: Vec<Subhistory> = subhistories.collect();
    let has_siblings = registers.iter().flat_map(|register| &register.reads);
    let has_siblings = has_siblings
        .filter(|read| read.level == level)
        .any(|read| matches!(read.observed, Versions::Siblings(_)));
    let invalid =
        (0..subhistories.len()).filter(|&at| !linearizable::is_linearizable(&subhistories[at]));
    let invalid: Vec<usize> = invalid.collect();
    if invalid.is_empty() {
        let validity = if has_siblings {
            Validity::Invalid
        } else {
            Validity::Valid
        };
        (consistency.linearizable, consistency.sequential) = (validity, validity);
        return;
    }
    let invalid_registers: Vec<&Register> = invalid.iter().map(|&at| &registers[at]).collect();
    let invalid_subhistories: Vec<Subhistory> =
        invalid.iter().map(|&at| subhistories[at].clone()).collect();
    // Local reads are not expected to be linearizable, so they need no witness.
    let verified = match level {
        ReadLevel::Newest => linearizable::explain(
            indexed,
            &invalid_registers,
            &invalid_subhistories,
            level,
            findings,
        ),
        ReadLevel::Local => true,
    };
    consistency.linearizable = if verified || has_siblings {
        Validity::Invalid
    } else {
        Validity::Unknown
    };
    consistency.sequential = if has_siblings {
        Validity::Invalid
    } else {
        sequential::check(indexed, &subhistories, level, findings)
    };
}
