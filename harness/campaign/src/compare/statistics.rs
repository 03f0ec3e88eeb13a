//! The summary of one cell over all of its runs.
//!
//! Every measured value is included, whatever the run's status. The absence of loss counts as evidence only
//! in conclusive runs, which are those that are not UNKNOWN.

use std::collections::BTreeSet;

use plimsoll_checkers::{Latency, Validity};
use plimsoll_engine::choice_enum;
use plimsoll_report::ChangedTimers;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::join;
use serde::{Serialize, Serializer};

use super::breakdown::Breakdown;
use super::cells::{Cell, CellSettings};
use super::intervals::{Interval, conclusive, lost_share, mean, mean_outage, zero_event_bound};
use super::metrics;
use super::run_verdict::{RunVerdict, StoredMetric, losses, sent_without_acks};
use super::schedule::StopReason;
use super::sums::Sums;

/// One element of `cells` in compare.json. docs/reference/results.md describes the fields.
#[derive(Clone, Debug, Serialize)]
pub struct CellSummary {
    pub label: String,
    #[serde(flatten)]
    pub settings: CellSettings,
    /// Runs that have a verdict.
    pub runs: u64,
    pub valid: u64,
    pub valid_with_losses: u64,
    pub invalid: u64,
    pub unknown: u64,
    /// The reason of the first UNKNOWN run.
    pub unknown_reason: Option<String>,
    /// Runs that have no verdict because the harness failed.
    pub failed_runs: u64,
    pub stopped: StopReason,
    #[serde(flatten)]
    pub sums: Sums,
    pub runs_with_loss: u64,
    pub lost_share: Option<f64>,
    pub lost_share_interval: Option<Interval>,
    pub lossy_run_share_bound: f64,
    /// False with acks=0.
    pub writes_measurable: bool,
    pub unavailable_ms_mean: Option<f64>,
    pub unavailable_ms_interval: Option<Interval>,
    pub reads_unavailable_ms_mean: Option<f64>,
    pub changed_timers: ChangedTimers,
    pub latency_ms: Latency,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<StoredMetric>,
    #[serde(flatten)]
    pub breakdown: Breakdown,
    pub violations: BTreeSet<String>,
    pub permitted: BTreeSet<String>,
    pub guarantee: LossGuarantee,
    pub observed: String,
    #[serde(flatten)]
    pub per_run: PerRun,
    pub run_dirs: Vec<Option<String>>,
}

/// One value per run, all in the same order.
#[derive(Clone, Debug, Serialize)]
pub struct PerRun {
    pub seeds: Vec<Option<u64>>,
    pub valid_each: Vec<Validity>,
    pub acked_each: Vec<Option<u64>>,
    pub lost_acked_each: Vec<Option<u64>>,
    pub lost_or_missing_each: Vec<Option<u64>>,
    pub lost_share_each: Vec<Option<f64>>,
    pub unavailable_ms_each: Vec<Option<u64>>,
}

choice_enum! {
    /// A configuration's guarantee for acknowledged writes.
    LossGuarantee {
        NoLoss = "no acknowledged loss",
        LossPermitted = "acknowledged loss is permitted",
        NothingAcknowledged = "nothing is acknowledged",
        Unknown = "unknown",
    }
}

impl CellSummary {
    pub fn new(cell: &Cell, axes: &[String], runs: &[&RunVerdict]) -> Self {
        let count =
            |keep: fn(&RunVerdict) -> bool| runs.iter().filter(|run| keep(run)).count() as u64;
        let settings = cell.settings(runs);
        let has_acks = runs.iter().all(|run| sent_without_acks(run).is_none());
        let loss = lost_share(runs);
        let outage = mean_outage(runs, settings.time_limit_ms as f64);
        let read_outages = runs
            .iter()
            .filter_map(|run| run.totals.reads_unavailable_ms);
        let mut summary = Self {
            label: cell.label(axes),
            runs: runs.len() as u64,
            valid: count(|run| run.valid == Validity::Valid),
            valid_with_losses: count(RunVerdict::has_permitted_loss),
            invalid: count(|run| run.valid == Validity::Invalid),
            unknown: count(|run| run.valid == Validity::Unknown),
            unknown_reason: runs.iter().find_map(|run| run.reason.clone()),
            failed_runs: 0,
            stopped: StopReason::Runs,
            sums: Sums::new(runs, cell.spec.options()),
            runs_with_loss: count(|run| losses(run).is_some_and(|(lost, _)| lost > 0)),
            lost_share: loss.map(|interval| interval.point),
            lost_share_interval: loss,
            lossy_run_share_bound: zero_event_bound(conclusive(runs)),
            writes_measurable: has_acks,
            unavailable_ms_mean: outage.map(|interval| interval.point),
            unavailable_ms_interval: outage,
            reads_unavailable_ms_mean: mean(read_outages.map(|ms| ms as f64)),
            changed_timers: ChangedTimers::union(
                runs.iter().map(|run| &run.detail.0.changed_timers),
            ),
            latency_ms: latency(runs),
            metrics: metrics::means(runs),
            breakdown: Breakdown::new(runs, has_acks),
            violations: runs.iter().flat_map(|run| run.violations.clone()).collect(),
            permitted: runs.iter().flat_map(|run| run.permitted.clone()).collect(),
            guarantee: LossGuarantee::weakest(runs, has_acks),
            observed: String::new(),
            per_run: PerRun::new(runs),
            run_dirs: Vec::new(),
            settings,
        };
        summary.observed = summary.describe();
        summary
    }

    /// Returns the number of runs that are VALID or INVALID.
    pub fn conclusive(&self) -> u64 {
        self.valid + self.invalid
    }

