//! Evaluates the findings of a key-value run against the store's guarantees.
//!
//! Any finding that is not permitted makes the run invalid. Otherwise any unknown reason makes it
//! unknown. A run in which the harness failed reports no violations.

use std::collections::BTreeMap;

use serde::Serialize;

use super::data_loss::{Failures, is_loss};
use super::findings::Subject;
use super::indexed::{AccessOutcome, HistoryIndex};
use super::levels::{DataState, ReadConsistency};
use super::tally::Tally;
use super::{
    Analysis, Convergence, ReadLevel, Series, Siblings, Staleness, StoreWindow, totals,
    unknown_reasons,
};
use crate::attribution::Attribution;
use crate::causes::{Cause, Permission, Ruling};
use crate::coverage::Conclusion;
use crate::evaluated_finding::EvaluatedFinding;
use crate::finding::Finding;
use crate::guarantees::Store;
use crate::guarantees::{GuaranteedLevel, StoreGuarantees};
use crate::models::{Level, Model};
use crate::run_status::{UNRELIABLE_RUN, harness_failure, stopped};
use crate::verdict::{Detail, Verdict, undecided_reason};

/// Anomalies that rule out every level above eventual consistency.
const BREAK_EVERY_LEVEL: [&str; 5] = [
    "lost-write",
    "lost-update",
    "phantom-read",
    "G1a",
    "duplicate",
];

/// The convergence, staleness and availability of a run.
pub(super) struct Measurements {
    pub convergence: Convergence,
    pub staleness: BTreeMap<ReadLevel, Staleness>,
    pub deadline_ms: u64,
    pub conclusive_ms: u64,
    pub windows: Vec<StoreWindow>,
    pub series: Series,
}

/// The verdict on a run against a key-value store.
pub type StoreVerdict = Verdict<StoreDetail>;

/// The part of a verdict that only the register, set and counter workloads have.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StoreDetail {
    /// The data type of the workload.
    pub model: Model,
    /// The replication mode, as named in the header.
    pub mode: String,
    /// The guarantees that were checked. The key `guarantees` holds a log's, which differ in shape.
    #[serde(rename = "store_guarantees")]
    pub guarantees: StoreGuarantees,
    /// The storage faults that permit lost writes or read anomalies, if any do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_loss: Option<Cause>,
    /// The strongest level observed for the reads that the guarantees cover.
    pub level: Level,
    /// The observed consistency of each read level in the run.
    pub levels: BTreeMap<ReadLevel, ReadConsistency>,
    /// Whether and when the replicas converged.
    pub convergence: Convergence,
    /// Stale reads by level.
    pub staleness: BTreeMap<ReadLevel, Staleness>,
    /// Statistics on concurrent values.
    pub siblings: Siblings,
    /// The response deadline, in milliseconds. A slower response counts as unavailability.
    pub deadline_ms: u64,
    /// The shortest fault that can show availability, in milliseconds: the deadline plus the failure
    /// detection time, if the history states one.
    pub conclusive_fault_ms: u64,
    /// Availability by time window and side of the network partition.
    pub windows: Vec<StoreWindow>,
    /// Operation outcomes over time, for charts.
    pub series: Series,
}

impl Detail for StoreDetail {
    type Finding = EvaluatedFinding;
    type Name = &'static str;
}

