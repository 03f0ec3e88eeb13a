//! Adds a soak's point of the trend to its entry in the results index.

use std::path::Path;

use plimsoll_report::index::{Entry, TrendPoint};
use serde::Deserialize;

use super::ledger::Outcomes;
use super::manifest::SoakManifest;
use plimsoll_driver::index_entry::campaign_entry;
use plimsoll_driver::{Manifest, read_json};

/// The figures of the trend.
#[derive(Default, Deserialize)]
struct StoredSummary {
    #[serde(flatten)]
    outcomes: Outcomes,
    configurations: Vec<StoredConfiguration>,
}

#[derive(Deserialize)]
struct StoredConfiguration {
    writes_unavailable_ms_max: Option<u64>,
}

/// Describes the result in `dir` for the index, or returns `None` if it is not a soak.
///
/// # Errors
/// If its files cannot be read.
pub fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    let Some(mut entry) = campaign_entry::<SoakManifest>(dir)? else {
        return Ok(None);
    };
    let manifest = SoakManifest::read(dir)?;
    // The runs of a shard count in the merged soak.
    if manifest.header.shard.is_whole() {
        let summary = read_json(&dir.join("summary.json"))?.unwrap_or_default();
        entry.trend = Some(trend_point(manifest, &summary));
    }
    Ok(Some(entry))
}

fn trend_point(manifest: SoakManifest, summary: &StoredSummary) -> TrendPoint {
    let title = manifest.to_suite().unwrap_or_default().title;
    let outcomes = &summary.outcomes;
    let configurations = summary.configurations.iter();
    TrendPoint {
        suite: if title.is_empty() {
            manifest.suite
        } else {
            title
        },
        valid: outcomes.valid,
        invalid: outcomes.invalid,
        inconclusive: outcomes.unknown.saturating_add(outcomes.harness_failures),
        outage_ms_max: configurations
            .filter_map(|configuration| configuration.writes_unavailable_ms_max)
            .max(),
    }
}
