//! Reads the progress of a soak from its directory.

use std::path::Path;

use super::batch::unbatch;
use super::conclusion::Phase;
use super::ledger::Ledger;
use super::manifest::SoakManifest;
use super::summary;
use crate::engine::{Manifest, Progress, read_log};

/// Returns the progress of the soak in `dir`.
pub fn progress(dir: &Path) -> anyhow::Result<Progress> {
    let manifest = SoakManifest::read(dir)?;
    let mut ledger = Ledger::new(&manifest.to_suite()?, manifest.header.shard);
    let mut runs = Vec::new();
    for record in read_log::<SoakManifest>(dir)? {
        unbatch(record.clone()).iter().for_each(|it| ledger.add(it));
        runs.push(summary::progress(&ledger, &record));
    }
    let is_running = SoakManifest::is_running(dir);
    let state = if is_running { "running" } else { "not running" };
    Ok(Progress {
        headline: format!(
            "soak of suite {}{}, {state}, {} min elapsed: {}",
            manifest.suite,
            manifest.header.shard.label_suffix(),
            ledger.at_ms / 60_000,
            summary::headline(&ledger, &manifest, Phase::Finished)
        ),
        runs,
        is_running,
    })
}
