//! The verdict type of all workloads, and the evaluation of a log's findings.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize, Serializer};

use crate::anomalies::{
    CHECKS, client_crash, failed_restart, not_recovered, producer_order, stale_read,
};
use crate::causes::Permission;
use crate::changing_topics;
use crate::check_result::Findings;
use crate::consistency::Consistency;
use crate::coverage::Conclusion;
use crate::evaluated_finding::EvaluatedFinding;
use crate::finding::LISTED_IN_JSON;
use crate::guarantees::Guarantees;
use crate::history::events::TopicsFollowed;
use crate::measures::Measures;
use crate::other_topics;
use crate::rulings::Rulings;
use crate::totals::Totals;
use crate::validity::Validity;

/// The result of checking for one anomaly.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnomalySummary<Name = &'static str> {
    /// The anomaly's name.
    pub anomaly: Name,
    /// A one-line definition.
    pub definition: Name,
    /// The number of findings.
    pub found: u64,
    /// The number of findings that violate the guarantees.
    pub violations: u64,
}

/// The workload-specific part of a [`Verdict`].
pub trait Detail: Serialize {
    /// One finding with its evidence.
    type Finding: Serialize;
    /// The name of an anomaly or a count: static in a checker, owned when read from a file.
    type Name: Serialize + Ord;
    /// The maximum number of findings listed in JSON. All of them are counted.
    const FINDINGS_IN_JSON: usize = usize::MAX;
}

/// The result of checking one history of any workload: the contents of `verdict.json`.
///
/// The fields of the workload's detail `D` are at the top level of the JSON object. They are reachable the
/// same way in Rust, through `Deref`. Use [`StoredVerdict`](crate::StoredVerdict) to read the JSON back.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(bound(
    serialize = "",
    deserialize = "D: Deserialize<'de>, D::Finding: Deserialize<'de>, D::Name: Deserialize<'de>"
))]
pub struct Verdict<D: Detail = LogDetail> {
    /// The overall result.
    pub valid: Validity,
    /// The reason for an unknown result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The cause of a harness failure, which makes the result unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub harness_failure: Option<String>,
    /// A description of the early stop, if the run was interrupted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// The names of the anomalies that were found and are permitted.
    pub permitted: Vec<D::Name>,
    /// The names of the anomalies that violate the guarantees.
    pub violations: Vec<D::Name>,
    /// The number of findings per anomaly, permitted or not.
    pub anomaly_counts: BTreeMap<D::Name, u64>,
    /// The findings, violations first.
    #[serde(default, serialize_with = "serialize_limited::<D, _>")]
    pub anomalies: Vec<D::Finding>,
    /// Findings that are counted but left out of `anomalies`.
    pub anomalies_omitted: u64,
    /// Counts, availability and latency that mean the same for every workload.
    #[serde(flatten)]
    pub totals: Totals,
    /// Further counts, under Jepsen's names.
    pub counts: BTreeMap<D::Name, u64>,
    /// The workload-specific fields.
    #[serde(flatten)]
    pub detail: D,
    /// Seed of the run.
    pub seed: Option<u64>,
    /// The run directory.
    pub run: Option<String>,
    /// The command that repeats the run.
    pub replay: Option<String>,
    /// Every anomaly that was checked, if the checker has a fixed list.
    #[serde(default, skip_serializing_if = "Vec::is_empty", alias = "looked_for")]
    pub checked_anomalies: Vec<AnomalySummary<D::Name>>,
}

impl<D: Detail> Verdict<D> {
    /// Returns a verdict with no findings and no measurements.
    pub fn new(valid: Validity, detail: D) -> Self {
        Self {
            valid,
            reason: None,
            harness_failure: None,
            stopped: None,
            permitted: Vec::new(),
            violations: Vec::new(),
            anomaly_counts: BTreeMap::new(),
            anomalies: Vec::new(),
            anomalies_omitted: 0,
            totals: Totals::default(),
            counts: BTreeMap::new(),
            detail,
            seed: None,
            run: None,
            replay: None,
            checked_anomalies: Vec::new(),
        }
    }

    /// Returns whether the run is valid although it lost acknowledged writes.
    pub fn has_permitted_loss(&self) -> bool {
        self.valid == Validity::Valid && self.totals.lost_acked.is_some_and(|lost| lost > 0)
    }
}

impl<D: Detail> Deref for Verdict<D> {
    type Target = D;

    fn deref(&self) -> &D {
        &self.detail
    }
}

impl<D: Detail> DerefMut for Verdict<D> {
    fn deref_mut(&mut self) -> &mut D {
        &mut self.detail
    }
}

fn serialize_limited<D: Detail, S: Serializer>(
    anomalies: &[D::Finding],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(anomalies.iter().take(D::FINDINGS_IN_JSON))
}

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
    /// The names of the fields that are empty because the history was checked as a stream.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unmeasured: Vec<&'static str>,
    /// The other topics that a watch followed, and those that it could not see.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_topics: Option<TopicsFollowed>,
    /// The guarantees that the history was checked against.
    pub guarantees: Guarantees,
}

impl Detail for LogDetail {
    type Finding = EvaluatedFinding;
    type Name = &'static str;
    const FINDINGS_IN_JSON: usize = LISTED_IN_JSON;
}

