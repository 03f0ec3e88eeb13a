//! Describes a search for the results index, from its manifest.

use std::path::Path;

use plimsoll_report::index::Entry;
use plimsoll_report::numbers::counted;
use plimsoll_spec::options::Setting;

use super::manifest::SearchManifest;
use crate::engine::Manifest;
use crate::index::{BUILT_IN, outcome, settings};

pub fn index_entry(file: &Path) -> anyhow::Result<Option<Entry>> {
    if !SearchManifest::exists(file) {
        return Ok(None);
    }
    let manifest = SearchManifest::read(file)?;
    let (header, totals) = (&manifest.header, &manifest.totals);
    let result = match (&manifest.failing, &totals.failed) {
        (Some(failing), _) => format!("seed {} fails", failing.seed),
        (None, Some(reason)) => format!("cannot simulate {reason}"),
        (None, None) => totals.conclusion(),
    };
    let overrides = manifest
        .overrides
        .clone()
        .with(Setting::Seed(manifest.first_seed));
    Ok(Some(Entry {
        outcome: outcome(manifest.exit(), header.finished),
        system: BUILT_IN.to_owned(),
        settings: settings(&overrides) + &header.shard.label_suffix(),
        summary: format!("{}; {result}", counted(totals.runs, "run")),
        started: header.started_utc.clone(),
        ..Entry::default()
    }))
}
