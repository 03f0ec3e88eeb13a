//! Runs the tests of a job on a cluster that is already open.

use std::time::Instant;

use anyhow::{Context, ensure};
use plimsoll_clusters::{Cluster, Effective, Execution, random_seed};
use plimsoll_console::progress::Activity;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::Recorder;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::{LiveChecker, RunOutcome};
use plimsoll_spec::RunSpec;

use crate::components::{Components, WorkloadFactory};
use crate::conclude::conclude;
use crate::context::{Run, RunRecord};
use crate::deadline::Deadline;
use crate::failure::report_failure;
use crate::finished::FinishedRun;
use crate::follow_up::run_follow_up;
use crate::header::{header, write_test_files};
use crate::job::Job;
use crate::missing_features;
use crate::progress::Progress;
use crate::result::RunResult;
use crate::workloads::library;

pub(crate) struct Executor<'a> {
    pub job: &'a Job,
    pub components: Components,
    pub cluster: Box<dyn Cluster>,
}

impl Executor<'_> {
    /// Runs the job's test with this `number`, which starts at 1.
    pub fn run_test(&mut self, spec: &RunSpec, number: usize) -> anyhow::Result<Exit> {
        let info = self.cluster.info();
        ensure!(
            self.job.follow_up.is_none() || info.is_disposable,
            "plimsoll does not reconfigure a cluster that is in use"
        );
        let mut effective = self.effective(spec)?;
        if number > 1 {
            effective.options.topic += &number.to_string();
        }
        let workload = self.components.take_workload(&effective, info)?;
        let record = self.create_record(spec, effective.seed)?;
        write_test_files(Run::new(&effective, info, &record))?;

        let outcome = self.record_history(&mut effective, &record, workload);
        let activity = Activity::start(if self.is_shared() {
            "finishing the watch"
        } else {
            "stopping the cluster"
        });
        let saved = self.cluster.save_evidence(&effective, &record.dir);
        // The check can take long, so nothing should still be running.
        let stopped = (number == self.job.tests.len()).then(|| self.cluster.stop());
        activity.update("checking the history", None);

        let run = Run::new(&effective, self.cluster.info(), &record);
        let concluded = outcome.and_then(|outcome| {
            // The cause of a failed run matters more than its missing evidence.
            if outcome.is_complete() {
                saved?;
            }
            let checkers = std::mem::take(&mut self.components.checkers);
            conclude(
                run,
                outcome,
                checkers,
                &|history, report| match &self.job.results {
                    Some(file) => {
                        let finished = FinishedRun::new(run, history, report)?;
                        RunResult::Finished(Box::new(finished)).append_to(file)
                    }
                    None => Ok(()),
                },
            )
        });
        let exit = concluded.map_err(|error| report_failure(run, error))?;
        stopped.transpose().map(|_| exit)
    }

    /// Returns whether the cluster has other users, and so is neither started nor stopped.
    fn is_shared(&self) -> bool {
        self.cluster.info().capabilities.is_shared
    }

    /// Chooses the seed, and adapts the options to the cluster and the client library.
    pub fn effective<'s>(&self, spec: &'s RunSpec) -> anyhow::Result<Effective<'s>> {
        let info = self.cluster.info();
        let seed = spec.options().seed.unwrap_or_else(random_seed);
        let mut effective = Effective::new(spec, seed, &info.capabilities, info.system.elr)?;
        library::adopt(&mut effective, &info.system)?;
        self.cluster.adapt(&mut effective)?;
        Ok(effective)
    }

    pub fn create_record(&self, spec: &RunSpec, seed: u64) -> anyhow::Result<RunRecord> {
        let out = &spec.options().out;
        let name = self
            .components
            .name
            .unwrap_or(spec.options().workload.name());
        let (dir, started_utc) = RunDir::create(out, name, seed)
            .with_context(|| format!("creating the run directory in {}", out.display()))?;
        // Only a top-level run creates an index. A child usually runs in a campaign's directory,
        // which has none.
        if self.job.results.is_none() {
            plimsoll_report::index::create_if_missing(out);
        }
        let replay = self
            .job
            .replay
            .clone()
            .unwrap_or_else(|| spec.given().replay_command(seed));
        Ok(RunRecord {
            dir,
            started_utc,
            name,
            replay,
        })
    }

    pub fn record_history(
        &mut self,
        effective: &mut Effective<'_>,
        record: &RunRecord,
        workload: WorkloadFactory,
    ) -> anyhow::Result<RunOutcome> {
        let start = Instant::now();
        let starting = Activity::start(if self.is_shared() {
            "creating the probe topic"
        } else {
            "starting the cluster"
        });
        self.cluster.start(effective, &record.dir)?;
        let run = Run::new(effective, self.cluster.info(), record);
        // The cluster has now reported its configuration.
        write_test_files(run)?;
        let workload = workload(run)?;
        let header = header(run, workload.session.as_ref());
        // The maintenance under a watch cannot be repeated, so a full disk must not end it.
        let recorder = if self.is_shared() {
            Recorder::create_with_reserve(&record.dir.journal(), &header)
        } else {
            Recorder::create(&record.dir.journal(), &header)
        };
        let recorder = recorder.context("opening the journal")?;
        drop(starting);
        let execution = Execution {
            workload,
            recorder,
            live: run
                .options
                .stop_on_violation
                .then(|| LiveChecker::new(&header)),
            nemeses: std::mem::take(&mut self.components.nemeses),
            start,
            stop_time: self.job.deadline.and_then(Deadline::stop_time),
            watcher: &mut Progress::new(effective),
        };
        let mut outcome = self.cluster.execute(effective, execution)?;
        let run = Run::new(effective, self.cluster.info(), record);
        missing_features::record(run, &mut outcome)?;
        if let Some(script) = &self.job.follow_up
            && outcome.is_complete()
        {
            run_follow_up(script, run)?;
        }
        Ok(outcome)
    }
}