/// Compares `findings` with `guarantees` and returns the verdict.
///
/// Any violation makes the verdict invalid. Otherwise it is unknown if there is an unknown reason,
/// and valid if there is none. After a harness failure it is always unknown. The verdict counts all
/// findings, permitted or not.
pub fn evaluate(mut findings: Findings, guarantees: &Guarantees) -> Verdict {
    let rulings = Rulings::new(&mut findings, guarantees);
    let (failed, anomaly_counts) = (findings.harness_failure.take(), rulings.by_anomaly());
    let checked_anomalies = checked_anomalies(&rulings, guarantees, &findings);
    let gaps = findings.other_topics.iter().flat_map(|it| it.gaps());
    let gaps = findings.watch_gaps.iter().cloned().chain(gaps);
    findings
        .unknown_reasons
        .extend(gaps.map(|it| it.to_string()));
    let evaluated = rulings.listed;
    let found: u64 = anomaly_counts.values().sum();
    let violated = evaluated.iter().any(is_violation);
    findings
        .unknown_reasons
        .splice(..0, undecided_reason(&evaluated));
    let loss = evaluated.iter().filter(|it| it.kind == "lost-write");
    let loss = loss.map(EvaluatedFinding::permission).max();
    if let Some(cause) = &failed {
        findings
            .unknown_reasons
            .insert(0, format!("the harness failed: {cause}"));
    }
    let conclusion = Conclusion::of_run(violated, findings.unknown_reasons);
    let names_where = |keep: fn(&EvaluatedFinding) -> bool| -> Vec<&'static str> {
        let names = evaluated.iter().filter(|entry| keep(entry));
        let names: BTreeSet<_> = names.map(|entry| entry.finding.anomaly).collect();
        names.into_iter().collect()
    };
    Verdict {
        valid: conclusion.valid,
        reason: conclusion.reason(),
        harness_failure: failed,
        stopped: findings.stopped,
        permitted: names_where(|entry| entry.permitted),
        violations: names_where(is_violation),
        anomaly_counts,
        checked_anomalies,
        counts: shared_counts(&findings.measures, &evaluated),
        totals: Totals::from_log(&findings.measures, guarantees, loss),
        anomalies_omitted: found.saturating_sub(LISTED_IN_JSON as u64),
        anomalies: evaluated,
        seed: findings.seed,
        run: None,
        replay: None,
        detail: LogDetail {
            consistency: findings.consistency,
            lost_omitted: NonZeroUsize::new(
                findings.measures.lost.len().saturating_sub(LISTED_IN_JSON),
            ),
            measures: findings.measures,
            unmeasured: Vec::new(),
            other_topics: findings.other_topics.map(|it| it.followed),
            guarantees: guarantees.clone(),
        },
    }
}

/// Returns whether a finding is a violation. A finding about availability only makes a run unknown.
pub(crate) fn is_violation(evaluated: &EvaluatedFinding) -> bool {
    evaluated.permission() == Permission::Forbidden && is_about_safety(evaluated.finding.anomaly)
}

fn is_about_safety(anomaly: &str) -> bool {
    ![not_recovered::NAME, failed_restart::NAME].contains(&anomaly)
}

/// Explains why the verdict is unknown, if some findings are undecided.
pub(crate) fn undecided_reason(evaluated: &[EvaluatedFinding]) -> Option<String> {
    let mut undecided = evaluated
        .iter()
        .filter_map(|it| Some((it.kind, it.undecided_because.as_ref()?)));
    let (anomaly, reason) = undecided.next()?;
    let count = 1 + undecided.filter(|(other, _)| *other == anomaly).count();
    Some(format!(
        "the observations do not show whether {anomaly} ({count}) is permitted. {}",
        reason.trim_end_matches('.')
    ))
}

/// Returns the log's counts under the names that the other models use.
fn shared_counts(
    measures: &Measures,
    evaluated: &[EvaluatedFinding],
) -> BTreeMap<&'static str, u64> {
    let phantoms = evaluated
        .iter()
        .filter(|entry| entry.finding.anomaly == "phantom-read");
    BTreeMap::from([
        ("attempt_count", measures.attempted),
        ("acknowledged_count", measures.acked),
        ("fail_count", measures.failed),
        ("info_count", measures.indeterminate),
        ("lost_count", measures.lost_acked),
        ("duplicated_count", measures.duplicates),
        ("unexpected_count", phantoms.count() as u64),
        ("recovered_count", measures.unacked_but_present),
        ("removed_count", measures.removed.total()),
        ("unverified_count", measures.unverified),
        ("stale_count", measures.stale_reads),
        ("read_count", measures.reads),
    ])
}

fn checked_anomalies(
    rulings: &Rulings,
    guarantees: &Guarantees,
    findings: &Findings,
) -> Vec<AnomalySummary> {
    let found = rulings.by_anomaly();
    // Omit the anomalies whose checks do not apply to this run.
    let is_checked = |anomaly: &str| match anomaly {
        stale_read::NAME | "monotonic-reads" | "read-your-writes" => guarantees.linearizable_reads,
        producer_order::NAME => findings.measures.reordered.is_some(),
        client_crash::NAME | failed_restart::NAME => found.contains_key(anomaly),
        "never-converged" => guarantees.eventual,
        _ => true,
    };
    let violations = |anomaly| {
        let count = rulings.counts.get(&(anomaly, Permission::Forbidden));
        count.copied().filter(|_| is_about_safety(anomaly))
    };
    let others = findings.other_topics.iter();
    let changing = changing_topics::ANOMALIES.into_iter();
    CHECKS
        .iter()
        .map(|checker| (checker.anomaly, checker.definition))
        .filter(|(anomaly, _)| is_checked(anomaly))
        .chain(changing.filter(|_| findings.has_changing_topics))
        .chain(others.flat_map(|_| other_topics::ANOMALIES))
        .map(|(anomaly, definition)| AnomalySummary {
            anomaly,
            definition,
            found: found.get(anomaly).copied().unwrap_or(0),
            violations: violations(anomaly).unwrap_or(0),
        })
        .collect()
}
