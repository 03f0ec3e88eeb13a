//! The result of a comparison, from which all of its reports are rendered.
//!
//! Every measured value is included, whatever the verdict. The absence of loss is evidence only in a
//! conclusive cell.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use plimsoll_checkers::{Conclusion, Coverage, Latency, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::document;
use plimsoll_report::numbers::{count, duration_ms, sum_measured};
use plimsoll_report::sites::SiteRecovery;
use plimsoll_report::text::{join, text_if};
use plimsoll_run::Situation;
use serde::{Deserialize, Serialize};

use super::comparison::Comparison;
use super::intervals::{Interval, ratio};
use super::manifest::{CompareManifest, RunRecord};
use crate::audit::gate::{FailureKind, Status, Summary, Thresholds};
use crate::audit::placement::UntestedSite;
use crate::audit::trial::{Measurements, Metric, Outcome};

/// The runs of one configuration under one incident. docs/reference/results.md describes the fields.
#[derive(Debug, Serialize)]
pub struct Cell {
    pub label: String,
    pub incident: Option<String>,
    #[serde(flatten)]
    pub summary: Summary,
    pub invalid: usize,
    pub unknown: usize,
    /// The reason of the first UNKNOWN run.
    pub unknown_reason: Option<String>,
    /// Runs that have no verdict because the harness failed.
    pub failed_runs: usize,
    pub runs_with_loss: usize,
    /// The denominator of `lost` or `missing`: the records of the runs that measured loss.
    pub checked: u64,
    pub unverified: Option<u64>,
    pub lost_share: Option<Interval>,
    pub mean_downtime_ms: Option<Interval>,
    pub situations: BTreeSet<Situation>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    pub run_dirs: Vec<String>,
    /// The latency of each run that measured it.
    #[serde(skip)]
    pub latencies: Vec<Latency>,
    /// The first run that has a verdict, which describes the setup.
    #[serde(skip)]
    pub first_run: Option<Measurements>,
    /// A site whose loss the runs leave open, unless the incident failed anyway.
    #[serde(skip)]
    pub untested_site: Option<UntestedSite>,
}

/// The cells of a comparison.
pub struct ComparisonResult<'a> {
    pub comparison: &'a Comparison,
    pub manifest: &'a CompareManifest,
    /// One row per configuration, with one cell per incident.
    pub rows: Vec<Vec<Cell>>,
    /// The runs that have a verdict.
    pub runs: Vec<&'a Measurements>,
    /// Why runs have no verdict.
    pub failures: Vec<String>,
    /// Sentences that say why runs were left out.
    pub gaps: Vec<String>,
    pub exit: Exit,
}

/// The part of `compare.json` that merging and the results index read.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct StoredResult {
    pub exit_code: Option<i32>,
    #[serde(alias = "recommendation")]
    pub headline: String,
    pub failures: Vec<String>,
}

impl Cell {
    pub fn new(label: &str, incident: Option<&str>, records: &[&RunRecord]) -> Self {
        let runs = Vec::from_iter(records.iter().filter_map(|it| it.measurements()));
        let with = |valid| runs.iter().filter(|it| it.valid == valid).count();
        let losses = Vec::from_iter(runs.iter().filter_map(|it| losses(it)));
        let downtimes = runs
            .iter()
            .filter_map(|it| Some((it.totals.unavailable_ms?, 1)));
        let latencies = runs.iter().map(|it| it.totals.latency_ms);
        let errors = records
            .iter()
            .filter(|it| matches!(it.outcome, Outcome::Error(_)));
        let summary = Summary::new(records, 1, &Thresholds::default());
        let untested_site = runs.iter().find_map(|it| UntestedSite::of(it));
        Self {
            label: label.to_owned(),
            incident: incident.map(str::to_owned),
            untested_site: untested_site.filter(|_| summary.status == Status::Inconclusive),
            summary,
            invalid: with(Validity::Invalid),
            unknown: with(Validity::Unknown),
            unknown_reason: runs.iter().find_map(|it| it.reason.clone()),
            failed_runs: errors.count(),
            runs_with_loss: losses.iter().filter(|(lost, _)| *lost > 0).count(),
            checked: sum_measured(losses.iter().map(|(_, all)| Some(*all))).unwrap_or(0),
            unverified: sum_measured(runs.iter().map(|it| it.totals.unverified)),
            lost_share: ratio(&losses, 1.0),
            mean_downtime_ms: ratio(&Vec::from_iter(downtimes), f64::INFINITY),
            situations: runs.iter().flat_map(|it| it.situations.clone()).collect(),
            metrics: mean_metrics(&runs),
            run_dirs: records.iter().filter_map(|it| it.run_dir.clone()).collect(),
            latencies: latencies.filter(|it| it.p50.is_some()).collect(),
            first_run: runs.first().copied().cloned(),
        }
    }

