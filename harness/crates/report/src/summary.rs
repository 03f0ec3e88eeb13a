//! The one summary of a run, which every command and every format reads.
//!
//! A [verdict](AnyVerdict) has all the evidence, in a form that depends on the workload. A summary has only
//! the answers, in one form: the result, what was violated, the totals, and the loss and downtime with
//! [what ended them](Figures). It is small enough for a line of a campaign's log. Several runs of one
//! scenario [combine](RunSummary::combine) into a summary of the same type.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::cause::CauseKind;
use plimsoll_checkers::mirror::{self, MirrorFigures};
use plimsoll_checkers::{
    Anomaly, AnyVerdict, Component, Finding, Latency, LogVerdict, NotTested, RecordsAtRisk,
    SiteMeasures, Totals, Validity,
};
use serde::{Deserialize, Serialize};

use crate::figures::Figures;
use crate::outcome::{Effect, Outcome};
use plimsoll_console::numbers::sum_measured;

/// What a run found and what it cost. A measurement that is `None` was not made.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunSummary {
    /// The result that every report shows.
    pub result: Outcome,
    /// The result by the [rule for a pass](plimsoll_checkers::Conclusion). `None` without a verdict.
    #[serde(deserialize_with = "Option::deserialize")]
    pub valid: Option<Validity>,
    /// Why the run is inconclusive, or has no verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The first thing that the run did not test, unless it has a violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_tested: Option<NotTested>,
    /// The most serious violation, as in "lost-write: value 5 is gone".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<String>,
    /// The number of violations by anomaly.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub violations: BTreeMap<Anomaly, u64>,
    /// The anomalies with a violation that is due neither to the configuration nor to `--strict`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub suspected_bugs: BTreeSet<Anomaly>,
    /// The observed cause of the first loss that has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss_cause: Option<CauseKind>,
    /// The raw counts and times. They include whatever the harness decided, such as the length of a fault.
    #[serde(flatten)]
    pub totals: Totals,
    /// The loss and the downtime that reports show.
    #[serde(flatten)]
    pub figures: Figures,
    /// The findings of the checks of order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reordered: Option<u64>,
    /// The records of a log that retention or compaction has removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed: Option<u64>,
    /// The records that were sent with acks=0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unacknowledged: Option<u64>,
    /// Those of them that are not in the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_unacknowledged: Option<u64>,
    /// Present only if the writes to a log do not wait for its followers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records_at_risk: Option<RecordsAtRisk>,
    /// What the faults on whole sites did to writes.
    #[serde(flatten)]
    pub sites: SiteMeasures,
    /// What the run did to a mirror.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror: Option<MirrorFigures>,
}

/// The summary of a run whose harness failed before it had a verdict.
impl Default for RunSummary {
    fn default() -> Self {
        Self {
            result: Outcome::HarnessFailed,
            valid: None,
            reason: None,
            not_tested: None,
            finding: None,
            violations: BTreeMap::new(),
            suspected_bugs: BTreeSet::new(),
            loss_cause: None,
            totals: Totals::default(),
            figures: Figures::default(),
            reordered: None,
            removed: None,
            unacknowledged: None,
            missing_unacknowledged: None,
            records_at_risk: None,
            sites: SiteMeasures::default(),
            mirror: None,
        }
    }
}

impl RunSummary {
    /// The file of a run directory that has the summary.
    pub const FILE: &str = "summary.json";

    /// Summarizes `verdict`. It lacks what only the history shows: the figures, the sites and the records at
    /// risk. [`RunReport::summary`](crate::RunReport::summary) has those too.
    pub fn of_verdict(verdict: &AnyVerdict, result: Outcome) -> Self {
        let findings = verdict.findings();
        let is_unknown = verdict.valid() == Validity::Unknown;
        let mut summary = Self {
            result,
            valid: Some(verdict.valid()),
            reason: verdict.reason().map(str::to_owned),
            not_tested: verdict.not_tested().first().filter(|_| is_unknown).cloned(),
            finding: first_violation(findings),
            violations: violations(verdict),
            suspected_bugs: suspected_bugs(findings),
            loss_cause: loss_cause(findings),
            totals: *verdict.totals(),
            reordered: reordered(verdict),
            ..Self::default()
        };
        match verdict {
            AnyVerdict::Log(log) => summary.add_log(log),
            AnyVerdict::Model(model) => summary.mirror = mirror::figures_of(model),
            AnyVerdict::KeyValue(_) => {}
        }
        summary
    }

