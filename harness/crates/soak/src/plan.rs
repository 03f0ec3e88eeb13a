//! A generated scenario, in the parts from which the search has built it.

use plimsoll_nemesis::schedule::script::Step;
use plimsoll_spec::options::Overrides;
use plimsoll_spec::scenario::{Scenario, parse_steps, step_table};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Ends the label of a part that hits a new topic.
pub(crate) const FIRST: &str = " first";

/// The steps with which a scenario makes something fail once, and waits for the recovery.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScenarioPart {
    /// Its template and the main choices.
    pub label: String,
    /// The fault kinds and other features that a system may lack.
    pub needs: Vec<String>,
    /// They get their numbers when the scenario file is read.
    #[serde(serialize_with = "write_steps", deserialize_with = "read_steps")]
    pub steps: Vec<Step>,
}

pub(crate) fn write_steps<S: Serializer>(steps: &[Step], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(steps.iter().map(step_table))
}

pub(crate) fn read_steps<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Step>, D::Error> {
    parse_steps(Vec::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// The settings and the steps of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    pub profile: String,
    /// Whether the run needs only one broker that never fails, which it can share with others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_tiny: bool,
    /// The options that were varied. None of them is one that the user gave.
    pub settings: Overrides,
    pub parts: Vec<ScenarioPart>,
}

impl Plan {
    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        self.parts.iter().flat_map(|part| &part.steps)
    }

    /// Returns the scenario file.
    pub(crate) fn to_toml(&self) -> String {
        let labels = Vec::from_iter(self.parts.iter().map(|part| part.label.as_str()));
        let scenario = Scenario {
            title: format!("Generated: {}", labels.join("; ")),
            options: self.settings.clone(),
            steps: self.steps().cloned().collect(),
            ..Scenario::default()
        };
        scenario.to_toml()
    }

    /// Returns the settings and features without which the run cannot start.
    pub(crate) fn needs(&self) -> Vec<String> {
        let faults = self
            .parts
            .iter()
            .flat_map(|part| part.needs.iter().cloned());
        let mut needs = Vec::from_iter(self.settings.parts().into_iter().chain(faults));
        needs.sort_unstable();
        needs.dedup();
        needs
    }
}
