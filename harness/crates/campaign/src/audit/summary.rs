//! Combines the runs of an incident, and decides by the rule for a pass whether the setup survived it.

use std::collections::BTreeSet;

use plimsoll_checkers::mirror::MirrorFigures;
use plimsoll_checkers::{Anomaly, Conclusion, Coverage, SiteMeasures, Validity};
use plimsoll_report::figures::{Exposure, Figures, LossFigure};
use plimsoll_report::numbers::{after_ms, sum_measured};
use plimsoll_report::text::join;
use plimsoll_report::{Effect, Outcome};
use serde::{Deserialize, Serialize};

use super::not_tested;
use super::placement::UntestedSite;
use super::thresholds::{Failure, FailureKind, Thresholds};
use crate::driver::record::{Measurements, RunEnd, RunRecord};

/// Why an incident with fewer runs than planned is not tested.
pub(crate) const RUNS_MISSING: &str = "not every run has ended";

/// How an incident counts toward the exit code. Reports show its [`Summary::result`] instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    /// Every run had a valid verdict within the thresholds.
    Survived,
    /// A run has a [`Failure`].
    Failed,
    /// The incident applies, but a run could not start or has no conclusive verdict.
    Inconclusive,
    /// The incident does not apply to the setup.
    NotApplicable,
}

/// The runs of one incident with one configuration. Counts are sums, and times are those of the
/// worst run. `None` means not measured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Summary {
    /// The result of the run that decided the status. `None` if the incident does not apply.
    pub result: Option<Outcome>,
    pub status: Status,
    /// Why the incident was not tested.
    pub reason: Option<String>,
    pub failures: Vec<Failure>,
    /// The violations that the configuration does not explain.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub suspected_bugs: BTreeSet<Anomaly>,
    /// The number of runs that have a verdict.
    pub runs: usize,
    pub failed_runs: usize,
    pub acked: Option<u64>,
    pub lost: Option<u64>,
    /// The length of the time in which the lost records were acknowledged.
    pub lost_ms: Option<u64>,
    /// The records that were sent with acks=0 and are not in the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<u64>,
    pub duplicated: Option<u64>,
    pub reordered: Option<u64>,
    /// The worst figures of the runs, with what ended them.
    #[serde(flatten)]
    pub figures: Figures,
    pub latency_p50_ms: Option<f64>,
    pub latency_p99_ms: Option<f64>,
    /// The writes during faults on sites, in the run that decided the status.
    #[serde(flatten)]
    pub sites: SiteMeasures,
    /// What that run did to a mirror.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror: Option<MirrorFigures>,
    /// The report of the run that decided the status, relative to the audit's directory.
    pub evidence: Option<String>,
    pub wall_ms: u64,
    /// A site whose loss the runs leave open, if the incident is inconclusive.
    #[serde(skip)]
    pub untested_site: Option<UntestedSite>,
}

/// What one run contributes to a [`Summary`].
struct CheckedRun<'a, K> {
    record: &'a RunRecord<K>,
    failures: Vec<Failure>,
    coverage: Coverage,
    untested_site: Option<UntestedSite>,
}

impl<'a, K> CheckedRun<'a, K> {
    fn new(record: &'a RunRecord<K>, limits: &Thresholds) -> Self {
        let run = record.measurements();
        let untested_site = run.and_then(UntestedSite::of);
        Self {
            record,
            failures: run.map(|run| limits.failures(run)).unwrap_or_default(),
            coverage: not_tested::coverage(&record.outcome, untested_site.as_ref(), limits),
            untested_site,
        }
    }

    fn has_failed(&self) -> bool {
        !self.failures.is_empty()
    }

    fn is_exercised(&self) -> bool {
        self.coverage == Coverage::Exercised
    }
}

/// Returns the status of an incident that should have `planned` runs, and why it was not tested.
fn conclude<K>(runs: &[CheckedRun<'_, K>], planned: usize) -> (Status, Option<String>) {
    let mut parts: Vec<Coverage> = runs.iter().map(|run| run.coverage.clone()).collect();
    if runs.len() < planned {
        parts.push(Coverage::NotTested(RUNS_MISSING.to_owned().into()));
    }
    let conclusion = Conclusion::new(runs.iter().any(CheckedRun::has_failed), parts);
    let unexercised = runs.iter().find(|run| !run.is_exercised());
    match (conclusion.valid, unexercised.map(|run| &run.record.outcome)) {
        (Validity::Invalid, _) => (Status::Failed, None),
        // Only a first run may reveal the facts that make the later ones pointless.
        (_, Some(RunEnd::NotApplicable(reason))) => (Status::NotApplicable, Some(reason.clone())),
        (Validity::Unknown, _) => (
            Status::Inconclusive,
            conclusion.not_tested.first().map(ToString::to_string),
        ),
        (Validity::Valid, _) => (Status::Survived, None),
    }
}

/// Returns the worst run that failed, or else the first that was not tested, or else the worst of all.
fn decisive<'a, K>(runs: &[CheckedRun<'a, K>]) -> Option<&'a RunRecord<K>> {
    let failed = runs.iter().filter(|run| run.has_failed());
    let run = failed
        .min_by_key(|run| run.record.result())
        .or_else(|| runs.iter().find(|run| !run.is_exercised()))
        .or_else(|| runs.iter().min_by_key(|run| run.record.result()))?;
    Some(run.record)
}

