//! A soak's suite: weighted test configurations, and known bugs to detect (canaries).
//!
//! A suite is part of the config file's `[soak]` table.

use plimsoll_checkers::Anomaly;
use plimsoll_clusters::resolve;
use plimsoll_console::text::{join, text_if};
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::config_names::suggestion;
use plimsoll_spec::options::{Key, Matrix, Overrides, PER_RUN_OPTIONS, Setting, Table};
use plimsoll_spec::scenario;
use serde::{Deserialize, Serialize};

/// The keys of `[soak]` that describe a suite.
pub const SUITE_KEYS: [&str; 4] = ["title", "run", "canary", "canary-every"];

const CONFIGURATIONS_MAX: usize = 2000;
const WEIGHT_MAX: u16 = 1000;
const CANARY_RUNS_DEFAULT: u16 = 3;
const CANARY_RUNS_MAX: u16 = 100;
const CANARY_EVERY_DEFAULT: u16 = 20;

/// The tests of a soak. The serialized form has no secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Suite {
    pub(super) title: String,
    pub(super) configurations: Vec<WeightedConfiguration>,
    pub(super) canaries: Vec<Canary>,
    /// The number of runs between canary rounds. Every canary also has a round at the start.
    pub(super) canary_every: u16,
}

/// One set of options, and how often it runs relative to the others.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WeightedConfiguration {
    pub name: String,
    pub weight: u16,
    /// Options of `plimsoll test`.
    pub overrides: Overrides,
}

/// A run of the built-in broker with a known bug, which must be caught.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Canary {
    pub bug: String,
    /// The bug is caught if any of these anomalies is reported as a violation.
    pub expect: Vec<Anomaly>,
    /// The maximum number of runs per round.
    pub runs: u32,
    pub overrides: Overrides,
}

impl Suite {
    /// Builds a suite from the [`SUITE_KEYS`] in `table`. A run gets the `defaults` that neither it
    /// nor its scenario sets, and `given` overrides its options. A canary has only its own.
    ///
    /// # Errors
    /// If there is no run, or a key or a combination of options is invalid.
    pub fn new(mut table: Table, defaults: &Matrix, given: &Overrides) -> Result<Self, UsageError> {
        let mut tables = |key| {
            table
                .take(key)
                .map_or(Ok(Vec::new()), |entry| entry.tables())
        };
        let runs = tables("run")?;
        let canaries = tables("canary")?;
        if runs.is_empty() {
            return Err(table.error("a suite needs at least one [[soak.run]]"));
        }
        let mut suite = Suite {
            title: table
                .take("title")
                .map(|entry| entry.text())
                .unwrap_or_default(),
            configurations: Vec::new(),
            canaries: canaries.into_iter().map(canary).collect::<Result<_, _>>()?,
            canary_every: count(&mut table, "canary-every", CANARY_EVERY_DEFAULT, u16::MAX)?,
        };
        for run in runs {
            suite.add_run(run, defaults, given)?;
        }
        Ok(suite)
    }

    /// Parses a config file that has nothing but a suite and its test options, all in `[soak]`.
    pub(crate) fn parse(file: &str, text: &str) -> Result<Self, UsageError> {
        let mut soak = Table::parse(file, text)?
            .take_table("soak")
            .unwrap_or_default();
        let suite = soak.take_all(&SUITE_KEYS);
        Self::new(
            suite,
            &soak.options(&SUITE_KEYS, refusal)?,
            &Overrides::default(),
        )
    }

    /// Returns the suite of a soak that has only test options.
    pub(super) fn of_one_configuration(title: &str, name: &str, overrides: Overrides) -> Self {
        Self {
            title: title.to_owned(),
            configurations: vec![WeightedConfiguration {
                name: name.to_owned(),
                weight: 1,
                overrides,
            }],
            ..Self::default()
        }
    }

    /// Checks that every configuration could start. The files that a stored suite names may have changed.
    pub(super) fn check(&self) -> Result<(), UsageError> {
        for configuration in &self.configurations {
            check(&configuration.overrides)?;
        }
        Ok(())
    }

