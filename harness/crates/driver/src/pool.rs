//! The job pool, which executes a campaign's runs in parallel.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::Builder;
use std::time::Duration;

use anyhow::{Context, anyhow};
use plimsoll_engine::panics::catch_panic;

const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Chooses the jobs of a campaign and collects their results. Its methods never run concurrently.
pub trait Strategy: Send {
    /// The work of one worker: a run, or several that share a cluster.
    type Job;
    /// A result of a job.
    type Output;

    /// Returns the next job, or `None` to stop the calling worker. A worker calls this again after
    /// each job, so a result may give rise to a follow-up job.
    ///
    /// # Errors
    /// If the next job cannot be prepared. No further job starts then.
    fn next_job(&mut self) -> anyhow::Result<Option<Self::Job>>;

    /// Returns whether a worker that got no job should ask again in a moment, instead of stopping.
    fn expects_more(&self) -> bool {
        false
    }

    /// Records a result. Results arrive in order of completion. After an error, no job starts.
    ///
    /// # Errors
    /// If the result cannot be stored.
    fn record(&mut self, output: Self::Output) -> anyhow::Result<()>;
}

/// Executes a job of the strategy `S`, and passes each result to the callback as soon as it is known.
type Execute<'a, S> =
    dyn Fn(<S as Strategy>::Job, &mut dyn FnMut(<S as Strategy>::Output)) + Sync + 'a;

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
    if all_simulated {
        cores
    } else {
        (cores / 2).max(1)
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

    /// Executes the jobs of `strategy` until it has no more.
    ///
    /// # Errors
    /// If the strategy fails, a job panics, or no thread can be started.
    pub fn run<S: Strategy>(
        self,
        strategy: &mut S,
        execute: &Execute<'_, S>,
    ) -> anyhow::Result<()> {
        let strategy = Mutex::new(strategy);
        let lock = || {
            strategy
                .lock()
                .map_err(|_| anyhow!("the strategy panicked"))
        };
        self.repeat(&|| {
            let (job, expects_more) = {
                let mut strategy = lock()?;
                (strategy.next_job()?, strategy.expects_more())
            };
            let Some(job) = job else {
                if expects_more {
                    std::thread::sleep(RETRY_INTERVAL);
                }
                return Ok(expects_more);
            };
            let mut recorded = Ok(());
            execute(job, &mut |output| {
                if recorded.is_ok() && !self.interrupted.load(Ordering::Relaxed) {
                    recorded = lock().and_then(|mut strategy| strategy.record(output));
                }
            });
            recorded.map(|()| true)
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
        let results = self.map_until(items, execute, |_| false)?;
        Ok(results.into_values().collect())
    }

    /// Like [`Self::map`], but starts no further item once a result `is_last`. Returns the results by
    /// index. Items start in order, so every item before a last one has a result too.
    ///
    /// # Errors
    /// The first error of an item.
    pub fn map_until<T: Sync, U: Send>(
        self,
        items: &[T],
        execute: &(dyn Fn(&T) -> anyhow::Result<U> + Sync),
        is_last: fn(&U) -> bool,
    ) -> anyhow::Result<BTreeMap<usize, U>> {
        let mut list = JobList {
            pending: 0..items.len(),
            results: BTreeMap::new(),
            is_last,
        };
        self.run(&mut list, &|index, report| {
            report((index, execute(&items[index])))
        })?;
        Ok(list.results)
    }

    /// Calls `step` on each worker until it returns `false` there, or fails on any worker.
    ///
    /// # Errors
    /// The first error of `step`.
    fn repeat(self, step: &(dyn Fn() -> anyhow::Result<bool> + Sync)) -> anyhow::Result<()> {
        let failure = std::sync::OnceLock::new();
        let work = || {
            while failure.get().is_none() && !self.interrupted.load(Ordering::Relaxed) {
                match catch_panic(step)
                    .unwrap_or_else(|panic| Err(anyhow!("a run panicked: {panic}")))
                {
                    Ok(true) => {}
                    Ok(false) => break,
                    Err(error) => {
                        // Only the first error is reported.
                        failure.get_or_init(|| error);
                    }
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

/// The strategy for a fixed list of jobs, identified by index.
struct JobList<U> {
    pending: Range<usize>,
    results: BTreeMap<usize, U>,
    is_last: fn(&U) -> bool,
}

impl<U: Send> Strategy for JobList<U> {
    type Job = usize;
    type Output = (usize, anyhow::Result<U>);

    fn next_job(&mut self) -> anyhow::Result<Option<usize>> {
        Ok(self.pending.next())
    }

    fn record(&mut self, (index, result): Self::Output) -> anyhow::Result<()> {
        let result = result?;
        if (self.is_last)(&result) {
            self.pending.end = self.pending.start;
        }
        self.results.insert(index, result);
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
    fn no_job_starts_after_the_last_result() {
        let interrupted = AtomicBool::new(false);
        let pool = Pool::new(1, &interrupted);
        let results = pool.map_until(&[1, 2, 3], &|item| Ok(*item), |item| *item == 2);
        assert_eq!(results.expect("no job fails"), [(0, 1), (1, 2)].into());
    }

    #[test]
    fn an_error_or_panic_stops_the_pool() {
        let panic = format!("a run panicked: expected by this test (at {}:", file!());
        for (item, message) in [(1, "disk full"), (2, &panic)] {
            let continued = AtomicBool::new(false);
            let result =
                Pool::new(1, &AtomicBool::new(false)).map(&[item, 3], &|item| match item {
                    1 => Err(anyhow!("disk full")),
                    2 => panic!("expected by this test"),
                    _ => Ok(continued.swap(true, Ordering::Relaxed)),
                });
            let error = result.expect_err(message).to_string();
            assert!(error.starts_with(message), "{error}");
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
