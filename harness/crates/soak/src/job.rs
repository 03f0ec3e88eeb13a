//! Executes one run of a configuration or of a canary.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime};

use plimsoll_report::RunSummary;
use plimsoll_spec::options::{Overrides, Setting};

use super::evidence::Identity;
use super::plan::Plan;
use super::record::CanaryRun;
use super::retention::{RUNNING, SCENARIOS};
use super::runner::Runner;
use super::soak_run::SoakRun;
use super::suite::{Canary, WeightedConfiguration};
use plimsoll_driver::{millis, progress};

/// One of the runs in a canary's round.
#[derive(Clone, Copy)]
struct CanaryAttempt<'a> {
    canary: &'a Canary,
    /// Starts at 1.
    number: u32,
}

/// A run that has been scheduled.
pub(crate) struct Job<'a> {
    /// The backoff before the run starts.
    pub delay: Duration,
    /// The run's index in the run order, or the canary's round.
    pub run: u64,
    pub name: String,
    pub seed: u64,
    overrides: &'a Overrides,
    canary: Option<CanaryAttempt<'a>>,
    /// The generated scenario.
    pub plan: Option<Plan>,
    /// The bugs that already have a run with a report.
    pub documented: Vec<Identity>,
    /// The runs that follow this one on its cluster.
    pub followers: Vec<Job<'a>>,
}

