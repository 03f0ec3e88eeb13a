//! `plimsoll cap`: runs the same workload and network partitions under each replication scheme, to compare
//! their consistency and availability.
//!
//! During a partition, a store can refuse the clients on the minority side, or serve them and risk anomalies
//! (Gilbert and Lynch, 2002). This crate measures which of the two a store did, whatever it claims.
//!
//! Take a store whose node n3 is cut off, with clients on both sides. If the clients of n3 get errors and the
//! history is linearizable, the store is *CP*. If they go on reading and writing, it is *AP*. If they get
//! errors and there are anomalies too, it is *neither*. A Raft leader that is cut off still responds until it
//! notices, so availability is a share of the partition's duration, and a share in the middle decides nothing.
//!
//! | Step | Module |
//! |---|---|
//! | One row for each [`Scheme`] of the built-in broker, and for each third-party system | `rows` |
//! | One run for each row, of the scenario in `cuts.toml` | `run` |
//! | How long each side was served | `figures` |
//! | CP, AP or neither. Read this first | `classification` |
//! | The table and the page | `report`, `output` |
//!
//! With round-trip times in [`CapOptions`], `latency` measures instead what each scheme costs while there is
//! no partition.

#[macro_use]
extern crate plimsoll_console;

mod classification;
mod conclusion;
mod description;
mod figures;
mod latency;
mod manifest;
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
pub use self::manifest::CapManifest;
pub use self::options::CapOptions;
pub use self::rows::Scheme;
use self::run::RowResult;
use plimsoll_driver::{Manifest, interrupt_flag, reserve_page};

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
    let mut manifest = CapManifest::new(options, &rows);
    manifest.write(dir.path())?;
    let conclude = |runs, noun| CapConclusion::new(runs, noun, interrupted.load(Ordering::Relaxed));
    let conclusion = if options.rtt_ms.is_empty() {
        let results = run::run_partitions(options, &rows, dir.path(), &interrupted)?;
        let conclusion = conclude(
            Vec::from_iter(results.iter().map(RowResult::named)),
            "scheme",
        );
        output::publish_partitions(options, dir.path(), &results, &conclusion)?;
        conclusion
    } else {
        let (curves, runs) = latency::measure(options, &rows, dir.path(), &interrupted)?;
        let conclusion = conclude(runs, "run");
        output::publish_latency(options, dir.path(), &rows, &curves, &conclusion)?;
        conclusion
    };
    manifest.header.finished = !interrupted.load(Ordering::Relaxed);
    manifest.write(dir.path())?;
    Ok(conclusion.exit)
}
