//! The result of a comparison, from which all of its reports are rendered.
//!
//! Every measured value is included, whatever the verdict. The absence of loss is evidence only in a
//! conclusive result.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use plimsoll_checkers::{Conclusion, Coverage, Reason, Validity};
use plimsoll_console::numbers::{count, counted, sum_measured};
use plimsoll_console::text::{join, text_if};
use plimsoll_engine::exit::Exit;
use plimsoll_report::figures::{DowntimeFigure, LossFigure, Until};
use plimsoll_report::{ChangedTimers, Outcome, document};
use plimsoll_run::{FinishedRun, Metric, Situation, setting_label};
use plimsoll_spec::options::Key;
use serde::{Deserialize, Serialize};

use super::comparison::{Comparison, Configuration};
use super::intervals::{Interval, ratio};
use super::manifest::{CompareManifest, CompareRecord};
use super::speed::Speed;
use plimsoll_audit::summary::IncidentSummary;
use plimsoll_audit::thresholds::{FailureKind, Thresholds};
use plimsoll_driver::exit_code;

/// The runs of one configuration under one incident. docs/reference/compare.md describes the fields.
#[derive(Debug, Serialize)]
pub(crate) struct ConfigurationResult {
    pub label: String,
    pub incident: Option<String>,
    #[serde(flatten)]
    pub summary: IncidentSummary,
    pub invalid: usize,
    pub unknown: usize,
    /// The reason of the first inconclusive run.
    pub unknown_reason: Option<String>,
    /// Runs that have no verdict because the harness failed.
    pub harness_failures: usize,
    pub runs_with_loss: usize,
    /// The denominator of `lost_acked` or `missing_unacknowledged`: the records of the runs that measured loss.
    pub checked: u64,
    pub lost_share: Option<Interval>,
    pub mean_downtime_ms: Option<Interval>,
    pub situations: BTreeSet<Situation>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    pub run_dirs: Vec<String>,
    #[serde(skip)]
    pub records: Vec<CompareRecord>,
}

/// The results of all configurations.
pub(crate) struct ComparisonResult<'a> {
    pub comparison: &'a Comparison,
    pub manifest: &'a CompareManifest,
    /// One row per configuration, with one result per incident.
    pub rows: Vec<Vec<ConfigurationResult>>,
    /// One for each configuration.
    pub speeds: Vec<Speed>,
    /// The runs with faults that have a verdict.
    pub runs: Vec<&'a FinishedRun>,
    /// The number of runs that have ended, including load runs.
    pub done_count: usize,
    /// Why runs have no verdict.
    pub failures: Vec<String>,
    /// Why the comparison is incomplete, as sentences without their final periods.
    pub incomplete: Vec<String>,
    pub outcome: Outcome,
    pub exit: Exit,
}

/// The part of `compare.json` that merging reads.
#[derive(Default, Deserialize)]
pub(crate) struct StoredResult {
    pub failures: Vec<String>,
}

impl ConfigurationResult {
    pub(crate) fn new(label: &str, incident: Option<&str>, records: &[&CompareRecord]) -> Self {
        let runs = Vec::from_iter(records.iter().filter_map(|record| record.finished()));
        let with = |valid| runs.iter().filter(|run| run.valid == Some(valid)).count();
        let losses = Vec::from_iter(runs.iter().filter_map(|run| losses(run)));
        // An open downtime has no length, so the mean of the other runs would be too low.
        let downtimes = runs.iter().filter_map(|run| run.figures.write_downtime);
        let downtimes =
            Option::<Vec<_>>::from_iter(downtimes.map(|figure| Some((figure.ms()?, 1))));
        let errors = records
            .iter()
            .filter(|record| record.outcome.failure().is_some());
        let summary = IncidentSummary::new(records, 1, &Thresholds::default());
        Self {
            label: label.to_owned(),
            incident: incident.map(str::to_owned),
            invalid: with(Validity::Invalid),
            unknown: with(Validity::Unknown),
            unknown_reason: runs.iter().find_map(|run| run.reason.clone()),
            harness_failures: errors.count(),
            runs_with_loss: losses.iter().filter(|(lost, _)| *lost > 0).count(),
            checked: sum_measured(losses.iter().map(|(_, all)| Some(*all))).unwrap_or(0),
            // If the scenario's timing decided the size of the loss, its share would only measure
            // the scenario's length.
            lost_share: ratio(&losses, 1.0).filter(|_| summary.loss_figure().is_none()),
            mean_downtime_ms: downtimes.and_then(|runs| ratio(&runs, f64::INFINITY)),
            situations: runs.iter().flat_map(|run| run.situations.clone()).collect(),
            metrics: mean_metrics(&runs),
            run_dirs: records
                .iter()
                .filter_map(|record| record.run_dir.clone())
                .collect(),
            records: records.iter().copied().cloned().collect(),
            summary,
        }
    }

