//! Runs the same workload and network partitions under each replication scheme, to compare their
//! consistency and availability.

mod classification;
mod figures;
mod index;
mod latency;
mod options;
mod output;
mod report;
mod rows;
mod run;

use std::sync::atomic::Ordering;

use anyhow::Context;
use plimsoll_checkers::{Conclusion, Coverage, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;

pub(crate) use self::index::index_entry;
pub use self::options::CapOptions;
pub use self::rows::Scheme;
use crate::driver::{exit_code, interrupt_flag};

/// Runs every row and writes the reports.
///
/// # Errors
/// If the output cannot be written, or a latency run fails.
pub fn run(options: &CapOptions) -> anyhow::Result<Exit> {
    let (dir, _) = RunDir::create(&options.test.out, "cap", options.seed())
        .with_context(|| format!("creating a directory in {}", options.test.out.display()))?;
    let interrupted = interrupt_flag("cap")?;
    let rows = rows::rows(&options.schemes, &options.systems);
    let statuses: Vec<Option<Validity>> = if options.rtt_ms.is_empty() {
        let results = run::run_partitions(options, &rows, dir.path(), &interrupted)?;
        output::publish_partitions(options, dir.path(), &results)?;
        let figures = results.into_iter().map(|result| result.figures.ok());
        figures.map(|figures| Some(figures?.valid)).collect()
    } else {
        let (curves, statuses) = latency::measure(options, &rows, dir.path(), &interrupted)?;
        output::publish_latency(options, dir.path(), &rows, &curves)?;
        statuses.into_iter().map(Some).collect()
    };
    let is_interrupted = interrupted.load(Ordering::Relaxed);
    let exit = exit(&statuses, is_interrupted);
    index::save(dir.path(), options, &rows, exit, !is_interrupted);
    Ok(exit)
}

/// Applies the rule for a pass. `None` is a run without a verdict.
fn exit(statuses: &[Option<Validity>], is_interrupted: bool) -> Exit {
    let untested = |reason: &str| Coverage::NotTested(reason.to_owned().into());
    let runs = statuses.iter().map(|status| match status {
        Some(Validity::Valid | Validity::Invalid) => Coverage::Exercised,
        Some(Validity::Unknown) | None => untested("a run was not conclusive"),
    });
    let interruption = is_interrupted.then(|| untested("the comparison was interrupted"));
    let has_violation = statuses.contains(&Some(Validity::Invalid));
    let conclusion = Conclusion::new(has_violation, runs.chain(interruption));
    exit_code(conclusion.valid, statuses.contains(&None))
}
