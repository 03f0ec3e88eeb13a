//! Describes a search for the results index, from its manifest.

use std::path::Path;

use plimsoll_report::index::Entry;
use plimsoll_report::numbers::counted;
use plimsoll_spec::options::Setting;

use super::manifest::SearchManifest;
use crate::index::fields::{BUILT_IN, outcome, settings};

pub fn index_entry(_: &Path, manifest: SearchManifest) -> anyhow::Result<Entry> {
    let (header, totals) = (&manifest.header, &manifest.totals);
    let result = match (&manifest.failing, &totals.failed) {
        (Some(failing), _) => format!("seed {} fails", failing.seed),
        (None, Some(reason)) => format!("cannot simulate {reason}"),
        (None, None) => totals.conclusion(),
    };
    let seed = Setting::Seed(manifest.first_seed);
    Ok(Entry {
        outcome: outcome(manifest.exit(), header.finished),
        system: BUILT_IN.to_owned(),
        settings: settings(&manifest.overrides.clone().with(seed)) + &header.shard.label_suffix(),
        summary: format!("{}; {result}", counted(totals.runs, "run")),
        started: header.started_utc.clone(),
        ..Entry::default()
    })
}