    /// Returns a name such as "broker-crash with acks=1".
    pub(crate) fn name(&self) -> String {
        join(self.incident.iter().chain([&self.label]), " with ")
    }

    /// Returns the runs that have a verdict.
    pub(crate) fn runs(&self) -> impl Iterator<Item = &FinishedRun> {
        let records = self.records.iter();
        records.filter_map(|record| record.finished())
    }

    pub(crate) fn applies(&self) -> bool {
        self.summary.is_applicable()
    }

    /// Returns whether the result applies, and has no run or one without a definite verdict.
    pub(crate) fn is_inconclusive(&self) -> bool {
        self.applies() && (self.summary.runs == 0 || self.unknown + self.harness_failures > 0)
    }

    /// Returns whether it is inconclusive, or leaves the loss of a site open.
    pub(crate) fn is_untested(&self) -> bool {
        self.is_inconclusive() || self.summary.untested_site.is_some()
    }

    /// Returns how it counts toward a pass. An incident that `is_required` by the user must apply.
    fn coverage(&self, is_required: bool) -> Coverage {
        let is_missing = is_required && !self.applies();
        if is_missing || self.is_untested() {
            Coverage::NotTested(Reason::quoted(self.summary.reasons()).into())
        } else if self.applies() {
            Coverage::Exercised
        } else {
            Coverage::NotApplicable
        }
    }

    /// Says in a sentence what was violated, or why the result is inconclusive or does not apply.
    pub(crate) fn explain(&self) -> String {
        let mut reasons = vec![self.summary.reasons()];
        // The summary gives no reason for a run that also has failures.
        if self.summary.reason.is_none() {
            reasons.extend(self.unknown_reason.clone());
        }
        let reasons = join(reasons, "; ");
        format!("{}: {}.", self.name(), reasons.trim_end_matches('.'))
    }

    /// Returns what is notable besides the loss and the downtime. Each remark may be empty.
    pub(crate) fn remarks(&self) -> [String; 7] {
        let extra = |number: Option<u64>, what: &str| {
            number
                .filter(|number| *number > 0)
                .map(|number| format!("{} {what}", count(number)))
                .unwrap_or_default()
        };
        let untested_site = self.summary.untested_site.as_ref();
        let hides_runs = self.unknown > 0 && self.summary.result != Outcome::Inconclusive;
        [
            untested_site
                .map(|site| site.remark.clone())
                .unwrap_or_default(),
            text_if(self.had_nothing_in_flight(), "nothing was in flight"),
            text_if(
                self.summary.has(FailureKind::ConsumersStopped),
                "reads stopped",
            ),
            extra(self.summary.totals.duplicates, "duplicated"),
            extra(self.summary.reordered, "reordered"),
            extra(self.summary.totals.unverified, "unverified"),
            text_if(hides_runs, counted(self.unknown as u64, "inconclusive run")),
        ]
    }

    /// Returns whether a mirror had copied every record when its primary was destroyed, which is luck.
    pub(crate) fn had_nothing_in_flight(&self) -> bool {
        self.summary.failover().is_some() && self.summary.totals.lost_acked == Some(0)
    }

    /// Returns nothing if no run has a verdict.
    pub(crate) fn loss_text(&self) -> String {
        let checked = count(self.checked);
        if let Some(figure) = self.summary.loss_figure() {
            format!("lost {figure}")
        } else if let Some(missing) = self.summary.missing_unacknowledged {
            format!("{} of {checked} missing", count(missing))
        } else if let Some(lost) = self.summary.totals.lost_acked {
            format!("{} of {checked} lost", count(lost))
        } else {
            text_if(self.summary.runs > 0, "loss not measured")
        }
    }

    /// Returns whether records were lost, or with acks=0 missing.
    pub(crate) fn has_loss(&self) -> bool {
        self.summary
            .totals
            .lost_acked
            .max(self.summary.missing_unacknowledged)
            > Some(0)
    }

