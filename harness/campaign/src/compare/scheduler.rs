//! Connects a comparison's [`Schedule`] to the job pool and the run log.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Instant;

use super::cells::Comparison;
use super::manifest::{CompareDir, RunRecord};
use super::run_verdict::RunVerdict;
use super::schedule::{Limits, Schedule};
use crate::engine::Scheduler;

/// The state of a comparison in progress.
pub struct CompareScheduler<'a> {
    pub comparison: &'a Comparison,
    pub dir: &'a CompareDir,
    pub schedule: Schedule,
    /// Run directories by cell index and run index.
    pub run_dirs: BTreeMap<(usize, usize), String>,
    /// One message per run that ended without a verdict.
    pub failures: Vec<String>,
    /// The number of such runs in each cell.
    pub failed_runs: Vec<u64>,
    start: Instant,
}

impl<'a> CompareScheduler<'a> {
    /// Rebuilds the state from the run log in `dir`.
    pub fn load(
        comparison: &'a Comparison,
        dir: &'a CompareDir,
        limits: Limits,
    ) -> anyhow::Result<Self> {
        let time_limits_ms = comparison
            .cells
            .iter()
            .map(|cell| cell.spec.options().time_limit.ms as f64);
        let mut scheduler = Self {
            comparison,
            dir,
            schedule: Schedule::new(comparison.seeds.len(), limits, time_limits_ms),
            run_dirs: BTreeMap::new(),
            failures: Vec::new(),
            failed_runs: vec![0; comparison.cells.len()],
            start: Instant::now(),
        };
        for record in dir.records()? {
            let cell = comparison.cells.get(record.cell);
            anyhow::ensure!(
                cell.is_some_and(|cell| cell.label(&comparison.axes) == record.settings),
                "runs.jsonl does not match plan.json: unexpected configuration \"{}\"",
                record.settings
            );
            // `--runs` may have been lowered on resume.
            if record.run < comparison.seeds.len() {
                scheduler.add(record);
            }
        }
        Ok(scheduler)
    }

    fn add(&mut self, record: RunRecord) {
        self.run_dirs
            .extend(record.run_dir.map(|dir| ((record.cell, record.run), dir)));
        self.schedule
            .finished(record.cell, record.run, record.verdict);
    }
}

impl Scheduler for CompareScheduler<'_> {
    /// A cell index and a run index.
    type Job = (usize, usize);
    type Output = Result<RunVerdict, String>;

    fn next_job(&mut self) -> Option<Self::Job> {
        self.schedule.next(self.start.elapsed())
    }

    fn record(&mut self, (cell, run): Self::Job, output: Self::Output) -> anyhow::Result<()> {
        let settings = self.comparison.cells[cell].label(&self.comparison.axes);
        let seed = self.comparison.seeds[run];
        match output {
            Ok(mut verdict) => {
                // These lists are long, and the run's own directory has them.
                verdict.anomalies_omitted += std::mem::take(&mut verdict.anomalies).len() as u64;
                verdict.checked_anomalies.clear();
                let run_dir = verdict.run.as_ref().map(Path::new).map(|path| {
                    path.strip_prefix(self.dir.path())
                        .unwrap_or(path)
                        .display()
                        .to_string()
                });
                let record = RunRecord {
                    cell,
                    settings,
                    run,
                    seed,
                    run_dir,
                    verdict,
                };
                // The verdict still counts if it cannot be logged.
                if let Err(error) = self.dir.append(std::slice::from_ref(&record)) {
                    self.failures.push(format!("{error:#}"));
                }
                self.add(record);
            }
            Err(reason) => {
                self.failed_runs[cell] += 1;
                self.failures
                    .push(format!("{settings}, seed {seed}: {reason}"));
            }
        }
        let (done, total) = self.schedule.progress();
        let done = done as u64 + self.failed_runs.iter().sum::<u64>();
        say!("compare: {done} of {total} runs done");
        Ok(())
    }
}
