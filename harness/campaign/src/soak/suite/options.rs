//! Expands a suite's test options. An option with a list of values produces one cell per value.

use std::collections::BTreeMap;

use plimsoll_report::secret::redact;
use plimsoll_spec::options::{Key, Overrides, PER_RUN_OPTIONS, Setting, option_text};
use plimsoll_spec::scenario;

/// Options of `test` by name.
pub(super) type Options = BTreeMap<String, toml::Spanned<toml::Value>>;
/// An option's byte offset in the file, its name, and an error message.
pub(super) type OptionError = (usize, String, String);

/// The maximum number of cells in a suite.
pub(super) const CELLS_MAX: usize = 2000;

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
            let mut in_scenario = scenario_options.iter();
            !run_options.contains_key(*name)
                && !in_scenario.any(|it| it.key().name() == name.as_str())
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
    /// Returns the options that the scenario sets. Load errors are reported later.
    fn scenario_options(&self) -> Overrides {
        let mut values = self.values.iter();
        let scenario = values.find(|(_, name, _)| name == Key::Scenario.name());
        let found = scenario.and_then(|(_, _, value)| scenario::find(value.as_ref()).ok());
        found.map(|it| it.options).unwrap_or_default()
    }

    fn with(&self, offset: usize, name: &str, value: &str, is_list: bool) -> Combination {
        let mut combination = self.clone();
        combination
            .values
            .push((offset, name.to_owned(), value.to_owned()));
        if is_list {
            combination.varied.push(format!("{name}={}", redact(value)));
        }
        combination
    }
}

/// Validates each option separately, so that an error can name its line.
pub(super) fn to_overrides(values: &[(usize, String, String)]) -> Result<Overrides, OptionError> {
    let mut overrides = Overrides::default();
    for (offset, name, value) in values {
        let invalid = |reason: String| (*offset, name.clone(), reason);
        let setting = Setting::parse(name, value).map_err(invalid)?;
        if PER_RUN_OPTIONS.contains(&setting.key()) {
            return Err(invalid("the soak sets this for each run".to_owned()));
        }
        if setting.key() == Key::BootstrapServer {
            return Err(invalid(
                "a soak starts its own clusters; use `plimsoll watch`".to_owned(),
            ));
        }
        overrides.set(setting);
    }
    Ok(overrides)
}
