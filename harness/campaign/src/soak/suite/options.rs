//! Expands a suite's test options. An option with a list of values produces one cell per value.

use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_plan::scenario;
use plimsoll_plan::settings::{self, Overrides, PER_RUN_OPTIONS, option_text};
use plimsoll_plan::test_config::{PIPELINE_SETTLE_LIMIT_MS, TestConfig};
use plimsoll_systems::{Description, SystemChoice};

/// Options of `test` by name.
pub(super) type Options = BTreeMap<String, toml::Spanned<toml::Value>>;
/// An option's byte offset in the file, its name, and an error message.
pub(super) type OptionError = (usize, String, String);

/// The maximum number of cells in a suite.
pub(super) const CELLS_MAX: usize = 2000;
/// Extra time for setup, the final read and checking.
const ALLOWANCE: Duration = Duration::from_secs(120);

/// One choice of values.
#[derive(Clone, Debug, Default)]
pub(super) struct Combination {
    /// The byte offset, name and value of each option.
    pub values: Vec<(usize, String, String)>,
    /// `name=value` of the options that have a list.
    pub varied: Vec<String>,
}

/// Returns every combination of a run's options. The suite's defaults apply only to options that
/// neither the run nor its scenario sets.
pub(super) fn combinations(
    all: &Options,
    run_options: &Options,
) -> Result<Vec<Combination>, OptionError> {
    let mut combined = Vec::new();
    for combination in expand(vec![Combination::default()], run_options.iter(), CELLS_MAX)? {
        let scenario_options = combination.scenario_options();
        let inherited = all.iter().filter(|(name, _)| {
            !run_options.contains_key(*name) && !scenario_options.contains(*name)
        });
        let capacity = CELLS_MAX.saturating_sub(combined.len());
        combined.extend(expand(vec![combination], inherited, capacity)?);
    }
    Ok(combined)
}

/// Extends each combination with every value of `options`. Fails before allocating more than
/// `capacity` combinations.
fn expand<'a>(
    mut all: Vec<Combination>,
    options: impl Iterator<Item = (&'a String, &'a toml::Spanned<toml::Value>)>,
    capacity: usize,
) -> Result<Vec<Combination>, OptionError> {
    for (name, spanned) in options {
        let offset = spanned.span().start;
        let invalid = |reason: String| (offset, name.clone(), reason);
        let (values, is_list) = match spanned.get_ref() {
            toml::Value::Array(values) => (values.clone(), true),
            scalar => (vec![scalar.clone()], false),
        };
        if values.is_empty() {
            return Err(invalid("the list is empty".to_owned()));
        }
        let count = all.len().saturating_mul(values.len());
        if is_list && count > capacity {
            let total = CELLS_MAX.saturating_sub(capacity).saturating_add(count);
            return Err(invalid(format!(
                "expands to {total} cells or more, but the maximum is {CELLS_MAX}; use shorter lists"
            )));
        }
        let values = values
            .into_iter()
            .map(|value| option_text(name, value))
            .collect::<Result<Vec<_>, _>>()
            .map_err(invalid)?;
        all = all
            .iter()
            .flat_map(|combination| {
                values
                    .iter()
                    .map(|value| combination.with(offset, name, value, is_list))
            })
            .collect();
    }
    Ok(all)
}

impl Combination {
    /// Returns the names of the options that the scenario sets. Load errors are reported later.
    fn scenario_options(&self) -> Vec<String> {
        let scenario = self.values.iter().find(|(_, name, _)| name == "scenario");
        scenario
            .and_then(|(_, _, value)| scenario::find(value.as_ref()).ok())
            .map(|found| {
                found
                    .options
                    .iter()
                    .map(|(name, _)| name.to_owned())
                    .collect()
            })
            .unwrap_or_default()
    }

    fn with(&self, offset: usize, name: &str, value: &str, is_list: bool) -> Combination {
        let mut combination = self.clone();
        combination
            .values
            .push((offset, name.to_owned(), value.to_owned()));
        if is_list {
            combination.varied.push(format!("{name}={value}"));
        }
        combination
    }
}

/// Validates each option separately, so that an error can name its line.
pub(super) fn to_overrides(values: &[(usize, String, String)]) -> Result<Overrides, OptionError> {
    let mut options = settings::Options::default();
    let mut overrides = Overrides::default();
    for (offset, name, value) in values {
        let invalid = |reason: String| (*offset, name.clone(), reason);
        if PER_RUN_OPTIONS.contains(&name.as_str()) {
            return Err(invalid("the soak sets this for each run".to_owned()));
        }
        options.set(name, value).map_err(|error| invalid(error.0))?;
        overrides.set(name, value);
    }
    Ok(overrides)
}

/// A pipeline may use one settle limit each for startup, recovery and two topic reads, and four for
/// the drain.
const PIPELINE_SETTLE_LIMITS: u64 = 8;

/// Validates the options together and returns the timeout for a run.
pub(super) fn run_timeout(overrides: &Overrides) -> Result<Duration, String> {
    let options = TestConfig::resolve(overrides)
        .map_err(|error| error.0)?
        .options;
    options.refuse_existing_cluster().map_err(|error| error.0)?;
    let description = Description::load(&options.system).map_err(|e| e.to_string())?;
    let settle = options.settle_limit.unwrap_or(description.settle_limit).ms;
    let settle = match options.workload.is_pipeline() {
        true => settle
            .max(PIPELINE_SETTLE_LIMIT_MS)
            .saturating_mul(PIPELINE_SETTLE_LIMITS),
        false => settle,
    };
    let limits_ms = options
        .time_limit
        .ms
        .saturating_add(settle)
        .saturating_add(description.start_limit.ms);
    // A third-party cluster's timers, which are not known yet, may raise the default limits.
    let slow_timers = match options.system {
        SystemChoice::Builtin => Duration::ZERO,
        _ => Duration::from_secs(20 * 60),
    };
    Ok(Duration::from_millis(limits_ms) + slow_timers + ALLOWANCE)
}
