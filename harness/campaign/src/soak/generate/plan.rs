//! A generated scenario, in the parts that the search keeps apart.

use plimsoll_spec::options::Overrides;
use serde::{Deserialize, Serialize};

/// Ends the label of an episode that hits a new topic.
pub const FIRST: &str = " first";

/// One application of a failure mechanism, and the recovery from it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Episode {
    /// The mechanism and its main choices.
    pub label: String,
    /// The fault kinds and other features that a system may lack.
    pub needs: Vec<String>,
    /// The fields of each step, as TOML.
    pub steps: Vec<String>,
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
    /// Returns the scenario file.
    pub fn to_toml(&self) -> String {
        let labels = Vec::from_iter(self.episodes.iter().map(|it| it.label.as_str()));
        let title = toml::Value::from(format!("Generated: {}", labels.join("; ")));
        let steps = self.episodes.iter().flat_map(|it| &it.steps);
        let steps = steps.map(|it| format!("  {{ {it} }},\n"));
        let (steps, options) = (String::from_iter(steps), self.settings.to_toml());
        format!("title = {title}\n\nsteps = [\n{steps}]\n\n[test]\n{options}")
    }

    /// Returns the settings and features without which the run cannot start.
    pub fn needs(&self) -> Vec<String> {
        let faults = self.episodes.iter().flat_map(|it| it.needs.iter().cloned());
        let mut needs = Vec::from_iter(self.settings.iter().map(ToString::to_string).chain(faults));
        needs.sort_unstable();
        needs.dedup();
        needs
    }
}
