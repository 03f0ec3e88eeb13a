//! Schedules and executes the simulated runs of a search.

use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use plimsoll_clusters::{Observer, ResolvedSystem, resolve};
use plimsoll_engine::runner::simulated::Coverage;
use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_run::simulated::{Outcome, RunSummary, Simulation};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Overrides;

use super::grid::Grid;
use super::guide::Guide;
use super::result::{SearchJob, SearchResult};
use super::strategy::Strategy;
use crate::engine::{Pool, Scheduler, millis};
use crate::shard::Shard;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// The limits and output of a search. The default is a silent, unlimited search on one thread.
#[derive(Clone, Debug, Default)]
pub struct SearchOptions {
    /// The maximum number of runs across all shards.
    pub runs: Option<u64>,
    /// The time after which no run starts.
    pub time_budget: Option<Duration>,
    /// The number of parallel runs. 0 is treated as 1.
    pub jobs: usize,
    /// The subset of seeds to run.
    pub shard: Shard,
    /// Whether to print progress to stderr.
    pub show_progress: bool,
    /// Whether to compute a hash of all histories.
    pub digest: bool,
}

/// A validated test and strategy, which can be searched from any first seed.
pub struct Search {
    /// The options of every run.
    pub spec: RunSpec,
    pub(super) strategy: Strategy,
    system: ResolvedSystem,
}

impl Search {
    /// Prepares a search of the test that `overrides` describes.
    ///
    /// # Errors
    /// If the options are invalid, conflict with `strategy`, or cannot be simulated.
    pub fn new(overrides: &Overrides, strategy: Strategy) -> anyhow::Result<Self> {
        let spec = resolve(&strategy.apply(overrides)?)?;
        let system = ResolvedSystem::find(spec.options(), None)?;
        Ok(Self {
            spec,
            strategy,
            system,
        })
    }

    /// Searches until a run is invalid or fails, a limit is reached, or `interrupted` is set.
    ///
    /// # Errors
    /// If a simulation cannot be set up, or panics.
    pub fn run(
        &self,
        options: &SearchOptions,
        first_seed: u64,
        interrupted: &AtomicBool,
    ) -> anyhow::Result<SearchResult> {
        let mut scheduler = SearchScheduler {
            search: self,
            options,
            first_seed,
            next_index: 0,
            guide: Guide::default(),
            grid: Grid::new(self.spec.options()),
            start: Instant::now(),
            last_progress: Instant::now(),
            result: SearchResult::default(),
        };
        Pool::new(options.jobs, interrupted).run(&mut scheduler, &|job| {
            self.execute(job, options.digest, interrupted)
        })?;
        Ok(scheduler.result)
    }

    /// Simulates a single seed with its random fault schedule.
    ///
    /// # Errors
    /// If the simulation cannot be set up.
    pub fn run_seed(&self, seed: u64, interrupted: &AtomicBool) -> anyhow::Result<Outcome> {
        let simulation = Simulation::new(&self.spec, &self.system, seed)?;
        Ok(simulation
            .summarize(Observer::until(interrupted), false)?
            .outcome)
    }

    fn execute(
        &self,
        job: &SearchJob,
        wants_digest: bool,
        interrupted: &AtomicBool,
    ) -> anyhow::Result<JobOutput> {
        let cpu_before = thread_cpu_time();
        let scripted = job
            .schedule
            .clone()
            .map(|faults| self.spec.with_faults(faults));
        let mut coverage = Coverage::default();
        let observer = Observer {
            inspector: (self.strategy == Strategy::Guided).then_some(&mut coverage),
            ..Observer::until(interrupted)
        };
        let spec = scripted.as_ref().unwrap_or(&self.spec);
        let run =
            Simulation::new(spec, &self.system, job.seed)?.summarize(observer, wants_digest)?;
        Ok(JobOutput {
            run,
            coverage,
            cpu: thread_cpu_time().saturating_sub(cpu_before),
        })
    }
}

struct JobOutput {
    run: RunSummary,
    coverage: Coverage,
    cpu: Duration,
}

struct SearchScheduler<'a> {
    search: &'a Search,
    options: &'a SearchOptions,
    first_seed: u64,
    next_index: u64,
    guide: Guide,
    grid: Grid,
    start: Instant,
    last_progress: Instant,
    result: SearchResult,
}

impl SearchScheduler<'_> {
    fn is_finished(&self) -> bool {
        let options = self.options;
        let shard_runs = options
            .runs
            .map(|runs| options.shard.seed_count(self.first_seed, runs));
        self.result.violation.is_some()
            || self.result.totals.failed.is_some()
            || shard_runs.is_some_and(|runs| self.next_index >= runs)
            || options
                .time_budget
                .is_some_and(|budget| self.start.elapsed() >= budget)
    }

    fn guided_schedule(&self, seed: u64) -> Vec<PlannedFault> {
        let Search { spec, system, .. } = self.search;
        // If the simulation cannot be set up, the job reports that.
        let random = Simulation::new(spec, system, seed).map(|it| it.fault_schedule());
        self.guide.next(
            seed,
            random.unwrap_or_default(),
            spec.options().time_limit.ms,
        )
    }
}

impl Scheduler for SearchScheduler<'_> {
    type Job = SearchJob;
    type Output = anyhow::Result<JobOutput>;

    fn next_job(&mut self) -> Option<SearchJob> {
        if self.is_finished() {
            return None;
        }
        let index = self.next_index;
        self.next_index += 1;
        let seed = self.options.shard.seed(self.first_seed, index);
        let (seed, schedule) = match self.search.strategy {
            Strategy::Uniform | Strategy::Triggered => (seed, None),
            Strategy::Guided => (seed, Some(self.guided_schedule(seed))),
            // Every run uses the first seed, so that only the faults differ.
            Strategy::Systematic => match self.grid.nth(seed.wrapping_sub(self.first_seed)) {
                None => {
                    self.result.exhausted = Some(self.grid.len());
                    return None;
                }
                schedule => (self.first_seed, schedule),
            },
        };
        Some(SearchJob {
            index,
            seed,
            schedule,
        })
    }

    fn record(&mut self, job: SearchJob, output: Self::Output) -> anyhow::Result<()> {
        let output = output?;
        if let (Strategy::Guided, Some(schedule)) = (self.search.strategy, &job.schedule) {
            self.guide
                .learn(schedule.clone(), output.coverage.into_states());
        }
        self.result.add(job, output.run);
        self.result.cpu += output.cpu;
        self.result.totals.cpu_ms = millis(self.result.cpu);
        self.result.totals.took_ms = millis(self.start.elapsed());
        if self.options.show_progress && self.last_progress.elapsed() >= PROGRESS_INTERVAL {
            self.last_progress = Instant::now();
            say!("explore: {}", self.result.progress());
        }
        Ok(())
    }
}

fn thread_cpu_time() -> Duration {
    let clock = nix::time::clock_gettime(nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID);
    clock.map_or(Duration::ZERO, Duration::from)
}
