//! Selects the links that a network fault affects.

use super::grudge::{Grudge, GrudgeShape};
use super::node_order::order_nodes;
use super::plane::Plane;
use super::target_selector::TargetSelector;
use super::view::ClusterView;

/// The client placement, which determines the links available to network faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkSelection {
    /// Whether clients are pinned to nodes. Otherwise the client plane has no links to block.
    pub pinned_clients: bool,
    /// The namespace of unpinned clients, if links to it can be blocked.
    pub outside: Option<&'static str>,
}

impl LinkSelection {
    /// Returns the target nodes and the links that `shape` selects around them.
    ///
    /// # Errors
    /// Returns the reason if no node has the role or the shape selects no link.
    pub fn choose(
        &self,
        shape: GrudgeShape,
        selector: &TargetSelector,
        plane: Plane,
        view: &ClusterView,
    ) -> Result<(Vec<String>, Grudge), String> {
        let selected = selector.resolve(view);
        if let Ok([instance]) = selected.as_deref()
            && view.instances.contains(instance)
        {
            return Ok((
                vec![instance.clone()],
                instance_links(instance, shape, plane, view)?,
            ));
        }
        if plane == Plane::Client && !self.pinned_clients {
            let reason = "the client plane has no links because no client is pinned to a node";
            return Err(reason.to_owned());
        }
        let selected = selected?;
        let mut order = order_nodes(&selected, view, selector.salt);
        // A single node can still be partitioned from its clients.
        if let (1, Some(outside)) = (order.len(), self.outside) {
            order.push(outside.to_owned());
        }
        let mut grudge = shape.grudge(&order, selected.len());
        if grudge.is_empty() && shape != GrudgeShape::IsolateGroup {
            // Some shapes need three nodes.
            grudge = GrudgeShape::IsolateOne.grudge(&order, selected.len());
        }
        if grudge.is_empty() {
            Err("the target has no peer to be partitioned from".to_owned())
        } else {
            Ok((selected, grudge))
        }
    }
}

/// Returns the links between a client instance and the brokers.
fn instance_links(
    instance: &str,
    shape: GrudgeShape,
    plane: Plane,
    view: &ClusterView,
) -> Result<Grudge, String> {
    if !plane.includes_clients() {
        return Err(format!("{instance} has no {} traffic", plane.name()));
    }
    match shape {
        GrudgeShape::IsolateOne | GrudgeShape::OneWay | GrudgeShape::OneWayDeaf => {
            Ok(shape.grudge(&[&[instance.to_owned()], &view.brokers[..]].concat(), 1))
        }
        _ => Err(
            "an instance supports only the shapes isolate-one, one-way and one-way-deaf".to_owned(),
        ),
    }
}
