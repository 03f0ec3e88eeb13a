//! Describes a soak for the results index, from its manifest and `summary.json`.

use std::path::Path;

use plimsoll_report::index::{Entry, TrendPoint};
use plimsoll_spec::options::Key;
use serde::Deserialize;

use super::ledger::Outcomes;
use super::manifest::{SUITE_FILE, SoakManifest};
use crate::engine::read_text;
use crate::index::fields::{first_existing, outcome, read_json, system_names};

#[derive(Default, Deserialize)]
struct StoredSummary {
    headline: String,
    #[serde(flatten)]
    outcomes: Outcomes,
    missed_canary: bool,
    cells: Vec<StoredCell>,
}

#[derive(Deserialize)]
struct StoredCell {
    #[serde(flatten)]
    outcomes: Outcomes,
    writes_unavailable_ms_max: Option<u64>,
}

pub fn index_entry(dir: &Path, manifest: SoakManifest) -> anyhow::Result<Entry> {
    let (header, suite, options) = (manifest.header, manifest.suite, manifest.options);
    let summary: StoredSummary = read_json(&dir.join("summary.json"))?.unwrap_or_default();
    let file: toml::Table = toml::from_str(&read_text(&dir.join(SUITE_FILE))?)?;
    let title = file.get("title").and_then(toml::Value::as_str);
    let (outcomes, cells) = (summary.outcomes, summary.cells.iter());
    let exit = outcomes.exit(cells.clone().map(|it| it.outcomes), summary.missed_canary);
    let point = TrendPoint {
        suite: title.unwrap_or(&suite).to_owned(),
        valid: outcomes.valid,
        invalid: outcomes.invalid,
        inconclusive: outcomes.unknown.saturating_add(outcomes.harness_failures),
        outage_ms_max: cells.filter_map(|it| it.writes_unavailable_ms_max).max(),
    };
    Ok(Entry {
        link: first_existing(dir, &["summary.html", "summary.md"]),
        outcome: outcome(exit, header.finished),
        system: options
            .get(Key::System)
            .map_or_else(|| systems(&file), |it| system_names([Some(it.text())])),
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

fn systems(suite: &toml::Table) -> String {
    let shared = suite.get("test").and_then(|test| test.get("system"));
    let runs = suite.get("run").and_then(toml::Value::as_array);
    let chosen = runs.into_iter().flatten().map(|run| {
        run.get("test")
            .and_then(|test| test.get("system"))
            .or(shared)
    });
    system_names(chosen.flat_map(|system| match system {
        Some(toml::Value::Array(all)) => Vec::from_iter(all.iter().map(toml::Value::as_str)),
        one => vec![one.and_then(toml::Value::as_str)],
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_inherits_or_replaces_the_system_of_the_suite() {
        let systems = |text: &str| systems(&toml::from_str(text).expect(text));
        assert_eq!(systems("[[run]]"), "built-in broker");
        let suite = "test.system = 'kafka'\n[[run]]\n[[run]]\ntest.system = ['a.toml', 'builtin']";
        assert_eq!(systems(suite), "a.toml, built-in broker, kafka");
    }
}
