//! Describes a soak for the results index, from its manifest and `summary.json`.

use std::path::Path;

use plimsoll_report::index::{Entry, TrendPoint};
use plimsoll_spec::options::Key;
use serde::Deserialize;

use super::ledger::Outcomes;
use super::manifest::{SUITE_FILE, SoakManifest};
use crate::engine::{Manifest, read_text};
use crate::index::{first_existing, outcome, read_json, system_names};

#[derive(Default, Deserialize)]
struct StoredSummary {
    headline: String,
    #[serde(flatten)]
    outcomes: Outcomes,
    cells: Vec<StoredCell>,
}

#[derive(Deserialize)]
struct StoredCell {
    writes_unavailable_ms_max: Option<u64>,
}

pub fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    if !SoakManifest::exists(dir) {
        return Ok(None);
    }
    let SoakManifest {
        header,
        suite,
        seed,
        options,
        ..
    } = SoakManifest::read(dir)?;
    let summary: StoredSummary = read_json(&dir.join("summary.json"))?.unwrap_or_default();
    let file: toml::Table = toml::from_str(&read_text(&dir.join(SUITE_FILE))?)?;
    let title = file.get("title").and_then(toml::Value::as_str);
    let point = TrendPoint {
        suite: title.unwrap_or(&suite).to_owned(),
        valid: summary.outcomes.valid,
        invalid: summary.outcomes.invalid,
        inconclusive: summary
            .outcomes
            .unknown
            .saturating_add(summary.outcomes.harness_failures),
        outage_ms_max: summary
            .cells
            .iter()
            .filter_map(|it| it.writes_unavailable_ms_max)
            .max(),
    };
    Ok(Some(Entry {
        link: first_existing(dir, &["summary.html", "summary.md"]),
        outcome: outcome(summary.outcomes.exit(), header.finished),
        system: options
            .get(Key::System)
            .map_or_else(|| systems(&file), |it| system_names([Some(it.text())])),
        settings: format!(
            "suite {suite}, seed {seed}{}{}",
            header.shard.label_suffix(),
            options.clone().without(&[Key::System]).flags()
        ),
        summary: summary.headline,
        // The runs of a shard count in the merged soak.
        trend: header.shard.is_whole().then_some(point),
        started: header.started_utc,
        ..Entry::default()
    }))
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
    use plimsoll_engine::exit::Exit;

    use super::*;

    #[test]
    fn reads_a_summary_with_the_old_field_names() {
        let old = r#"{"headline":"","valid":1,"invalid":0,"unknown":0,"test_bed_failures":2,
            "blind":true,"cells":[]}"#;
        let summary: StoredSummary = serde_json::from_str(old).expect("a summary");
        assert_eq!(summary.outcomes.harness_failures, 2);
        assert_eq!(summary.outcomes.exit(), Exit::MissedCanary);
    }

    #[test]
    fn a_run_inherits_or_replaces_the_system_of_the_suite() {
        let systems = |text: &str| systems(&toml::from_str(text).expect(text));
        assert_eq!(systems("[[run]]"), "built-in broker");
        let suite = "test.system = 'kafka'\n[[run]]\n[[run]]\ntest.system = ['a.toml', 'builtin']";
        assert_eq!(systems(suite), "a.toml, built-in broker, kafka");
    }
}
