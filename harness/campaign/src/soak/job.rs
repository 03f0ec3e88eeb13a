//! Executes one run of a cell or one trial of a canary.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};

use plimsoll_spec::options::{Overrides, Setting};

use super::manifest::SoakDir;
use super::record::{CanaryTrial, Record, RunStatus};
use super::retention::RUNNING;
use super::suite::{Canary, Cell};
use crate::engine::{millis, run_child};

/// A run that has been scheduled.
pub struct Job<'a> {
    /// The backoff before the run starts.
    pub delay: Duration,
    /// The run's index in the run order, or the canary's round.
    run: u64,
    name: String,
    seed: u64,
    overrides: &'a Overrides,

    /// The canary and the trial number, starting at 1.
    canary: Option<(&'a Canary, u32)>,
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
        }
    }

    pub fn for_canary(round: u64, canary: &'a Canary, trial: u32, seed: u64) -> Self {
        Self {
            delay: Duration::ZERO,
            run: round,
            name: format!("canary {}", canary.bug),
            seed,
            overrides: &canary.overrides,

            canary: Some((canary, trial)),
        }
    }

    /// Returns the directory that the job writes to while it runs.
    pub fn scratch_dir(&self, soak_dir: &Path) -> PathBuf {
        soak_dir.join(RUNNING).join(match self.canary {
            Some((_, trial)) => format!("canary-{}-{trial}", self.run),
            None => format!("run-{}", self.run),
        })
    }

    /// Returns the name under which the run is kept. `nth` is its line number in the run log.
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
    pub fn execute(&self, dir: &SoakDir, interrupted: &AtomicBool) -> Record {
        let not_before = Instant::now() + self.delay;
        while Instant::now() < not_before && !interrupted.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(20));
        }
        let started_utc = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
        let start = Instant::now();
        let overrides = self.overrides.clone().with(Setting::Seed(self.seed));
        let timeout = dir
            .manifest
            .run_limit_ms
            .map(|ms| Setting::RunTimeout(plimsoll_engine::duration::Duration { ms }));
        let limited = timeout.into_iter().fold(overrides.clone(), Overrides::with);
        let child = run_child(&limited, &self.scratch_dir(dir.path()), interrupted);
        let mut record = Record {
            run: self.run,
            cell: self.name.clone(),
            seed: self.seed,
            wall_ms: millis(start.elapsed()),
            run_rss_kib: child.max_rss_kib,
            changed_timers: child.changed_timers,
            started_utc,
            replay: overrides.replay_command(self.seed),
            ..Record::default()
        };
        match child.verdict {
            Ok(verdict) => record.apply_verdict(&verdict),
            Err(reason) => record.finding = reason,
        }
        record.canary = self.canary_trial(&record);
        record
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
