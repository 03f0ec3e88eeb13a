//! Runs the same workload and network partitions under each replication scheme, to compare their
//! consistency and availability.

#[macro_use]
extern crate plimsoll_console;

mod classification;
mod conclusion;
mod description;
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
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;

use self::conclusion::CapConclusion;
pub use self::index::index_entry;
pub use self::options::CapOptions;
pub use self::rows::Scheme;
use self::run::RowResult;
use plimsoll_driver::{interrupt_flag, reserve_page};

/// Runs every row and writes the reports.
///
/// # Errors
/// If the output cannot be written, or a latency run fails.
pub fn run(options: &CapOptions) -> anyhow::Result<Exit> {
    let (dir, _) = RunDir::create(&options.test.out, "cap", options.seed())
        .with_context(|| format!("creating a directory in {}", options.test.out.display()))?;
    plimsoll_report::index::create_if_missing(&options.test.out);
    reserve_page(dir.path(), "cap")?;
    let interrupted = interrupt_flag("cap")?;
    let rows = rows::rows(&options.schemes, &options.systems);
    let conclude = |runs, noun| CapConclusion::new(runs, noun, interrupted.load(Ordering::Relaxed));
    let (headline, conclusion) = if options.rtt_ms.is_empty() {
        let results = run::run_partitions(options, &rows, dir.path(), &interrupted)?;
        let conclusion = conclude(
            Vec::from_iter(results.iter().map(RowResult::named)),
            "scheme",
        );
        let headline = output::publish_partitions(options, dir.path(), &results, &conclusion)?;
        (headline, conclusion)
    } else {
        let (curves, runs) = latency::measure(options, &rows, dir.path(), &interrupted)?;
        let conclusion = conclude(runs, "run");
        let headline = output::publish_latency(options, dir.path(), &rows, &curves, &conclusion)?;
        (headline, conclusion)
    };
    index::save(dir.path(), options, &rows, conclusion.outcome, headline);
    Ok(conclusion.exit)
}
