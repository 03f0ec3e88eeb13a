//! Executes one run of a cell or one trial of a canary.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime};

use plimsoll_spec::options::{Overrides, Setting};

use super::plan::Plan;
use super::record::{CanaryTrial, Record, RunStatus};
use super::retention::{RUNNING, SCENARIOS};
use super::runner::Runner;
use super::suite::{Canary, Cell};
use crate::engine::millis;

/// A run that has been scheduled.
pub struct Job<'a> {
    /// The backoff before the run starts.
    pub delay: Duration,
    /// The run's index in the run order, or the canary's round.
    pub run: u64,
    name: String,
    seed: u64,
    overrides: &'a Overrides,

    /// The canary and the trial number, starting at 1.
    canary: Option<(&'a Canary, u32)>,
    /// The generated scenario.
    plan: Option<Plan>,
    /// The signatures that already have a run with a report.
    pub documented: BTreeSet<String>,
}

impl<'a> Job<'a> {
    pub fn for_cell(run: u64, cell: &'a Cell, seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            run,
            name: cell.name.clone(),
            seed,
            overrides: &cell.overrides,

            canary: None,
            plan: None,
            documented: BTreeSet::new(),
        }
    }

    pub fn for_plan(run: u64, given: &'a Overrides, plan: Plan, seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            run,
            name: plan.theme.clone(),
            seed,
            overrides: given,
            canary: None,
            plan: Some(plan),
            documented: BTreeSet::new(),
        }
    }

    /// Returns the file of the generated scenario, if there is one.
    pub fn scenario_file(&self, soak_dir: &Path) -> Option<PathBuf> {
        let name = format!("{SCENARIOS}/{}-{}.toml", self.run, self.seed);
        self.plan.as_ref().map(|_| soak_dir.join(name))
    }

    pub fn for_canary(round: u64, canary: &'a Canary, trial: u32, seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            run: round,
            name: format!("canary {}", canary.bug),
            seed,
            overrides: &canary.overrides,

            canary: Some((canary, trial)),
            plan: None,
            documented: BTreeSet::new(),
        }
    }

    /// Returns the options of the run, including those of its generated scenario.
    pub fn options(&self) -> Overrides {
        let varied = self.plan.as_ref().map(|it| it.settings.clone());
        varied.unwrap_or_default().with_all(self.overrides)
    }

    /// Returns the directory that the job writes to while it runs.
    pub fn scratch_dir(&self, soak_dir: &Path) -> PathBuf {
        soak_dir.join(RUNNING).join(match self.canary {
            Some((_, trial)) => format!("canary-{}-{trial}", self.run),
            None => format!("run-{}", self.run),
        })
    }

    /// Returns the name under which the run is kept. `nth` is its number in reports.
    pub fn label(&self, nth: u64) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
        let mut slug: String = self.name.chars().map(plain).collect();
        while slug.contains("--") {
            slug = slug.replace("--", "-");
        }
        slug.truncate(60);
        format!("{nth:06}-{}-{}", slug.trim_matches('-'), self.seed)
    }

    /// Runs the job. The scheduler fills in the fields that describe the soak as a whole.
    pub fn execute(&self, runner: &Runner<'_>) -> Record {
        let not_before = Instant::now() + self.delay;
        while Instant::now() < not_before && !runner.interrupted.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(20));
        }
        let started_utc = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
        let start = Instant::now();
        let file = self.scenario_file(runner.dir.path());
        let overrides = (file.clone().map(Setting::Scenario).into_iter())
            .fold(self.overrides.clone(), Overrides::with);
        let written = file
            .zip(self.plan.as_ref())
            .map(|(file, plan)| std::fs::write(file, plan.to_toml()));
        let result = match written {
            Some(Err(error)) => Record {
                finding: format!("writing the scenario: {error}"),
                ..Record::default()
            },
            _ => self.run(&overrides, runner),
        };
        let episodes = self.plan.iter().flat_map(|it| &it.episodes);
        let mut record = Record {
            run: self.run,
            cell: self.name.clone(),
            seed: self.seed,
            wall_ms: millis(start.elapsed()),
            started_utc,
            replay: overrides.replay_command(self.seed),
            episodes: episodes.map(|it| it.label.clone()).collect(),
            needs: self.plan.iter().flat_map(Plan::needs).collect(),
            plan: self.plan.clone(),
            ..result
        };
        record.canary = self.canary_trial(&record);
        record
    }

    /// A simulation is deterministic, so one that found something new is repeated to write its report.
    fn run(&self, overrides: &Overrides, runner: &Runner<'_>) -> Record {
        let needs_no_report = |it: &Record| {
            let is_documented = it.signatures.iter().all(|it| self.documented.contains(it));
            is_documented && it.status.is_conclusive()
        };
        let mut simulated = runner.simulate(overrides, self.seed);
        if let Some(record) = simulated.take_if(|it| needs_no_report(it)) {
            return record;
        }
        let repeated = runner.run(overrides, self.seed, &self.scratch_dir(runner.dir.path()));
        // A violation stands even if its report cannot be written.
        simulated
            .filter(|it| it.status == RunStatus::Invalid && !repeated.status.is_conclusive())
            .unwrap_or(repeated)
    }

    /// Evaluates a canary trial. Only an expected anomaly counts as catching the bug.
    fn canary_trial(&self, record: &Record) -> Option<CanaryTrial> {
        let (canary, trial) = self.canary?;
        let is_expected = canary
            .expect
            .iter()
            .any(|anomaly| record.violations.contains_key(anomaly));
        Some(CanaryTrial {
            bug: canary.bug.clone(),
            round: self.run,
            trial,
            trials_max: canary.trials,
            caught: record.status == RunStatus::Invalid && is_expected,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_expected_anomaly_catches_a_canary() {
        let canary = Canary {
            bug: "ignores-deposition".to_owned(),
            expect: vec!["two-leaders".to_owned()],
            trials: 3,
            overrides: Overrides::default(),
        };
        let job = Job::for_canary(4, &canary, 2, 99);
        let caught = |status, anomaly: &str| {
            let record = Record {
                status,
                violations: [(anomaly.to_owned(), 1)].into(),
                ..Record::default()
            };
            job.canary_trial(&record).is_some_and(|trial| trial.caught)
        };
        assert!(caught(RunStatus::Invalid, "two-leaders"));
        assert!(!caught(RunStatus::Invalid, "duplicate"));
        assert!(!caught(RunStatus::HarnessFailure, "two-leaders"));
    }

    #[test]
    fn a_kept_run_has_a_short_name_that_sorts_by_time() {
        let cell = Cell {
            name: "acks all [faults=kill,pause]".to_owned(),
            weight: 1,
            overrides: Overrides::default(),
        };
        assert_eq!(
            Job::for_cell(11, &cell, 5).label(12),
            "000012-acks-all-faults-kill-pause-5"
        );
    }
}
