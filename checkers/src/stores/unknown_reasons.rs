//! The reasons why a key-value run without violations can be inconclusive.

use super::Analysis;
use super::diverged::Convergence;
use super::indexed::{AccessOutcome, HistoryIndex, ReadLevel};
use crate::exercised::FaultCoverage;
use crate::guarantees::{GuaranteedLevel, StoreGuarantees};
use crate::run_status::{faults_incomplete, harness_failure};
use crate::validity::Validity;

/// Returns every reason that prevents a valid verdict.
pub(super) fn collect(
    indexed: &HistoryIndex<'_>,
    guarantees: &StoreGuarantees,
    covered_reads: Option<ReadLevel>,
    analysis: &Analysis,
    convergence: &Convergence,
) -> Vec<String> {
    let mut unknown_reasons = Vec::from_iter(faults_incomplete(indexed.history));
    let acked = indexed
        .accesses
        .iter()
        .any(|access| access.read.is_none() && access.outcome == AccessOutcome::Ok);
    if indexed.accesses.is_empty() {
        unknown_reasons.push("the history contains no client operations".to_owned());
    } else if !acked {
        unknown_reasons.push("no write was acknowledged, so nothing was tested".to_owned());
    } else if analysis.lost == 0 && harness_failure(indexed.history).is_none() {
        unknown_reasons.extend(exercised(indexed).missed_goal(indexed.history.header()));
    }
    if (guarantees.keeps_acknowledged || guarantees.converges) && convergence.agreed.is_none() {
        unknown_reasons.push(match indexed.replicas.rounds.is_empty() {
            true => "the replicas were not read at the end of the run".to_owned(),
            false => "the final read did not finish on every replica".to_owned(),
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
        (None, _) => unknown_reasons.push(format!(
            "no successful read is covered by the guarantee of {level} reads"
        )),
        (Some(Validity::Unknown), _) => unknown_reasons.push(format!(
            "the checker could not determine whether reads were {level}"
        )),
        (_, None) if guarantees.level == GuaranteedLevel::Sessions => {
            unknown_reasons
                .push("no read succeeded, so the session guarantees were not tested".to_owned());
        }
        _ => {}
    }
    let unverified: Vec<&str> = analysis.findings.unverified.keys().copied().collect();
    if !unverified.is_empty() {
        unknown_reasons.push(format!(
            "{} findings ({}) failed verification; this is a bug in the checker",
            analysis.findings.unverified.values().sum::<u64>(),
            unverified.join(", ")
        ));
    }
    unknown_reasons
}

fn exercised(indexed: &HistoryIndex<'_>) -> FaultCoverage {
    let faults = indexed.faults.iter();
    let durations =
        faults.filter_map(|fault| fault.held_until_ns?.checked_sub(fault.window.from_ns));
    FaultCoverage {
        instance_faults: 0,
        working_faults: 0,
        faults: indexed.faults.len() as u64,
        longest_fault_ms: durations.max().unwrap_or(0) / 1_000_000,
        leader_changes: indexed.cluster.leader_changes,
        isr_shrinks: indexed.cluster.isr_shrinks,
        changes_under_load: 0,
        is_from_proxy: false,
        were_idle: false,
    }
}
