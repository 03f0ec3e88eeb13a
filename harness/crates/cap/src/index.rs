//! Describes a CAP comparison for the results index.

use std::path::Path;

use plimsoll_console::text::{join, text_if};
use plimsoll_engine::run_dir::replace;
use plimsoll_report::Outcome;
use plimsoll_report::index::Entry;
use plimsoll_spec::options::{Key, Setting};

use super::options::CapOptions;
use super::rows::Row;
use plimsoll_driver::index_entry::system_names;
use plimsoll_driver::read_json;

/// A comparison has no manifest, and `cap.json` does not have the options.
const FILE: &str = "cap-summary.json";

/// Stores the entry of a comparison that has ended.
pub(crate) fn save(
    dir: &Path,
    options: &CapOptions,
    rows: &[Row],
    outcome: Outcome,
    summary: String,
) {
    let rtts = join(options.rtt_ms.iter().map(u64::to_string), ",");
    let settings = [
        text_if(options.test.simulate, "--simulate"),
        text_if(!rtts.is_empty(), format!("--rtt {rtts}")),
        format!("--seed {}", options.seed()),
    ];
    let entry = Entry {
        link: Some("cap.html".to_owned()),
        outcome,
        system: system_names(
            rows.iter()
                .map(|row| row.overrides.get(Key::System).map(Setting::text)),
        ),
        settings: join(settings, " "),
        summary,
        ..Entry::default()
    };
    if let Err(error) = replace(
        &dir.join(FILE),
        serde_json::json!(entry).to_string().as_bytes(),
    ) {
        say!("plimsoll: warning: {error}");
    }
}

/// Describes the result in `dir` for the index, or returns `None` if `cap` did not write it.
///
/// # Errors
/// If its files cannot be read.
pub fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    read_json(&dir.join(FILE))
}
