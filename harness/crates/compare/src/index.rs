//! Describes a comparison for the results index, from `compare-plan.json` and `compare.json`.

use std::path::Path;

use plimsoll_report::index::Entry;
use plimsoll_spec::options::Key;

use super::manifest::CompareManifest;
use plimsoll_driver::index_entry::{StoredHeadline, first_existing, system_names};
use plimsoll_driver::read_json;

/// Describes the comparison in `dir` for the index of a results directory.
///
/// # Errors
/// If its files cannot be read.
pub fn index_entry(dir: &Path, mut manifest: CompareManifest) -> anyhow::Result<Entry> {
    let stored = read_json(&dir.join("compare.json"))?;
    let (outcome, summary) = StoredHeadline::describe(stored, manifest.header.finished);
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
        outcome,
        system: system_names(systems),
        settings: manifest.arguments(),
        summary,
        started: manifest.header.started_utc,
        ..Entry::default()
    })
}
