//! The job pool, which executes a campaign's runs in parallel.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::Builder;

use anyhow::{Context, anyhow};

/// Chooses the jobs of a campaign and collects their results. Its methods never run concurrently.
pub trait Scheduler: Send {
    /// The description of one run.
    type Job;
    /// The result of one run.
    type Output;

    /// Returns the next job, or `None` to stop the calling worker. A worker calls this again after
    /// recording a result, so a result may give rise to a follow-up job.
    fn next_job(&mut self) -> Option<Self::Job>;

    /// Records a result. Results arrive in order of completion.
    ///
    /// # Errors
    /// If the campaign cannot continue. The pool then starts no more jobs.
    fn record(&mut self, job: Self::Job, output: Self::Output) -> anyhow::Result<()>;
}

/// A bounded number of worker threads.
#[derive(Clone, Copy, Debug)]
pub struct Pool<'a> {
    workers: usize,
    interrupted: &'a AtomicBool,
}

/// Returns the default number of parallel runs. Real clusters get two cores each, because
/// contention would distort their timing.
pub fn default_jobs(all_simulated: bool) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    match all_simulated {
        true => cores,
        false => (cores / 2).max(1),
    }
}

impl<'a> Pool<'a> {
    /// Creates a pool of at least one worker. Once `interrupted` is set, no job starts, and the
    /// results of jobs in progress are discarded because they may be incomplete.
    pub fn new(workers: usize, interrupted: &'a AtomicBool) -> Self {
        Self {
            workers: workers.max(1),
            interrupted,
        }
    }

    /// Executes the jobs of `scheduler` until it has no more.
    ///
    /// # Errors
    /// If recording a result fails, a job panics, or no thread can be started.
    pub fn run<S: Scheduler>(
        self,
        scheduler: &mut S,
        execute: &(dyn Fn(&S::Job) -> S::Output + Sync),
    ) -> anyhow::Result<()> {
        let scheduler = Mutex::new(scheduler);
        let lock = || {
            scheduler
                .lock()
                .map_err(|_| anyhow!("the scheduler panicked"))
        };
        self.repeat(&|| {
            let Some(job) = lock()?.next_job() else {
                return Ok(false);
            };
            let output = execute(&job);
            if !self.interrupted.load(Ordering::Relaxed) {
                lock()?.record(job, output)?;
            }
            Ok(true)
        })
    }

    /// Applies `execute` to each item and returns the results in input order. After an interrupt,
    /// the results of unfinished items are omitted.
    ///
    /// # Errors
    /// If `execute` fails or panics, or no thread can be started.
    pub fn map<T: Sync, U: Send>(
        self,
        items: &[T],
        execute: &(dyn Fn(&T) -> anyhow::Result<U> + Sync),
    ) -> anyhow::Result<Vec<U>> {
        let mut batch = Batch {
            pending: 0..items.len(),
            results: BTreeMap::new(),
        };
        self.run(&mut batch, &|index| execute(&items[*index]))?;
        Ok(batch.results.into_values().collect())
    }

    /// Calls `step` on each worker until it returns `false` there, or fails on any worker.
    pub(crate) fn repeat(
        self,
        step: &(dyn Fn() -> anyhow::Result<bool> + Sync),
    ) -> anyhow::Result<()> {
        let failure = std::sync::OnceLock::new();
        let work = || {
            while failure.get().is_none() && !self.interrupted.load(Ordering::Relaxed) {
                let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(step));
                match result.unwrap_or_else(|_| Err(anyhow!("a run panicked"))) {
                    Ok(true) => {}
                    Ok(false) => break,
                    Err(error) => drop(failure.set(error)),
                }
            }
        };
        std::thread::scope(|scope| {
            Builder::new()
                .spawn_scoped(scope, work)
                .context("starting a worker thread")?;
            for started in 1..self.workers {
                if let Err(error) = Builder::new().spawn_scoped(scope, work) {
                    say!("cannot start another thread, continuing with --jobs {started}: {error}");
                    break;
                }
            }
            anyhow::Ok(())
        })?;
        failure.into_inner().map_or(Ok(()), Err)
    }
}

/// The scheduler for a fixed list of jobs, identified by index.
struct Batch<U> {
    pending: Range<usize>,
    results: BTreeMap<usize, U>,
}

impl<U: Send> Scheduler for Batch<U> {
    type Job = usize;
    type Output = anyhow::Result<U>;

    fn next_job(&mut self) -> Option<usize> {
        self.pending.next()
    }

    fn record(&mut self, index: usize, output: Self::Output) -> anyhow::Result<()> {
        self.results.insert(index, output?);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_run_in_parallel_and_results_keep_their_order() {
        let barrier = std::sync::Barrier::new(3);
        let results = Pool::new(3, &AtomicBool::new(false)).map(&[3, 1, 2], &|item| {
            barrier.wait();
            Ok(item * 2)
        });
        assert_eq!(results.expect("no job fails"), [6, 2, 4]);
    }

    #[test]
    fn an_interrupt_discards_the_current_job_and_starts_no_other() {
        let interrupted = AtomicBool::new(false);
        let results = Pool::new(1, &interrupted).map(&[1, 2, 3], &|item| {
            interrupted.store(*item == 2, Ordering::Relaxed);
            Ok(*item)
        });
        assert_eq!(results.expect("no job fails"), [1]);
    }

    #[test]
    fn an_error_or_panic_stops_the_pool() {
        for (item, message) in [(1, "disk full"), (2, "a run panicked")] {
            let continued = AtomicBool::new(false);
            let result =
                Pool::new(1, &AtomicBool::new(false)).map(&[item, 3], &|item| match item {
                    1 => Err(anyhow!("disk full")),
                    2 => panic!("expected by this test"),
                    _ => Ok(continued.swap(true, Ordering::Relaxed)),
                });
            assert_eq!(result.expect_err(message).to_string(), message);
            assert!(!continued.into_inner());
        }
    }

    #[test]
    fn real_clusters_default_to_half_as_many_jobs() {
        let cores = default_jobs(true);
        assert!(default_jobs(false) <= cores.div_ceil(2));
        assert!(default_jobs(false) >= 1);
    }
}
