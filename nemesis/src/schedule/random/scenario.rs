//! Combines the random faults on nodes and on instances into one scenario.

use super::settings::RandomSettings;
use super::{instances, nodes};
use crate::schedule::script::{Action, Step, numbered};

/// Steps that are generated as they are taken.
pub type GeneratedSteps = Box<dyn Iterator<Item = Step> + Send>;

/// A [timed](crate::schedule::script::is_timed) scenario of random faults. Equal values generate equal
/// steps.
///
/// The faults are a sample, so every injection and every wait is optional.
#[derive(Clone, Debug, Default)]
pub struct RandomScenario {
    /// The seed of all random choices.
    pub seed: u64,
    /// The faults on nodes.
    pub nodes: RandomSettings,
    /// The faults on client instances, which may overlap those on nodes.
    pub instances: RandomSettings,
}

impl RandomScenario {
    /// Returns the steps that inject faults on nodes.
    pub fn node_steps(&self) -> GeneratedSteps {
        Box::new(numbered(nodes::actions(self.seed, self.nodes.clone())))
    }

    /// Returns the steps that inject faults on instances, and run beside the others.
    pub fn instance_steps(&self) -> GeneratedSteps {
        let actions = instances::actions(!self.seed, self.instances.clone());
        Box::new(numbered(actions))
    }

    /// Lists all steps as a scenario file would, or returns `None` if the nodes or the instances have
    /// `count_max` or more.
    pub fn list_steps(&self, count_max: usize) -> Option<Vec<Step>> {
        let on_nodes = Vec::from_iter(self.node_steps().take(count_max));
        let on_instances = Vec::from_iter(self.instance_steps().take(count_max));
        if on_nodes.len().max(on_instances.len()) == count_max {
            return None;
        }
        if on_instances.is_empty() {
            return Some(on_nodes);
        }
        // The first step keeps the scenario timed even if no fault hits a node.
        let mut actions = vec![Action::At(0), Action::Meanwhile(on_instances)];
        actions.extend(on_nodes.into_iter().map(|step| step.action));
        Some(numbered(actions).collect())
    }
}
