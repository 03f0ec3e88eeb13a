//! Describes a soak for the results index, from its manifest and `summary.json`.

use std::path::Path;

use plimsoll_checkers::Conclusion;
use plimsoll_report::index::{Entry, TrendPoint};
use plimsoll_spec::options::{Key, Setting};
use serde::Deserialize;

use super::conclusion::exit;
use super::ledger::Outcomes;
use super::manifest::SoakManifest;
use crate::index::fields::{first_existing, outcome, read_json, system_names};

#[derive(Default, Deserialize)]
struct StoredSummary {
    headline: String,
    #[serde(flatten)]
    outcomes: Outcomes,
    missed_canary: bool,
    /// What a pass lacks. An older summary does not say.
    gaps: Option<Vec<String>>,
    cells: Vec<StoredCell>,
}

#[derive(Deserialize)]
struct StoredCell {
    writes_unavailable_ms_max: Option<u64>,
}

pub fn index_entry(dir: &Path, manifest: SoakManifest) -> anyhow::Result<Entry> {
    let tests = manifest.to_suite().unwrap_or_default();
    let (header, suite, options) = (manifest.header, manifest.suite, manifest.options);
    let summary: StoredSummary = read_json(&dir.join("summary.json"))?.unwrap_or_default();
    let title = if tests.title.is_empty() {
        &suite
    } else {
        &tests.title
    };
    let systems = tests
        .cells
        .iter()
        .map(|cell| cell.overrides.get(Key::System).map(Setting::text));
    let (outcomes, cells) = (summary.outcomes, summary.cells.iter());
    let is_doubtful = outcomes.conclusive() < outcomes.runs.max(1);
    let gaps = summary
        .gaps
        .unwrap_or_else(|| Vec::from_iter(is_doubtful.then(String::new)));
    let valid = Conclusion::of_run(outcomes.invalid > 0, gaps).valid;
    let exit = exit(valid, outcomes, summary.missed_canary);
    let point = TrendPoint {
        suite: title.clone(),
        valid: outcomes.valid,
        invalid: outcomes.invalid,
        inconclusive: outcomes.unknown.saturating_add(outcomes.harness_failures),
        outage_ms_max: cells.filter_map(|it| it.writes_unavailable_ms_max).max(),
    };
    Ok(Entry {
        link: first_existing(dir, &["summary.html", "summary.md"]),
        outcome: outcome(exit, header.finished),
        system: system_names(systems),
        settings: format!(
            "suite {suite}, seed {}{}{}",
            manifest.seed,
            header.shard.label_suffix(),
            options.clone().without(&[Key::System]).flags()
        ),
        summary: summary.headline,
        // The runs of a shard count in the merged soak.
        trend: header.shard.is_whole().then_some(point),
        started: header.started_utc,
        ..Entry::default()
    })
}