    /// Returns the summary of a run that the harness could not carry out, for this `reason`.
    pub fn harness_failure(reason: impl Into<String>) -> Self {
        Self {
            reason: Some(reason.into()),
            ..Self::default()
        }
    }

    fn add_log(&mut self, log: &LogVerdict) {
        let measures = &log.measures;
        self.removed = Some(measures.removed.total());
        if measures.unacknowledged == 0 {
            return;
        }
        // With `acks=0`, nothing is acknowledged, so loss and latency do not apply. The number of
        // missing records replaces the loss, and is known only if the final read finished.
        self.unacknowledged = Some(measures.unacknowledged);
        self.missing_unacknowledged =
            (self.totals.lost_acked).and(Some(measures.missing_unacknowledged));
        (self.totals.lost_acked, self.totals.lost_ms) = (None, None);
        self.totals.latency_ms = Latency::default();
    }

    /// Returns this summary with the measurements of all `runs` in place of its own. Counts are their sums, and
    /// times and figures are the worst.
    #[must_use]
    pub fn combine(&self, runs: &[&Self]) -> Self {
        let sum = |get: fn(&Self) -> Option<u64>| sum_measured(runs.iter().map(|run| get(run)));
        let max = |get: fn(&Self) -> Option<u64>| runs.iter().filter_map(|run| get(run)).max();
        let slowest = |get: fn(&Latency) -> Option<f64>| {
            let each = runs.iter().filter_map(|run| get(&run.totals.latency_ms));
            each.reduce(f64::max)
        };
        let mut violations = BTreeMap::new();
        for (anomaly, count) in runs.iter().flat_map(|run| &run.violations) {
            *violations.entry(*anomaly).or_default() += count;
        }
        let bugs = runs.iter().flat_map(|run| &run.suspected_bugs);
        Self {
            violations,
            suspected_bugs: bugs.copied().collect(),
            totals: Totals {
                attempted: sum(|run| run.totals.attempted),
                acked: sum(|run| run.totals.acked),
                failed: sum(|run| run.totals.failed),
                indeterminate: sum(|run| run.totals.indeterminate),
                lost_acked: sum(|run| run.totals.lost_acked),
                lost_ms: max(|run| run.totals.lost_ms),
                unverified: sum(|run| run.totals.unverified),
                loss_permitted: self.totals.loss_permitted,
                duplicates: sum(|run| run.totals.duplicates),
                stale_reads: sum(|run| run.totals.stale_reads),
                faults: sum(|run| run.totals.faults),
                leader_changes: sum(|run| run.totals.leader_changes),
                unavailable_ms: max(|run| run.totals.unavailable_ms),
                reads_unavailable_ms: max(|run| run.totals.reads_unavailable_ms),
                latency_ms: Latency {
                    p50: slowest(|latency| latency.p50),
                    p99: slowest(|latency| latency.p99),
                    max: slowest(|latency| latency.max),
                },
            },
            figures: Figures::worst(runs.iter().map(|run| &run.figures)),
            reordered: sum(|run| run.reordered),
            removed: sum(|run| run.removed),
            unacknowledged: sum(|run| run.unacknowledged),
            missing_unacknowledged: sum(|run| run.missing_unacknowledged),
            ..self.clone()
        }
    }

    /// Returns whether there is a verdict, of whatever kind.
    pub fn has_verdict(&self) -> bool {
        self.valid.is_some()
    }

    /// Returns whether it passed, perhaps with findings that the settings permit.
    pub fn is_valid(&self) -> bool {
        self.valid == Some(Validity::Valid)
    }

    /// Returns whether it failed.
    pub fn is_invalid(&self) -> bool {
        self.valid == Some(Validity::Invalid)
    }

    /// Returns whether it has a verdict that leaves something untested.
    pub fn is_inconclusive(&self) -> bool {
        self.valid == Some(Validity::Unknown)
    }

    /// Returns whether it either passed or failed.
    pub fn is_conclusive(&self) -> bool {
        self.is_valid() || self.is_invalid()
    }

    /// Returns whether it passed although it lost acknowledged writes.
    pub fn has_permitted_loss(&self) -> bool {
        self.is_valid() && self.totals.lost_acked > Some(0)
    }

    /// Returns whether the harness failed before there was a verdict.
    pub fn is_harness_failure(&self) -> bool {
        !self.has_verdict() && self.result == Outcome::HarnessFailed
    }

    /// Returns whether the scenario can happen to the subject at all.
    pub fn is_applicable(&self) -> bool {
        self.result != Outcome::NotApplicable
    }
}

fn first_violation(findings: &[Finding]) -> Option<String> {
    let finding = findings.iter().find(|finding| !finding.is_permitted())?;
    let message = finding.message.trim_end_matches('.');
    Some(format!("{}: {message}", finding.anomaly))
}