impl<'a> Job<'a> {
    fn new(run: u64, name: String, overrides: &'a Overrides, seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            run,
            name,
            seed,
            overrides,
            canary: None,
            plan: None,
            documented: Vec::new(),
            followers: Vec::new(),
        }
    }

    pub(crate) fn for_configuration(
        run: u64,
        configuration: &'a WeightedConfiguration,
        seed: u64,
    ) -> Self {
        Self::new(
            run,
            configuration.name.clone(),
            &configuration.overrides,
            seed,
        )
    }

    pub(crate) fn for_plan(run: u64, given: &'a Overrides, plan: Plan, seed: u64) -> Self {
        let name = plan.profile.clone();
        Self {
            plan: Some(plan),
            ..Self::new(run, name, given, seed)
        }
    }

    pub(crate) fn for_canary(round: u64, canary: &'a Canary, number: u32, seed: u64) -> Self {
        let name = format!("canary {}", canary.bug);
        Self {
            canary: Some(CanaryAttempt { canary, number }),
            ..Self::new(round, name, &canary.overrides, seed)
        }
    }

    /// Returns the file of the generated scenario, if there is one.
    pub(crate) fn scenario_file(&self, soak_dir: &Path) -> Option<PathBuf> {
        let name = format!("{SCENARIOS}/{}-{}.toml", self.run, self.seed);
        self.plan.is_some().then(|| soak_dir.join(name))
    }

    /// Returns the options of the run, including those of its generated scenario.
    pub(crate) fn options(&self) -> Overrides {
        let varied = self.plan.as_ref().map(|plan| plan.settings.clone());
        varied.unwrap_or_default().with_all(self.overrides)
    }

    /// Returns the directory that the job writes to while it runs.
    pub(crate) fn scratch_dir(&self, soak_dir: &Path) -> PathBuf {
        soak_dir.join(RUNNING).join(match self.canary {
            Some(CanaryAttempt { number, .. }) => format!("canary-{}-{number}", self.run),
            None => format!("run-{}", self.run),
        })
    }

    /// Returns the name under which the run is kept. `nth` is its number in reports.
    pub(crate) fn label(&self, nth: u64) -> String {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
        let mut slug: String = self.name.chars().map(plain).collect();
        while slug.contains("--") {
            slug = slug.replace("--", "-");
        }
        slug.truncate(60);
        format!("{nth:06}-{}-{}", slug.trim_matches('-'), self.seed)
    }

    /// Runs the job. The strategy fills in the fields that describe the soak as a whole.
    pub(crate) fn execute(&self, runner: &Runner<'_>) -> SoakRun {
        let _running = progress::running(&self.name);
        let not_before = Instant::now() + self.delay;
        while Instant::now() < not_before && !runner.interrupted.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(20));
        }
        let (start, soak_dir) = (Instant::now(), runner.dir.path());
        let result = match self.write_scenario(soak_dir) {
            Ok(()) => self.run(&self.run_overrides(soak_dir), runner),
            Err(error) => SoakRun {
                summary: RunSummary::harness_failure(format!("writing the scenario: {error}")),
                ..SoakRun::default()
            },
        };
        self.complete(result, soak_dir, start.elapsed())
    }

    /// Writes the file of the generated scenario, if there is one.
    pub(crate) fn write_scenario(&self, soak_dir: &Path) -> std::io::Result<()> {
        match self.plan.as_ref().zip(self.scenario_file(soak_dir)) {
            Some((plan, file)) => std::fs::write(file, plan.to_toml()),
            None => Ok(()),
        }
    }

    /// Returns the options that start the run, once its scenario has been written.
    pub(crate) fn run_overrides(&self, soak_dir: &Path) -> Overrides {
        match self.scenario_file(soak_dir) {
            Some(file) => self.overrides.clone().with(Setting::Scenario(file)),
            None => self.overrides.clone(),
        }
    }

    /// Adds what describes the job to the `result` of its run, which has just ended after `duration`.
    pub(crate) fn complete(&self, result: SoakRun, soak_dir: &Path, duration: Duration) -> SoakRun {
        let started = SystemTime::now() - duration;
        let parts = self.plan.iter().flat_map(|plan| &plan.parts);
        SoakRun {
            run: self.run,
            configuration: self.name.clone(),
            seed: self.seed,
            wall_ms: millis(duration),
            started_utc: humantime::format_rfc3339_seconds(started).to_string(),
            replay: self.run_overrides(soak_dir).replay_command(self.seed),
            is_tiny: self.plan.as_ref().is_some_and(|plan| plan.is_tiny),
            part_labels: parts.map(|part| part.label.clone()).collect(),
            needs: self.plan.iter().flat_map(Plan::needs).collect(),
            plan: self.plan.clone(),
            ..result
        }
    }

    /// A simulation is deterministic, so one that found something new is repeated to write its report.
    fn run(&self, overrides: &Overrides, runner: &Runner<'_>) -> SoakRun {
        let needs_no_report =
            |record: &SoakRun| record.is_conclusive() && record.shows_only(&self.documented);
        let simulated = match runner.simulate(overrides, self.seed) {
            Some(record) if needs_no_report(&record) => return record,
            other => other,
        };
        let repeated = runner.run(overrides, self.seed, &self.scratch_dir(runner.dir.path()));
        // A violation stands even if its report cannot be written.
        match simulated {
            Some(record) if record.has_new_violation() && !repeated.is_conclusive() => record,
            _ => repeated,
        }
    }

    /// Evaluates the run, if this is the job of a canary. Only an expected anomaly counts as catching the bug.
    pub(crate) fn canary_run(&self, record: &SoakRun) -> Option<CanaryRun> {
        let CanaryAttempt { canary, number } = self.canary?;
        let is_expected = canary
            .expect
            .iter()
            .any(|anomaly| record.violations.contains_key(anomaly));
        Some(CanaryRun {
            bug: canary.bug.clone(),
            round: self.run,
            number,
            runs_max: canary.runs,
            caught: record.has_new_violation() && is_expected,
        })
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Anomaly;

    use super::*;
    use crate::soak_run::tests::Ending;

    #[test]
    fn only_an_expected_anomaly_catches_a_canary() {
        let canary = Canary {
            bug: "ignores-deposition".to_owned(),
            expect: vec![Anomaly::TwoLeaders],
            runs: 3,
            overrides: Overrides::default(),
        };
        let job = Job::for_canary(4, &canary, 2, 99);
        let caught = |ending: Ending, anomaly| {
            let record = SoakRun {
                summary: RunSummary {
                    violations: [(anomaly, 1)].into(),
                    ..ending.summary()
                },
                ..SoakRun::default()
            };
            job.canary_run(&record).is_some_and(|run| run.caught)
        };
        assert!(caught(Ending::Invalid, Anomaly::TwoLeaders));
        assert!(!caught(Ending::Invalid, Anomaly::Duplicate));
        assert!(!caught(Ending::HarnessFailure, Anomaly::TwoLeaders));
    }

    #[test]
    fn a_kept_run_has_a_short_name_that_sorts_by_time() {
        let configuration = WeightedConfiguration {
            name: "acks all [faults=kill,pause]".to_owned(),
            weight: 1,
            overrides: Overrides::default(),
        };
        assert_eq!(
            Job::for_configuration(11, &configuration, 5).label(12),
            "000012-acks-all-faults-kill-pause-5"
        );
    }
}
