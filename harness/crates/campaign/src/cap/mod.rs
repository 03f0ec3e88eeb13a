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
use plimsoll_checkers::Validity;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;

pub(crate) use self::index::index_entry;
pub use self::options::CapOptions;
pub use self::rows::Scheme;
use crate::engine::interrupt_flag;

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
        figures.map(|it| Some(it?.valid)).collect()
    } else {
        let (curves, statuses) = latency::measure(options, &rows, dir.path(), &interrupted)?;
        output::publish_latency(options, dir.path(), &rows, &curves)?;
        statuses.into_iter().map(Some).collect()
    };
    let (exit, interrupted) = (exit(&statuses), interrupted.load(Ordering::Relaxed));
    index::save(dir.path(), options, &rows, exit, !interrupted);
    Ok(exit.unless_interrupted(interrupted))
}

/// Returns the exit code for the most serious status. `None` is a run without a verdict.
fn exit(statuses: &[Option<Validity>]) -> Exit {
    if statuses.contains(&Some(Validity::Invalid)) {
        Exit::Violation
    } else if statuses.contains(&None) {
        Exit::HarnessFailure
    } else if statuses.contains(&Some(Validity::Unknown)) {
        Exit::Unknown
    } else {
        Exit::Valid
    }
}
