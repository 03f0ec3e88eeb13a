//! Value parsers for the names of incidents and scenarios.

use std::ffi::OsStr;
use std::path::Path;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use plimsoll_audit::{all_incident_names, incident_names};
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::config_names::{nearest_name, unknown_name};
use plimsoll_spec::scenario::bundled_names;

use crate::walkthrough;

/// A parser whose `names` are offered by completions. Unlike clap's own, it writes its own errors and
/// may accept other values.
#[derive(Clone)]
pub struct NameParser {
    names: Vec<&'static str>,
    check: fn(&str) -> Result<(), UsageError>,
}

impl NameParser {
    /// Accepts the incidents of every kind of audit.
    pub fn incident() -> Self {
        Self {
            names: all_incident_names().collect(),
            check: check_incident,
        }
    }

    /// Accepts the incidents of a cluster.
    pub fn cluster_incident() -> Self {
        Self {
            names: incident_names().collect(),
            check: check_cluster_incident,
        }
    }

    /// Accepts scenarios, incidents, walkthroughs and files.
    pub fn scenario() -> Self {
        Self {
            names: scenario_names().collect(),
            check: check_scenario,
        }
    }
}

impl TypedValueParser for NameParser {
    type Value = String;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        let check = self.check;
        let parser = move |name: &str| check(name.trim()).map(|()| name.trim().to_owned());
        parser.parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.names.iter().copied().map(PossibleValue::new)))
    }
}

fn check_incident(name: &str) -> Result<(), UsageError> {
    if all_incident_names().any(|known| known == name) {
        return Ok(());
    }
    let is_scenario = name.ends_with(".toml") || scenario_names().any(|known| known == name);
    Err(UsageError(if is_scenario {
        format!(
            "{name} is a scenario, not an incident; use `plimsoll scenario {name}`, or --scenario in a comparison or a soak"
        )
    } else {
        unknown_name("incident", name, all_incident_names(), "incidents")
    }))
}

fn check_cluster_incident(name: &str) -> Result<(), UsageError> {
    check_incident(name)?;
    if incident_names().any(|known| known == name) {
        return Ok(());
    }
    Err(UsageError(format!(
        "{name} is an incident of an application or a mirror; use --scenario {name}"
    )))
}

/// Refuses a Compose project, and the misspelled name of a walkthrough. Any other name is checked when its
/// scenario is loaded.
fn check_scenario(name: &str) -> Result<(), UsageError> {
    let is_project = Path::new(name).is_dir() || name.ends_with(".yml") || name.ends_with(".yaml");
    if is_project && scenario_names().all(|known| known != name) {
        return Err(UsageError(format!(
            "the scenario comes first, as in `plimsoll scenario broker-crash {name}`"
        )));
    }
    let meant = nearest_name(name, scenario_names());
    let is_misspelled = walkthrough::titles().any(|(known, _)| Some(known) == meant);
    if is_misspelled && !Path::new(name).exists() {
        let message = unknown_name("scenario", name, meant, "scenarios");
        return Err(UsageError(message));
    }
    Ok(())
}

fn scenario_names() -> impl Iterator<Item = &'static str> {
    bundled_names().chain(walkthrough::titles().map(|(name, _)| name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spaces_around_the_name_of_an_incident_are_ignored() {
        let value = OsStr::new(" broker-crash ");
        let name = NameParser::incident().parse_ref(&Command::new("audit"), None, value);
        assert_eq!(name.unwrap(), "broker-crash");
    }

    #[test]
    fn no_walkthrough_has_the_name_of_a_scenario() {
        for (name, _) in walkthrough::titles() {
            assert!(bundled_names().all(|known| known != name), "{name}");
        }
    }
}
