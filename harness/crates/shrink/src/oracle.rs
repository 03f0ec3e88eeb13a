//! Tests whether a candidate still reproduces the anomaly.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context;
use plimsoll_clusters::Observer;
use plimsoll_clusters::{ResolvedSystem, resolve};
use plimsoll_console::numbers::counted;
use plimsoll_console::progress::Activity;
use plimsoll_engine::runner::HarnessError;
use plimsoll_run::simulated::Simulation;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Overrides, Setting};

use super::case::Case;
use super::target::Target;
use plimsoll_driver::{Pool, default_jobs, run_child};

/// The approximate time to spend simulating a candidate before rejecting it.
const CANDIDATE_BUDGET: Duration = Duration::from_millis(600);
const SEEDS_MIN: f64 = 4.0;
const SEEDS_MAX: f64 = 48.0;

/// Runs candidates: in simulation with several seeds, or on real processes several times.
pub struct Oracle<'a> {
    pub target: &'a Target,
    pub system: ResolvedSystem,
    /// The number of real runs per candidate, or `None` to simulate.
    pub real_runs: Option<usize>,
    /// The options that every run gets.
    pub shared: &'a Overrides,
    /// Removed on drop.
    pub scratch_dir: PathBuf,
    pub deadline: Instant,
    pub interrupted: &'a AtomicBool,
    /// The number of runs so far.
    pub runs: u64,
    /// The wall-clock time of those runs.
    pub elapsed: Duration,
    pub activity: Activity,
}

impl Drop for Oracle<'_> {
    fn drop(&mut self) {
        // A leftover directory only wastes space.
        let _ = std::fs::remove_dir_all(&self.scratch_dir);
    }
}

impl Oracle<'_> {
    /// Resolves `case` through a scenario file, so that it runs exactly as the final file will. The
    /// inner error means that the combination of options is invalid.
    pub fn resolve(&self, case: &Case) -> anyhow::Result<anyhow::Result<RunSpec>> {
        let file = self.scratch_dir.join("candidate.toml");
        std::fs::write(&file, case.scenario("Candidate").to_toml())
            .context("writing a candidate scenario")?;
        Ok(resolve(&self.shared.clone().with(Setting::Scenario(file))))
    }

    pub fn should_stop(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed) || Instant::now() >= self.deadline
    }

    /// Returns the number of seeds to try per candidate, based on the cost of earlier runs.
    pub fn affordable_seeds(&self) -> usize {
        let seconds_per_run = self.elapsed.as_secs_f64() / self.runs.max(1) as f64;
        let budget = CANDIDATE_BUDGET.as_secs_f64() * default_jobs(true) as f64;
        (budget / seconds_per_run.max(1e-4)).clamp(SEEDS_MIN, SEEDS_MAX) as usize
    }

    /// Returns the first of `seed_count` seeds that reproduces the anomaly, starting with the
    /// case's seed. Real runs repeat that seed instead.
    pub fn find_seed(&mut self, case: &Case, seed_count: usize) -> anyhow::Result<Option<u64>> {
        let Ok(spec) = self.resolve(case)? else {
            return Ok(None);
        };
        let done = counted(self.runs, "run");
        self.activity.update(
            &format!("shrink: {done} done, trying {}", case.describe()),
            self.deadline.checked_duration_since(Instant::now()),
        );
        let others = (1..).filter(|seed| *seed != case.seed);
        let (jobs, seeds) = match self.real_runs {
            Some(runs) => (1, vec![case.seed; runs]),
            None => (
                default_jobs(true),
                std::iter::once(case.seed)
                    .chain(others)
                    .take(seed_count)
                    .collect(),
            ),
        };
        let start = Instant::now();
        let reproduces = |seed: &u64| self.reproduces(&spec, *seed);
        let results =
            Pool::new(jobs, self.interrupted).map_until(&seeds, &reproduces, |is_hit| *is_hit)?;
        self.runs += results.len() as u64;
        self.elapsed += start.elapsed();
        let first_hit = results.into_iter().find(|(_, is_hit)| *is_hit);
        Ok(first_hit.map(|(index, _)| seeds[index]))
    }

    /// Counts the `seeds` that reproduce the anomaly in simulation.
    pub fn count_reproducing(&self, case: &Case, seeds: &[u64]) -> anyhow::Result<usize> {
        let spec = self.resolve(case)??;
        let results = Pool::new(default_jobs(true), self.interrupted)
            .map(seeds, &|seed| self.reproduces(&spec, *seed))?;
        Ok(results.into_iter().filter(|reproduced| *reproduced).count())
    }

    /// Executes one run. A harness failure does not count as a reproduction.
    fn reproduces(&self, spec: &RunSpec, seed: u64) -> anyhow::Result<bool> {
        if self.real_runs.is_some() {
            let verdict = run_child::<()>(spec.given(), &self.scratch_dir, self.interrupted)
                .verdict
                .inspect_err(|reason| say!("shrink: a run produced no verdict: {reason}"));
            return Ok(verdict.is_ok_and(|verdict| self.target.is_in(&verdict)));
        }
        let simulation = Simulation::new(spec, &self.system, seed)?;
        let found = if spec.options().workload.is_log() {
            simulation
                .run_log(Observer::until(self.interrupted))
                .map(|(_, verdict)| self.target.is_in(&verdict))
        } else {
            simulation
                .run_key_value(self.interrupted)
                .map(|(_, verdict)| self.target.is_in(&verdict))
        };
        match found {
            Err(error) if error.is::<HarnessError>() => Ok(false),
            result => result,
        }
    }
}
