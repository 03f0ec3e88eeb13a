//! Runs a campaign's tests in child processes.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use plimsoll_checkers::StoredVerdict;
use plimsoll_clusters::resolve;
use plimsoll_report::ChangedTimers;
use plimsoll_run::{Child, Job, RunResult};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Format, Overrides, Setting};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a child process. `T` is the workload detail that the caller needs.
#[derive(Debug)]
pub struct ChildRun<T: Serialize = ()> {
    /// The verdict, or the reason that there is none.
    pub verdict: Result<StoredVerdict<T>, String>,
    /// The timers that did not have their defaults.
    pub changed_timers: ChangedTimers,
    /// Peak resident set size of the run's largest process, in KiB.
    pub max_rss_kib: u64,
}

/// Resolves a test whose run directory is under `out`, and that displays no progress.
///
/// # Errors
/// See [`resolve`].
pub fn child_spec(given: &Overrides, out: &Path) -> anyhow::Result<RunSpec> {
    resolve(
        &given
            .clone()
            .with(Setting::Out(out.to_owned()))
            .with(Setting::Format(Format::Json)),
    )
}

/// Runs tests on one cluster, as [`Child::run`] does. A child that cannot start is a failed result.
pub fn run_tests(
    tests: Vec<RunSpec>,
    interrupted: &AtomicBool,
    on_result: &mut dyn FnMut(RunResult),
) -> u64 {
    let ran = Child::new(Job::new(tests))
        .and_then(|child| child.run(child.command()?, interrupted, on_result));
    ran.unwrap_or_else(|error| {
        on_result(RunResult::from_error(&error));
        0
    })
}

/// Runs one test. It is killed at its timeout, or when `interrupted` is set.
pub fn run_child<T: Serialize + DeserializeOwned>(
    given: &Overrides,
    out: &Path,
    interrupted: &AtomicBool,
) -> ChildRun<T> {
    let (mut results, mut max_rss_kib) = (Vec::new(), 0);
    match child_spec(given, out) {
        Ok(spec) => max_rss_kib = run_tests(vec![spec], interrupted, &mut |it| results.push(it)),
        Err(error) => results.push(RunResult::from_error(&error)),
    }
    // A further result is about the cleanup, which does not change the verdict.
    let first = results
        .into_iter()
        .next()
        .ok_or_else(|| "the run has no result".to_owned());
    let finished = first.and_then(RunResult::finished);
    ChildRun {
        changed_timers: ChangedTimers::union(finished.iter().map(|it| &it.facts.changed_timers)),
        verdict: finished.and_then(|it| it.verdict()),
        max_rss_kib,
    }
}
