//! Runs the trials of an audit or a comparison, as many as possible on one cluster, and logs their
//! outcomes.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::bail;
use plimsoll_engine::mutex::lock;
use plimsoll_engine::usage::UsageError;
use plimsoll_run::{RunResult, can_share_cluster, run_tests};
use plimsoll_spec::RunSpec;

use super::trial::{Measurements, Outcome, TrialRecord};
use crate::engine::{CampaignDir, Manifest, Pool, Resumable, millis};

/// If this many trials fail before any has a verdict, the cause is the setup and not the trial.
const FAILED_STARTS_MAX: usize = 2;

/// Chooses the trials of a campaign from the records of those that have ended.
pub trait Strategy: Sync {
    /// The identity of a trial.
    type Trial: Clone + PartialEq + Send;
    type Manifest: Resumable<Record = TrialRecord<Self::Trial>> + Sync;

    /// Returns the trials to run next, in order.
    fn missing(&self, records: &[TrialRecord<Self::Trial>]) -> Vec<Self::Trial>;

    fn resolve(
        &self,
        trial: &Self::Trial,
        records: &[TrialRecord<Self::Trial>],
    ) -> anyhow::Result<RunSpec>;

    /// Returns whether `next` may use the cluster of `first`, if their options allow that.
    fn may_share(&self, first: &Self::Trial, next: &Self::Trial) -> bool;

    /// Rejects the measurements of a run that did not test what the trial asked for.
    fn check(&self, _trial: &Self::Trial, run: Measurements) -> Outcome {
        Outcome::Measured(Box::new(run))
    }

    /// Describes the last record. `planned` were missing when its cluster started.
    fn progress(&self, records: &[TrialRecord<Self::Trial>], planned: &[Self::Trial]) -> String;
}

/// Runs trials on up to `jobs` clusters until none is missing. Returns all records, including those
/// that `dir` already had.
pub fn execute<P: Strategy>(
    plan: &P,
    dir: &CampaignDir<P::Manifest>,
    jobs: usize,
    interrupted: &AtomicBool,
) -> anyhow::Result<Vec<TrialRecord<P::Trial>>> {
    let state = Mutex::new(State {
        records: dir.records()?,
        claimed: Vec::new(),
        failed_starts: 0,
    });
    let executor = Executor {
        plan,
        dir,
        jobs,
        interrupted,
        state,
    };
    Pool::new(jobs, interrupted).repeat(&|| executor.run_some())?;
    if interrupted.load(Ordering::Relaxed) {
        dir.remove_unfinished_runs();
    }
    Ok(std::mem::take(&mut lock(&executor.state).records))
}

struct Executor<'a, P: Strategy> {
    plan: &'a P,
    dir: &'a CampaignDir<P::Manifest>,
    jobs: usize,
    interrupted: &'a AtomicBool,
    state: Mutex<State<P::Trial>>,
}

struct State<T> {
    records: Vec<TrialRecord<T>>,
    /// The trials that have a cluster.
    claimed: Vec<T>,
    failed_starts: usize,
}

impl<P: Strategy> Executor<'_, P> {
    /// Runs the first unclaimed trial, and others that can use its cluster. Returns `false` if there
    /// is none.
    fn run_some(&self) -> anyhow::Result<bool> {
        let mut state = lock(&self.state);
        let missing = self.plan.missing(&state.records);
        let mut unclaimed = missing.iter().filter(|it| !state.claimed.contains(it));
        let Some(first) = unclaimed.next() else {
            return Ok(false);
        };
        let spec = match self.plan.resolve(first, &state.records) {
            Ok(spec) => spec,
            Err(error) => {
                let result = RunResult::from_error(&error);
                return self
                    .record(&mut state, first, result, 0, &missing)
                    .map(|()| true);
            }
        };
        let others = unclaimed
            .filter(|it| self.plan.may_share(first, it))
            .filter_map(|it| Some((it.clone(), self.plan.resolve(it, &state.records).ok()?)))
            .filter(|(_, next)| can_share_cluster(&spec, next));
        let (trials, tests): (Vec<_>, Vec<_>) = std::iter::once((first.clone(), spec.clone()))
            .chain(others)
            .take(missing.len().div_ceil(self.jobs))
            .unzip();
        state.claimed.extend_from_slice(&trials);
        drop(state);
        let logged = self.run_series(&trials, tests, &missing);
        // Those that were left out because the cluster did not recover get a new one.
        lock(&self.state).claimed.retain(|it| !trials.contains(it));
        logged.map(|()| true)
    }

    fn run_series(
        &self,
        trials: &[P::Trial],
        tests: Vec<RunSpec>,
        planned: &[P::Trial],
    ) -> anyhow::Result<()> {
        let (mut trials, mut logged, mut since) = (trials.iter(), Ok(()), Instant::now());
        let mut on_result = |result| match (trials.next(), result) {
            (_, RunResult::Failed(..)) if self.interrupted.load(Ordering::Relaxed) => {}
            (Some(trial), result) if logged.is_ok() => {
                let wall_ms = millis(std::mem::replace(&mut since, Instant::now()).elapsed());
                logged = self.record(&mut lock(&self.state), trial, result, wall_ms, planned);
            }
            (None, RunResult::Failed(reason, _)) => {
                say!(
                    "{}: after the last trial on a cluster: {reason}",
                    P::Manifest::COMMAND
                )
            }
            _ => {}
        };
        run_tests(tests, self.interrupted, &mut on_result);
        logged
    }

    /// Any error leaves the result inconclusive, unless it says that the trial does not apply.
    fn record(
        &self,
        state: &mut State<P::Trial>,
        trial: &P::Trial,
        result: RunResult,
        wall_ms: u64,
        planned: &[P::Trial],
    ) -> anyhow::Result<()> {
        let result = result.require_features();
        let has_run = state.records.iter().any(|it| it.measurements().is_some());
        state.failed_starts +=
            usize::from(!has_run && matches!(result, RunResult::Usage(..) | RunResult::Failed(..)));
        let is_hopeless = state.failed_starts >= FAILED_STARTS_MAX;
        let (run_dir, outcome) = match result {
            RunResult::Finished(run) => {
                let name = run.dir.file_name();
                let run_dir = name.map(|name| format!("runs/{}", name.display()));
                match Measurements::new(*run) {
                    Ok(run) => (run_dir, self.plan.check(trial, run)),
                    Err(reason) => (run_dir, Outcome::Error(reason)),
                }
            }
            RunResult::NotApplicable(reason, _) => (None, Outcome::NotApplicable(reason)),
            RunResult::Unsupported(reason, _) => (None, Outcome::Unsupported(reason)),
            RunResult::Usage(reason, _) if is_hopeless => bail!(UsageError(reason)),
            RunResult::Failed(reason, _) if is_hopeless => bail!("no trial could be run: {reason}"),
            RunResult::Usage(reason, _) | RunResult::Failed(reason, _) => {
                (None, Outcome::Error(reason))
            }
        };
        let record = TrialRecord {
            trial: trial.clone(),
            run_dir,
            wall_ms,
            outcome,
        };
        // Resuming retries the others, since the user may have installed what they lacked.
        if record.measurements().is_some() {
            self.dir.append(std::slice::from_ref(&record))?;
        }
        state.records.push(record);
        say!(
            "{}: {}",
            P::Manifest::COMMAND,
            self.plan.progress(&state.records, planned)
        );
        Ok(())
    }
}
