//! Decides whether a setup survived an incident.

use plimsoll_checkers::mirror::MirrorFigures;
use plimsoll_checkers::{SiteMeasures, Validity};
use plimsoll_report::numbers::{count, counted, duration_ms, sum_measured};
use serde::{Deserialize, Serialize};

use super::placement::{UntestedSite, spared_sites};
use super::trial::{Measurements, Outcome, TrialRecord};

/// The limits beyond which an incident fails. Each applies to every trial.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Thresholds {
    /// The number of acknowledged records that may be lost.
    pub max_lost: u64,
    /// The number of records that may be duplicated, or `None` for all that the settings permit.
    pub max_duplicates: Option<u64>,
    /// The downtime that producers and consumers may have, in milliseconds.
    pub max_downtime_ms: Option<u64>,
}

/// The result of an incident.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// Every trial ran to a valid verdict within the thresholds.
    Survived,
    /// A trial has a [`Failure`].
    Failed,
    /// The incident applies, but a trial could not run or has no conclusive verdict.
    Inconclusive,
    /// The incident does not apply to the setup.
    NotApplicable,
}

/// The ways in which an incident can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureKind {
    Loss,
    Duplicates,
    WritesStopped,
    ConsumersStopped,
    Downtime,
    Violation,
}

/// One reason that an incident failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    pub kind: FailureKind,
    /// A sentence without its final period.
    pub message: String,
}

/// The trials of one incident with one configuration. Counts are sums, and times are those of the
/// worst trial. `None` means not measured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    pub status: Status,
    /// Why the incident was not tested.
    pub reason: Option<String>,
    pub failures: Vec<Failure>,
    /// The number of trials that have a verdict.
    pub trials: usize,
    pub failed_trials: usize,
    pub acked: Option<u64>,
    pub lost: Option<u64>,
    /// The length of the time in which the lost records were acknowledged.
    pub lost_ms: Option<u64>,
    /// The records that were sent with acks=0 and are not in the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<u64>,
    pub duplicated: Option<u64>,
    pub reordered: Option<u64>,
    pub producer_downtime_ms: Option<u64>,
    pub consumer_downtime_ms: Option<u64>,
    pub latency_p50_ms: Option<f64>,
    pub latency_p99_ms: Option<f64>,
    /// The writes during faults on sites, in the trial that decided the status.
    #[serde(flatten)]
    pub sites: SiteMeasures,
    /// What that trial did to a mirror.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror: Option<MirrorFigures>,
    /// The report of the trial that decided the status, relative to the audit's directory.
    pub evidence: Option<String>,
    pub wall_ms: u64,
}

impl Summary {
    /// Combines the records of an incident that should have `planned` trials.
    pub fn new<T>(records: &[&TrialRecord<T>], planned: usize, limits: &Thresholds) -> Self {
        let runs = Vec::from_iter(records.iter().filter_map(|record| record.measurements()));
        let failed = |record: &TrialRecord<T>| record.measurements().map(|it| limits.failures(it));
        let has_failed =
            |record: &&&TrialRecord<T>| failed(record).is_some_and(|it| !it.is_empty());
        let mut failures: Vec<Failure> = Vec::new();
        for failure in records.iter().filter_map(|it| failed(it)).flatten() {
            if failures.iter().all(|known| known.kind != failure.kind) {
                failures.push(failure);
            }
        }
        let doubtful = records.iter().find(|it| limits.doubt(it).is_some());
        let (status, reason) = match doubtful.and_then(|it| limits.doubt(it)) {
            _ if !failures.is_empty() => (Status::Failed, None),
            Some((status, reason)) => (status, Some(reason)),
            None if records.len() < planned => {
                let reason = "not every trial has run".to_owned();
                (Status::Inconclusive, Some(reason))
            }
            None => (Status::Survived, None),
        };
        let decisive = records
            .iter()
            .find(has_failed)
            .or(doubtful)
            .or(records.first());
        let sum = |get: fn(&Measurements) -> _| sum_measured(runs.iter().map(|it| get(it)));
        let max =
            |get: fn(&Measurements) -> Option<u64>| runs.iter().filter_map(|it| get(it)).max();
        let slowest = |get: fn(&Measurements) -> Option<f64>| {
            runs.iter().filter_map(|it| get(it)).reduce(f64::max)
        };
        let decisive_run = decisive.and_then(|it| it.measurements());
        Self {
            status,
            reason,
            failures,
            trials: runs.len(),
            failed_trials: records.iter().filter(has_failed).count(),
            acked: sum(|it| it.totals.acked),
            lost: sum(|it| it.totals.lost_acked),
            lost_ms: max(|it| it.totals.lost_ms),
            missing: sum(|it| it.detail.missing_unacknowledged),
            duplicated: sum(|it| it.totals.duplicates),
            reordered: sum(|it| it.reordered),
            producer_downtime_ms: max(|it| it.totals.unavailable_ms),
            consumer_downtime_ms: max(|it| it.totals.reads_unavailable_ms),
            latency_p50_ms: slowest(|it| it.totals.latency_ms.p50),
            latency_p99_ms: slowest(|it| it.totals.latency_ms.p99),
            sites: decisive_run
                .map(|it| it.detail.sites.clone())
                .unwrap_or_default(),
            mirror: decisive_run.and_then(|it| it.detail.mirror.clone()),
            evidence: decisive.and_then(|it| it.report()),
            wall_ms: records.iter().map(|it| it.wall_ms).sum(),
        }
    }