fn violations(verdict: &AnyVerdict) -> BTreeMap<Anomaly, u64> {
    let count = |anomaly: &Anomaly| {
        let mut checked = verdict.checked_anomalies().iter();
        let check = checked.find(|check| check.anomaly == *anomaly);
        let found = verdict.anomaly_counts().get(anomaly).copied();
        Some((*anomaly, check.map(|check| check.violations).or(found)?))
    };
    verdict.violations().iter().filter_map(count).collect()
}

fn suspected_bugs(findings: &[Finding]) -> BTreeSet<Anomaly> {
    findings
        .iter()
        .filter(|finding| finding.is_violation_without_strict())
        .filter(|finding| finding.cause.component != Component::Configuration)
        .map(|finding| finding.anomaly)
        .collect()
}

fn loss_cause(findings: &[Finding]) -> Option<CauseKind> {
    let findings = findings.iter();
    let mut losses = findings.filter(|finding| Effect::of(finding.anomaly) == Effect::Loss);
    losses.find_map(|loss| loss.cause.kind.known())
}

/// Sums the findings of the order checks, if any of them ran.
fn reordered(verdict: &AnyVerdict) -> Option<u64> {
    let checks = verdict.checked_anomalies().iter();
    let of_order = checks.filter(|check| Effect::of(check.anomaly) == Effect::Reordering);
    sum_measured(of_order.map(|check| Some(check.found)))
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Permitted;

    use plimsoll_checkers::Reason;

    use super::*;
    use crate::figures::DowntimeFigure;

    #[test]
    fn only_a_violation_without_strict_is_a_suspected_bug() {
        let mut undecided = Finding::of(Anomaly::Duplicate);
        undecided.permitted = Permitted::Undecided;
        let by_strict = Finding::of(Anomaly::VanishedRead).due_to_strict_if(true);
        let findings = [undecided, by_strict, Finding::of(Anomaly::LostWrite)];
        assert_eq!(suspected_bugs(&findings), [Anomaly::LostWrite].into());
    }

    #[test]
    fn a_summary_has_the_first_violation_and_counts_all() {
        let duplicate = Finding::new(Anomaly::Duplicate, "twice", &[]);
        let loss = Finding::new(Anomaly::LostWrite, "value 5 is gone.", &[]);
        let permitted = duplicate.permitted_if(Some("it was retried"));
        let verdict = AnyVerdict::from_findings("mine", 1, [permitted, loss.clone(), loss]);
        let summary = RunSummary::of_verdict(&verdict, Outcome::Forbidden(Effect::Loss));
        assert!(summary.is_invalid());
        assert_eq!(summary.finding.unwrap(), "lost-write: value 5 is gone");
        assert_eq!(summary.violations, [(Anomaly::LostWrite, 2)].into());
    }

    #[test]
    fn an_inconclusive_summary_has_all_reasons_and_the_first_apart() {
        let mut verdict = AnyVerdict::from_findings("mine", 1, []);
        verdict.add_not_tested(Reason::TruncatedHistory);
        verdict.add_not_tested(Reason::NoFinalReads);
        let summary = RunSummary::of_verdict(&verdict, Outcome::Inconclusive);
        assert!(summary.is_inconclusive());
        assert_eq!(
            summary.reason.unwrap(),
            "the history is truncated; the run ended before its final reads"
        );
        assert_eq!(
            summary.not_tested.unwrap().missing,
            "the history is truncated"
        );
    }

    #[test]
    fn combined_runs_have_the_sums_of_counts_and_the_worst_figures() {
        let run = |lost: Option<u64>, downtime: DowntimeFigure| {
            let mut run = RunSummary::default();
            (run.totals.lost_acked, run.totals.lost_ms) = (lost, lost);
            run.figures.write_downtime = Some(downtime);
            run
        };
        let measured = run(Some(3), DowntimeFigure::Measured { ms: 9000 });
        let open = run(Some(4), DowntimeFigure::UNTIL_HEALED);
        let unread = run(None, DowntimeFigure::Measured { ms: 10 });
        let all = measured.combine(&[&measured, &open, &unread]);
        let totals = all.totals;
        assert_eq!(
            (totals.lost_acked, totals.lost_ms, totals.acked),
            (Some(7), Some(4), None)
        );
        assert_eq!(all.figures, open.figures);

        let json = serde_json::to_string(&all).unwrap();
        assert_eq!(serde_json::from_str::<RunSummary>(&json).unwrap(), all);
    }
}
