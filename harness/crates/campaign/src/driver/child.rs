//! Runs a campaign's tests in child processes.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::anyhow;
use plimsoll_checkers::StoredVerdict;
use plimsoll_run::{Finished, RunResult, child_spec, run_tests};
use plimsoll_spec::options::Overrides;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a child process. `T` is the workload detail that the caller needs.
#[derive(Debug)]
pub struct ChildRun<T: Serialize = ()> {
    /// The verdict, or the reason that there is none.
    pub verdict: anyhow::Result<StoredVerdict<T>>,
    /// The other results, if there is a verdict.
    pub finished: Option<Box<Finished>>,
    /// Whether the cluster or the client does not support the test.
    pub is_refused: bool,
    /// The kinds of fault or the options that caused the error, if they are known.
    pub culprits: Vec<String>,
    /// Peak resident set size of the run's largest process, in KiB.
    pub max_rss_kib: u64,
}

/// Runs one test. It is killed at its timeout, or when `interrupted` is set.
pub fn run_child<T: Serialize + DeserializeOwned>(
    given: &Overrides,
    out: &Path,
    interrupted: &AtomicBool,
) -> ChildRun<T> {
    let mut results = Vec::new();
    let mut max_rss_kib = 0;
    match child_spec(given, out) {
        Ok(spec) => {
            max_rss_kib = run_tests(vec![spec], interrupted, &mut |result| results.push(result))
        }
        Err(error) => results.push(RunResult::from_error(&error)),
    }
    let without_verdict = |reason: String, is_refused, culprits| ChildRun {
        verdict: Err(anyhow!(reason)),
        finished: None,
        is_refused,
        culprits,
        max_rss_kib,
    };
    // A further result is about the cleanup, which does not change the verdict.
    match results.into_iter().next() {
        Some(RunResult::Finished(finished)) => ChildRun {
            verdict: finished.verdict(),
            finished: Some(finished),
            is_refused: false,
            culprits: Vec::new(),
            max_rss_kib,
        },
        Some(
            RunResult::Unsupported(reason, culprits)
            | RunResult::NotApplicable(reason, culprits)
            | RunResult::Usage(reason, culprits),
        ) => without_verdict(reason, true, culprits),
        Some(RunResult::Failed(reason, culprits)) => without_verdict(reason, false, culprits),
        None => without_verdict("the run has no result".to_owned(), false, Vec::new()),
    }
}
