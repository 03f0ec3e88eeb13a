//! A soak's suite: weighted test configurations (cells), and known bugs to detect (canaries).

mod file;
mod options;

use std::path::Path;
use std::time::Duration;

use plimsoll_broker::small_file;
use plimsoll_engine::usage::UsageError;
use plimsoll_report::secret::redact;
use plimsoll_spec::options::{Overrides, Setting};
use toml::Value;

use super::manifest::Source;

/// The suite that is used when none is given.
pub const BUILT_IN: &str = include_str!("../../../../suites/nightly.toml");
pub const BUILT_IN_NAME: &str = "nightly (built in)";

/// The suites of a soak that has only test options.
const SINGLE_RUN: &str = "[[run]]\nname = \"test\"\n";
const GENERATED: &str = "title = \"Generated scenarios\"\n[[run]]\nname = \"generated\"\n";

/// A validated suite.
#[derive(Clone, Debug)]
pub struct Suite {
    pub title: String,
    pub cells: Vec<Cell>,
    pub canaries: Vec<Canary>,
    /// The interval between canary rounds.
    pub every: CanaryInterval,
    /// Whether every canary runs once before anything else.
    pub at_start: bool,
}

/// One set of options.
#[derive(Clone, Debug, PartialEq)]
pub struct Cell {
    pub name: String,
    pub weight: u32,
    /// Options of `plimsoll test`.
    pub overrides: Overrides,
}

/// A run of the built-in broker with a known bug, which must be caught.
#[derive(Clone, Debug, PartialEq)]
pub struct Canary {
    pub bug: String,
    /// The bug is caught if any of these anomalies is reported as a violation.
    pub expect: Vec<String>,
    /// The maximum number of runs per round.
    pub trials: u32,
    pub overrides: Overrides,
}

/// The interval between canary rounds, in runs or time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CanaryInterval {
    Runs(u64),
    Time(Duration),
}

impl Suite {
    /// Parses and validates a suite. `name` is used in error messages. `given` overrides the
    /// options of every cell.
    pub fn parse(name: &str, text: &str, given: &Overrides) -> Result<Suite, UsageError> {
        file::parse(name, text, given)
    }

    /// Loads the suite at `path`, or else one that runs the `given` options, or else the built-in one.
    /// Also returns its name, and its source text without secrets.
    pub fn load(
        path: Option<&Path>,
        source: Source,
        given: &Overrides,
    ) -> Result<(Suite, String, String), UsageError> {
        let (name, text) = match path {
            None if source == Source::Test => ("of one test".to_owned(), SINGLE_RUN.to_owned()),
            None if source == Source::Generated => {
                ("of generated scenarios".to_owned(), GENERATED.to_owned())
            }
            None => (BUILT_IN_NAME.to_owned(), BUILT_IN.to_owned()),
            Some(path) => {
                let name = path.display().to_string();
                let text =
                    small_file::read(path).map_err(|e| UsageError(format!("suite {name}: {e}")))?;
                (name, text)
            }
        };
        // Without a file, an error is about the options and has no line.
        if path.is_none() {
            plimsoll_clusters::resolve(given).map_err(|e| UsageError(e.to_string()))?;
        }
        let suite = Suite::parse(&name, &text, given)?;
        for cell in &suite.cells {
            cell.overrides
                .iter()
                .try_for_each(Setting::refuse_redacted)?;
        }
        Ok((suite, name, without_secrets(text)))
    }
}

/// Returns the text of a suite for the results directory. It keeps its comments unless it has a secret.
fn without_secrets(text: String) -> String {
    fn hide(value: &mut Value) {
        match value {
            Value::String(text) => *text = redact(text),
            Value::Array(items) => items.iter_mut().for_each(hide),
            Value::Table(table) => table.iter_mut().for_each(|(_, it)| hide(it)),
            _ => {}
        }
    }
    let table: toml::Table = toml::from_str(&text).unwrap_or_default();
    let mut redacted = table.clone();
    redacted.iter_mut().for_each(|(_, it)| hide(it));
    match redacted == table && redact(&text) == text {
        true => text,
        false => redacted.to_string(),
    }
}

#[cfg(test)]
mod tests;