    /// Adds a configuration for each combination of the values of a `[[soak.run]]`.
    fn add_run(
        &mut self,
        mut run: Table,
        defaults: &Matrix,
        given: &Overrides,
    ) -> Result<(), UsageError> {
        let name = run
            .take("name")
            .map(|entry| entry.text())
            .unwrap_or_default();
        if name.trim().is_empty() {
            return Err(run.error("[[soak.run]] needs a `name`"));
        }
        let weight = count(&mut run, "weight", 1, WEIGHT_MAX)?;
        let own = Matrix::from(given).over(&run.options(&["name", "weight"], refusal)?);
        let invalid = |reason: &str| run.error(&format!("run \"{name}\": {reason}"));
        let too_many = || {
            invalid(&format!(
                "the suite has more than {CONFIGURATIONS_MAX} configurations; use shorter arrays"
            ))
        };
        for chosen in own.combinations(CONFIGURATIONS_MAX).ok_or_else(too_many)? {
            let in_scenario = scenario_options(&chosen);
            let inherited = defaults.filter(|setting| !in_scenario.contains(setting.key()));
            let matrix = Matrix::from(&chosen).over(&inherited);
            let axes = [own.axes(), matrix.axes()].concat();
            for overrides in matrix
                .combinations(CONFIGURATIONS_MAX)
                .ok_or_else(too_many)?
            {
                check(&overrides).map_err(|error| invalid(&error.to_string()))?;
                let varied = axes.iter().filter_map(|key| overrides.get(*key));
                let varied = join(varied.map(Setting::to_string), " ");
                let name = name.clone() + &text_if(!varied.is_empty(), format!(" [{varied}]"));
                if self
                    .configurations
                    .iter()
                    .any(|configuration| configuration.name == name)
                {
                    return Err(invalid("duplicate name"));
                }
                self.configurations.push(WeightedConfiguration {
                    name,
                    weight,
                    overrides,
                });
            }
            if self.configurations.len() > CONFIGURATIONS_MAX {
                return Err(too_many());
            }
        }
        Ok(())
    }
}

/// Checks that a run with these options could start.
fn check(overrides: &Overrides) -> Result<(), UsageError> {
    resolve(overrides).map_err(|error| UsageError(error.to_string()))?;
    overrides.iter().try_for_each(Setting::refuse_redacted)?;
    overrides.iter().try_for_each(Setting::check_files)
}

fn canary(mut table: Table) -> Result<Canary, UsageError> {
    let runs = count(&mut table, "runs", CANARY_RUNS_DEFAULT, CANARY_RUNS_MAX)?.into();
    let expect = table
        .take("anomalies")
        .map(|entry| entry.items())
        .unwrap_or_default();
    let invalid = |reason: &str| table.error(&format!("[[soak.canary]]: {reason}"));
    let incomplete = || invalid("it needs a `bug`, and the `anomalies` that reveal it");
    if expect.is_empty() {
        return Err(incomplete());
    }
    let options = table.options(&["runs", "anomalies"], refusal)?;
    let overrides = options
        .single()
        .map_err(|error| invalid(&error.to_string()))?;
    let bug = overrides.options().bug.ok_or_else(incomplete)?;
    let known = plimsoll_checkers::log_anomalies();
    let expect = Vec::from_iter(expect.iter().map(|name| Anomaly::named(name)));
    if let Some(name) = expect.iter().find(|anomaly| !known.contains(anomaly)) {
        let hint = suggestion(name.name(), known.iter().map(|anomaly| anomaly.name()));
        return Err(invalid(&format!(
            "unknown anomaly `{name}`{hint}; expected one of: {}",
            join(&known, ", ")
        )));
    }
    check(&overrides).map_err(|error| invalid(&error.to_string()))?;
    Ok(Canary {
        bug,
        expect,
        runs,
        overrides,
    })
}

/// Takes a number from 1 to `max` out of `table`.
fn count(table: &mut Table, key: &str, default: u16, max: u16) -> Result<u16, UsageError> {
    let Some(entry) = table.take(key) else {
        return Ok(default);
    };
    let number = entry
        .text()
        .parse()
        .ok()
        .filter(|number| (1..=max).contains(number));
    number.ok_or_else(|| entry.error(&format!("`{key}` must be a number from 1 to {max}")))
}

/// Says why a run or a canary cannot have an option.
fn refusal(key: Key) -> Option<String> {
    if key == Key::BootstrapServer {
        Some("a soak starts its own clusters; use `plimsoll watch`".to_owned())
    } else if PER_RUN_OPTIONS.contains(&key) {
        Some(format!(
            "the soak sets `{}` for each run; move it to [soak]",
            key.name()
        ))
    } else {
        None
    }
}

/// Returns the options that a run's scenario sets. [`check`] reports a scenario that does not load.
fn scenario_options(run: &Overrides) -> Overrides {
    let options = run.options();
    let name = options.scenario.as_deref();
    match name.and_then(|name| scenario::find(name, &options).ok()) {
        // An incident's sites are only for a run that has none.
        Some(found) if found.is_incident() => found.options.without(&[Key::Sites]),
        Some(found) => found.options,
        None => Overrides::default(),
    }
}

#[cfg(test)]
mod tests;
