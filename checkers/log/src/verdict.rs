//! The verdict on a log: its findings, compared with the guarantees.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;

use plimsoll_checkers_core::finding::{Anomaly, Family, Finding, LISTED_IN_JSON, Permitted};
use plimsoll_checkers_core::guarantees::{Guarantees, SaferSettings, Scope};
use plimsoll_checkers_core::history::events::TopicsFollowed;
use plimsoll_checkers_core::verdict::{Counts, Totals, Verdict, measured};
use serde::Serialize;

use crate::anomalies::CHECKS;
use crate::causes::Decisions;
use crate::check_result::Findings;
use crate::consistency::Consistency;
use crate::measures::{Measures, lost_ms};
use crate::watch::other_topics::{self, Impact};

/// The verdict on a replicated log.
pub type LogVerdict = Verdict<LogDetail>;

/// The part of a verdict that only the log workload has.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LogDetail {
    /// The strongest consistency level that was not refuted.
    #[serde(flatten)]
    pub consistency: Consistency,
    /// Counts, availability and latency.
    #[serde(flatten)]
    pub measures: Measures,
    /// The number of lost records that the JSON leaves out of `lost`, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_omitted: Option<NonZeroUsize>,
    /// The settings that would have prevented every loss, if the run is valid although it lost records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss_prevented_by: Option<SaferSettings>,
    /// The names of the fields that are empty because the history was checked as a stream.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unmeasured: Vec<&'static str>,
    /// The other topics that a watch followed, and those that it could not see.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_topics: Option<TopicsFollowed>,
    /// The findings in those topics, summed for each anomaly, topic and group. The worst are first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub affected_topics: Vec<Impact>,
    /// The guarantees that the history was checked against.
    pub guarantees: Guarantees,
}

/// Compares `findings` with `guarantees` and returns the verdict.
///
/// Any violation makes the verdict invalid. Otherwise it is unknown if something was not tested, and
/// valid if everything was. After a harness failure it is always unknown. The verdict counts all
/// findings, permitted or not.
pub fn evaluate(mut findings: Findings, guarantees: &Guarantees) -> LogVerdict {
    let decisions = Decisions::new(&mut findings, guarantees);
    let checked = checked_anomalies(&decisions, guarantees, &findings);
    let families = [
        findings
            .has_changing_topics
            .then_some(Family::ChangingTopics),
        findings
            .other_topics
            .is_some()
            .then_some(Family::WatchedTopics),
    ];
    let mut not_tested = findings.not_tested;
    not_tested.extend(findings.not_tested_by_watch);
    let (mut affected_topics, mut stopped) = (Vec::new(), Vec::new());
    if let Some(topics) = &mut findings.other_topics {
        topics.amend(&mut not_tested);
        if findings.harness_failure.is_none() {
            affected_topics = std::mem::take(&mut topics.impacts);
            stopped = std::mem::take(&mut topics.stopped);
        }
    }
    let mut verdict = Verdict::new(LogDetail {
        consistency: findings.consistency,
        lost_omitted: NonZeroUsize::new(
            findings.measures.lost.len().saturating_sub(LISTED_IN_JSON),
        ),
        measures: findings.measures,
        loss_prevented_by: None,
        unmeasured: Vec::new(),
        other_topics: findings.other_topics.map(|topics| topics.followed),
        affected_topics,
        guarantees: guarantees.clone(),
    });
    for (anomaly, definition) in checked {
        verdict.checked(anomaly, definition);
    }
    for family in families.into_iter().flatten() {
        verdict.checked_family(family);
    }
    verdict.findings = decisions.listed;
    for ((anomaly, permitted), count) in decisions.counts {
        verdict.count_findings(anomaly, permitted, count);
    }
    if let Some(cause) = findings.harness_failure {
        verdict.add_harness_failure(cause);
    }
    // What has stopped comes first, because it often explains the other reasons.
    for untested in stopped {
        verdict.add_not_tested(untested);
    }
    match other_topics::open_question(&verdict.findings) {
        Some(question) => verdict.add_not_tested(question),
        None => verdict.add_undecided(),
    }
    for untested in not_tested {
        verdict.add_not_tested(untested);
    }
    verdict.counts = shared_counts(&verdict.measures, &verdict.findings);
    verdict.totals = totals(&verdict.measures, guarantees, worst_loss(&verdict.findings));
    if verdict.has_permitted_loss() {
        verdict.loss_prevented_by = guarantees.settings_against_events(&verdict.measures.causes);
    }
    verdict.stopped = findings.stopped;
    verdict.seed = findings.seed;
    verdict
}

