//! Describes a single run for the index, from `test.json` and `verdict.json`.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::Header;
use plimsoll_report::index::{Entry, Outcome};
use plimsoll_report::numbers::labeled;
use plimsoll_report::text::join;
use plimsoll_spec::options::{Key, Overrides, Setting};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::fields::{BUILT_IN, first_existing, read_json, settings, system_names};

const HEADER_BYTES_MAX: u64 = 1 << 20;

#[derive(Deserialize)]
struct StoredTest {
    started_utc: String,
    seed: u64,
    /// Parsed one by one, because another version or program may have had other options.
    #[serde(default)]
    options: Vec<String>,
    scenario: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct StoredResult {
    valid: Validity,
    reason: Option<String>,
    harness_failure: Option<String>,
    #[serde(default)]
    violations: Vec<String>,
    acked: Option<u64>,
    lost_acked: Option<u64>,
}

pub fn entry(dir: &Path) -> anyhow::Result<Option<Entry>> {
    let Some(test) = read_json::<StoredTest>(&dir.join("test.json"))? else {
        return Ok(None);
    };
    let result = read_json::<StoredResult>(&dir.join("verdict.json"))?;
    let known = test.options.iter().filter_map(|it| it.parse().ok());
    let overrides = Overrides::from_iter(known).with(Setting::Seed(test.seed));
    let system = match overrides.get(Key::System).filter(|it| !it.is_custom()) {
        Some(system) => system_names([Some(system.text())]),
        // A scenario or a program can choose the system.
        _ => recorded_system(dir).unwrap_or_default(),
    };
    Ok(Some(Entry {
        link: first_existing(dir, &["report.html", "test.json"]),
        kind: test.scenario.map_or("test", |_| "scenario").to_owned(),
        outcome: result
            .as_ref()
            .map_or(Outcome::Incomplete, StoredResult::outcome),
        system,
        settings: settings(&overrides),
        summary: result.map_or_else(
            || "Still running, or ended without a verdict".to_owned(),
            |it| it.summary(),
        ),
        started: test.started_utc,
        ..Entry::default()
    }))
}

impl StoredResult {
    fn outcome(&self) -> Outcome {
        match self.valid {
            Validity::Invalid => Outcome::Invalid,
            Validity::Unknown if self.has_harness_failed() => Outcome::HarnessFailure,
            Validity::Unknown => Outcome::Unknown,
            Validity::Valid if self.lost_acked > Some(0) => Outcome::LossPermitted,
            Validity::Valid => Outcome::Valid,
        }
    }

    fn has_harness_failed(&self) -> bool {
        /// How the reason began in verdicts without `harness_failure`. It is frozen.
        const OLD_PREFIX: &str = "the harness failed";
        let reason = self.reason.as_deref().unwrap_or_default();
        self.harness_failure.is_some() || reason.starts_with(OLD_PREFIX)
    }

    fn summary(&self) -> String {
        if self.valid == Validity::Unknown {
            return self.reason.clone().unwrap_or_default();
        }
        let counts = [
            labeled(self.acked, "acknowledged"),
            labeled(self.lost_acked, "lost"),
        ];
        join([self.violations.join(", "), counts.join(", ")], "; ")
    }
}

/// Reads the system's name from the first line of the history.
fn recorded_system(dir: &Path) -> Option<String> {
    let open = |name| {
        Some(dir.join(name))
            .filter(|it| it.is_file())
            .and_then(|it| File::open(it).ok())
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
    Some(match header.setup.is_some_and(|it| it.is_built_in_broker) {
        true => BUILT_IN.to_owned(),
        false => header.system,
    })
}