/// Builds the verdict. `configured` holds the guarantees without `--strict`, which decide
/// attribution.
pub(super) fn check(
    indexed: &HistoryIndex<'_>,
    store: Store,
    configured: StoreGuarantees,
    mut analysis: Analysis,
    measured: Measurements,
    mut unknown_reasons: Vec<String>,
) -> StoreVerdict {
    let guarantees = store.guarantees;
    let data_state = DataState {
        is_corrupt: analysis.findings.count(&BREAK_EVERY_LEVEL) > 0,
        agreed: measured.convergence.agreed,
    };
    analysis
        .levels
        .values_mut()
        .for_each(|consistency| consistency.update_level(data_state));
    let covered_reads = covered_reads(guarantees.level, &analysis.levels);
    let failed = harness_failure(indexed.history);
    let failures = Failures::new(indexed, &store, &analysis.findings);
    let decide_by = |guarantees: &StoreGuarantees, anomaly, subject| {
        failures.decide(
            anomaly,
            subject,
            guarantees.permits(anomaly, subject, covered_reads),
        )
    };
    let decide = |anomaly: &'static str, subject: Subject| match &failed {
        Some(_) => Ruling {
            permission: Permission::Permitted,
            reason: UNRELIABLE_RUN.to_owned(),
        },
        None => decide_by(&guarantees, anomaly, subject),
    };
    let tally = Tally::new(&analysis, &decide);
    let evaluate = |(subject, finding): (Subject, Finding)| {
        let attribution = match &failed {
            Some(_) => Attribution::for_failed_harness(),
            None => Attribution::for_store(&decide_by(&configured, finding.anomaly, subject)),
        };
        EvaluatedFinding::ruled(decide(finding.anomaly, subject), attribution, finding)
    };
    let mut anomalies = Vec::from_iter(analysis.findings.stored.drain(..).map(evaluate));
    // Put violations first. The stable sort preserves the order within each group.
    anomalies.sort_by_key(|it| std::cmp::Reverse(it.permission()));
    unknown_reasons.extend(undecided_reason(&anomalies));
    unknown_reasons.extend(unknown_reasons::collect(
        indexed,
        &guarantees,
        covered_reads,
        &analysis,
        &measured.convergence,
    ));
    if let Some(reason) = &failed {
        unknown_reasons.insert(0, format!("the harness failed: {reason}"));
    }
    let conclusion = Conclusion::of_run(!tally.violations.is_empty(), unknown_reasons);

    let findings: u64 = tally.counts.values().sum();
    let losses = anomalies.iter().filter(|it| is_loss(it.kind));
    let permits_loss = match losses.map(EvaluatedFinding::permission).max() {
        None => Some(!guarantees.keeps_acknowledged || failures.data_loss().is_some()),
        Some(worst) => (worst != Permission::Undecided).then_some(worst == Permission::Permitted),
    };
    StoreVerdict {
        valid: conclusion.valid,
        reason: conclusion.reason(),
        harness_failure: failed,
        stopped: stopped(indexed.history),
        totals: totals::measure(indexed, &analysis, permits_loss),
        permitted: tally.permitted.iter().copied().collect(),
        violations: tally.violations.keys().copied().collect(),
        anomalies_omitted: findings.saturating_sub(anomalies.len() as u64),
        anomalies,
        checked_anomalies: tally.checked_anomalies(indexed.model),
        anomaly_counts: tally.counts,
        counts: counts(indexed, &analysis),
        detail: StoreDetail {
            model: indexed.model,
            mode: store.mode,
            guarantees,
            data_loss: failures.data_loss(),
            level: observed_level(covered_reads, &analysis.levels),
            levels: analysis.levels,
            convergence: measured.convergence,
            staleness: measured.staleness,
            siblings: analysis.siblings,
            deadline_ms: measured.deadline_ms,
            conclusive_fault_ms: measured.conclusive_ms,
            windows: measured.windows,
            series: measured.series,
        },
        seed: indexed.history.header().map(|header| header.seed),
        run: None,
        replay: None,
    }
}

/// Returns the read level that a guarantee covers: the strongest in the run, except that
/// linearizability never covers local reads.
fn covered_reads(
    guaranteed: GuaranteedLevel,
    levels: &BTreeMap<ReadLevel, ReadConsistency>,
) -> Option<ReadLevel> {
    let strongest = levels.keys().next().copied();
    let is_covered = |level: &ReadLevel| {
        *level == ReadLevel::Newest || guaranteed < GuaranteedLevel::Linearizable
    };
    strongest.filter(is_covered)
}

fn observed_level(
    covered_reads: Option<ReadLevel>,
    levels: &BTreeMap<ReadLevel, ReadConsistency>,
) -> Level {
    let consistency = match covered_reads {
        Some(level) => levels.get(&level),
        None => levels.values().next(),
    };
    consistency.map_or(Level::Unknown, |consistency| consistency.level.clone())
}

fn counts(indexed: &HistoryIndex<'_>, analysis: &Analysis) -> BTreeMap<&'static str, u64> {
    let count = |is_read: bool, outcome: Option<AccessOutcome>| {
        let accesses = indexed.accesses.iter();
        let accesses = accesses.filter(|access| access.read.is_some() == is_read);
        let wanted =
            accesses.filter(|access| outcome.is_none_or(|outcome| access.outcome == outcome));
        wanted.count() as u64
    };
    BTreeMap::from([
        ("attempt_count", count(false, None)),
        ("acknowledged_count", count(false, Some(AccessOutcome::Ok))),
        ("fail_count", count(false, Some(AccessOutcome::Fail))),
        ("differs_count", count(false, Some(AccessOutcome::Mismatch))),
        ("info_count", count(false, Some(AccessOutcome::Unknown))),
        ("read_count", count(true, Some(AccessOutcome::Ok))),
        (
            "read_fail_count",
            count(true, None) - count(true, Some(AccessOutcome::Ok)),
        ),
        (
            "lost_count",
            analysis.findings.count(&["lost-write", "lost-update"]),
        ),
        ("gone_count", analysis.lost),
        ("stale_count", analysis.stale.len() as u64),
        ("keys_count", indexed.keys.len() as u64),
    ])
}
