//! Executes one test, in memory or in a child process, and summarizes it as a [`Record`].

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use plimsoll_engine::duration::Duration;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_report::ChangedTimers;
use plimsoll_run::Finished;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::evidence::Evidence;
use super::findings::{Symptoms, already_tested};
use super::manifest::{SoakDir, Source};
use super::record::{Record, RunStatus};
use super::simulate::SimulatedTest;
use crate::engine::run_child;

/// What the jobs of a soak share.
pub struct Runner<'a> {
    pub dir: &'a SoakDir,
    pub interrupted: &'a AtomicBool,
    /// The test of a soak that repeats one.
    repeated: OnceLock<Option<SimulatedTest>>,
}

impl<'a> Runner<'a> {
    pub fn new(dir: &'a SoakDir, interrupted: &'a AtomicBool) -> Self {
        Self {
            dir,
            interrupted,
            repeated: OnceLock::new(),
        }
    }

    /// Runs a test in memory if the soak is a simulated search. The record has no files or evidence.
    pub fn simulate(&self, overrides: &Overrides, seed: u64) -> Option<Record> {
        let manifest = &self.dir.manifest;
        // A program's own checkers run only in a child.
        (manifest.is_simulated_search() && Invocation::current().is_plimsoll()).then_some(())?;
        let new = || SimulatedTest::new(overrides).ok();
        let own;
        let test = match manifest.source {
            Source::Test => self.repeated.get_or_init(new).as_ref()?,
            _ => {
                own = new()?;
                &own
            }
        };
        let run = test.run(seed, self.interrupted).ok()?;
        let (causes, violations) = (run.causes.clone(), run.violations.clone());
        let symptoms = Symptoms::from_simulation(test.spec.options(), causes, violations);
        let mut record = Record::from_simulation(run);
        record.changed_timers.clone_from(&test.changed_timers);
        record.workload = test.spec.options().workload.name().to_owned();
        symptoms.apply_to(&mut record);
        Some(record)
    }

    /// Runs a test in a child process, with its run directory in `scratch`.
    pub fn run(&self, overrides: &Overrides, seed: u64, scratch: &Path) -> Record {
        let timeout = self
            .dir
            .manifest
            .run_limit_ms
            .map(|ms| Setting::RunTimeout(Duration { ms }));
        let limited = timeout.into_iter().fold(overrides.clone(), Overrides::with);
        let limited = limited.with(Setting::Seed(seed));
        let child = run_child(&limited, scratch, self.interrupted);
        let mut record = Record {
            run_rss_kib: child.max_rss_kib,
            culprits: child.culprits,
            ..Record::default()
        };
        match (child.verdict, child.finished) {
            (Ok(verdict), Some(finished)) => {
                record.apply_verdict(&verdict);
                record.changed_timers = ChangedTimers::union([&finished.facts.changed_timers]);
                record.situations.clone_from(&finished.situations);
                record.fault_kinds.clone_from(&finished.fault_kinds);
                // Virtual time is no share of the run's real time.
                let is_real = !plimsoll_clusters::capabilities(&limited.options()).has_virtual_time;
                record.scenario_ms = finished
                    .scenario
                    .as_ref()
                    .filter(|_| is_real)
                    .map(|it| it.active_ms);
                record.suspect_step = suspect_step(&finished);
                if finished.scenario.iter().any(|it| it.is_wipe_fatal) {
                    record.culprits.push(FaultKind::Wipe.name().to_owned());
                }
                let options = plimsoll_clusters::resolve(&limited).map(|it| it.options().clone());
                let options = options.unwrap_or_else(|_| limited.options());
                record.workload = options.workload.name().to_owned();
                let explained = Symptoms::new(&finished, &verdict, &options).apply_to(&mut record);
                record.evidence = (!record.signatures.is_empty()).then(|| Evidence {
                    tested: already_tested(&options),
                    ..Evidence::new(&finished, &verdict, explained, &options)
                });
            }
            (verdict, _) => record.finding = verdict.err().unwrap_or_default(),
        }
        if child.is_refused
            && self.dir.manifest.source == Source::Generated
            && overrides.contains(Key::Scenario)
        {
            record.status = RunStatus::Refused;
        }
        record
    }
}

/// Returns the step during which the first violation of `run` occurred.
fn suspect_step(run: &Finished) -> Option<usize> {
    let time_ns = run
        .explanations
        .iter()
        .map(|it| it.violation.time_ns)
        .min()?;
    run.scenario.as_ref()?.step_at(time_ns)
}
