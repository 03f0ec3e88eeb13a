//! Injects network partitions and verifies each blocked link.

use std::collections::BTreeMap;

use super::backend::PartitionBackend;
use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis, VerifiedFault, wrong_kind};
use super::partition_probe::verify_partition;
use super::target::Targets;
use super::topology::{Selection, Topology};
use crate::faults::{ClusterView, Fault, FaultKind, PlanePorts};
use crate::lab::Lab;
use crate::links::Links;
use crate::schedule::PlannedFault;

/// The nemesis for network partitions.
pub struct PartitionNemesis {
    backend: Box<dyn PartitionBackend>,
    /// The blocked links of each active fault, by fault ID.
    installed: BTreeMap<u64, Links>,
    pub(super) topology: Topology,
}

impl PartitionNemesis {
    /// Creates a nemesis for the nodes and clients in `lab`.
    pub fn new(
        backend: Box<dyn PartitionBackend>,
        lab: &Lab,
        ports: PlanePorts,
        pinned_clients: bool,
    ) -> PartitionNemesis {
        Self::with_topology(backend, Topology::from_lab(lab, ports, pinned_clients))
    }

    pub(super) fn with_topology(backend: Box<dyn PartitionBackend>, topology: Topology) -> Self {
        PartitionNemesis {
            backend,
            installed: BTreeMap::new(),
            topology,
        }
    }

    /// Returns the links to block.
    fn wanted(&self) -> Links {
        let mut all = Links::default();
        self.installed.values().for_each(|links| all.extend(links));
        all
    }

    /// Updates the backend to match the active faults, and returns the blocked links.
    fn apply(&mut self) -> Result<Links, InjectError> {
        let wanted = self.wanted();
        self.backend.apply(&wanted)?;
        Ok(wanted)
    }

    /// Blocks the fault's links. The inner error says why the fault does not apply.
    fn block(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
    ) -> Result<Result<Selection, String>, InjectError> {
        let selected = match &planned.fault {
            fault @ Fault::Partition(partition) => {
                self.topology.select(partition.shape, fault, view)
            }
            other => Err(wrong_kind(other)),
        };
        if let Ok(selection) = &selected {
            self.installed.insert(planned.id, selection.links.clone());
            self.apply()?;
        }
        Ok(selected)
    }

    /// Returns the evidence that `links` are blocked. Without any, the fault is removed.
    fn verify(&mut self, planned: &PlannedFault, links: Links) -> Result<String, InjectError> {
        let (namespaces, wanted) = (&self.topology.namespaces, self.wanted());
        match verify_partition(self.backend.as_ref(), namespaces, &links.requests, &wanted)? {
            Ok(probes) => Ok(format!("all {probes} connection attempts were dropped")),
            Err(reason) => {
                self.installed.remove(&planned.id);
                self.apply()?;
                Err(InjectError::not_verified(planned, reason))
            }
        }
    }
}

impl Nemesis for PartitionNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        vec![FaultKind::Partition]
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        Ok(self.block(planned, view)?.is_ok())
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<Injection, InjectError> {
        Ok(match self.block(planned, view)? {
            Ok(selection) => Injection::Installed(VerifiedFault {
                targets: selection.nodes,
                cuts: selection.pairs,
                proof: self.verify(planned, selection.links)?,
                ..VerifiedFault::default()
            }),
            Err(reason) => Injection::Skipped(reason),
        })
    }

    fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        if self.installed.remove(&id).is_none() {
            return Ok(HealReport::default());
        }
        let wanted = self.apply()?;
        if !self.backend.read_back()?.has_exactly(&wanted) {
            let reason = "the links are still blocked".to_owned();
            return Err(InjectError::NotHealed {
                id,
                name: "partition",
                reason,
            });
        }
        Ok(HealReport::default())
    }
}
