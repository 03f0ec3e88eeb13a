//! The network topology from which partitions and impairments select their links.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::link_map::LinkMap;
use crate::faults::{ClusterView, Fault, GrudgeShape, LinkSelection, NodePair, PlanePorts};
use crate::lab::{Lab, Netns, Overlay, UNPINNED_NETNS};
use crate::links::Links;

/// The target nodes of a network fault, and its links by node name and by address.
pub(super) struct Selection {
    pub nodes: Vec<String>,
    pub pairs: Vec<NodePair>,
    pub links: Links,
}

pub(super) struct Topology {
    links: LinkMap,
    pub namespaces: BTreeMap<Ipv4Addr, Netns>,
    /// Whether clients are pinned to nodes.
    pinned_clients: bool,
}

impl Topology {
    /// Returns the topology of `lab`.
    pub fn from_lab(lab: &Lab, ports: PlanePorts, pinned_clients: bool) -> Topology {
        Topology {
            links: LinkMap::new(lab.namespaces(), ports),
            namespaces: by_address(lab.namespaces()),
            pinned_clients,
        }
    }

    /// Returns the topology of `overlay`, whose members have these `ports`.
    pub fn from_overlay(overlay: &Overlay, ports: &[PlanePorts]) -> Topology {
        Topology {
            links: LinkMap::from_nodes(overlay.namespaces().zip(ports.iter().cloned())),
            namespaces: by_address(overlay.namespaces()),
            pinned_clients: false,
        }
    }

    /// Selects the links of `shape`, or returns the reason to skip the fault.
    pub fn select(
        &self,
        shape: GrudgeShape,
        fault: &Fault,
        view: &ClusterView,
    ) -> Result<Selection, String> {
        let placement = LinkSelection {
            pinned_clients: self.pinned_clients,
            outside: Some(UNPINNED_NETNS).filter(|name| self.links.contains(name)),
        };
        let plane = fault.plane().unwrap_or_default();
        let (nodes, grudge) = placement.choose(shape, fault.selector(), plane, view)?;
        if let Some(name) = nodes.iter().find(|name| !self.links.contains(name)) {
            return Err(format!("{name} has no network of its own"));
        }
        Ok(Selection {
            nodes,
            links: self.links.links(&grudge, plane),
            pairs: Vec::from_iter(grudge),
        })
    }
}

fn by_address<'a>(namespaces: impl Iterator<Item = &'a Netns>) -> BTreeMap<Ipv4Addr, Netns> {
    namespaces.map(|it| (it.addr(), it.clone())).collect()
}
