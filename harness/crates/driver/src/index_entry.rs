//! Describes a campaign for the results index, from its manifest and the JSON of its report.

use std::collections::BTreeSet;
use std::path::Path;

use plimsoll_console::text::join;
use plimsoll_report::index::Entry;
use plimsoll_report::{Outcome, links};
use plimsoll_spec::options::{Key, Overrides};
use serde::Deserialize;

use super::files::read_json;
use super::manifest::Manifest;

/// What the index calls the system of a campaign that names none.
pub const BUILT_IN: &str = "built-in broker";
/// The summary of a run or a campaign that has no result.
pub const NO_REPORT: &str = "Still running, or ended without a report";

/// Describes the result in `dir`, or returns `None` if it has no manifest of type `M`. The entry's link
/// is relative to `dir`.
///
/// # Errors
/// If its files cannot be read.
pub fn campaign_entry<M: Manifest>(dir: &Path) -> anyhow::Result<Option<Entry>> {
    if !M::exists(dir) {
        return Ok(None);
    }
    let manifest = M::read(dir)?;
    let header = manifest.header();
    let page = links::campaign_page(M::COMMAND);
    let stored = read_json(&dir.join(&page).with_extension("json"))?;
    let (outcome, summary) = StoredHeadline::describe(stored, header.finished);
    let plan = M::file(Path::new("")).display().to_string();
    Ok(Some(Entry {
        link: first_existing(dir, &[&page, &plan]),
        outcome,
        system: system_names(manifest.systems()),
        settings: manifest.settings(),
        summary,
        started: header.started_utc.clone(),
        ..Entry::default()
    }))
}

/// The opening of a campaign's report, as its JSON file has it.
#[derive(Deserialize)]
pub struct StoredHeadline {
    result: Outcome,
    headline: String,
}

impl StoredHeadline {
    /// Returns the outcome and the summary of a campaign's entry. `stored` is `None` if it has no
    /// report yet. The report of an unfinished one may be older than its latest runs.
    pub fn describe(stored: Option<Self>, is_finished: bool) -> (Outcome, String) {
        match stored {
            None => (Outcome::Incomplete, NO_REPORT.to_owned()),
            Some(Self { result, headline }) if is_finished => (result, headline),
            Some(Self { result, headline }) => (result.unfinished(), headline),
        }
    }
}

/// Returns the first of `names` that exists in `dir`.
pub fn first_existing(dir: &Path, names: &[&str]) -> Option<String> {
    let name = names.iter().find(|name| dir.join(name).exists())?;
    Some((*name).to_owned())
}

/// Names the distinct values of `--system`, in which `None` is the default.
pub fn system_names(values: impl IntoIterator<Item = Option<impl AsRef<str>>>) -> String {
    let names = values.into_iter().map(|value| match value {
        Some(name) if name.as_ref() != "builtin" => name.as_ref().to_owned(),
        _ => BUILT_IN.to_owned(),
    });
    join(BTreeSet::from_iter(names), ", ")
}

/// Formats the options that the index has no other column for.
pub fn settings(overrides: &Overrides) -> String {
    let shown = overrides
        .clone()
        .without(&[Key::System, Key::Out, Key::Format]);
    shown.flags().trim_start().to_owned()
}
