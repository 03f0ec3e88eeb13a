//! Describes a comparison for the results index, from `plan.json` and `compare.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use serde::Deserialize;

use super::manifest::CompareManifest;
use super::result::{self, RunCounts};
use crate::engine::Manifest;
use crate::index::{first_existing, outcome, read_json, system_names};

#[derive(Deserialize)]
struct StoredReport {
    recommendation: String,
    failures: Vec<String>,
    cells: Vec<RunCounts>,
}

pub fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    if !CompareManifest::exists(dir) {
        return Ok(None);
    }
    let mut manifest = CompareManifest::read(dir)?;
    let report = read_json::<StoredReport>(&dir.join("compare.json"))?;
    let exit = report.as_ref().map_or(Exit::Unknown, |it| {
        result::exit(&it.cells, &it.failures, &manifest)
    });
    let systems = manifest.matrix.values("system");
    let default = systems.is_empty().then_some(None);
    let system = system_names(systems.iter().map(|it| Some(it.as_str())).chain(default));
    manifest.matrix.remove("system");
    manifest.matrix.remove("format");
    Ok(Some(Entry {
        link: first_existing(dir, &["compare.html", "plan.json"]),
        outcome: outcome(exit, manifest.header.finished && report.is_some()),
        system,
        settings: manifest.arguments(),
        summary: report.map(|it| it.recommendation).unwrap_or_default(),
        started: manifest.header.started_utc,
        ..Entry::default()
    }))
}
