//! Evaluates the findings of a key-value run against the store's guarantees.
//!
//! Any finding that is not permitted makes the run invalid. Otherwise any unknown reason makes it
//! unknown. A run in which the harness failed reports no violations.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{Cause, CauseKind, Component, LossCause};
use plimsoll_checkers_core::coverage::{
    NotTested, Reason, UNRELIABLE_RUN, harness_failure, stopped,
};
use plimsoll_checkers_core::finding::{
    Anomaly, Decision, Finding, Permitted, Property, Recommendation,
};
use plimsoll_checkers_core::guarantees::{GuaranteedLevel, Store, StoreGuarantees};
use plimsoll_checkers_core::history::Model;
use plimsoll_checkers_core::verdict::{Counts, Level, Verdict};
use serde::Serialize;

use super::data_loss::{Failures, is_loss};
use super::findings::Subject;
use super::guarantees::permits;
use super::indexed::{AccessOutcome, HistoryIndex};
use super::levels::{DataState, ReadConsistency};
use super::{
    Analysis, Convergence, ReadLevel, Series, Siblings, Staleness, StoreWindow, anomalies,
    not_tested, totals,
};

/// Returns whether `anomaly` rules out every level above eventual consistency.
fn breaks_every_level(anomaly: Anomaly) -> bool {
    // A log can have a record twice, but a set cannot.
    anomaly.has(Property::RefutesEveryOrder) || anomaly == Anomaly::Duplicate
}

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
    pub data_loss: Option<LossCause>,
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

/// Builds the verdict. `configured` is the store without `--strict`, which decides the responsible
/// component and the recommendation.
pub(super) fn check(
    indexed: &HistoryIndex<'_>,
    store: Store,
    configured: &Store,
    mut analysis: Analysis,
    measured: Measurements,
    not_tested: Vec<Reason>,
) -> StoreVerdict {
    let guarantees = store.guarantees;
    let data_state = DataState {
        is_corrupt: analysis.findings.count(breaks_every_level) > 0,
        agreed: measured.convergence.agreed,
    };
    for consistency in analysis.levels.values_mut() {
        consistency.update_level(data_state);
    }
    let covered_reads = covered_reads(guarantees.level, &analysis.levels);
    let failed = harness_failure(indexed.history);
    let failures = Failures::new(indexed, &store, &analysis.findings);
    let decide = |anomaly: Anomaly, subject: Subject| match &failed {
        Some(_) => Decision::new(Permitted::Yes, UNRELIABLE_RUN),
        None => failures.decide(
            anomaly,
            subject,
            permits(&guarantees, anomaly, subject, covered_reads),
        ),
    };
    let data_loss = failures.data_loss();
    // `--strict` changes the verdict on a loss, but neither its cause nor its recommendation.
    let without_strict =
        (store != *configured).then(|| Failures::new(indexed, configured, &analysis.findings));
    let configured_failures = without_strict.as_ref().unwrap_or(&failures);
    let by_configuration = |anomaly, subject| {
        let by_guarantees = permits(&configured.guarantees, anomaly, subject, covered_reads);
        configured_failures.decide(anomaly, subject, by_guarantees)
    };
    let needs_only_sync = configured_failures
        .data_loss()
        .is_some_and(|cause| cause.kind == CauseKind::PowerLoss);
    let recommend = |anomaly, subject, component| {
        let is_guaranteed =
            permits(&configured.guarantees, anomaly, subject, covered_reads).is_none();
        match component {
            Component::Configuration if is_guaranteed && needs_only_sync => {
                Some(Recommendation::SyncWrites)
            }
            Component::Broker if is_guaranteed => Some(Recommendation::ReportServerBug),
            _ => None,
        }
    };
    let evaluate = |(subject, finding): (Subject, Finding)| {
        let anomaly = finding.anomaly;
        let configured_decision = by_configuration(anomaly, subject);
        let cause = match &failed {
            Some(_) => Cause::for_failed_harness(),
            None => Cause::for_store(&configured_decision),
        };
        finding
            .with_recommendation(recommend(anomaly, subject, cause.component))
            .with_cause(cause)
            .decided(decide(anomaly, subject))
            .due_to_strict_if(configured_decision.permitted != Permitted::No)
    };
    let mut findings = Vec::from_iter(analysis.findings.stored.drain(..).map(evaluate));
    // Put violations first. The stable sort preserves the order within each group.
    findings.sort_by_key(Finding::rank);
    let losses = findings.iter().filter(|finding| is_loss(finding.anomaly));
    let permits_loss = match losses.map(|loss| loss.permitted).max() {
        None => Some(!guarantees.keeps_acknowledged || data_loss.is_some()),
        Some(worst) => worst.into(),
    };
    let convergence = &measured.convergence;
    let mut not_tested = Vec::from_iter(not_tested.into_iter().map(NotTested::from));
    not_tested.extend(not_tested::collect(
        indexed,
        &guarantees,
        covered_reads,
        &analysis,
        convergence,
    ));

    let totals = totals::measure(indexed, &analysis, permits_loss);
    let counts = counts(indexed, &analysis);
    let mut verdict = Verdict::new(StoreDetail {
        model: indexed.model,
        mode: store.mode,
        guarantees,
        data_loss,
        level: observed_level(covered_reads, &analysis.levels),
        levels: analysis.levels,
        convergence: measured.convergence,
        staleness: measured.staleness,
        siblings: analysis.siblings,
        deadline_ms: measured.deadline_ms,
        conclusive_fault_ms: measured.conclusive_ms,
        windows: measured.windows,
        series: measured.series,
    });
    verdict.totals = totals;
    verdict.set_outages(totals::outages(indexed));
    verdict.counts = counts;
    verdict.findings = findings;
    verdict.stopped = stopped(indexed.history);
    verdict.seed = indexed.history.header().map(|header| header.seed);
    for (anomaly, definition) in anomalies::checked_for(indexed.model) {
        verdict.checked(anomaly, definition);
    }
    for ((anomaly, subject), count) in analysis.findings.counts {
        verdict.count_findings(anomaly, decide(anomaly, subject).permitted, count);
    }
    if let Some(cause) = failed {
        verdict.add_harness_failure(cause);
    }
    verdict.add_undecided();
    for reason in not_tested {
        verdict.add_not_tested(reason);
    }
    verdict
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

fn counts(indexed: &HistoryIndex<'_>, analysis: &Analysis) -> Counts {
    let count = |is_read: bool, outcome: Option<AccessOutcome>| {
        let accesses = indexed.accesses.iter();
        let accesses = accesses.filter(|access| access.read.is_some() == is_read);
        let wanted =
            accesses.filter(|access| outcome.is_none_or(|outcome| access.outcome == outcome));
        wanted.count() as u64
    };
    Counts {
        attempt_count: Some(count(false, None)),
        acknowledged_count: Some(count(false, Some(AccessOutcome::Ok))),
        fail_count: Some(count(false, Some(AccessOutcome::Fail))),
        differs_count: Some(count(false, Some(AccessOutcome::Mismatch))),
        info_count: Some(count(false, Some(AccessOutcome::Unknown))),
        read_count: Some(count(true, Some(AccessOutcome::Ok))),
        read_fail_count: Some(count(true, None) - count(true, Some(AccessOutcome::Ok))),
        lost_count: Some(analysis.findings.count(is_loss)),
        gone_count: Some(analysis.lost),
        stale_count: Some(analysis.stale.len() as u64),
        keys_count: Some(indexed.keys.len() as u64),
        ..Counts::default()
    }
}
