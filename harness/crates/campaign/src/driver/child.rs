//! Runs a campaign's tests in child processes.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use plimsoll_checkers::StoredVerdict;
use plimsoll_run::{Finished, RunResult, child_spec, run_tests};
use plimsoll_spec::options::Overrides;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a child process. `T` is the workload detail that the caller needs.
#[derive(Debug)]
pub struct ChildRun<T: Serialize = ()> {
    /// The verdict, or the reason that there is none.
    pub verdict: Result<StoredVerdict<T>, String>,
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
    let (mut results, mut max_rss_kib) = (Vec::new(), 0);
    match child_spec(given, out) {
        Ok(spec) => {
            max_rss_kib = run_tests(vec![spec], interrupted, &mut |result| results.push(result))
        }
        Err(error) => results.push(RunResult::from_error(&error)),
    }
    // A further result is about the cleanup, which does not change the verdict.
    let first = results.into_iter().next();
    let is_refused = matches!(
        first,
        Some(RunResult::Unsupported(..) | RunResult::NotApplicable(..) | RunResult::Usage(..))
    );
    let (finished, culprits) = match first {
        Some(RunResult::Finished(finished)) => (Ok(finished), Vec::new()),
        Some(
            RunResult::Unsupported(reason, names)
            | RunResult::NotApplicable(reason, names)
            | RunResult::Usage(reason, names)
            | RunResult::Failed(reason, names),
        ) => (Err(reason), names),
        None => (Err("the run has no result".to_owned()), Vec::new()),
    };
    ChildRun {
        verdict: finished
            .as_ref()
            .map_err(String::clone)
            .and_then(|run| run.verdict().map_err(|error| error.to_string())),
        finished: finished.ok(),
        is_refused,
        culprits,
        max_rss_kib,
    }
}