    /// Returns whether the incident failed in this way.
    pub fn has(&self, kind: FailureKind) -> bool {
        self.failures.iter().any(|failure| failure.kind == kind)
    }

    /// Returns whether producers or consumers stopped for as long as the fault lasted.
    pub fn has_stopped(&self) -> bool {
        self.has(FailureKind::WritesStopped) || self.has(FailureKind::ConsumersStopped)
    }

    /// Returns the mean loss of the trials that failed.
    pub fn lost_per_trial(&self) -> Option<u64> {
        self.per_failed_trial(self.lost)
    }

    fn per_failed_trial(&self, sum: Option<u64>) -> Option<u64> {
        Some(sum?.div_ceil(self.failed_trials.max(1) as u64))
    }

    /// Returns the failures, or the reason that the incident was not tested.
    pub fn explanation(&self) -> String {
        let failures = self.failures.iter().map(|failure| failure.message.as_str());
        Vec::from_iter(failures.chain(self.reason.as_deref())).join("; ")
    }
}

impl Status {
    /// Returns the word for a table.
    pub fn label(self) -> &'static str {
        match self {
            Self::Survived => "survived",
            Self::Failed => "FAILED",
            Self::Inconclusive => "not tested",
            Self::NotApplicable => "n/a",
        }
    }
}

impl<T> TrialRecord<T> {
    pub fn measurements(&self) -> Option<&Measurements> {
        match &self.outcome {
            Outcome::Measured(measurements) => Some(measurements),
            Outcome::NotApplicable(_) | Outcome::Unsupported(_) | Outcome::Error(_) => None,
        }
    }

    /// Returns the path of the run's report, relative to the campaign's directory.
    pub fn report(&self) -> Option<String> {
        Some(format!("{}/report.html", self.run_dir.as_ref()?))
    }

    /// Returns whether another trial would be refused for the same reason.
    pub fn is_refused(&self) -> bool {
        matches!(
            self.outcome,
            Outcome::NotApplicable(_) | Outcome::Unsupported(_)
        )
    }
}

impl Thresholds {
    /// Returns whether an earlier audit, which may have had other thresholds, failed in this way
    /// and would also fail with these.
    pub fn would_fail(&self, earlier: &Summary, kind: FailureKind) -> bool {
        let downtime_ms = earlier
            .producer_downtime_ms
            .max(earlier.consumer_downtime_ms);
        earlier.has(kind)
            && match kind {
                FailureKind::Loss => earlier.lost_per_trial() > Some(self.max_lost),
                FailureKind::Duplicates => {
                    earlier.per_failed_trial(earlier.duplicated) > self.max_duplicates
                }
                FailureKind::Downtime => downtime_ms > self.max_downtime_ms,
                _ => true,
            }
    }

    /// Returns whether a trial showed nothing because of its timing, so that another one may.
    pub fn has_missed(&self, record: &TrialRecord) -> bool {
        let run = record.measurements();
        run.is_some_and(|it| it.detail.missed_count.is_some() && self.failures(it).is_empty())
    }

