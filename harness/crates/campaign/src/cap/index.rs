//! Describes a CAP comparison for the results index.

use std::path::Path;

use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::index::Entry;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{join, text_if};
use plimsoll_spec::options::{Key, Setting};

use super::options::CapOptions;
use super::rows::Row;
use crate::driver::index_entry::{outcome, system_names};
use crate::driver::read_json;

/// A comparison has no manifest, and `cap.json` has neither the options nor the verdict.
const FILE: &str = "cap-summary.json";

/// Stores the entry of a comparison that has ended.
pub(crate) fn save(dir: &Path, options: &CapOptions, rows: &[Row], exit: Exit, is_finished: bool) {
    let rtts = join(options.rtt_ms.iter().map(u64::to_string), ",");
    let settings = [
        text_if(options.test.simulate, "--simulate"),
        text_if(!rtts.is_empty(), format!("--rtt {rtts}")),
        format!("--seed {}", options.seed()),
    ];
    let labels = join(rows.iter().map(|row| &row.label), "; ");
    let entry = Entry {
        link: Some("cap.html".to_owned()),
        outcome: outcome(exit, is_finished),
        system: system_names(
            rows.iter()
                .map(|row| row.overrides.get(Key::System).map(Setting::text)),
        ),
        settings: join(settings, " "),
        summary: format!("{}: {labels}", counted(rows.len() as u64, "scheme")),
        ..Entry::default()
    };
    if let Err(error) = replace(
        &dir.join(FILE),
        serde_json::json!(entry).to_string().as_bytes(),
    ) {
        say!("plimsoll: warning: {error}");
    }
}

pub(crate) fn index_entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    read_json(&dir.join(FILE))
}
