//! Runs trials, as many as possible on one cluster, and logs their outcomes.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::bail;
use plimsoll_clusters::capabilities;
use plimsoll_engine::usage::{UsageError, unsupported};
use plimsoll_run::{RunResult, can_share_cluster};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Overrides, Setting};

use super::change::{self, Scope};
use super::manifest::AuditDir;
use super::trial::{Measurements, Outcome, Trial, TrialRecord};
use super::{progress, subject};
use crate::engine::{child_spec, millis, run_tests};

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
        let (mut trials, mut tests) = match self.resolve(first) {
            Ok(spec) => (vec![first], vec![spec]),
            Err(error) => return self.record_result(first, RunResult::from_error(&error), missing),
        };
        for trial in others.iter().filter(|it| it.changes == first.changes) {
            if let Ok(spec) = self.resolve(trial)
                && can_share_cluster(&tests[0], &spec)
            {
                trials.push(trial);
                tests.push(spec);
            }
        }
        let (mut trials, mut logged, interrupted) = (trials.into_iter(), Ok(()), self.interrupted);
        run_tests(
            tests,
            interrupted,
            &mut |result| match (trials.next(), result) {
                (_, RunResult::Failed(_)) if interrupted.load(Ordering::Relaxed) => {}
                (Some(trial), result) if logged.is_ok() => {
                    logged = self.record_result(trial, result, missing)
                }
                (None, RunResult::Failed(reason)) => {
                    say!("audit: after the last trial on a cluster: {reason}")
                }
                _ => {}
            },
        );
        if interrupted.load(Ordering::Relaxed) {
            self.dir.remove_unfinished_runs();
        }
        logged
    }

    fn resolve(&self, trial: &Trial) -> anyhow::Result<RunSpec> {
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
        let seed = manifest.seed.wrapping_add(trial.number as u64);
        child_spec(&test.with(Setting::Seed(seed)), &self.dir.runs_dir())
    }

    /// Applies the trial's changes. Those of a compose cluster go into a file in the audit's directory.
    fn changed_setup(&self, trial: &Trial, known: &Measurements) -> anyhow::Result<Overrides> {
        let (setup, changes) = (&self.dir.manifest.overrides, &trial.changes);
        let options = setup.options();
        let changed = change::apply(changes, setup, &known.facts);
        let needs_file = capabilities(&options).is_discovered
            && changes.iter().any(|it| it.scope(setup) == Scope::Broker);
        if !needs_file {
            return Ok(changed);
        }
        let text = change::compose_override(changes, setup, &known.services);
        let text = text.ok_or_else(|| {
            unsupported("the containers do not take their settings from KAFKA_ variables")
        })?;
        let name = change::describe(changes)
            .replace(", ", "+")
            .replace(" and ", "+");
        let name = format!("{name:.200}.override.yml");
        self.dir.write(&name, &text)?;
        let file = self.dir.path().join(name).display().to_string();
        let files = Vec::from_iter(options.compose_override.into_iter().chain([file]));
        Ok(changed.with(Setting::ComposeOverride(files.join(","))))
    }

    /// Only an unsupported incident is not applicable. Any other error leaves the audit inconclusive.
    fn record_result(
        &mut self,
        trial: &Trial,
        result: RunResult,
        missing: &[Trial],
    ) -> anyhow::Result<()> {
        let has_run = self.records.iter().any(|it| it.measurements().is_some());
        self.failed_starts +=
            usize::from(!has_run && matches!(result, RunResult::Usage(_) | RunResult::Failed(_)));
        let is_hopeless = self.failed_starts >= FAILED_STARTS_MAX;
        let (run_dir, outcome) = match result {
            RunResult::Finished(run) => {
                let name = run.dir.file_name();
                let run_dir = name.map(|name| format!("runs/{}", name.display()));
                match Measurements::new(*run) {
                    Ok(run) => (run_dir, check_changes(trial, run)),
                    Err(reason) => (run_dir, Outcome::Error(reason)),
                }
            }
            RunResult::Unsupported(reason) => (None, Outcome::NotApplicable(reason)),
            RunResult::Usage(reason) if is_hopeless => bail!(UsageError(reason)),
            RunResult::Failed(reason) if is_hopeless => bail!("no incident could be run: {reason}"),
            RunResult::Usage(reason) | RunResult::Failed(reason) => (None, Outcome::Error(reason)),
        };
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
