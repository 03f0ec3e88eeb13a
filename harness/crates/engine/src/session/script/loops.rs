//! Unrolls a loop over nodes or racks into plain steps.

use plimsoll_nemesis::faults::{ClusterView, Fault, GrudgeShape, TargetRole, TargetSelector};
use plimsoll_nemesis::schedule::script::{Action, NodeGroup, Step};

/// Returns the nodes or racks that a loop with this `body` visits.
pub(super) fn members(group: NodeGroup, body: &[Step], view: ClusterView) -> Vec<String> {
    match group {
        NodeGroup::Brokers => view.brokers,
        NodeGroup::All => view.nodes,
        NodeGroup::Racks => {
            let mut racks = view.distinct_racks();
            // To isolate either of two racks is the same network partition.
            if view.racks.len() == 2 && only_isolates(body) {
                racks.truncate(1);
            }
            racks
        }
    }
}

/// Returns the body of the loop `step` once per member, each time after a step that names the member.
pub(super) fn unroll(step: &Step, group: NodeGroup, members: &[String]) -> Vec<Step> {
    let mut steps = Vec::new();
    for member in members {
        let role = match group {
            NodeGroup::Brokers | NodeGroup::All => TargetRole::Node(member.clone()),
            NodeGroup::Racks => TargetRole::NamedRack(member.clone()),
        };
        let name = group.variable().to_owned();
        steps.push(Step {
            number: step.number.clone(),
            action: Action::Assign([(name, TargetSelector::new(role, 0))].into()),
        });
        steps.extend_from_slice(step.action.body());
    }
    steps
}

/// Returns whether the only fault of `steps` isolates a group of nodes.
fn only_isolates(steps: &[Step]) -> bool {
    let faults = steps.iter().filter_map(|step| match &step.action {
        Action::Inject { fault, .. } => Some(fault),
        _ => None,
    });
    match Vec::from_iter(faults)[..] {
        [Fault::Partition(partition)] => partition.shape == GrudgeShape::IsolateGroup,
        _ => false,
    }
}
