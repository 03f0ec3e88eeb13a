//! The network topology from which partitions and impairments select their links.

use super::link_map::LinkMap;
use super::netns_map::NetnsMap;
use super::target::Targets;
use crate::faults::{ClusterView, Fault, GrudgeShape, LinkSelection, NodePair, PlanePorts};
use crate::lab::{Lab, UNPINNED_NETNS};
use crate::links::Links;

/// The target nodes of a network fault, and its links by node name and by address.
pub(super) struct Selection {
    pub nodes: Vec<String>,
    pub pairs: Vec<NodePair>,
    pub links: Links,
}

pub(super) struct Topology {
    links: LinkMap,
    pub namespaces: NetnsMap,
    /// Whether clients are pinned to nodes.
    pinned_clients: bool,
}

impl Topology {
    /// Returns the topology of `lab`.
    pub fn from_lab(lab: &Lab, ports: PlanePorts, pinned_clients: bool) -> Topology {
        Topology {
            links: LinkMap::new(lab.namespaces(), ports),
            namespaces: NetnsMap::from_lab(lab),
            pinned_clients,
        }
    }

    /// Returns a topology whose namespaces are filled in later from the targets.
    pub fn from_nodes(links: LinkMap) -> Topology {
        Topology {
            links,
            namespaces: NetnsMap::default(),
            pinned_clients: false,
        }
    }

    /// Selects the links of `shape`, or returns the reason to skip the fault. On success, the
    /// namespaces are up to date with `targets`.
    pub fn select(
        &mut self,
        shape: GrudgeShape,
        fault: &Fault,
        view: &ClusterView,
        targets: &Targets,
    ) -> Result<Selection, String> {
        let placement = LinkSelection {
            pinned_clients: self.pinned_clients,
            outside: (self.namespaces.has(UNPINNED_NETNS)).then_some(UNPINNED_NETNS),
        };
        let plane = fault.plane().unwrap_or_default();
        let (nodes, grudge) = placement.choose(shape, fault.selector(), plane, view)?;
        if let Some(name) = nodes.iter().find(|name| !self.links.contains(name)) {
            return Err(format!("{name} has no network of its own"));
        }
        self.namespaces.refresh(targets);
        Ok(Selection {
            nodes,
            links: self.links.links(&grudge, plane),
            pairs: Vec::from_iter(grudge),
        })
    }
}