/// Returns the first failure of each kind.
fn distinct_failures<K>(runs: &[CheckedRun<'_, K>]) -> Vec<Failure> {
    let mut failures: Vec<Failure> = Vec::new();
    for failure in runs.iter().flat_map(|run| &run.failures) {
        if failures.iter().all(|known| known.kind != failure.kind) {
            failures.push(failure.clone());
        }
    }
    failures
}

impl Summary {
    /// Combines the records of an incident that should have `planned` runs.
    pub(crate) fn new<K>(records: &[&RunRecord<K>], planned: usize, limits: &Thresholds) -> Self {
        let checked: Vec<_> = records
            .iter()
            .map(|record| CheckedRun::new(record, limits))
            .collect();
        let (status, reason) = conclude(&checked, planned);
        let decisive = decisive(&checked);
        let untested_site = match status {
            Status::Inconclusive => checked.iter().find_map(|run| run.untested_site.clone()),
            _ => None,
        };
        let runs: Vec<&Measurements> = records
            .iter()
            .filter_map(|record| record.measurements())
            .collect();
        let sum = |get: fn(&Measurements) -> _| sum_measured(runs.iter().map(|run| get(run)));
        let max =
            |get: fn(&Measurements) -> Option<u64>| runs.iter().filter_map(|run| get(run)).max();
        let slowest = |get: fn(&Measurements) -> Option<f64>| {
            runs.iter().filter_map(|run| get(run)).reduce(f64::max)
        };
        let decisive_run = decisive.and_then(|record| record.measurements());
        let result = match status {
            Status::NotApplicable => None,
            _ => decisive.map_or(Some(Outcome::Incomplete), RunRecord::result),
        };
        Self {
            result,
            status,
            reason,
            untested_site,
            failures: distinct_failures(&checked),
            suspected_bugs: runs
                .iter()
                .flat_map(|run| run.detail.suspected_bugs.iter().copied())
                .collect(),
            runs: runs.len(),
            failed_runs: checked.iter().filter(|run| run.has_failed()).count(),
            acked: sum(|run| run.totals.acked),
            lost: sum(|run| run.totals.lost_acked),
            lost_ms: max(|run| run.totals.lost_ms),
            missing: sum(|run| run.detail.missing_unacknowledged),
            duplicated: sum(|run| run.totals.duplicates),
            reordered: sum(|run| run.reordered),
            figures: Figures::worst(runs.iter().map(|run| &run.figures)),
            latency_p50_ms: slowest(|run| run.totals.latency_ms.p50),
            latency_p99_ms: slowest(|run| run.totals.latency_ms.p99),
            sites: decisive_run
                .map(|run| run.detail.sites.clone())
                .unwrap_or_default(),
            mirror: decisive_run.and_then(|run| run.detail.mirror.clone()),
            evidence: decisive.and_then(|record| record.report()),
            wall_ms: records.iter().map(|record| record.wall_ms).sum(),
        }
    }

    /// Returns whether the incident failed in this way.
    pub(crate) fn has(&self, kind: FailureKind) -> bool {
        self.failures.iter().any(|failure| failure.kind == kind)
    }

    /// Returns whether the incident failed in this way, and in no other.
    pub(crate) fn has_only(&self, kind: FailureKind) -> bool {
        self.has(kind) && self.failures.len() == 1
    }

    /// Returns whether producers or consumers stopped for as long as the fault lasted.
    pub(crate) fn has_stopped(&self) -> bool {
        self.has(FailureKind::WritesStopped) || self.has(FailureKind::ConsumersStopped)
    }

    /// Returns the mean loss of the runs that failed.
    pub(crate) fn lost_per_run(&self) -> Option<u64> {
        self.per_failed_run(self.lost)
    }

    fn per_failed_run(&self, sum: Option<u64>) -> Option<u64> {
        Some(sum?.div_ceil(self.failed_runs.max(1) as u64))
    }

    /// Returns the write downtime in milliseconds, unless it is open or was not measured.
    pub(crate) fn write_downtime_ms(&self) -> Option<u64> {
        self.figures.write_downtime?.ms()
    }

    /// Does the same for reads.
    pub(crate) fn read_downtime_ms(&self) -> Option<u64> {
        self.figures.read_downtime?.ms()
    }

    /// Says what was lost, if the scenario and not the system has decided the number of records.
    pub(crate) fn loss_figure(&self) -> Option<String> {
        match &self.figures.loss {
            None
            | Some(
                LossFigure::Measured { .. }
                | LossFigure::Staged {
                    exposure: Exposure::RandomFaults,
                },
            ) => None,
            Some(figure) => Some(figure.to_string()),
        }
    }

    /// Returns a suspected bug that `before` did not have. One bug shows as different anomalies from run
    /// to run, so two losses, duplications or reorderings count as one, and a loss includes its side effects.
    pub(crate) fn new_bug(&self, before: &Self) -> Option<Anomaly> {
        let has = |summary: &Self, effect: Effect| {
            let mut bugs = summary.suspected_bugs.iter();
            bugs.any(|bug| Effect::of(*bug) == effect)
        };
        let mut others = self
            .suspected_bugs
            .difference(&before.suspected_bugs)
            .copied();
        others.find(|bug| match Effect::of(*bug) {
            Effect::Anomaly => !has(self, Effect::Loss),
            effect => !has(before, effect),
        })
    }

    /// Returns whether the incident failed in this way or a worse one, and would also fail with other
    /// `limits`.
    pub(crate) fn would_fail(&self, kind: FailureKind, limits: &Thresholds) -> bool {
        // A run records only the worst of stopped writes, stopped consumers and too much downtime.
        if matches!(kind, FailureKind::ConsumersStopped | FailureKind::Downtime)
            && self.has_stopped()
        {
            return true;
        }
        self.has(kind)
            && match kind {
                FailureKind::Loss => self.lost_per_run() > Some(limits.max_lost),
                FailureKind::Duplicates => {
                    self.per_failed_run(self.duplicated) > limits.max_duplicates
                }
                FailureKind::Downtime => self.figures.own_downtime_ms() > limits.max_downtime_ms,
                _ => true,
            }
    }

    /// Returns for how long a mirror's primary took no writes, in an incident without a failover.
    pub(crate) fn primary_downtime_ms(&self) -> Option<u64> {
        let has_failover = self.mirror.as_ref()?.writes_resumed_ms.is_some();
        // An inconclusive scenario may have ended between the loss of the primary and the failover.
        let is_known = !has_failover && self.status != Status::Inconclusive;
        if is_known {
            self.write_downtime_ms()
        } else {
            None
        }
    }

    /// Says when writes resumed after a mirror's failover, as in "in the backup: 12 ms".
    pub(crate) fn failover(&self) -> Option<String> {
        let ms = self.mirror.as_ref()?.writes_resumed_ms?;
        Some(format!("in the backup: {}", after_ms(ms)))
    }

    /// Returns the failures, or the reason that the incident was not tested.
    pub(crate) fn reasons(&self) -> String {
        let failures = self.failures.iter().map(|failure| failure.message.as_str());
        Vec::from_iter(failures.chain(self.reason.as_deref())).join("; ")
    }

    /// Returns the words of the result, as the page of the run that decided it has them.
    pub(crate) fn result_words(&self) -> String {
        self.result
            .map_or_else(|| "not applicable".to_owned(), |result| result.to_string())
    }

    /// Returns the words of the result, and what the audit makes of it where they do not imply that.
    pub(crate) fn audit_label(&self) -> String {
        join([self.result_words().as_str(), self.audit_remark()], "; ")
    }

    fn audit_remark(&self) -> &'static str {
        let is_limit = |failure: &Failure| {
            matches!(
                failure.kind,
                FailureKind::Downtime | FailureKind::Duplicates
            )
        };
        let Some(result) = self.result else {
            return "";
        };
        match (self.status, result) {
            (_, Outcome::Forbidden(_)) => "",
            (Status::Failed, Outcome::Permitted(_)) if !self.failures.iter().all(is_limit) => "",
            (Status::Failed, _) if self.has_only(FailureKind::Downtime) => "too much downtime",
            (Status::Failed, _) => "over the limit",
            (Status::Inconclusive, Outcome::Passed | Outcome::Permitted(_)) => "not fully tested",
            (Status::Survived, Outcome::Permitted(Effect::Loss)) if self.loses_on_purpose() => {
                "on purpose"
            }
            (Status::Survived, Outcome::Permitted(Effect::Loss | Effect::Outage)) => {
                "within limits"
            }
            _ => "",
        }
    }

    /// Returns whether the harness kept records from a mirror, by deleting them or by slowing its link.
    pub(crate) fn loses_on_purpose(&self) -> bool {
        let mirror = self.mirror.as_ref();
        self.has_gap() || mirror.is_some_and(|mirror| mirror.has_slow_link)
    }

    /// Returns whether the harness deleted records before a mirror had copied them.
    pub(crate) fn has_gap(&self) -> bool {
        let mirror = self.mirror.as_ref();
        mirror.is_some_and(|mirror| mirror.gap.is_some())
    }
}
