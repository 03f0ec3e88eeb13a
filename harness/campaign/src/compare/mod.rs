//! Runs the same workload, faults and seeds under several configurations and compares the verdicts.

mod advice;
mod breakdown;
mod cells;
mod format;
mod index;
mod intervals;
mod manifest;
mod merge;
mod metrics;
mod output;
mod progress;
mod report;
mod result;
mod run_verdict;
#[cfg(test)]
mod samples;
mod schedule;
mod scheduler;
mod statistics;
mod sums;

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use plimsoll_engine::exit::Exit;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Format, Key, Matrix, Setting, shell_quote};

use self::cells::Comparison;
pub(crate) use self::index::index_entry;
use self::manifest::CompareDir;
pub(crate) use self::manifest::CompareManifest;
pub(crate) use self::merge::merge;
pub(crate) use self::progress::progress;
use self::result::ComparisonResult;
pub use self::schedule::Limits;
use self::scheduler::CompareScheduler;
use crate::engine::{Pool, default_jobs, interrupt_flag, run_child};
use crate::shard::Shard;

/// The default number of runs per configuration.
pub const RUNS_DEFAULT: usize = 3;

/// The parameters of a comparison.
#[derive(Debug)]
pub struct CompareOptions {
    /// The test options. Each combination of axis values is one configuration.
    pub matrix: Matrix,
    /// The maximum number of runs per configuration, across all shards.
    pub runs: Option<usize>,
    /// The conditions for stopping early.
    pub limits: Limits,
    /// The number of parallel runs.
    pub jobs: Option<usize>,
    /// The subset of seeds to run.
    pub shard: Shard,
    /// The comparison's directory. Defaults to a new one in the results directory.
    pub out: Option<PathBuf>,
    /// A comparison to continue, in which case `matrix`, `shard` and `out` are ignored.
    pub resume: Option<PathBuf>,
}

/// Runs a comparison, prints its table and writes its reports.
///
/// # Errors
/// If a configuration is invalid, or the directory is in use or not writable.
pub fn run(options: &CompareOptions) -> anyhow::Result<Exit> {
    let (comparison, mut dir) = open(options)?;
    let mut scheduler = CompareScheduler::load(&comparison, &dir, options.limits)?;
    say!(
        "compare: {}{}",
        dir.path().display(),
        dir.manifest.header.shard.label_suffix()
    );
    let interrupted = interrupt_flag("compare")?;
    let jobs = options
        .jobs
        .unwrap_or_else(|| default_jobs(comparison.is_simulated()));
    Pool::new(jobs, &interrupted).run(&mut scheduler, &|&(cell, run)| {
        let given = comparison.cells[cell].spec.given().clone();
        run_child(
            &given.with(Setting::Seed(comparison.seeds[run])),
            &dir.runs_dir(),
            &interrupted,
        )
        .verdict
    })?;
    let interrupted = interrupted.load(Ordering::Relaxed);
    let result = ComparisonResult::new(scheduler, interrupted);
    dir.finish(interrupted)?;
    let format = comparison
        .cells
        .first()
        .map_or(Format::Human, |cell| cell.spec.options().format);
    output::publish(&dir, &result, format)?;
    if interrupted {
        dir.remove_unfinished_runs();
        let path = shell_quote(&dir.path().to_string_lossy());
        say!(
            "Resume:  {} compare --resume {path}",
            Invocation::current().program
        );
    }
    Ok(result.exit().unless_interrupted(interrupted))
}

fn open(options: &CompareOptions) -> anyhow::Result<(Comparison, CompareDir)> {
    if let Some(path) = &options.resume {
        let dir = CompareDir::resume(path, |manifest| {
            manifest.runs = options.runs.unwrap_or(manifest.runs)
        })?;
        dir.remove_unfinished_runs();
        return Ok((Comparison::new(&dir.manifest)?, dir));
    }
    let manifest = CompareManifest::new(
        options.matrix.clone().without(&[Key::Out]),
        options.runs.unwrap_or(RUNS_DEFAULT),
        options.shard,
    );
    let path = options.out.clone().unwrap_or_else(|| {
        manifest
            .header
            .unused_dir(&options.matrix.last().options().out, "compare")
    });
    Ok((
        Comparison::new(&manifest)?,
        CompareDir::create(&path, manifest)?,
    ))
}