    /// Returns for how long writes were down in the worst run, if that was measured.
    pub(crate) fn downtime(&self) -> Option<DowntimeFigure> {
        match self.summary.failover() {
            Some(_) if !self.has_stopped() => Some(DowntimeFigure::Open(Until::Failover)),
            _ => self.summary.figures.write_downtime,
        }
    }

    /// Returns whether writes were down until a fault ended. A mirror's are down until its clients are moved.
    pub(crate) fn has_stopped(&self) -> bool {
        let summary = &self.summary;
        let is_open = (summary.figures.write_downtime).is_some_and(DowntimeFigure::is_open);
        summary.has(FailureKind::WritesStopped) || (is_open && summary.failover().is_none())
    }

    /// Returns whether writes were accepted but lost until a fault was healed. The short downtime
    /// is then misleading.
    pub(crate) fn loses_instead_of_waiting(&self) -> bool {
        matches!(self.summary.figures.loss, Some(LossFigure::Open { .. })) && !self.has_stopped()
    }

    /// Returns nothing if the downtime was not measured.
    pub(crate) fn downtime_text(&self) -> String {
        match self.downtime() {
            None => String::new(),
            Some(downtime) if downtime.ms() == Some(0) => "no downtime".to_owned(),
            Some(downtime) => format!("downtime {downtime}"),
        }
    }

    /// Returns the downtime of each run in which it was not open, in milliseconds.
    pub(crate) fn downtimes_ms(&self) -> impl Iterator<Item = f64> {
        let downtimes = self
            .runs()
            .filter_map(|run| run.figures.write_downtime?.ms());
        downtimes.map(|ms| ms as f64)
    }

    /// Returns a table cell with `text`, which links to the report of the decisive run.
    pub(crate) fn linked(&self, text: String) -> document::Cell {
        let cell = document::Cell::from(text);
        match &self.summary.evidence {
            Some(path) => cell.link(format!("./{path}")),
            None => cell,
        }
    }
}

/// Formats the result and its figures in one line, as in "passed; 0 of 2,310 lost, downtime 2.4 s".
impl fmt::Display for ConfigurationResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let main = [self.loss_text(), self.downtime_text()];
        let figures = join(main.into_iter().chain(self.remarks()), ", ");
        f.write_str(&join([self.summary.result.to_string(), figures], "; "))
    }
}

/// Returns (lost, acknowledged), or (missing, sent) with acks=0. `None` if loss was not measured.
fn losses(run: &FinishedRun) -> Option<(u64, u64)> {
    let missing = run.missing_unacknowledged.zip(run.unacknowledged);
    missing
        .or(run.totals.lost_acked.zip(run.totals.acked))
        .filter(|(_, all)| *all > 0)
}

