//! Interleaves a soak's runs with its canaries, and records each result.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use anyhow::Context;
use plimsoll_report::document::Status;
use plimsoll_report::render::paint;

use super::job::Job;
use super::ledger::Ledger;
use super::manifest::SoakDir;
use super::record::{Record, RunStatus};
use super::run_order::RunOrder;
use super::suite::{CanaryInterval, Suite};
use super::summary::{self, Summary};
use super::{memory, retention};
use crate::engine::{Scheduler, millis};

/// The soak stops if this many runs fail before any produces a verdict.
const INITIAL_FAILURES_MAX: u64 = 10;
/// The delay before a run grows by this much with each consecutive harness failure.
const BACKOFF: Duration = Duration::from_millis(500);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// The state of a soak in progress.
pub struct SoakScheduler<'a> {
    pub ledger: Ledger,
    suite: &'a Suite,
    dir: &'a SoakDir,
    order: RunOrder,
    start: Instant,
    /// The running time before the soak was resumed.
    earlier_ms: u64,
    consecutive_failures: u32,
    is_stopping: bool,
}

impl<'a> SoakScheduler<'a> {
    /// Rebuilds the state from the run log in `dir`.
    pub fn load(suite: &'a Suite, dir: &'a SoakDir) -> anyhow::Result<Self> {
        let mut ledger = Ledger::new(suite, dir.manifest.header.shard);
        dir.records()?.iter().for_each(|record| ledger.add(record));
        Ok(Self {
            earlier_ms: ledger.at_ms,
            ledger,
            suite,
            dir,
            order: RunOrder::new(
                dir.manifest.seed,
                suite.cells.iter().map(|cell| cell.weight),
            ),
            start: Instant::now(),
            consecutive_failures: 0,
            is_stopping: false,
        })
    }

    /// Returns a summary of the runs so far.
    pub fn summary(&self) -> Summary<'_> {
        let (kept, thinned) = retention::kept_and_thinned(self.dir.path());
        Summary {
            title: &self.suite.title,
            manifest: &self.dir.manifest,
            dir: self.dir.path(),
            ledger: &self.ledger,
            elapsed_ms: self.elapsed_ms(),
            kept,
            thinned,
            stopped: false,
        }
    }

    fn elapsed_ms(&self) -> u64 {
        self.earlier_ms.saturating_add(millis(self.start.elapsed()))
    }

    /// Returns the next canary trial, if a round is due or unfinished.
    fn next_canary(&mut self, runs_started: u64) -> Option<Job<'a>> {
        let count = self.suite.canaries.len() as u64;
        if count == 0 {
            return None;
        }
        let initial = if self.suite.at_start { count } else { 0 };
        let periodic = match self.suite.every {
            CanaryInterval::Runs(runs) => runs_started / runs.max(1),
            CanaryInterval::Time(time) => self.elapsed_ms() / millis(time).max(1),
        };
        let round = self.ledger.take_round(initial.saturating_add(periodic))?;
        let trial = self.ledger.trials_made(round) + 1;
        let canary = &self.suite.canaries[(round % count) as usize];
        Some(Job::for_canary(
            round,
            canary,
            trial,
            self.order.canary_seed(round, trial.into()),
        ))
    }

    /// Keeps or removes the run's directory, enforces the disk limit and logs the record.
    fn store(&self, job: &Job<'_>, record: &mut Record) -> anyhow::Result<()> {
        let path = self.dir.path();
        let scratch = job.scratch_dir(path);
        record.nth = self.ledger.lines + 1;
        if should_keep(record) {
            record.dir = retention::keep(path, &scratch, &job.label(record.nth))
                .context("moving a run directory")?;
        }
        retention::remove(&scratch);
        let thinned = retention::thin(path, self.dir.manifest.max_disk_bytes);
        for message in thinned.context("enforcing --max-disk")? {
            say!("soak: {message}");
        }
        record.soak_rss_kib = memory::rss_kib();
        record.disk_bytes = retention::disk_usage(path);
        record.at_ms = self.elapsed_ms();
        self.dir.append(std::slice::from_ref(record))
    }

    fn print_progress(&self, record: &Record) {
        let line = summary::progress(&self.ledger, record);
        let is_violation = record.canary.is_none() && record.status == RunStatus::Invalid;
        let use_color = std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
        if is_violation && use_color {
            plimsoll_report::say::raw(&paint(Status::Invalid, &line));
        } else {
            say!("{line}");
        }
    }
}

impl<'a> Scheduler for SoakScheduler<'a> {
    type Job = Job<'a>;
    type Output = Record;

    fn next_job(&mut self) -> Option<Job<'a>> {
        let manifest = &self.dir.manifest;
        let delay = BACKOFF
            .saturating_mul(self.consecutive_failures)
            .min(BACKOFF_MAX);
        if self.is_stopping
            || self.elapsed_ms().saturating_add(millis(delay)) >= manifest.time_limit_ms
        {
            return None;
        }
        let runs_max = manifest.runs.unwrap_or(u64::MAX);
        // A shard's next run may be past the end of the soak.
        let runs_started = self.ledger.next_run().min(runs_max);
        let mut job = self.next_canary(runs_started).or_else(|| {
            let run = (runs_started < runs_max).then(|| self.ledger.take_run())?;
            Some(Job::for_cell(
                run,
                &self.suite.cells[self.order.cell(run)],
                self.order.run_seed(run),
            ))
        })?;
        job.delay = delay;
        Some(job)
    }

    fn record(&mut self, job: Job<'a>, mut record: Record) -> anyhow::Result<()> {
        self.store(&job, &mut record)?;
        self.ledger.add(&record);
        self.print_progress(&record);
        self.summary().write(self.dir)?;
        self.consecutive_failures = match record.status {
            RunStatus::HarnessFailure => self.consecutive_failures + 1,
            _ => 0,
        };
        let outcomes = self.ledger.total.outcomes;
        if outcomes.only_failures() && outcomes.runs >= INITIAL_FAILURES_MAX {
            say!(
                "soak: stopping because no run produced a verdict; last error: {}",
                record.finding
            );
            self.is_stopping = true;
        }
        self.is_stopping |= self.dir.manifest.stop_on_violation && self.ledger.violations_count > 0;
        memory::release_unused();
        Ok(())
    }
}

/// Returns whether to keep a run's directory. A canary's is kept only if the harness failed or the
/// last trial missed the bug.
fn should_keep(record: &Record) -> bool {
    match &record.canary {
        None => !record.status.is_valid(),
        Some(trial) => {
            record.status == RunStatus::HarnessFailure
                || (!trial.caught && trial.trial >= trial.trials_max)
        }
    }
}
