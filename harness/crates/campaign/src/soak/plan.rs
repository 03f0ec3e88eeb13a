//! A generated scenario, in the parts that the search keeps apart.

use plimsoll_nemesis::schedule::script::Step;
use plimsoll_spec::options::Overrides;
use plimsoll_spec::scenario::{Scenario, parse_steps, step_table};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Ends the label of an episode that hits a new topic.
pub const FIRST: &str = " first";

/// One application of a failure mechanism, and the recovery from it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Episode {
    /// The mechanism and its main choices.
    pub label: String,
    /// The fault kinds and other features that a system may lack.
    pub needs: Vec<String>,
    /// They get their numbers when the scenario file is read.
    #[serde(serialize_with = "write_steps", deserialize_with = "read_steps")]
    pub steps: Vec<Step>,
}

pub fn write_steps<S: Serializer>(steps: &[Step], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(steps.iter().map(step_table))
}

pub fn read_steps<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Step>, D::Error> {
    let table = |step| match step {
        // Older soaks stored the text between the braces.
        toml::Value::String(fields) => format!("{{ {fields} }}").parse::<toml::Value>()?.try_into(),
        step => step.try_into(),
    };
    let tables = Vec::deserialize(deserializer)?.into_iter().map(table);
    let tables: Result<_, toml::de::Error> = tables.collect();
    parse_steps(tables.map_err(D::Error::custom)?).map_err(D::Error::custom)
}

/// The settings and the steps of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    pub theme: String,
    /// The options that were varied. None of them is one that the user gave.
    pub settings: Overrides,
    pub episodes: Vec<Episode>,
}

impl Plan {
    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.episodes.iter().flat_map(|it| &it.steps)
    }

    /// Returns the scenario file.
    pub fn to_toml(&self) -> String {
        let labels = Vec::from_iter(self.episodes.iter().map(|it| it.label.as_str()));
        let scenario = Scenario {
            title: format!("Generated: {}", labels.join("; ")),
            options: self.settings.clone(),
            steps: self.steps().cloned().collect(),
            ..Scenario::default()
        };
        scenario.to_toml()
    }

    /// Returns the settings and features without which the run cannot start.
    pub fn needs(&self) -> Vec<String> {
        let faults = self.episodes.iter().flat_map(|it| it.needs.iter().cloned());
        let mut needs = Vec::from_iter(self.settings.parts().into_iter().chain(faults));
        needs.sort_unstable();
        needs.dedup();
        needs
    }
}