    fn describe(&self) -> String {
        let label = if self.writes_measurable {
            "lost"
        } else {
            "missing"
        };
        let mut parts = vec![match (self.runs, self.runs_with_loss, self.conclusive()) {
            (0, _, _) => "no run".to_owned(),
            _ if self.lost_share.is_none() => "loss not measured".to_owned(),
            (_, 0, 0) => "inconclusive".to_owned(),
            (_, 0, conclusive) => format!("none {label} in {}", counted(conclusive, "run")),
            (runs, lossy, _) => format!("{label} in {lossy} of {}", counted(runs, "run")),
        }];
        if !self.violations.is_empty() {
            parts.push(format!("VIOLATED: {}", join(&self.violations, ", ")));
        }
        if self.unknown > 0 {
            parts.push(format!("{} unknown", self.unknown));
        }
        parts.join("; ")
    }
}

fn latency(runs: &[&RunVerdict]) -> Latency {
    let each = || runs.iter().map(|run| run.totals.latency_ms);
    Latency {
        p50: mean(each().filter_map(|latency| latency.p50)),
        p99: mean(each().filter_map(|latency| latency.p99)),
        max: each().filter_map(|latency| latency.max).reduce(f64::max),
    }
}

impl PerRun {
    fn new(runs: &[&RunVerdict]) -> Self {
        let each =
            |value: fn(&RunVerdict) -> Option<u64>| runs.iter().copied().map(value).collect();
        let share = |run: &&RunVerdict| {
            let (part, whole) = losses(run)?;
            (whole > 0).then(|| part as f64 / whole as f64)
        };
        Self {
            seeds: each(|run| run.seed),
            valid_each: runs.iter().map(|run| run.valid).collect(),
            acked_each: each(|run| run.totals.acked),
            lost_acked_each: each(|run| run.totals.lost_acked),
            lost_or_missing_each: each(|run| losses(run).map(|(lost, _)| lost)),
            lost_share_each: runs.iter().map(share).collect(),
            unavailable_ms_each: each(|run| run.totals.unavailable_ms),
        }
    }
}

impl LossGuarantee {
    /// Returns the weakest guarantee of any run.
    fn weakest(runs: &[&RunVerdict], has_acks: bool) -> Self {
        match runs
            .iter()
            .filter_map(|run| run.totals.loss_permitted)
            .max()
        {
            _ if !has_acks => Self::NothingAcknowledged,
            Some(true) => Self::LossPermitted,
            Some(false) => Self::NoLoss,
            None => Self::Unknown,
        }
    }
}

impl Serialize for LossGuarantee {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::super::run_verdict::{FaultFigures, LossFigures};
    use super::super::samples::{cell_from_runs, run};
    use super::*;

    #[test]
    fn a_cell_sums_its_runs_and_counts_its_verdicts() {
        let (mut first, mut second) = (run(2, 1000), run(1, 3000));
        let kill = FaultFigures {
            fault: "kill".to_owned(),
            lost: 1,
            lost_just_before: 1,
            ..FaultFigures::default()
        };
        first.detail.0.loss_report = Some(LossFigures {
            recoveries: vec![kill],
            ..LossFigures::default()
        });
        first.totals.latency_ms.p50 = Some(1.0);
        second.totals.latency_ms.p50 = Some(3.0);
        second.valid = Validity::Unknown;
        let cell = cell_from_runs(false, &[first, second]);
        assert_eq!(
            (cell.sums.acked, cell.sums.lost_acked),
            (Some(2000), Some(3))
        );
        assert_eq!((cell.valid, cell.unknown), (1, 1));
        assert_eq!(cell.latency_ms.p50, Some(2.0));
        assert_eq!(cell.unavailable_ms_mean, Some(2000.0));
        assert_eq!(cell.breakdown.by_kind["kill"].lost, 2);
        assert_eq!(cell.observed, "lost in 2 of 2 runs; 1 unknown");
        assert_eq!(cell.guarantee, LossGuarantee::NoLoss);
    }

    #[test]
    fn acks_0_counts_missing_records_but_no_outage() {
        let mut run = run(0, 0);
        run.detail.0.unacknowledged = Some(200);
        run.detail.0.missing_unacknowledged = Some(50);
        let cell = cell_from_runs(false, &[run.clone(), run]);
        assert_eq!(cell.lost_share, Some(0.25));
        assert_eq!(cell.unavailable_ms_mean, None);
        assert_eq!(cell.guarantee, LossGuarantee::NothingAcknowledged);
        assert_eq!(cell.observed, "missing in 2 of 2 runs");
    }

    #[test]
    fn unmeasured_loss_is_not_zero_and_does_not_dilute_the_share() {
        let mut unread = run(0, 0);
        (unread.valid, unread.totals.lost_acked) = (Validity::Unknown, None);
        let alone = cell_from_runs(false, std::slice::from_ref(&unread));
        assert_eq!((alone.sums.lost_acked, alone.lost_share), (None, None));
        assert_eq!(alone.observed, "loss not measured; 1 unknown");
        assert_eq!(
            cell_from_runs(false, &[unread, run(100, 0)]).lost_share,
            Some(0.1)
        );
    }

    #[test]
    fn unknown_runs_do_not_help_to_rule_out_loss() {
        let mut runs = vec![run(0, 0); 60];
        for run in &mut runs[1..] {
            run.valid = Validity::Unknown;
        }
        let cell = cell_from_runs(false, &runs);
        assert_eq!(cell.observed, "none lost in 1 run; 59 unknown");
        assert_eq!(
            cell.lost_share_interval.map(|interval| interval.high),
            Some(zero_event_bound(1))
        );
    }
}
