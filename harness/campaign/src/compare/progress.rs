//! Reads the progress of a comparison from its directory.

use std::path::Path;

use plimsoll_checkers::Validity;
use plimsoll_report::numbers::{counted, labeled};

use super::cells::Comparison;
use super::manifest::CompareManifest;
use crate::engine::{Manifest, Progress, read_log};

/// Returns the progress of the comparison in `dir`.
pub fn progress(dir: &Path) -> anyhow::Result<Progress> {
    let manifest = CompareManifest::read(dir)?;
    let comparison = Comparison::new(&manifest)?;
    let cells = comparison.cells.len();
    let records = read_log::<CompareManifest>(dir)?;
    let is_running = CompareManifest::is_running(dir);
    let state = if is_running { "running" } else { "not running" };
    let runs = records.iter().zip(1..).map(|(record, nth)| {
        let totals = &record.verdict.totals;
        let verdict = match record.verdict.valid {
            Validity::Valid => "valid",
            Validity::Invalid => "INVALID",
            Validity::Unknown => "unknown",
        };
        format!(
            "{nth:5}  {}: {verdict}, {}, {}  (seed {})",
            record.settings,
            labeled(totals.acked, "acked"),
            labeled(totals.lost_acked, "lost"),
            record.seed
        )
    });
    let incomplete = manifest.header.incomplete_shards.iter();
    Ok(Progress {
        headline: format!(
            "comparison of {}{}, {state}: {} of at most {} runs done{}",
            counted(cells as u64, "configuration"),
            manifest.header.shard.label_suffix(),
            records.len(),
            cells * comparison.seeds.len(),
            String::from_iter(incomplete.map(|message| format!(". {message}")))
        ),
        runs: runs.collect(),
        is_running,
    })
}