/// Returns each metric's mean over the runs that measured it, in order of first occurrence.
fn mean_metrics(runs: &[&FinishedRun]) -> Vec<Metric> {
    let all = || runs.iter().flat_map(|run| &run.pipeline.metrics);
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
        let (loads, with_faults): (Vec<&CompareRecord>, Vec<&CompareRecord>) = records
            .iter()
            .copied()
            .partition(|record| record.key.is_load());
        let rows = rows(comparison, &with_faults);
        failures.extend(
            records
                .iter()
                .filter_map(|record| failure(comparison, record)),
        );
        let mut incomplete = manifest.header.incomplete_shards.clone();
        incomplete.extend(interrupted.then(|| "The comparison was interrupted".to_owned()));

        let runs = records.iter().filter_map(|record| record.finished());
        let has_violation = runs.clone().any(|run| run.is_invalid());
        let valid = conclude(has_violation, &rows, &incomplete, manifest).valid;
        let exit = exit_code(valid, !failures.is_empty());
        let failed = failures.iter().map(|_| Outcome::HarnessFailed);
        let results = runs.map(|run| run.result).chain(failed);
        let outcome = Outcome::conclude(valid, incomplete.is_empty(), results);
        Self {
            comparison,
            manifest,
            speeds: speeds(comparison, &loads),
            runs: with_faults
                .into_iter()
                .filter_map(|record| record.finished())
                .collect(),
            done_count: records.len(),
            rows,
            failures,
            incomplete,
            outcome,
            exit,
        }
    }

    /// Returns whether the results of one configuration cover enough for a pass. Violations are not
    /// considered.
    pub(crate) fn is_tested(&self, row: &[ConfigurationResult]) -> bool {
        conclude_row(row, self.manifest).valid == Validity::Valid
    }

    pub(crate) fn results(&self) -> impl Iterator<Item = &ConfigurationResult> {
        self.rows.iter().flatten()
    }

    /// Returns the columns of the incidents whose downtimes the overview shows. Among the incidents
    /// that apply to every configuration, these are the first one and the one with the longest
    /// measured downtime.
    pub(crate) fn downtime_columns(&self) -> Vec<usize> {
        let applies_to_all = |column: &usize| self.rows.iter().all(|row| row[*column].applies());
        let common = (0..self.comparison.incidents.len()).filter(applies_to_all);
        let longest_ms = |column: &usize| {
            let downtimes = self.rows.iter().map(|row| row[*column].downtime()?.ms());
            downtimes.max().flatten()
        };
        let first = common.clone().next().unwrap_or(0);
        // Of several that are equally long, `max_by_key` takes the last.
        let longest = common.rev().max_by_key(longest_ms).unwrap_or(first);
        Vec::from_iter(BTreeSet::from([first, longest]))
    }

    /// Returns the highest number of runs that a result has.
    pub(crate) fn most_runs(&self) -> usize {
        self.results()
            .map(|result| result.summary.runs)
            .max()
            .unwrap_or(0)
    }

    /// Returns the value of a setting, if every configuration has run and all runs report the same.
    pub(crate) fn shared_setting(&self, key: Key) -> Option<&str> {
        let has_run = |row: &Vec<ConfigurationResult>| row.iter().any(|own| own.summary.runs > 0);
        if !self.rows.iter().all(has_run) {
            return None;
        }
        let name = setting_label(key);
        let mut values = self.runs.iter().map(|run| run.settings.get(name));
        let first = values.next()??;
        let is_shared = values.all(|value| value == Some(first));
        is_shared.then_some(first.as_str())
    }

    /// Returns the timers that did not have their defaults in some run.
    pub(crate) fn changed_timers(&self) -> ChangedTimers {
        ChangedTimers::union(self.runs.iter().map(|run| &run.facts.changed_timers))
    }
}

fn rows(comparison: &Comparison, records: &[&CompareRecord]) -> Vec<Vec<ConfigurationResult>> {
    let mut groups: BTreeMap<_, Vec<&CompareRecord>> = BTreeMap::new();
    for record in records {
        let key = (record.key.configuration, &record.key.incident);
        groups.entry(key).or_default().push(record);
    }
    let row = |(index, configuration): (usize, &Configuration)| {
        Vec::from_iter(comparison.incidents.iter().map(|incident| {
            let records = groups
                .get(&(index, incident))
                .map_or(&[][..], Vec::as_slice);
            ConfigurationResult::new(&configuration.label, incident.as_deref(), records)
        }))
    };
    let configurations = comparison.configurations.iter();
    configurations.enumerate().map(row).collect()
}

fn speeds(comparison: &Comparison, loads: &[&CompareRecord]) -> Vec<Speed> {
    let mut speeds = Vec::new();
    for (index, configuration) in comparison.configurations.iter().enumerate() {
        let mut own = loads.to_vec();
        own.retain(|record| record.key.configuration == index);
        speeds.push(match &configuration.load {
            Ok(_) => Speed::new(&own, comparison.load_plan.passes),
            Err(reason) => Speed::without_runs(format!("{reason:#}")),
        });
    }
    speeds
}

/// Names the run and says why the harness failed in it, if it did.
fn failure(comparison: &Comparison, record: &CompareRecord) -> Option<String> {
    let reason = record.outcome.failure()?;
    let label = &comparison.configurations[record.key.configuration].label;
    let kind = text_if(record.key.is_load(), "load run with ");
    Some(format!("{kind}{label}, seed {}: {reason}", record.key.seed))
}

/// Applies the rule for a pass. Every configuration must pass it alone, and no run may be left out for
/// one of the `incomplete` reasons. Permitted loss is not a violation, and speed need not be measured.
fn conclude(
    has_violation: bool,
    rows: &[Vec<ConfigurationResult>],
    incomplete: &[String],
    manifest: &CompareManifest,
) -> Conclusion {
    let untested = rows
        .iter()
        .filter_map(|row| conclude_row(row, manifest).reason());
    Conclusion::of_run(
        has_violation,
        untested
            .chain(incomplete.iter().cloned())
            .map(Reason::quoted),
    )
}

fn conclude_row(row: &[ConfigurationResult], manifest: &CompareManifest) -> Conclusion {
    let is_required = !manifest.incidents.is_empty();
    Conclusion::new(false, row.iter().map(|result| result.coverage(is_required)))
}
