//! The strategy for a plan of runs, such as an audit or a comparison. It puts as many runs as possible
//! on one cluster, and logs their outcomes.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::bail;
use plimsoll_console::progress::Activity;
use plimsoll_engine::usage::UsageError;
use plimsoll_run::{FinishedRun, Job, RunResult, can_share_cluster, run_job};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Key;

use super::directory::CampaignDir;
use super::manifest::{Resumable, millis};
use super::pool::{Pool, Strategy};
use super::progress::{self, Pace, PlanProgress};
use super::record::{RunRecord, for_log};
use super::room::Room;

/// If this many runs fail before any has a verdict, the cause is the setup and not the run.
const FAILED_STARTS_MAX: usize = 2;

/// Derives the runs of a campaign from the records of those that have ended.
pub trait RunPlan: Sync {
    /// The identity of a run.
    type Key: Clone + PartialEq + Send;

    /// Returns the runs to execute next, in order.
    fn missing(&self, records: &[RunRecord<Self::Key>]) -> Vec<Self::Key>;

    /// Returns the spec of the run `key`, which may depend on earlier runs.
    ///
    /// # Errors
    /// If the run does not apply to the setup, or its options are invalid. The log records the reason.
    fn resolve(&self, key: &Self::Key, records: &[RunRecord<Self::Key>])
    -> anyhow::Result<RunSpec>;

    /// Returns whether `next` may use the cluster of `first`, if their options allow that.
    fn may_share(&self, first: &Self::Key, next: &Self::Key) -> bool;

    /// Returns whether the run measures speed, so that no other run may use the machine meanwhile. No
    /// later run in [`Self::missing`] overtakes such a run while it waits.
    fn runs_alone(&self, _key: &Self::Key) -> bool {
        false
    }

    /// Returns what describes the runs in progress lines.
    fn progress(&self) -> &dyn PlanProgress<Self::Key>;

    /// Rejects the measurements of a run that did not test what `key` asked for.
    fn check(&self, _key: &Self::Key, run: FinishedRun) -> RunResult {
        RunResult::Finished(Box::new(run))
    }
}

/// Executes runs until none is missing. Returns all records, including those that `dir` already had.
pub(super) fn execute<P, M>(
    plan: &P,
    dir: &CampaignDir<M>,
    pace: Pace,
    interrupted: &AtomicBool,
) -> anyhow::Result<Vec<RunRecord<P::Key>>>
where
    P: RunPlan,
    M: Resumable<Record = RunRecord<P::Key>> + Sync,
{
    let mut queue = Queue {
        plan,
        dir,
        pace,
        records: dir.records()?,
        claimed: Vec::new(),
        room: pace.cluster_memory_bytes.map(Room::new),
        failed_starts: 0,
        activity: Activity::start(M::COMMAND),
    };
    queue.show_status(&plan.missing(&queue.records));
    // Log the refused runs now. They need no cluster, so they should not wait until the machine has
    // room for one.
    if queue.room.is_some() {
        queue.log_refused_runs()?;
    }
    Pool::new(pace.jobs, interrupted).run(&mut queue, &|series, report| {
        series.execute(M::COMMAND, interrupted, report);
    })?;
    Ok(queue.records)
}

/// Runs that share a cluster, in order.
struct Series<K> {
    keys: Vec<K>,
    specs: Vec<RunSpec>,
    /// What the status line calls each run.
    names: Vec<String>,
}

/// What a [`Series`] reports.
enum SeriesEvent<K> {
    RunEnded {
        key: K,
        result: RunResult,
        wall_ms: u64,
    },
    /// The series has ended. If its cluster did not recover, some of `keys` have not run.
    ClusterStopped { keys: Vec<K> },
}

impl<K: Clone> Series<K> {
    fn execute(
        self,
        command: &str,
        interrupted: &AtomicBool,
        report: &mut dyn FnMut(SeriesEvent<K>),
    ) {
        let mut keys = self.keys.iter().cloned();
        let mut previous_end = Instant::now();
        let mut activities = self.names.iter().map(|name| progress::running(name));
        let mut running = activities.next();
        let is_canceled = || interrupted.load(Ordering::Relaxed);
        run_job(Job::new(self.specs), &is_canceled, &mut |result| {
            running = activities.next();
            if let Some(key) = keys.next() {
                let wall_ms = millis(previous_end.elapsed());
                previous_end = Instant::now();
                report(SeriesEvent::RunEnded {
                    key,
                    result,
                    wall_ms,
                });
            } else if let RunResult::Failed(reason, _) = result
                && !interrupted.load(Ordering::Relaxed)
            {
                say!("{command}: after the last run on a cluster: {reason}");
            }
        });
        drop(running);
        report(SeriesEvent::ClusterStopped { keys: self.keys });
    }
}

struct Queue<'a, P: RunPlan, M> {
    plan: &'a P,
    dir: &'a CampaignDir<M>,
    pace: Pace,
    records: Vec<RunRecord<P::Key>>,
    /// The runs that have a cluster.
    claimed: Vec<P::Key>,
    /// Present if the load decides how many clusters run.
    room: Option<Room>,
    failed_starts: usize,
    activity: Activity,
}

