//! The result of a comparison, from which all of its reports are rendered.
//!
//! Every measured value is included, whatever the verdict. The absence of loss is evidence only in a
//! conclusive result.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use plimsoll_checkers::{Conclusion, Coverage, Latency, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::numbers::{count, duration_ms, sum_measured};
use plimsoll_report::sites::SiteRecovery;
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{ChangedTimers, document};
use plimsoll_run::Situation;
use serde::{Deserialize, Serialize};

use super::comparison::Comparison;
use super::intervals::{Interval, ratio};
use super::manifest::{CompareManifest, CompareRecord};
use crate::audit::summary::{Status, Summary};
use crate::audit::thresholds::{FailureKind, Thresholds};
use crate::driver::exit_code;
use crate::driver::record::{Measurements, Metric, RunEnd};

/// The runs of one configuration under one incident. docs/reference/results.md describes the fields.
#[derive(Debug, Serialize)]
pub(crate) struct ConfigurationResult {
    pub label: String,
    pub incident: Option<String>,
    #[serde(flatten)]
    pub summary: Summary,
    pub invalid: usize,
    pub unknown: usize,
    /// The reason of the first UNKNOWN run.
    pub unknown_reason: Option<String>,
    /// Runs that have no verdict because the harness failed.
    pub harness_failures: usize,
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
}

/// The results of all configurations.
pub(crate) struct ComparisonResult<'a> {
    pub comparison: &'a Comparison,
    pub manifest: &'a CompareManifest,
    /// One row per configuration, with one result per incident.
    pub rows: Vec<Vec<ConfigurationResult>>,
    /// The runs that have a verdict.
    pub runs: Vec<&'a Measurements>,
    /// Why runs have no verdict.
    pub failures: Vec<String>,
    /// Sentences that say why runs were left out.
    pub not_tested: Vec<String>,
    pub exit: Exit,
}

/// The part of `compare.json` that merging reads.
#[derive(Default, Deserialize)]
pub(crate) struct StoredResult {
    pub failures: Vec<String>,
}

impl ConfigurationResult {
    pub(crate) fn new(label: &str, incident: Option<&str>, records: &[&CompareRecord]) -> Self {
        let runs = Vec::from_iter(records.iter().filter_map(|record| record.measurements()));
        let with = |valid| runs.iter().filter(|run| run.valid == valid).count();
        let losses = Vec::from_iter(runs.iter().filter_map(|run| losses(run)));
        let downtimes = runs
            .iter()
            .filter_map(|run| Some((run.totals.unavailable_ms?, 1)));
        let latencies = runs.iter().map(|run| run.totals.latency_ms);
        let errors = records
            .iter()
            .filter(|record| matches!(record.outcome, RunEnd::Error(_)));
        let summary = Summary::new(records, 1, &Thresholds::default());

        Self {
            label: label.to_owned(),
            incident: incident.map(str::to_owned),

            summary,
            invalid: with(Validity::Invalid),
            unknown: with(Validity::Unknown),
            unknown_reason: runs.iter().find_map(|run| run.reason.clone()),
            harness_failures: errors.count(),
            runs_with_loss: losses.iter().filter(|(lost, _)| *lost > 0).count(),
            checked: sum_measured(losses.iter().map(|(_, all)| Some(*all))).unwrap_or(0),
            unverified: sum_measured(runs.iter().map(|run| run.totals.unverified)),
            lost_share: ratio(&losses, 1.0),
            mean_downtime_ms: ratio(&Vec::from_iter(downtimes), f64::INFINITY),
            situations: runs.iter().flat_map(|run| run.situations.clone()).collect(),
            metrics: mean_metrics(&runs),
            run_dirs: records
                .iter()
                .filter_map(|record| record.run_dir.clone())
                .collect(),
            latencies: latencies.filter(|latency| latency.p50.is_some()).collect(),
            first_run: runs.first().copied().cloned(),
        }
    }

    pub(crate) fn applies(&self) -> bool {
        self.summary.status != Status::NotApplicable
    }

    /// Returns whether the result applies, and has no run or one without a definite verdict.
    pub(crate) fn is_inconclusive(&self) -> bool {
        self.applies() && (self.summary.runs == 0 || self.unknown + self.harness_failures > 0)
    }

    /// Returns how it counts toward a pass. An incident that `is_required` by the user must apply.
    fn coverage(&self, is_required: bool) -> Coverage {
        let is_missing = is_required && !self.applies();
        if is_missing || self.is_inconclusive() || self.summary.untested_site.is_some() {
            Coverage::NotTested(self.summary.reasons().into())
        } else if self.applies() {
            Coverage::Exercised
        } else {
            Coverage::NotApplicable
        }
    }

    /// Returns a phrase for each fault on a site during which writes did not resume.
    pub(crate) fn site_outages(&self) -> Vec<String> {
        let recoveries = SiteRecovery::all(&self.summary.sites);
        recoveries.iter().filter_map(SiteRecovery::outage).collect()
    }

    /// Returns what is notable besides the loss and the downtime. Each remark may be empty.
    pub(crate) fn remarks(&self) -> [String; 6] {
        let extra = |number: Option<u64>, what: &str| {
            number
                .filter(|number| *number > 0)
                .map(|number| format!("{} {what}", count(number)))
                .unwrap_or_default()
        };
        let untested_site = self.summary.untested_site.as_ref();
        [
            untested_site
                .map(|site| site.remark.clone())
                .unwrap_or_default(),
            extra(self.summary.duplicated, "duplicated"),
            extra(self.summary.reordered, "reordered"),
            extra(self.unverified, "unverified"),
            text_if(self.invalid > 0, "VIOLATION"),
            text_if(self.is_inconclusive(), "inconclusive"),
        ]
    }

