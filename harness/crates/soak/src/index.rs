//! Describes a soak for the results index, from its manifest and `summary.json`.

use std::path::Path;

use plimsoll_report::index::{Entry, TrendPoint};
use plimsoll_spec::options::{Key, Setting};
use serde::Deserialize;

use super::ledger::Outcomes;
use super::manifest::SoakManifest;
use plimsoll_driver::index_entry::{StoredHeadline, first_existing, system_names};
use plimsoll_driver::read_json;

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

/// Describes the soak in `dir` for the index of a results directory.
///
/// # Errors
/// If its files cannot be read.
pub fn index_entry(dir: &Path, manifest: SoakManifest) -> anyhow::Result<Entry> {
    let tests = manifest.to_suite().unwrap_or_default();
    let header = manifest.header;
    let suite = manifest.suite;
    let options = manifest.options;
    let file = dir.join("summary.json");
    let (outcome, headline) = StoredHeadline::describe(read_json(&file)?, header.finished);
    let summary: StoredSummary = read_json(&file)?.unwrap_or_default();
    let title = if tests.title.is_empty() {
        &suite
    } else {
        &tests.title
    };
    let systems = tests
        .configurations
        .iter()
        .map(|configuration| configuration.overrides.get(Key::System).map(Setting::text));
    let outcomes = summary.outcomes;
    let configurations = summary.configurations.iter();
    let point = TrendPoint {
        suite: title.clone(),
        valid: outcomes.valid,
        invalid: outcomes.invalid,
        inconclusive: outcomes.unknown.saturating_add(outcomes.harness_failures),
        outage_ms_max: configurations
            .filter_map(|configuration| configuration.writes_unavailable_ms_max)
            .max(),
    };
    Ok(Entry {
        link: first_existing(dir, &["summary.html", "summary.md"]),
        outcome,
        system: system_names(systems),
        settings: format!(
            "suite {suite}, seed {}{}{}",
            manifest.seed,
            header.shard.label_suffix(),
            options.without(&[Key::System]).flags()
        ),
        summary: headline,
        // The runs of a shard count in the merged soak.
        trend: header.shard.is_whole().then_some(point),
        started: header.started_utc,
        ..Entry::default()
    })
}
