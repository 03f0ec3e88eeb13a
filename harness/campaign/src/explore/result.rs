//! Accumulates the results of a search.

use std::time::Duration;

use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_report::numbers::{counted, labeled, sum_measured};
use plimsoll_run::simulated::{Outcome, RunSummary};
use serde::{Deserialize, Serialize};

/// The inputs of one run.
#[derive(Clone, Debug)]
pub(super) struct SearchJob {
    /// The run's position within its shard, starting at 0.
    pub index: u64,
    pub seed: u64,
    /// The fault schedule, unless the seed determines it.
    pub schedule: Option<Vec<PlannedFault>>,
}

/// A run that violated a guarantee.
#[derive(Clone, Debug)]
pub struct Violation {
    pub(super) job: SearchJob,
    /// The names of the forbidden anomalies that occurred.
    pub anomalies: Vec<&'static str>,
}

/// Totals over runs or shards. A count is `None` if no run measured it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchTotals {
    /// Completed runs.
    pub runs: u64,
    /// Acknowledged writes.
    pub acked: Option<u64>,
    /// Acknowledged writes that were lost.
    pub lost_acked: Option<u64>,
    /// Acknowledged writes that no read covered.
    pub unverified: Option<u64>,
    /// Virtual time.
    pub simulated_ms: u64,
    /// Wall-clock time.
    pub took_ms: u64,
    /// CPU time of the runs.
    pub cpu_ms: u64,
    /// Runs that ended UNKNOWN.
    pub unknown: u64,
    /// The lowest seed that ended UNKNOWN.
    pub first_unknown: Option<u64>,
    /// The seed and error of the first harness failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed: Option<String>,
}

/// The result of a search on one machine.
#[derive(Clone, Debug, Default)]
pub struct SearchResult {
    /// Totals over all runs.
    pub totals: SearchTotals,
    /// CPU time of the runs, at full precision.
    pub cpu: Duration,
    /// The violation with the lowest index, which is the one that a single thread would find.
    pub violation: Option<Violation>,
    /// The reason for [`SearchTotals::first_unknown`].
    pub unknown_reason: String,
    /// The total number of schedules, if a systematic search reached the last one.
    pub exhausted: Option<u64>,
    /// A hash of all histories that does not depend on their order of completion.
    pub digest: u64,
}

impl SearchTotals {
    /// Adds the totals of work that ran in parallel with this.
    pub(super) fn merge(&mut self, other: Self) {
        self.runs += other.runs;
        self.acked = sum_measured([self.acked, other.acked]);
        self.lost_acked = sum_measured([self.lost_acked, other.lost_acked]);
        self.unverified = sum_measured([self.unverified, other.unverified]);
        self.simulated_ms += other.simulated_ms;
        self.took_ms = self.took_ms.max(other.took_ms);
        self.cpu_ms += other.cpu_ms;
        self.unknown += other.unknown;
        self.first_unknown = self
            .first_unknown
            .into_iter()
            .chain(other.first_unknown)
            .min();
        self.failed = self.failed.take().or(other.failed);
    }

    /// Formats the numbers of acknowledged, lost and unverified writes.
    pub(super) fn describe_writes(&self) -> String {
        let mut parts = vec![
            labeled(self.acked, "acknowledged"),
            labeled(self.lost_acked, "lost"),
        ];
        if self.unverified > Some(0) {
            parts.push(labeled(self.unverified, "unverified"));
        }
        parts.join(", ")
    }

    /// Summarizes a search that found no violation.
    pub(super) fn conclusion(&self) -> String {
        match self
            .runs
            .saturating_sub(self.unknown + u64::from(self.failed.is_some()))
        {
            0 => "inconclusive: no run was VALID".to_owned(),
            valid if valid < self.runs => {
                format!("no violation in {}", counted(valid, "conclusive run"))
            }
            _ => "no violation".to_owned(),
        }
    }
}

impl SearchResult {
    pub(super) fn add(&mut self, job: SearchJob, run: RunSummary) {
        let seed = job.seed;
        let mut totals = SearchTotals {
            runs: 1,
            acked: run.totals.acked,
            lost_acked: run.totals.lost_acked,
            unverified: run.totals.unverified,
            simulated_ms: run.duration_ns / 1_000_000,
            ..SearchTotals::default()
        };
        self.digest = self.digest.wrapping_add(run.digest.unwrap_or(0));
        match run.outcome {
            Outcome::Valid => {}
            Outcome::Unknown(reason) => {
                (totals.unknown, totals.first_unknown) = (1, Some(seed));
                if self.totals.first_unknown.is_none_or(|first| seed < first) {
                    self.unknown_reason = reason;
                }
            }
            Outcome::Invalid(anomalies) => {
                let first = self.violation.as_ref();
                if first.is_none_or(|first| job.index < first.job.index) {
                    self.violation = Some(Violation { job, anomalies });
                }
            }
            Outcome::Failed(reason) => totals.failed = Some(format!("seed {seed}: {reason}")),
        }
        self.totals.merge(totals);
    }

    /// Returns a one-line progress report.
    pub(super) fn progress(&self) -> String {
        let totals = &self.totals;
        format!(
            "{} in {:.0} s, {:.1} h simulated ({}x real time per core), {}",
            counted(totals.runs, "run"),
            totals.took_ms as f64 / 1000.0,
            totals.simulated_ms as f64 / 3_600_000.0,
            totals.simulated_ms / totals.cpu_ms.max(1),
            totals.describe_writes()
        )
    }
}