    pub fn applies(&self) -> bool {
        self.summary.status != Status::NotApplicable
    }

    /// Returns whether the cell applies, and has no run or one without a definite verdict.
    pub fn is_inconclusive(&self) -> bool {
        self.applies() && (self.summary.trials == 0 || self.unknown + self.failed_runs > 0)
    }

    /// Returns a phrase for each fault on a site during which writes did not resume.
    pub fn site_outages(&self) -> Vec<String> {
        let recoveries = SiteRecovery::all(&self.summary.sites);
        recoveries.iter().filter_map(SiteRecovery::outage).collect()
    }

    /// Returns what is notable besides the loss and the downtime. Each remark may be empty.
    pub fn remarks(&self) -> [String; 6] {
        let extra = |number: Option<u64>, what: &str| {
            number
                .filter(|it| *it > 0)
                .map(|it| format!("{} {what}", count(it)))
                .unwrap_or_default()
        };
        let untested_site = self.untested_site.as_ref();
        [
            untested_site
                .map(|it| it.remark.clone())
                .unwrap_or_default(),
            extra(self.summary.duplicated, "duplicated"),
            extra(self.summary.reordered, "reordered"),
            extra(self.unverified, "unverified"),
            text_if(self.invalid > 0, "VIOLATION"),
            text_if(self.is_inconclusive(), "inconclusive"),
        ]
    }

    /// Returns a table cell with `text`, which links to the report of the decisive run.
    pub fn linked(&self, text: String) -> document::Cell {
        let cell = document::Cell::from(text).alert_if(self.summary.status == Status::Failed);
        match &self.summary.evidence {
            Some(path) => cell.link(format!("./{path}")),
            None => cell,
        }
    }
}

/// Formats the loss and the write downtime, as in "481 of 2,310 lost, 12.0 s down".
impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let summary = &self.summary;
        let loss = match (summary.missing, summary.lost) {
            _ if !self.applies() => "not applicable".to_owned(),
            _ if summary.trials == 0 => "no verdict".to_owned(),
            (Some(missing), _) => format!("{} of {} missing", count(missing), count(self.checked)),
            (_, Some(lost)) => format!("{} of {} lost", count(lost), count(self.checked)),
            _ => "loss not measured".to_owned(),
        };
        let downtime = match summary.producer_downtime_ms {
            _ if summary.has(FailureKind::WritesStopped) => "down until healed".to_owned(),
            _ if summary.sites.down_until_replaced_ms().is_some() => {
                "down until replaced".to_owned()
            }
            Some(0) => "no downtime".to_owned(),
            Some(ms) => duration_ms(ms as f64) + " down",
            None => String::new(),
        };
        let parts = [loss, downtime].into_iter().chain(self.remarks());
        f.write_str(&join(parts, ", "))
    }
}

/// Returns (lost, acknowledged), or (missing, sent) with acks=0. `None` if loss was not measured.
fn losses(run: &Measurements) -> Option<(u64, u64)> {
    let missing = run
        .detail
        .missing_unacknowledged
        .zip(run.detail.unacknowledged);
    missing
        .or(run.totals.lost_acked.zip(run.totals.acked))
        .filter(|(_, all)| *all > 0)
}

