//! Combines the runs of an incident, and decides by the rule for a pass whether the setup survived it.

use std::ops::Deref;

use plimsoll_checkers::{Anomaly, Conclusion, Coverage, Reason, Validity};
use plimsoll_console::numbers::after_ms;
use plimsoll_console::text::join;
use plimsoll_report::figures::{Exposure, LossFigure};
use plimsoll_report::{Effect, Outcome, RunSummary};
use plimsoll_run::RunResult;
use serde::{Deserialize, Serialize};

use super::not_tested;
use super::placement::UntestedSite;
use super::thresholds::{Failure, FailureKind, Thresholds};
use plimsoll_driver::record::RunRecord;

/// The runs of one incident with one configuration. The fields of `combined` are reachable through `Deref`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IncidentSummary {
    /// The summary of the deciding run, with the measurements of all. It is valid if every run was tested and
    /// is within the thresholds, and invalid if one has a [`Failure`]. If the incident does not apply, it is neither.
    #[serde(flatten)]
    pub combined: RunSummary,
    /// Why the incident failed, if it did.
    pub failures: Vec<Failure>,
    /// The number of runs that have a verdict.
    pub runs: usize,
    /// The number of runs that have a [`Failure`].
    pub failed_runs: usize,
    /// The report of the deciding run, relative to the audit's directory.
    pub evidence: Option<String>,
    /// The time that all runs took together.
    pub wall_ms: u64,
    /// A site whose loss the runs leave open, if the incident is inconclusive.
    #[serde(skip)]
    pub untested_site: Option<UntestedSite>,
}

impl Deref for IncidentSummary {
    type Target = RunSummary;

    fn deref(&self) -> &RunSummary {
        &self.combined
    }
}

/// What one run contributes to an [`IncidentSummary`].
struct CheckedRun<'a, K> {
    record: &'a RunRecord<K>,
    failures: Vec<Failure>,
    coverage: Coverage,
    untested_site: Option<UntestedSite>,
}

