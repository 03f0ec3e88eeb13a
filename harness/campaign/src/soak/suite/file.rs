//! Parses suite files. Unknown keys and invalid values are reported with their line and field.

use std::str::FromStr;

use plimsoll_broker::core::bugs::Bug;
use plimsoll_clusters::resolve;
use plimsoll_engine::duration::parse_duration;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::{Overrides, Setting, line_at};
use serde::Deserialize;
use toml::Spanned;

use super::options::{CELLS_MAX, Options, combinations, to_overrides};
use super::{Canary, CanaryInterval, Cell, Suite};

const WEIGHT_MAX: u32 = 1000;
const TRIALS_MAX: u32 = 100;
const EVERY_DEFAULT: u64 = 20;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RawSuite {
    title: String,
    /// Default options for every run.
    test: Options,
    run: Vec<RawRun>,
    canaries: RawCanaries,
    canary: Vec<RawCanary>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawRun {
    name: Spanned<String>,
    weight: Option<Spanned<u32>>,
    #[serde(default)]
    test: Options,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawCanaries {
    every: Option<Spanned<toml::Value>>,
    at_start: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCanary {
    bug: Spanned<String>,
    expect: Spanned<Expect>,
    trials: Option<Spanned<u32>>,
    #[serde(default)]
    test: Options,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Expect {
    One(String),
    Any(Vec<String>),
}

/// The suite's name and text, for locating errors.
struct Source<'a> {
    name: &'a str,
    text: &'a str,
}

impl Source<'_> {
    fn error(&self, offset: usize, field: &str, reason: &str) -> UsageError {
        let line = line_at(self.text, offset);
        UsageError(format!(
            "suite {}, line {line}: {field}: {reason}",
            self.name
        ))
    }

    /// Returns a number from 1 to `max`, or `default` if the field is absent.
    fn bounded(
        &self,
        spanned: Option<&Spanned<u32>>,
        default: u32,
        max: u32,
        field: &str,
    ) -> Result<u32, UsageError> {
        let Some(spanned) = spanned else {
            return Ok(default);
        };
        let value = *spanned.get_ref();
        if (1..=max).contains(&value) {
            return Ok(value);
        }
        let reason = format!("expected a number from 1 to {max}, found {value}");
        Err(self.error(spanned.span().start, field, &reason))
    }
}

pub(super) fn parse(name: &str, text: &str, given: &Overrides) -> Result<Suite, UsageError> {
    let raw: RawSuite =
        toml::from_str(text).map_err(|e| UsageError(format!("suite {name}: {e}")))?;
    let source = Source { name, text };
    if raw.run.is_empty() {
        return Err(UsageError(format!(
            "suite {name}: at least one [[run]] is required"
        )));
    }
    let mut cells: Vec<Cell> = Vec::new();
    for run in &raw.run {
        let expanded = expand_run(&source, &raw.test, run, given)?;
        let duplicate = expanded
            .iter()
            .find(|new| cells.iter().any(|cell| cell.name == new.name));
        if let Some(duplicate) = duplicate {
            let reason = format!("duplicate name \"{}\"", duplicate.name);
            return Err(source.error(run.name.span().start, "[[run]] name", &reason));
        }
        cells.extend(expanded);
        if cells.len() > CELLS_MAX {
            let reason = format!(
                "expands to {} cells, but the maximum is {CELLS_MAX}; use shorter lists",
                cells.len()
            );
            return Err(source.error(run.name.span().start, "[[run]]", &reason));
        }
    }
    let canaries = raw
        .canary
        .iter()
        .map(|canary| parse_canary(&source, &raw.test, canary));
    Ok(Suite {
        title: raw.title.clone(),
        cells,
        canaries: canaries.collect::<Result<_, _>>()?,
        every: parse_interval(&source, raw.canaries.every.as_ref())?,
        at_start: raw.canaries.at_start.unwrap_or(true),
    })
}

fn expand_run(
    source: &Source<'_>,
    defaults: &Options,
    run: &RawRun,
    given: &Overrides,
) -> Result<Vec<Cell>, UsageError> {
    let name = run.name.get_ref();
    let offset = run.name.span().start;
    if name.trim().is_empty() {
        return Err(source.error(offset, "[[run]] name", "must not be empty"));
    }
    let weight = source.bounded(run.weight.as_ref(), 1, WEIGHT_MAX, "[[run]] weight")?;
    let field = format!("[[run]] \"{name}\"");
    let locate = |(offset, option, reason): (usize, String, String)| {
        source.error(offset, &format!("{field}, test.{option}"), &reason)
    };
    let mut cells = Vec::new();
    // A list that is overridden must not produce cells whose names have its values.
    let [defaults, own] = [defaults, &run.test].map(|options| {
        let mut remaining = options.clone();
        remaining.retain(|name, _| !name.parse().is_ok_and(|key| given.contains(key)));
        remaining
    });
    for combination in combinations(&defaults, &own).map_err(locate)? {
        let overrides = to_overrides(&combination.values)
            .map_err(locate)?
            .with_all(given);
        resolve(&overrides).map_err(|error| source.error(offset, &field, &error.to_string()))?;
        let name = match combination.varied.is_empty() {
            true => name.clone(),
            false => format!("{name} [{}]", combination.varied.join(" ")),
        };
        cells.push(Cell {
            name,
            weight,
            overrides,
        });
    }
    Ok(cells)
}

fn parse_canary(
    source: &Source<'_>,
    defaults: &Options,
    raw: &RawCanary,
) -> Result<Canary, UsageError> {
    let (bug, offset) = (raw.bug.get_ref(), raw.bug.span().start);
    Bug::from_str(bug).map_err(|reason| source.error(offset, "[[canary]] bug", &reason))?;
    let field = format!("[[canary]] \"{bug}\"");
    let expect = match raw.expect.get_ref() {
        Expect::One(anomaly) => vec![anomaly.clone()],
        Expect::Any(anomalies) => anomalies.clone(),
    };
    let known = plimsoll_checkers::anomaly_names();
    let field_and_key = format!("{field}, expect");
    let invalid = |reason: &str| source.error(raw.expect.span().start, &field_and_key, reason);
    if let Some(unknown) = expect.iter().find(|name| !known.contains(&name.as_str())) {
        let known = known.join(", ");
        let reason = format!("unknown anomaly \"{unknown}\"; expected one of: {known}");
        return Err(invalid(&reason));
    }
    if expect.is_empty() {
        return Err(invalid("at least one anomaly is required"));
    }
    let trials = source.bounded(raw.trials.as_ref(), 3, TRIALS_MAX, "[[canary]] trials")?;
    let locate = |(offset, option, reason): (usize, String, String)| {
        source.error(offset, &format!("{field}, test.{option}"), &reason)
    };
    let mut combination = combinations(defaults, &raw.test).map_err(locate)?;
    if combination.len() != 1 {
        return Err(source.error(offset, &field, "a canary's options cannot be lists"));
    }
    let overrides = to_overrides(&combination.remove(0).values)
        .map_err(locate)?
        .with(Setting::Bug(bug.clone()));
    resolve(&overrides).map_err(|error| source.error(offset, &field, &error.to_string()))?;
    Ok(Canary {
        bug: bug.clone(),
        expect,
        trials,
        overrides,
    })
}

fn parse_interval(
    source: &Source<'_>,
    raw: Option<&Spanned<toml::Value>>,
) -> Result<CanaryInterval, UsageError> {
    let Some(raw) = raw else {
        return Ok(CanaryInterval::Runs(EVERY_DEFAULT));
    };
    let invalid = |reason: &str| source.error(raw.span().start, "canaries.every", reason);
    match raw.get_ref() {
        toml::Value::Integer(runs) => match u64::try_from(*runs) {
            Ok(runs @ 1..) => Ok(CanaryInterval::Runs(runs)),
            _ => Err(invalid("must be at least 1")),
        },
        toml::Value::String(text) => {
            let every = parse_duration(text).map_err(|reason| invalid(&reason))?;
            match every.ms {
                0..1000 => Err(invalid("must be at least 1s")),
                ms => Ok(CanaryInterval::Time(std::time::Duration::from_millis(ms))),
            }
        }
        _ => Err(invalid(
            "expected a number of runs, such as 20, or a duration, such as \"30m\"",
        )),
    }
}
