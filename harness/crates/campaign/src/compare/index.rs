//! Describes a comparison for the results index, from `plan.json` and `compare.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_spec::options::Key;

use super::manifest::CompareManifest;
use super::result::StoredResult;
use crate::index::fields::{first_existing, outcome, read_json, system_names};

pub fn index_entry(dir: &Path, mut manifest: CompareManifest) -> anyhow::Result<Entry> {
    let report = read_json::<StoredResult>(&dir.join("compare.json"))?;
    let exit = report
        .as_ref()
        .and_then(|it| Exit::from_code(it.exit_code?));
    let mut systems = Vec::from_iter(
        manifest
            .matrix
            .values(Key::System)
            .map(|it| Some(it.text())),
    );
    if systems.is_empty() {
        systems.push(None);
    }
    manifest.matrix = manifest.matrix.without(&[Key::System, Key::Format]);
    Ok(Entry {
        link: first_existing(dir, &["compare.html", "plan.json"]),
        outcome: outcome(
            exit.unwrap_or(Exit::Unknown),
            manifest.header.finished && report.is_some(),
        ),
        system: system_names(systems),
        settings: manifest.arguments(),
        summary: report.map(|it| it.headline).unwrap_or_default(),
        started: manifest.header.started_utc,
        ..Entry::default()
    })
}