impl<P, M> Strategy for Queue<'_, P, M>
where
    P: RunPlan,
    M: Resumable<Record = RunRecord<P::Key>> + Sync,
{
    type Job = Series<P::Key>;
    type Output = SeriesEvent<P::Key>;

    /// Claims the first missing run that resolves, and others that can use its cluster.
    fn next_job(&mut self) -> anyhow::Result<Option<Self::Job>> {
        if self.claimed.iter().any(|key| self.plan.runs_alone(key)) {
            return Ok(None);
        }
        if let Some(room) = &mut self.room
            && !self.claimed.is_empty()
            && !room.is_free()
        {
            return Ok(None);
        }
        while !self.pace.is_out_of_time() {
            let mut missing = self.plan.missing(&self.records);
            let length_max = self.series_length_max(&missing);
            missing.retain(|key| !self.claimed.contains(key));
            let Some((first, others)) = missing.split_first() else {
                break;
            };
            // Wait until no other run is in progress. The last worker to finish then claims this
            // run.
            if self.plan.runs_alone(first) && !self.claimed.is_empty() {
                break;
            }
            match self.plan.resolve(first, &self.records) {
                Ok(spec) => return Ok(Some(self.claim(first, spec, others, length_max))),
                Err(error) => self.log(first.clone(), RunResult::from_error(&error), 0)?,
            }
        }
        Ok(None)
    }

    /// The runs in progress may leave room for another, or call for reruns.
    fn expects_more(&self) -> bool {
        self.room.is_some() && !self.claimed.is_empty()
    }

    fn record(&mut self, event: Self::Output) -> anyhow::Result<()> {
        match event {
            SeriesEvent::RunEnded {
                key,
                result,
                wall_ms,
            } => self.log(key, result, wall_ms),
            SeriesEvent::ClusterStopped { keys } => {
                self.claimed.retain(|key| !keys.contains(key));
                Ok(())
            }
        }
    }
}

impl<P, M> Queue<'_, P, M>
where
    P: RunPlan,
    M: Resumable<Record = RunRecord<P::Key>>,
{
    /// Logs the missing runs that are refused before any cluster has started.
    fn log_refused_runs(&mut self) -> anyhow::Result<()> {
        for key in self.plan.missing(&self.records) {
            if let Err(error) = self.plan.resolve(&key, &self.records) {
                self.log(key, RunResult::from_error(&error), 0)?;
            }
        }
        Ok(())
    }

    /// Returns the most runs that may share one cluster. With a deadline that is 1, because a
    /// series cannot be stopped between its runs. Otherwise the parallel runs are divided evenly
    /// among the workers. Once only runs that must be alone remain, one worker takes them all.
    fn series_length_max(&self, missing: &[P::Key]) -> usize {
        if self.pace.deadline.is_some() {
            return 1;
        }
        let parallel = missing.iter().filter(|key| !self.plan.runs_alone(key));
        match parallel.count() {
            0 => missing.len(),
            count => count.div_ceil(self.pace.jobs),
        }
    }

    /// Claims `first`, which has `spec`, and those of `others` that can follow it on its cluster.
    fn claim(
        &mut self,
        first: &P::Key,
        spec: RunSpec,
        others: &[P::Key],
        length_max: usize,
    ) -> Series<P::Key> {
        let mut series = Series {
            keys: vec![first.clone()],
            specs: vec![spec],
            names: vec![self.plan.progress().name(first)],
        };
        for key in others {
            if series.keys.len() >= length_max {
                break;
            }
            if self.plan.may_share(first, key)
                && let Ok(spec) = self.plan.resolve(key, &self.records)
                && can_share_cluster(&series.specs[0], &spec)
            {
                series.keys.push(key.clone());
                series.specs.push(spec);
                series.names.push(self.plan.progress().name(key));
            }
        }
        self.room.iter_mut().for_each(Room::take);
        self.claimed.extend_from_slice(&series.keys);
        series
    }

    /// Keeps the record of a run, and reports it.
    fn log(&mut self, key: P::Key, result: RunResult, wall_ms: u64) -> anyhow::Result<()> {
        let result = result.require_features();
        self.check_setup(&result)?;
        let record = RunRecord {
            run_dir: run_dir(&result),
            outcome: self.outcome(&key, result),
            key,
            wall_ms,
        };
        // Store only runs with a verdict. `--resume` retries the others, since the user may have
        // installed what they lacked.
        if record.finished().is_some() {
            self.dir.append(std::slice::from_ref(&record))?;
        }
        self.records.push(record);
        let missing = self.plan.missing(&self.records);
        let line = progress::line(self.plan.progress(), &self.records, &missing, self.pace);
        say!("{}: {line}", M::COMMAND);
        self.show_status(&missing);
        Ok(())
    }

    fn show_status(&self, missing: &[P::Key]) {
        let plan = self.plan.progress();
        let (text, time_left) =
            progress::status(M::COMMAND, plan, &self.records, missing, self.pace);
        self.activity.update(&text, time_left);
    }

    /// Ends the campaign if its first runs all fail.
    fn check_setup(&mut self, result: &RunResult) -> anyhow::Result<()> {
        let (RunResult::Usage(reason, culprits) | RunResult::Failed(reason, culprits)) = result
        else {
            return Ok(());
        };
        if self
            .records
            .iter()
            .all(|record| record.finished().is_none())
        {
            self.failed_starts += 1;
        }
        // Every run has the same subject, and it can take minutes to find that it does not work.
        let blames_subject = culprits.iter().any(|name| name == Key::AppService.name());
        let failures_max = if blames_subject { 1 } else { FAILED_STARTS_MAX };
        if self.failed_starts < failures_max {
            return Ok(());
        }
        if matches!(result, RunResult::Usage(..)) {
            bail!(UsageError(reason.clone()));
        }
        bail!("no run could be started: {reason}")
    }

    /// Returns `result` as the log keeps it.
    fn outcome(&self, key: &P::Key, result: RunResult) -> RunResult {
        match result {
            RunResult::Finished(run) => self.plan.check(key, for_log(*run)),
            without_verdict => without_verdict,
        }
    }
}

/// Returns the directory of a finished run, relative to that of its campaign.
fn run_dir(result: &RunResult) -> Option<String> {
    let RunResult::Finished(run) = result else {
        return None;
    };
    Some(format!("runs/{}", run.dir.file_name()?.display()))
}