/// Returns whether the least permitted of the lost writes is permitted, if there are any.
fn worst_loss(findings: &[Finding]) -> Option<Permitted> {
    let losses = findings
        .iter()
        .filter(|finding| finding.anomaly == Anomaly::LostWrite);
    losses.map(|loss| loss.permitted).max()
}

fn totals(measures: &Measures, guarantees: &Guarantees, loss: Option<Permitted>) -> Totals {
    let was_read = !measures.final_read_incomplete;
    let awaited_acks =
        measures.attempted > 0 && measures.unacknowledged == 0 && !measures.is_from_proxy;
    let has_reads = measures.reads > 0 && !measures.is_from_proxy;
    let (writes, reads) = (&measures.unavailable.writes, &measures.unavailable.reads);
    let has_polls = !reads.by_partition.is_empty() && !measures.is_from_proxy;
    Totals {
        attempted: Some(measures.attempted),
        acked: Some(measures.acked),
        failed: Some(measures.failed),
        indeterminate: Some(measures.indeterminate),
        lost_acked: measured(measures.lost_acked, was_read),
        lost_ms: lost_ms(measures),
        unverified: Some(measures.unverified),
        loss_permitted: match loss {
            None => Some(guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some()),
            Some(permitted) => permitted.into(),
        },
        duplicates: measured(measures.duplicates, was_read),
        stale_reads: measured(measures.stale_reads, has_reads),
        faults: Some(measures.faults),
        leader_changes: measured(measures.leader_changes, measures.leaders_observed),
        unavailable_ms: awaited_acks.then_some(writes.worst_ms),
        reads_unavailable_ms: has_polls.then_some(reads.worst_ms),
        latency_ms: measures.latency_ms,
    }
}

/// Returns the log's counts under the names that the other models use.
fn shared_counts(measures: &Measures, findings: &[Finding]) -> Counts {
    let phantoms = findings
        .iter()
        .filter(|finding| finding.anomaly == Anomaly::PhantomRead);
    Counts {
        attempt_count: Some(measures.attempted),
        acknowledged_count: Some(measures.acked),
        fail_count: Some(measures.failed),
        info_count: Some(measures.indeterminate),
        lost_count: Some(measures.lost_acked),
        duplicated_count: Some(measures.duplicates),
        unexpected_count: Some(phantoms.count() as u64),
        recovered_count: Some(measures.unacked_but_present),
        removed_count: Some(measures.removed.total()),
        unverified_count: Some(measures.unverified),
        stale_count: Some(measures.stale_reads),
        read_count: Some(measures.reads),
        ..Counts::default()
    }
}

/// Returns the anomalies whose checks apply to this run, with their definitions.
fn checked_anomalies(
    decisions: &Decisions,
    guarantees: &Guarantees,
    findings: &Findings,
) -> Vec<(Anomaly, &'static str)> {
    let found = BTreeSet::from_iter(decisions.counts.keys().map(|(anomaly, _)| *anomaly));
    let applies = |anomaly| match anomaly {
        Anomaly::StaleRead | Anomaly::MonotonicReads | Anomaly::ReadYourWrites => {
            guarantees.linearizable_reads
        }
        Anomaly::ProducerOrder => findings.measures.reordered.is_some(),
        Anomaly::ClientCrash | Anomaly::FailedRestart => found.contains(&anomaly),
        Anomaly::NeverConverged => guarantees.eventual,
        _ => true,
    };
    let checks = CHECKS.iter().filter(|check| applies(check.anomaly));
    Vec::from_iter(checks.map(|check| (check.anomaly, check.definition)))
}
