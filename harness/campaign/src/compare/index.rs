//! Describes a comparison for the results index, from `plan.json` and `compare.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_spec::options::Key;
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
    let systems = Vec::from_iter(
        manifest
            .matrix
            .values(Key::System)
            .map(|it| Some(it.text())),
    );
    let system = system_names(if systems.is_empty() {
        vec![None]
    } else {
        systems
    });
    manifest.matrix = manifest.matrix.without(&[Key::System, Key::Format]);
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
