//! The reasons why a key-value run without violations can be inconclusive.

use plimsoll_checkers_core::coverage::{
    FaultCoverage, NotTested, Reason, faults_incomplete, harness_failure,
};
use plimsoll_checkers_core::guarantees::{GuaranteedLevel, StoreGuarantees};
use plimsoll_checkers_core::verdict::Validity;

use super::Analysis;
use super::diverged::Convergence;
use super::indexed::{AccessOutcome, HistoryIndex, ReadLevel};

/// Returns every reason that prevents a valid verdict.
pub(super) fn collect(
    indexed: &HistoryIndex<'_>,
    guarantees: &StoreGuarantees,
    covered_reads: Option<ReadLevel>,
    analysis: &Analysis,
    convergence: &Convergence,
) -> Vec<NotTested> {
    let mut not_tested = Vec::from_iter(faults_incomplete(indexed.history));
    let acked = indexed
        .accesses
        .iter()
        .any(|access| access.read.is_none() && access.outcome == AccessOutcome::Ok);
    if indexed.accesses.is_empty() {
        not_tested.push(Reason::NoOperations.into());
    } else if !acked {
        not_tested.push(Reason::NoWriteAcknowledged.into());
    } else if analysis.lost == 0 && harness_failure(indexed.history).is_none() {
        not_tested.extend(exercised(indexed).missed_goal(indexed.history.header()));
    }
    if (guarantees.keeps_acknowledged || guarantees.converges) && convergence.agreed.is_none() {
        not_tested.push(if indexed.replicas.rounds.is_empty() {
            Reason::ReplicasNotRead.into()
        } else {
            Reason::ReplicasPartlyRead.into()
        });
    }
    let consistency = covered_reads.and_then(|covered_reads| analysis.levels.get(&covered_reads));
    let order = match guarantees.level {
        GuaranteedLevel::Linearizable => consistency.map(|consistency| consistency.linearizable),
        GuaranteedLevel::Sequential => consistency.map(|consistency| consistency.sequential),
        _ => Some(Validity::Valid),
    };
    let level = guarantees.level.name();
    match (order, consistency) {
        (None, _) => not_tested.push(Reason::NoCoveredRead { level }.into()),
        (Some(Validity::Unknown), _) => not_tested.push(Reason::UndeterminedLevel { level }.into()),
        (_, None) if guarantees.level == GuaranteedLevel::Sessions => {
            not_tested.push(Reason::SessionsWithoutRead.into());
        }
        _ => {}
    }
    let unverified = Vec::from_iter(
        analysis
            .findings
            .unverified
            .keys()
            .map(|anomaly| anomaly.name()),
    );
    if !unverified.is_empty() {
        not_tested.push(
            Reason::UnverifiedStoreFindings {
                findings: analysis.findings.unverified.values().sum::<u64>(),
                anomalies: unverified.join(", "),
            }
            .into(),
        );
    }
    not_tested
}

fn exercised(indexed: &HistoryIndex<'_>) -> FaultCoverage {
    let faults = indexed.faults.iter();
    let durations =
        faults.filter_map(|fault| fault.held_until_ns?.checked_sub(fault.window.from_ns));
    FaultCoverage {
        longest_fault_ms: durations.max().unwrap_or(0) / 1_000_000,
        ..FaultCoverage::new(&indexed.timeline.faults, &indexed.timeline.leaders)
    }
}
