//! Describes an audit for the results index, from `audit-plan.json` and `audit.json`.

use std::path::Path;

use plimsoll_report::index::Entry;
use plimsoll_spec::options::{Key, Setting};

use super::manifest::AuditManifest;
use super::stored::JSON_FILE;
use plimsoll_driver::index_entry::{StoredHeadline, first_existing, settings, system_names};
use plimsoll_driver::read_json;

/// Describes the audit in `dir` for the index of a results directory.
///
/// # Errors
/// If its files cannot be read.
pub fn index_entry(dir: &Path, manifest: AuditManifest) -> anyhow::Result<Entry> {
    let header = manifest.header;
    let overrides = manifest.overrides;
    let stored = read_json(&dir.join(JSON_FILE))?;
    let (outcome, summary) = StoredHeadline::describe(stored, header.finished);
    Ok(Entry {
        link: first_existing(dir, &["audit.html", "audit-plan.json"]),
        outcome,
        system: system_names([overrides.get(Key::System).map(Setting::text)]),
        settings: settings(&overrides.with(Setting::Seed(manifest.seed))),
        summary,
        started: header.started_utc,
        ..Entry::default()
    })
}