/// Returns each metric's mean over the runs that measured it, in order of first occurrence.
fn mean_metrics(runs: &[&Measurements]) -> Vec<Metric> {
    let all = || runs.iter().flat_map(|run| &run.detail.metrics);
    let mean = |metric: &Metric| {
        let same = all().filter(|other| other.label == metric.label);
        let values = Vec::from_iter(same.filter_map(|other| other.value));
        let sum = values.iter().copied().reduce(u64::saturating_add);
        Metric {
            // Rounding up keeps a rare event from being shown as 0.
            value: sum.map(|sum| sum.div_ceil(values.len() as u64)),
            ..metric.clone()
        }
    };
    let mut seen = BTreeSet::new();
    all()
        .filter(|it| seen.insert(&it.label))
        .map(mean)
        .collect()
}

impl<'a> ComparisonResult<'a> {
    /// Builds the result. `failures` are those that `records` do not have.
    pub fn new(
        comparison: &'a Comparison,
        manifest: &'a CompareManifest,
        records: &'a [RunRecord],
        mut failures: Vec<String>,
        interrupted: bool,
    ) -> Self {
        // `--runs` may have been lowered on resume.
        let mut records = Vec::from_iter(
            records
                .iter()
                .filter(|it| comparison.seeds.contains(&it.trial.seed)),
        );
        records.sort_by_key(|it| &it.trial);
        let mut groups: BTreeMap<_, Vec<&RunRecord>> = BTreeMap::new();
        for record in &records {
            let key = (record.trial.configuration, &record.trial.incident);
            groups.entry(key).or_default().push(record);
            if let Outcome::Error(reason) = &record.outcome {
                let label = &comparison.configurations[key.0].label;
                failures.push(format!("{label}, seed {}: {reason}", record.trial.seed));
            }
        }
        let rows = comparison
            .configurations
            .iter()
            .enumerate()
            .map(|(index, it)| {
                Vec::from_iter(comparison.incidents.iter().map(|incident| {
                    let records = groups
                        .get(&(index, incident))
                        .map_or(&[][..], Vec::as_slice);
                    Cell::new(&it.label, incident.as_deref(), records)
                }))
            });
        let rows = Vec::from_iter(rows);
        let mut gaps = manifest.header.incomplete_shards.clone();
        gaps.extend(interrupted.then(|| "The comparison was interrupted".to_owned()));
        let exit = exit(&rows, &failures, manifest).unless_incomplete(&gaps);
        let (done, planned) = (records.len(), comparison.run_count());
        gaps.extend((done < planned).then(|| format!("It has {done} of {planned} runs")));
        let runs = records.iter().filter_map(|it| it.measurements()).collect();
        Self {
            comparison,
            manifest,
            rows,
            runs,
            failures,
            gaps,
            exit,
        }
    }

    pub fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.rows.iter().flatten()
    }
}

/// A violation takes precedence, and permitted loss is not a failure.
fn exit(rows: &[Vec<Cell>], failures: &[String], manifest: &CompareManifest) -> Exit {
    let cells = || rows.iter().flatten();
    let coverage = |cell: &Cell| {
        // An incident that the user named must apply.
        let is_missing = !cell.applies() && !manifest.incidents.is_empty();
        if is_missing || cell.is_inconclusive() || cell.untested_site.is_some() {
            Coverage::Untested(cell.summary.explanation().into())
        } else if cell.applies() {
            Coverage::Exercised
        } else {
            Coverage::NotApplicable
        }
    };
    let is_untested =
        |row: &Vec<Cell>| Conclusion::new(false, row.iter().map(coverage)).valid != Validity::Valid;
    if cells().any(|cell| cell.invalid > 0) {
        Exit::Violation
    } else if !failures.is_empty() {
        Exit::HarnessFailure
    } else if rows.iter().any(is_untested) {
        Exit::Unknown
    } else {
        Exit::Valid
    }
}
