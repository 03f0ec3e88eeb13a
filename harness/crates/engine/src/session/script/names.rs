//! Resolves the targets of steps: the names that earlier steps assigned, and the default partition.

use std::collections::BTreeMap;

use plimsoll_nemesis::faults::{ClusterView, TargetRole, TargetSelector};
use plimsoll_nemesis::schedule::script::NodeGroup;

use super::context::StepFailure;

#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    /// Node and rack names by assigned name.
    pub assigned: BTreeMap<String, String>,
    /// The partition of the steps that name none, unless it is the first.
    pub default_partition: Option<String>,
    /// The instance whose commit a step has waited for. The next fault on `app` hits it.
    pub committer: Option<String>,
}

impl Names {
    /// Gives each name to the node or rack that its selector refers to now, and returns them.
    pub fn assign(
        &mut self,
        selectors: &BTreeMap<String, TargetSelector>,
        view: &ClusterView,
    ) -> Result<BTreeMap<String, String>, StepFailure> {
        let mut assigned = BTreeMap::new();
        for (name, selector) in selectors {
            let nodes: Vec<String> = match &selector.role {
                TargetRole::NamedRack(rack) if rack == TargetRole::LEADER_RACK => {
                    let nodes = self.resolve(&selector.role, selector.partition.as_ref(), view)?;
                    let racks = view.racks.iter().filter(|(_, members)| **members == nodes);
                    racks.map(|(rack, _)| rack.clone()).collect()
                }
                TargetRole::NamedRack(rack) => vec![choose_rack(rack, view)?],
                role => self.resolve(role, selector.partition.as_ref(), view)?,
            };
            assigned.extend(nodes.into_iter().map(|node| (name.clone(), node)));
        }
        self.assigned.extend(assigned.clone());
        Ok(assigned)
    }

    /// Returns the nodes that `role` refers to now.
    pub fn resolve(
        &self,
        role: &TargetRole,
        partition: Option<&String>,
        view: &ClusterView,
    ) -> Result<Vec<String>, StepFailure> {
        if *role == TargetRole::All {
            return Ok(view.brokers.clone());
        }
        let mut selector = TargetSelector::new(role.clone(), 0);
        selector.partition = partition.cloned();
        self.complete(&mut selector);
        selector
            .resolve(view)
            .map_err(|reason| StepFailure::new(format!("could not find {role}: {reason}")))
    }

    /// Completes the target of a fault that is about to be injected.
    pub fn aim(&mut self, selector: &mut TargetSelector) {
        self.complete(selector);
        if selector.role == TargetRole::App
            && let Some(committer) = self.committer.take()
        {
            selector.role = TargetRole::Node(committer);
        }
    }

    /// Replaces an assigned name with its node or rack.
    pub fn substitute(&self, role: &TargetRole) -> TargetRole {
        let named = |name: &str| self.assigned.get(name).cloned();
        let substitute = match role {
            TargetRole::Node(name) => named(name).map(TargetRole::Node),
            TargetRole::Broker => named(NodeGroup::Brokers.variable()).map(TargetRole::Node),
            TargetRole::Rack => named(NodeGroup::Racks.variable()).map(TargetRole::NamedRack),
            _ => None,
        };
        substitute.unwrap_or_else(|| role.clone())
    }

    /// Fills in the assigned name and the default partition.
    fn complete(&self, selector: &mut TargetSelector) {
        selector.role = self.substitute(&selector.role);
        if selector.role.is_replica() && selector.partition.is_none() {
            selector.partition.clone_from(&self.default_partition);
        }
    }
}

fn choose_rack(name: &str, view: &ClusterView) -> Result<String, StepFailure> {
    match view.rack_name(name) {
        Ok(rack) => Ok(rack.to_owned()),
        Err(reason) => Err(StepFailure::new(format!(
            "could not choose a site: {reason}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::PartitionView;

    use super::*;

    fn led_by(leader: &str) -> ClusterView {
        let partition = PartitionView {
            leader: Some(leader.to_owned()),
            replicas: Vec::new(),
        };
        let rack = |name: &str, node: &str| (name.to_owned(), vec![node.to_owned()]);
        ClusterView {
            racks: [rack("east", "n1"), rack("west", "n2")].into(),
            partitions: [("log-0".to_owned(), partition)].into(),
            ..ClusterView::default()
        }
    }

    #[test]
    fn the_rack_of_the_leader_keeps_its_name_after_a_failover() {
        let role = TargetRole::NamedRack(TargetRole::LEADER_RACK.to_owned());
        let selectors = BTreeMap::from([("rack".to_owned(), TargetSelector::new(role, 0))]);
        let mut names = Names::default();
        assert!(names.assign(&selectors, &led_by("n2")).is_ok());
        let nodes = names.resolve(&TargetRole::Rack, None, &led_by("n1"));
        assert_eq!(nodes.ok(), Some(vec!["n2".to_owned()]));
    }
}
