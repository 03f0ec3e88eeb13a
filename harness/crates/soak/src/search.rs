//! Chooses the jobs of a soak that generates its scenarios: a new scenario, or the triage of a finding.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use plimsoll_run::{
    APP_RATE_MAX, needs_control_runs, pace, read_control_runs, record_control_runs,
};
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::capacity::Lane;
use super::findings::{Progress, TriageJob, TriageQueue};
use super::generate::{CORPUS_FILE, Generator};
use super::job::Job;
use super::ledger::Ledger;
use super::manifest::SoakDir;
use super::run_order::RunOrder;
use super::shared_cluster::SharedCluster;
use plimsoll_driver::default_jobs;

/// A tiny run waits for most of its time, so one core carries about this many.
const TINY_RUNS_PER_CORE: usize = 24;

pub(crate) struct Search<'a> {
    dir: &'a SoakDir,
    given: &'a Overrides,
    generator: Generator,
    order: RunOrder,
    pub triages: TriageQueue<'a>,
}

/// Returns the file that carries the corpus between the soaks of a results directory.
pub(crate) fn corpus_file(dir: &SoakDir) -> PathBuf {
    dir.path().with_file_name(CORPUS_FILE)
}

/// Returns the options of every run. For an application, this first records its control runs.
pub(crate) fn run_options(dir: &SoakDir, interrupted: &AtomicBool) -> anyhow::Result<Overrides> {
    let mut given = dir.manifest.options.clone();
    if needs_control_runs(plimsoll_clusters::resolve(&given)?.options()) {
        let seeded = given.with(Setting::Seed(dir.manifest.seed));
        given = record_control_runs(&seeded, &dir.path().join("control-runs"), interrupted)?
            .without(&[Key::Seed]);
    }
    if let Some(control_runs) = read_control_runs(&given.options())?
        && !given.contains(Key::Rate)
    {
        given.set(Setting::Rate(
            pace(&control_runs, Some(90)).min(APP_RATE_MAX),
        ));
    }
    Ok(given)
}

impl<'a> Search<'a> {
    pub(crate) fn new(dir: &'a SoakDir, given: &'a Overrides) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir.path().join(super::retention::SCENARIOS))?;
        let generator = Generator::new(given, dir.manifest.header.shard)?;
        Ok(Self {
            dir,
            given,
            order: RunOrder::new(dir.manifest.seed, std::iter::empty()),
            generator,
            triages: TriageQueue::new(&dir.manifest, given),
        })
    }

    /// Returns the most tiny runs that are worth having at once.
    pub(crate) fn tiny_runs_max(&self) -> usize {
        let per_core = if !self.generator.has_tiny_plans() {
            0
        } else if self.given.options().client.is_library() {
            TINY_RUNS_PER_CORE
        } else {
            // The subject is the brokers, whose clusters need most of the machine.
            1
        };
        per_core * default_jobs(true)
    }

    /// Returns the next run of `lane`, unless the subject has no profile for it or has refused them all.
    pub(crate) fn job(&mut self, lane: Lane, ledger: &mut Ledger) -> Option<Job<'a>> {
        let mut rng = self.order.scenario_rng(ledger.next_run(), ledger.refused);
        let plan = match lane {
            Lane::Tiny => self.generator.tiny_plan(&ledger.search_state, &mut rng)?,
            Lane::Cluster => self.generator.long_plan(&ledger.search_state, &mut rng)?,
        };
        let run = ledger.take_run();
        ledger.search_state.count_plan(&plan);
        Some(Job::for_plan(
            run,
            self.given,
            plan,
            self.order.run_seed(run),
        ))
    }

    /// Adds the runs that follow `first` on its cluster. There are none until every profile has started.
    pub(crate) fn add_followers(&mut self, first: &mut Job<'a>, ledger: &mut Ledger) {
        if !self.generator.has_tried_all(&ledger.search_state) {
            return;
        }
        let Some(mut cluster) = SharedCluster::new(first, self.dir, &ledger.search_state) else {
            return;
        };
        let runs_max = self.dir.manifest.runs.unwrap_or(u64::MAX);
        while cluster.has_room() && ledger.next_run() < runs_max {
            let run = ledger.next_run();
            let mut rng = self.order.scenario_rng(run, ledger.refused);
            let state = &ledger.search_state;
            let first_plan = first.plan.as_ref();
            let Some(plan) =
                first_plan.and_then(|plan| self.generator.plan_after(plan, state, &mut rng))
            else {
                return;
            };
            let job = Job::for_plan(run, self.given, plan.clone(), self.order.run_seed(run));
            if !cluster.admit(&job) {
                return;
            }
            ledger.take_run();
            ledger.search_state.count_plan(&plan);
            first.followers.push(job);
        }
    }

    /// Returns a job that repeats or shrinks a finding, if one is due in a `lane` with room for `jobs`.
    pub(crate) fn triage(
        &mut self,
        ledger: &Ledger,
        lane: Lane,
        jobs: usize,
        elapsed_ms: u64,
        has_runs_left: bool,
    ) -> Option<TriageJob<'a>> {
        let progress = Progress {
            elapsed_ms,
            triage_ms: ledger.triage_ms,
            has_runs_left,
            jobs,
            // The first run of a profile is more likely to find something than any later one.
            is_early: !self.generator.has_tried_all(&ledger.search_state)
                && elapsed_ms < self.dir.manifest.time_limit_ms / 2,
            has_failed: ledger.has_failed(),
        };
        self.triages
            .next(&ledger.findings, lane == Lane::Tiny, progress)
    }
}