    fn loss(&self) -> String {
        let checked = count(self.checked);
        if !self.applies() {
            "not applicable".to_owned()
        } else if self.summary.runs == 0 {
            "no verdict".to_owned()
        } else if let Some(missing) = self.summary.missing {
            format!("{} of {checked} missing", count(missing))
        } else if let Some(lost) = self.summary.lost {
            format!("{} of {checked} lost", count(lost))
        } else {
            "loss not measured".to_owned()
        }
    }

    /// Returns nothing if the downtime of writes was not measured.
    fn downtime(&self) -> String {
        if self.summary.has(FailureKind::WritesStopped) {
            return "down until healed".to_owned();
        }
        if self.summary.sites.down_until_replaced_ms().is_some() {
            return "down until replaced".to_owned();
        }
        match self.summary.producer_downtime_ms {
            Some(0) => "no downtime".to_owned(),
            Some(ms) => duration_ms(ms as f64) + " down",
            None => String::new(),
        }
    }

    /// Returns a table cell with `text`, which links to the report of the decisive run.
    pub(crate) fn linked(&self, text: String) -> document::Cell {
        let result = document::Cell::from(text).alert_if(self.summary.status == Status::Failed);
        match &self.summary.evidence {
            Some(path) => result.link(format!("./{path}")),
            None => result,
        }
    }
}

/// Formats the loss and the write downtime, as in "481 of 2,310 lost, 12.0 s down".
impl fmt::Display for ConfigurationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [self.loss(), self.downtime()]
            .into_iter()
            .chain(self.remarks());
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
        .filter(|metric| seen.insert(&metric.label))
        .map(mean)
        .collect()
}

impl<'a> ComparisonResult<'a> {
    /// Builds the result. `failures` are those that `records` do not have.
    pub(crate) fn new(
        comparison: &'a Comparison,
        manifest: &'a CompareManifest,
        records: &'a [CompareRecord],
        mut failures: Vec<String>,
        interrupted: bool,
    ) -> Self {
        // `--runs` may have been lowered on resume.
        let mut records = Vec::from_iter(
            records
                .iter()
                .filter(|record| comparison.seeds.contains(&record.key.seed)),
        );
        records.sort_by_key(|record| &record.key);
        let mut groups: BTreeMap<_, Vec<&CompareRecord>> = BTreeMap::new();
        for record in &records {
            let key = (record.key.configuration, &record.key.incident);
            groups.entry(key).or_default().push(record);
            if let RunEnd::Error(reason) = &record.outcome {
                let label = &comparison.configurations[record.key.configuration].label;
                failures.push(format!("{label}, seed {}: {reason}", record.key.seed));
            }
        }
        let rows = comparison
            .configurations
            .iter()
            .enumerate()
            .map(|(index, configuration)| {
                Vec::from_iter(comparison.incidents.iter().map(|incident| {
                    let records = groups
                        .get(&(index, incident))
                        .map_or(&[][..], Vec::as_slice);
                    ConfigurationResult::new(&configuration.label, incident.as_deref(), records)
                }))
            });
        let rows = Vec::from_iter(rows);
        let mut not_tested = manifest.header.incomplete_shards.clone();
        not_tested.extend(interrupted.then(|| "The comparison was interrupted".to_owned()));
        let conclusion = conclude(&rows, &not_tested, manifest);
        let exit = exit_code(conclusion.valid, !failures.is_empty());
        let (done, planned) = (records.len(), comparison.run_count());
        not_tested.extend((done < planned).then(|| format!("It has {done} of {planned} runs")));
        let runs = records
            .iter()
            .filter_map(|record| record.measurements())
            .collect();
        Self {
            comparison,
            manifest,
            rows,
            runs,
            failures,
            not_tested,
            exit,
        }
    }

    pub(crate) fn results(&self) -> impl Iterator<Item = &ConfigurationResult> {
        self.rows.iter().flatten()
    }

    /// Returns the highest number of runs that a result has.
    pub(crate) fn most_runs(&self) -> usize {
        self.results()
            .map(|result| result.summary.runs)
            .max()
            .unwrap_or(0)
    }

    /// Returns the timers that did not have their defaults in some run.
    pub(crate) fn changed_timers(&self) -> ChangedTimers {
        ChangedTimers::union(self.runs.iter().map(|run| &run.facts.changed_timers))
    }
}

/// Applies the rule for a pass. Every configuration must pass it alone, and no run may be left out for
/// one of the `incomplete` reasons. Permitted loss is not a violation.
fn conclude(
    rows: &[Vec<ConfigurationResult>],
    incomplete: &[String],
    manifest: &CompareManifest,
) -> Conclusion {
    let is_required = !manifest.incidents.is_empty();
    let mut not_tested = Vec::new();
    for row in rows {
        let parts = row.iter().map(|result| result.coverage(is_required));
        not_tested.extend(Conclusion::new(false, parts).reason());
    }
    not_tested.extend_from_slice(incomplete);
    let has_violation = rows.iter().flatten().any(|result| result.invalid > 0);
    Conclusion::of_run(has_violation, not_tested)
}
