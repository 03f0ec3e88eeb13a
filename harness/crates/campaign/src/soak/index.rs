//! Describes a soak for the results index, from its manifest and `summary.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::{Entry, TrendPoint};
use plimsoll_spec::options::{Key, Setting};
use serde::Deserialize;

use super::ledger::Outcomes;
use super::manifest::SoakManifest;
use crate::driver::index_entry::{first_existing, outcome, system_names};
use crate::driver::read_json;

#[derive(Default, Deserialize)]
struct StoredSummary {
    headline: String,
    #[serde(flatten)]
    outcomes: Outcomes,
    exit_code: Option<i32>,
    configurations: Vec<StoredConfiguration>,
}

#[derive(Deserialize)]
struct StoredConfiguration {
    writes_unavailable_ms_max: Option<u64>,
}

/// A soak has the exit codes of a single run, and one of its own.
fn soak_exit(code: i32) -> Option<Exit> {
    if code == i32::from(Exit::MissedCanary.code()) {
        return Some(Exit::MissedCanary);
    }
    Exit::from_code(code)
}

pub(crate) fn index_entry(dir: &Path, manifest: SoakManifest) -> anyhow::Result<Entry> {
    let tests = manifest.to_suite().unwrap_or_default();
    let header = manifest.header;
    let suite = manifest.suite;
    let options = manifest.options;
    let summary: StoredSummary = read_json(&dir.join("summary.json"))?.unwrap_or_default();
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
    let exit = summary
        .exit_code
        .and_then(soak_exit)
        .unwrap_or(Exit::Unknown);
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
        outcome: outcome(exit, header.finished),
        system: system_names(systems),
        settings: format!(
            "suite {suite}, seed {}{}{}",
            manifest.seed,
            header.shard.label_suffix(),
            options.without(&[Key::System]).flags()
        ),
        summary: summary.headline,
        // The runs of a shard count in the merged soak.
        trend: header.shard.is_whole().then_some(point),
        started: header.started_utc,
        ..Entry::default()
    })
}