    fn failures(&self, run: &Measurements) -> Vec<Failure> {
        let totals = &run.totals;
        let time = |ms: u64| duration_ms(ms as f64);
        // The harness causes a gap in a mirror's source, and the verdict judges the response.
        let gap = run.detail.mirror.as_ref().and_then(|it| it.gap.as_ref());
        let gap = gap.map_or(0, |it| it.size());
        let lost = totals
            .lost_acked
            .filter(|lost| lost.saturating_sub(gap) > self.max_lost);
        let lost = lost.map(|lost| {
            let acked = counted(totals.acked.unwrap_or(lost), "acknowledged record");
            format!("{} of {acked} lost", count(lost))
        });
        let missing = run
            .detail
            .missing_unacknowledged
            .filter(|it| *it > self.max_lost);
        let lost = lost.or(missing.map(|it| format!("{} missing", counted(it, "record"))));
        let duplicates = totals.duplicates.zip(self.max_duplicates);
        let duplicates = duplicates
            .filter(|(found, limit)| found > limit)
            .map(|(found, _)| format!("{} duplicated", counted(found, "record")));
        let sites = &run.detail.sites;
        let fault = match &run.stalled_rack {
            Some(rack) if !sites.sides.is_empty() => format!("site {rack} was cut off"),
            Some(rack) => format!("site {rack} was down"),
            None => "the fault lasted".to_owned(),
        };
        let stopped = |who: &str, ms: Option<u64>| {
            Some(format!(
                "{who} stopped, and did not resume within {} while {fault}",
                time(ms?)
            ))
        };
        let writes = stopped("writes", self.forbidden_stall_ms(run));
        // Without writes there is nothing to consume.
        let consumers = stopped(
            "consumers",
            run.consumers_stalled_ms.filter(|_| writes.is_none()),
        );
        let downtime = totals.unavailable_ms.max(totals.reads_unavailable_ms);
        // Before a destruction, the scenario decides for how long the degraded link stops writes.
        let downtime = sites
            .resumed_after_destruction_ms()
            .or(downtime)
            .zip(self.max_downtime_ms)
            .filter(|(ms, limit)| ms > limit && writes.is_none() && consumers.is_none())
            .map(|(ms, limit)| format!("{} of downtime exceeds {}", time(ms), time(limit)));
        let violation = (run.valid == Validity::Invalid).then(|| {
            run.finding.clone().unwrap_or_else(|| {
                format!("a guarantee was violated ({})", run.violations.join(", "))
            })
        });
        let found = [
            (FailureKind::Loss, lost),
            (FailureKind::Duplicates, duplicates),
            (FailureKind::WritesStopped, writes),
            (FailureKind::ConsumersStopped, consumers),
            (FailureKind::Downtime, downtime),
            (FailureKind::Violation, violation),
        ];
        let failure = |(kind, message): (_, Option<_>)| {
            Some(Failure {
                kind,
                message: message?,
            })
        };
        found.into_iter().filter_map(failure).collect()
    }

    /// Returns for how long writes were awaited in vain, unless that is acceptable.
    fn forbidden_stall_ms(&self, run: &Measurements) -> Option<u64> {
        let sites = &run.detail.sites;
        if sites.destroyed_sites.is_empty() {
            return run.writes_stalled_ms;
        }
        // A cluster may refuse writes without a destroyed site, to avoid losing records. That outage
        // lasts until the site is replaced, so it exceeds any `--max-downtime`.
        self.max_downtime_ms.and(sites.down_until_replaced_ms())
    }

    /// Explains why a trial without failures does not show that the setup survived.
    fn doubt<T>(&self, record: &TrialRecord<T>) -> Option<(Status, String)> {
        let run = match &record.outcome {
            Outcome::NotApplicable(reason) => return Some((Status::NotApplicable, reason.clone())),
            Outcome::Unsupported(reason) | Outcome::Error(reason) => {
                return Some((Status::Inconclusive, reason.clone()));
            }
            Outcome::Measured(run) => run,
        };
        let totals = &run.totals;
        // A mirror has downtime only in a failover.
        let needs_downtime = self.max_downtime_ms.is_some() && run.detail.mirror.is_none();
        let reason = if run.valid == Validity::Unknown {
            run.reason.as_deref().unwrap_or("the verdict is unknown")
        } else if totals.faults.unwrap_or(0) == 0 && run.detail.malformed_count.is_none() {
            "no fault was injected"
        } else if run.detail.missed_count.is_some() {
            "the fault met no work in flight; raise --rate, or for a filter use an --input-file in which most records have an output"
        } else if needs_downtime && totals.unavailable_ms.is_none() {
            "--max-downtime is set, but producer downtime was not measured"
        } else if needs_downtime && totals.reads_unavailable_ms.is_none() {
            "--max-downtime is set, but consumers committed or received records too rarely to measure their downtime"
        } else if needs_downtime && !spared_sites(run).is_empty() {
            "--max-downtime is set, but a site was not destroyed, because the controller quorum needs it; spread the controllers over three sites"
        } else if self.max_duplicates.is_some() && totals.duplicates.is_none() {
            "--max-duplicates is set, but duplicates were not measured"
        } else {
            &UntestedSite::of(run)?.reason
        };
        Some((Status::Inconclusive, reason.to_owned()))
    }
}
