//! Runs trials, as many as possible on one cluster, and logs their outcomes.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::bail;
use plimsoll_checkers::StoredVerdict;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_plan::run::can_share_cluster;
use plimsoll_plan::settings::Overrides;
use plimsoll_plan::test_config::TestConfig;
use plimsoll_systems::SystemChoice;

use super::change::{self, Scope};
use super::manifest::AuditDir;
use super::trial::{Measurements, Outcome, Trial, TrialRecord};
use super::{progress, subject};
use crate::engine::{SeriesError, millis, run_series};

/// If this many trials fail before any has a verdict, the cause is the setup and not the incident.
const FAILED_STARTS_MAX: usize = 2;

/// The trials of an audit in progress.
pub struct Executor<'a> {
    dir: &'a AuditDir,
    interrupted: &'a AtomicBool,
    records: Vec<TrialRecord>,
    /// The end of the last trial.
    since: Instant,
    failed_starts: usize,
}

impl<'a> Executor<'a> {
    /// Loads the trials that need not be repeated.
    pub fn new(dir: &'a AuditDir, interrupted: &'a AtomicBool) -> anyhow::Result<Self> {
        Ok(Self {
            dir,
            interrupted,
            records: dir.records()?,
            since: Instant::now(),
            failed_starts: 0,
        })
    }

    pub fn records(&self) -> &[TrialRecord] {
        &self.records
    }

    /// Runs the first of `missing`, and the others that can use its cluster.
    pub fn run_some(&mut self, missing: &[Trial]) -> anyhow::Result<()> {
        let Some((first, others)) = missing.split_first() else {
            return Ok(());
        };
        let first_config = match self.resolve(first) {
            Ok(config) => config,
            Err(error) => {
                return self.record(first, None, Outcome::NotApplicable(error.0), missing);
            }
        };
        let mut series = vec![(first, first_config.overrides.clone())];
        for trial in others.iter().filter(|it| it.changes == first.changes) {
            let config = self.resolve(trial).ok();
            let config = config.filter(|config| can_share_cluster(&first_config, config));
            series.extend(config.map(|config| (trial, config.overrides)));
        }
        self.run_on_one_cluster(&series, missing)
    }

    fn run_on_one_cluster(
        &mut self,
        series: &[(&Trial, Overrides)],
        missing: &[Trial],
    ) -> anyhow::Result<()> {
        let tests = Vec::from_iter(series.iter().map(|(_, test)| test.clone()));
        let mut trials = series.iter().map(|(trial, _)| *trial);
        let (mut logged, runs_dir, interrupted) = (Ok(()), self.dir.runs_dir(), self.interrupted);
        let ended = run_series(&tests, &runs_dir, interrupted, &mut |verdict| {
            if let Some(trial) = trials.next().filter(|_| logged.is_ok()) {
                logged = self.record_verdict(trial, verdict, missing);
            }
        });
        logged?;
        if interrupted.load(Ordering::Relaxed) {
            self.dir.remove_unfinished_runs();
            return Ok(());
        }
        match (ended, trials.next()) {
            (Err(error), Some(trial)) => self.record_failure(trial, error, missing),
            (Err(error), None) => {
                say!("audit: after the last trial on a cluster: {}", error.reason);
                Ok(())
            }
            (Ok(()), _) => Ok(()),
        }
    }

    fn resolve(&self, trial: &Trial) -> Result<TestConfig, UsageError> {
        let manifest = &self.dir.manifest;
        let unchanged = || self.records.iter().filter(|it| it.trial.changes.is_empty());
        let known = unchanged().find_map(TrialRecord::measurements);
        let setup = match known.filter(|_| !trial.changes.is_empty()) {
            Some(known) => self.changed_setup(trial, known)?,
            None => manifest.overrides.clone(),
        };
        let facts = known
            .filter(|_| trial.changes.is_empty())
            .map(|it| &it.facts);
        let test = subject::for_incident(&setup, &trial.incident, facts)?;
        TestConfig::resolve(&test.with("seed", manifest.seed.wrapping_add(trial.number as u64)))
    }