impl<'a, K> CheckedRun<'a, K> {
    fn new(record: &'a RunRecord<K>, limits: &Thresholds) -> Self {
        let run = record.finished();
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

/// Returns the validity of an incident that should have `planned` runs, and why it was not tested.
fn conclude<K>(runs: &[CheckedRun<'_, K>], planned: usize) -> (Option<Validity>, Option<String>) {
    let mut parts: Vec<Coverage> = runs.iter().map(|run| run.coverage.clone()).collect();
    if runs.len() < planned {
        parts.push(Coverage::NotTested(Reason::RunsMissing.into()));
    }
    let conclusion = Conclusion::new(runs.iter().any(CheckedRun::has_failed), parts);
    let unexercised = runs.iter().find(|run| !run.is_exercised());
    match (conclusion.valid, unexercised.map(|run| &run.record.outcome)) {
        (Validity::Invalid, _) => (Some(Validity::Invalid), None),
        // The first run may reveal that the incident does not apply. That decides the result,
        // although later runs are then missing.
        (_, Some(RunResult::NotApplicable(reason, _))) => (None, Some(reason.clone())),
        (Validity::Unknown, _) => (
            Some(Validity::Unknown),
            conclusion.not_tested.first().map(ToString::to_string),
        ),
        (Validity::Valid, _) => (Some(Validity::Valid), None),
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

impl IncidentSummary {
    /// Combines the records of an incident that should have `planned` runs.
    pub fn new<K>(records: &[&RunRecord<K>], planned: usize, limits: &Thresholds) -> Self {
        let checked: Vec<_> = records
            .iter()
            .map(|record| CheckedRun::new(record, limits))
            .collect();
        let (valid, reason) = conclude(&checked, planned);
        let decisive = decisive(&checked);
        let untested_site = match valid {
            Some(Validity::Unknown) => checked.iter().find_map(|run| run.untested_site.clone()),
            _ => None,
        };
        let finished = records.iter().filter_map(|record| record.finished());
        let runs = Vec::from_iter(finished.map(|run| &run.summary));
        let decisive_run = decisive.and_then(RunRecord::finished);
        let main = decisive_run.map_or_else(RunSummary::default, |run| run.summary.clone());
        let result = match valid {
            None => Outcome::NotApplicable,
            Some(_) => decisive.map_or(Outcome::Incomplete, RunRecord::result),
        };
        Self {
            combined: RunSummary {
                result,
                valid,
                reason,
                not_tested: None,
                ..main.combine(&runs)
            },
            untested_site,
            failures: distinct_failures(&checked),
            runs: runs.len(),
            failed_runs: checked.iter().filter(|run| run.has_failed()).count(),
            evidence: decisive.and_then(|record| record.report()),
            wall_ms: records.iter().map(|record| record.wall_ms).sum(),
        }
    }

    /// Returns whether the incident failed in this way.
    pub fn has(&self, kind: FailureKind) -> bool {
        self.failures.iter().any(|failure| failure.kind == kind)
    }

    /// Returns whether the incident failed in this way, and in no other.
    pub(crate) fn has_only(&self, kind: FailureKind) -> bool {
        self.has(kind) && self.failures.len() == 1
    }

    /// Returns whether producers or consumers stopped for as long as the fault lasted.
    pub fn has_stopped(&self) -> bool {
        self.has(FailureKind::WritesStopped) || self.has(FailureKind::ConsumersStopped)
    }

    /// Returns the mean loss of the runs that failed.
    pub(crate) fn lost_per_run(&self) -> Option<u64> {
        self.per_failed_run(self.totals.lost_acked)
    }

    fn per_failed_run(&self, sum: Option<u64>) -> Option<u64> {
        Some(sum?.div_ceil(self.failed_runs.max(1) as u64))
    }

    /// Returns the write downtime in milliseconds, unless it is open or was not measured.
    pub fn write_downtime_ms(&self) -> Option<u64> {
        self.figures.write_downtime?.ms()
    }

    /// Returns the read downtime in milliseconds, unless it is open or was not measured.
    pub fn read_downtime_ms(&self) -> Option<u64> {
        self.figures.read_downtime?.ms()
    }

    /// Describes the loss in words if a count of records would mislead, because it depends on the
    /// scenario's timing rather than on the system.
    pub fn loss_figure(&self) -> Option<String> {
        match &self.figures.loss {
            None
            | Some(
                LossFigure::Measured { .. }
                | LossFigure::Staged {
                    exposure: Exposure::Schedule,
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
                    self.per_failed_run(self.totals.duplicates) > limits.max_duplicates
                }
                FailureKind::Downtime => self.figures.own_downtime_ms() > limits.max_downtime_ms,
                _ => true,
            }
    }

    /// Returns for how long a mirror's primary took no writes, in an incident without a failover.
    pub(crate) fn primary_downtime_ms(&self) -> Option<u64> {
        let has_failover = self.mirror.as_ref()?.writes_resumed_ms.is_some();
        // An inconclusive scenario may have ended between the loss of the primary and the failover.
        let is_known = !has_failover && !self.is_inconclusive();
        if is_known {
            self.write_downtime_ms()
        } else {
            None
        }
    }

    /// Says when writes resumed after a mirror's failover, as in "in the backup: 12 ms".
    pub fn failover(&self) -> Option<String> {
        let ms = self.mirror.as_ref()?.writes_resumed_ms?;
        Some(format!("in the backup: {}", after_ms(ms)))
    }

    /// Returns the failures, or the reason that the incident was not tested.
    pub fn reasons(&self) -> String {
        let failures = self.failures.iter().map(|failure| failure.message.as_str());
        Vec::from_iter(failures.chain(self.reason.as_deref())).join("; ")
    }

    /// Returns the result as text, with a remark such as "over the limit" if the result alone does
    /// not show how the audit counts it.
    pub(crate) fn audit_label(&self) -> String {
        join(
            [self.result.to_string().as_str(), self.audit_remark()],
            "; ",
        )
    }

    fn audit_remark(&self) -> &'static str {
        let is_limit = |failure: &Failure| {
            matches!(
                failure.kind,
                FailureKind::Downtime | FailureKind::Duplicates
            )
        };
        match (self.valid, self.result) {
            (_, Outcome::Forbidden(_)) => "",
            (Some(Validity::Invalid), Outcome::Permitted(_))
                if !self.failures.iter().all(is_limit) =>
            {
                ""
            }
            (Some(Validity::Invalid), _) if self.has_only(FailureKind::Downtime) => {
                "too much downtime"
            }
            (Some(Validity::Invalid), _) => "over the limit",
            (Some(Validity::Unknown), Outcome::Passed | Outcome::Permitted(_)) => {
                "not fully tested"
            }
            (Some(Validity::Valid), Outcome::Permitted(Effect::Loss))
                if self.loses_on_purpose() =>
            {
                "on purpose"
            }
            (Some(Validity::Valid), Outcome::Permitted(Effect::Loss | Effect::Outage)) => {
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
