//! Describes a single run for the index, from `test.json` and `summary.json`.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

use plimsoll_checkers::history::Header;
use plimsoll_console::numbers::labeled;
use plimsoll_console::text::join;
use plimsoll_report::index::Entry;
use plimsoll_report::{Outcome, RunSummary};
use plimsoll_spec::options::{Key, Overrides, Setting};
use serde::Deserialize;
use serde::de::IgnoredAny;

use plimsoll_driver::index_entry::{BUILT_IN, NO_REPORT, first_existing, settings, system_names};
use plimsoll_driver::read_json;

const HEADER_BYTES_MAX: u64 = 1 << 20;

#[derive(Deserialize)]
struct StoredTest {
    started_utc: String,
    seed: u64,
    /// The options as text. They are parsed one by one and unknown ones are skipped, because
    /// another version or program may have written them.
    #[serde(default)]
    options: Vec<String>,
    scenario: Option<IgnoredAny>,
}

pub(crate) fn entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    let Some(test) = read_json::<StoredTest>(&dir.join("test.json"))? else {
        return Ok(None);
    };
    let run = read_json::<RunSummary>(&dir.join(RunSummary::FILE))?;
    let known = test.options.iter().filter_map(|option| option.parse().ok());
    let overrides = Overrides::from_iter(known).with(Setting::Seed(test.seed));
    let system = match overrides.get(Key::System) {
        Some(system) if !system.is_custom() => system_names([Some(system.text())]),
        // A scenario or a program can choose the system.
        _ => recorded_system(dir).unwrap_or_default(),
    };
    Ok(Some(Entry {
        link: first_existing(dir, &["report.html", "test.json"]),
        kind: test.scenario.map_or("test", |_| "scenario").to_owned(),
        outcome: run.as_ref().map_or(Outcome::Incomplete, |run| run.result),
        system,
        settings: settings(&overrides),
        summary: run.as_ref().map_or_else(|| NO_REPORT.to_owned(), describe),
        started: test.started_utc,
        ..Entry::default()
    }))
}

fn describe(run: &RunSummary) -> String {
    if let Some(reason) = &run.reason {
        // An excerpt of a log may follow the first line.
        return reason.lines().next().unwrap_or_default().to_owned();
    }
    let counts = if run.unacknowledged > Some(0) {
        [
            labeled(run.unacknowledged, "sent with acks=0"),
            labeled(run.missing_unacknowledged, "missing"),
        ]
    } else {
        [
            labeled(run.totals.acked, "acknowledged"),
            labeled(run.totals.lost_acked, "lost"),
        ]
    };
    let downtime = run.figures.write_downtime;
    let downtime = downtime.map(|figure| format!("write downtime: {figure}"));
    let figures = join(counts.into_iter().chain(downtime), ", ");
    let violations = join(run.violations.keys().map(ToString::to_string), ", ");
    join([violations, figures], "; ")
}

/// Reads the system's name from the first line of the history.
fn recorded_system(dir: &Path) -> Option<String> {
    let open = |name| {
        let path = dir.join(name);
        // Opening a FIFO would block.
        if path.is_file() {
            File::open(path).ok()
        } else {
            None
        }
    };
    let history: Box<dyn Read> = match open("history.jsonl.zst") {
        Some(file) => Box::new(zstd::Decoder::new(file).ok()?),
        None => Box::new(open("history.jsonl")?),
    };
    let line = BufReader::new(history.take(HEADER_BYTES_MAX))
        .lines()
        .next()?
        .ok()?;
    let header = Header::parse(&line).ok()?;
    Some(
        if header.setup.is_some_and(|setup| setup.is_built_in_broker) {
            BUILT_IN.to_owned()
        } else {
            header.system
        },
    )
}
