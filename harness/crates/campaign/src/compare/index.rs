//! Describes a comparison for the results index, from `compare-plan.json` and `compare.json`.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_report::index::Entry;
use plimsoll_spec::options::Key;

use super::manifest::CompareManifest;
use super::result::StoredResult;
use crate::driver::index_entry::{first_existing, outcome, system_names};
use crate::driver::read_json;

pub(crate) fn index_entry(dir: &Path, mut manifest: CompareManifest) -> anyhow::Result<Entry> {
    let report = read_json::<StoredResult>(&dir.join("compare.json"))?;
    let exit = report
        .as_ref()
        .and_then(|report| Exit::from_code(report.exit_code?));
    let mut systems = Vec::from_iter(
        manifest
            .matrix
            .values(Key::System)
            .map(|system| Some(system.text())),
    );
    if systems.is_empty() {
        systems.push(None);
    }
    manifest.matrix = manifest.matrix.without(&[Key::System, Key::Format]);
    Ok(Entry {
        link: first_existing(dir, &["compare.html", "compare-plan.json"]),
        outcome: outcome(
            exit.unwrap_or(Exit::Unknown),
            manifest.header.finished && report.is_some(),
        ),
        system: system_names(systems),
        settings: manifest.arguments(),
        summary: report.map(|report| report.headline).unwrap_or_default(),
        started: manifest.header.started_utc,
        ..Entry::default()
    })
}