    /// Applies the trial's changes. Those of a compose cluster go into a file in the audit's directory.
    fn changed_setup(&self, trial: &Trial, known: &Measurements) -> Result<Overrides, UsageError> {
        let (setup, changes) = (&self.dir.manifest.overrides, &trial.changes);
        let options = subject::options(setup)?;
        let changed = change::apply(changes, setup, &options, &known.facts);
        let needs_file = matches!(options.system, SystemChoice::Compose(_))
            && changes
                .iter()
                .any(|it| it.scope(setup, &options) == Scope::Broker);
        if !needs_file {
            return Ok(changed);
        }
        let text = change::compose_override(changes, setup, &options, &known.services);
        let text = text.ok_or_else(|| {
            usage_error("the containers do not take their settings from KAFKA_ variables")
        })?;
        let name = change::describe(changes)
            .replace(", ", "+")
            .replace(" and ", "+");
        let name = format!(
            "{}.override.yml",
            name.chars().take(200).collect::<String>()
        );
        let written = self.dir.write(&name, &text);
        written.map_err(|error| UsageError(format!("{error:#}")))?;
        let file = self.dir.path().join(name).display().to_string();
        let files = Vec::from_iter(options.compose_override.into_iter().chain([file]));
        Ok(changed.with("compose-override", files.join(",")))
    }

    fn record_verdict(
        &mut self,
        trial: &Trial,
        verdict: StoredVerdict,
        missing: &[Trial],
    ) -> anyhow::Result<()> {
        let path = verdict.run.clone().unwrap_or_default();
        let path = Path::new(&path);
        let outcome = match Measurements::read(verdict, path) {
            Ok(run) => check_changes(trial, run),
            Err(error) => Outcome::Error(format!("{error:#}")),
        };
        let run_dir = path
            .file_name()
            .map(|name| format!("runs/{}", name.display()));
        self.record(trial, run_dir, outcome, missing)
    }

    fn record_failure(
        &mut self,
        trial: &Trial,
        error: SeriesError,
        missing: &[Trial],
    ) -> anyhow::Result<()> {
        if self.records.iter().all(|it| it.measurements().is_none()) {
            self.failed_starts += 1;
        }
        let outcome = match (error.is_usage, self.failed_starts >= FAILED_STARTS_MAX) {
            (true, true) => bail!(UsageError(error.reason)),
            (false, true) => bail!("no incident could be run: {}", error.reason),
            (true, false) => Outcome::NotApplicable(error.reason),
            (false, false) => Outcome::Error(error.reason),
        };
        self.record(trial, None, outcome, missing)
    }

    fn record(
        &mut self,
        trial: &Trial,
        run_dir: Option<String>,
        outcome: Outcome,
        missing: &[Trial],
    ) -> anyhow::Result<()> {
        let record = TrialRecord {
            trial: trial.clone(),
            run_dir,
            wall_ms: millis(std::mem::replace(&mut self.since, Instant::now()).elapsed()),
            outcome,
        };
        // Resuming retries the others, since the user may have installed what they lacked.
        if record.measurements().is_some() {
            self.dir.append(std::slice::from_ref(&record))?;
        }
        self.records.push(record);
        say!(
            "audit: {}",
            progress::line(&self.dir.manifest, &self.records, missing)
        );
        Ok(())
    }
}

/// A rerun verifies nothing unless the cluster reports the new values.
fn check_changes(trial: &Trial, run: Measurements) -> Outcome {
    // The input of a consumer group is not written by the producer under test.
    let applies = |it: &&change::Change| {
        *it != &change::Change::Idempotence || run.settings.contains_key("idempotent")
    };
    match trial
        .changes
        .iter()
        .filter(applies)
        .find(|it| !it.is_in_effect(&run.facts))
    {
        Some(change) => Outcome::NotApplicable(format!("the cluster ignored {change}")),
        None => Outcome::Measured(Box::new(run)),
    }
}
