//! What faults of links can reach: which links lie between which nodes, and
//! where both ends live. Partitions and impairments choose their links alike.

use super::link_map::LinkMap;
use super::places::Places;
use crate::faults::{Aim, ClusterView, Ground, Grudge, GrudgeShape, Plane, PlanePorts};
use crate::lab::{Lab, PLACE_EVERYWHERE};
use crate::links::Links;

pub(super) struct Reach {
    links: LinkMap,
    pub places: Places,
    /// Whether any client follows a node, so that the client plane has links.
    pinned_clients: bool,
}

impl Reach {
    /// A lab that stands.
    pub fn of_lab(lab: &Lab, ports: PlanePorts, pinned_clients: bool) -> Reach {
        Reach {
            links: LinkMap::new(lab.places(), ports),
            places: Places::of_lab(lab),
            pinned_clients,
        }
    }

    /// Nodes that have namespaces of their own, which their targets tell.
    pub fn of_nodes(links: LinkMap) -> Reach {
        Reach {
            links,
            places: Places::default(),
            pinned_clients: false,
        }
    }

    /// The nodes aimed at now and the links of the shape around them, or why there are none.
    pub fn choose(
        &self,
        shape: GrudgeShape,
        aim: &Aim,
        plane: Plane,
        view: &ClusterView,
    ) -> Result<(Vec<String>, Grudge), String> {
        let ground = Ground {
            pinned_clients: self.pinned_clients,
            outside: (self.places.has(PLACE_EVERYWHERE)).then_some(PLACE_EVERYWHERE),
        };
        ground.choose(shape, aim, plane, view)
    }

    pub fn links(&self, grudge: &Grudge, plane: Plane) -> Links {
        self.links.links(grudge, plane)
    }
}
