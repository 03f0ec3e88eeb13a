//! Runs a campaign's tests in child processes.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::anyhow;
use plimsoll_checkers::StoredVerdict;
use plimsoll_run::{FinishedRun, Job, RunResult, child_spec, run_job};
use plimsoll_spec::options::Overrides;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a child process. `T` is the workload detail that the caller needs.
#[derive(Debug)]
pub struct ChildRun<T: Serialize = ()> {
    /// The verdict, or the reason that there is none.
    pub verdict: anyhow::Result<StoredVerdict<T>>,
    /// The other results, if there is a verdict.
    pub finished: Option<Box<FinishedRun>>,
    /// Whether the cluster or the client does not support the test.
    pub is_refused: bool,
    /// The kinds of fault or the options that caused the error, if they are known.
    pub culprits: Vec<String>,
    /// Peak resident set size of the run's largest process, in KiB.
    pub max_rss_kib: u64,
}

impl<T: Serialize + DeserializeOwned> ChildRun<T> {
    /// Describes a test that has ended with `result`.
    pub fn new(result: RunResult) -> Self {
        let without_verdict = |reason: String, is_refused, culprits| Self {
            verdict: Err(anyhow!(reason)),
            finished: None,
            is_refused,
            culprits,
            max_rss_kib: 0,
        };
        match result {
            RunResult::Finished(finished) => Self {
                verdict: finished.verdict(),
                finished: Some(finished),
                is_refused: false,
                culprits: Vec::new(),
                max_rss_kib: 0,
            },
            RunResult::Unsupported(reason, culprits)
            | RunResult::NotApplicable(reason, culprits)
            | RunResult::Usage(reason, culprits) => without_verdict(reason, true, culprits),
            RunResult::Failed(reason, culprits) => without_verdict(reason, false, culprits),
        }
    }

    /// Describes a test that could not begin because of `error`.
    pub fn failed(error: &anyhow::Error) -> Self {
        Self::new(RunResult::from_error(error))
    }
}

/// Runs one test. It is killed at its timeout, or when `interrupted` is set.
pub fn run_child<T: Serialize + DeserializeOwned>(
    given: &Overrides,
    out: &Path,
    interrupted: &AtomicBool,
) -> ChildRun<T> {
    match child_spec(given, out) {
        Ok(spec) => run_child_job(Job::new(vec![spec]), &|| {
            interrupted.load(Ordering::Relaxed)
        }),
        Err(error) => ChildRun::failed(&error),
    }
}

/// Like [`run_child`], for a `job` with one test.
pub fn run_child_job<T: Serialize + DeserializeOwned>(
    job: Job,
    is_canceled: &dyn Fn() -> bool,
) -> ChildRun<T> {
    let mut results = Vec::new();
    let max_rss_kib = run_job(job, is_canceled, &mut |result| results.push(result));
    // A further result is about the cleanup, which does not change the verdict.
    let child = match results.into_iter().next() {
        Some(result) => ChildRun::new(result),
        None => ChildRun::failed(&anyhow!("the run has no result")),
    };
    ChildRun {
        max_rss_kib,
        ..child
    }
}
