//! Injects network partitions and verifies each blocked link.

use std::collections::BTreeMap;

use super::backend::PartitionBackend;
use super::error::InjectError;
use super::nemesis::{HealReport, Injection, Nemesis, VerifiedFault, wrong_kind};
use super::partition_probe::verify_partition;
use super::target::Targets;
use super::topology::Topology;
use crate::faults::{ClusterView, Fault, FaultKind, Grudge, Partition, PlanePorts};
use crate::lab::Lab;
use crate::links::Links;
use crate::schedule::PlannedFault;

/// The nemesis for network partitions.
pub struct PartitionNemesis {
    backend: Box<dyn PartitionBackend>,
    /// The blocked links of each active fault, by fault ID.
    installed: BTreeMap<u64, Links>,
    topology: Topology,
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

    /// Returns the links to block, omitting those whose destination namespace is gone.
    fn wanted(&self) -> Links {
        let mut all = Links::default();
        self.installed.values().for_each(|links| all.extend(links));
        all.requests
            .retain(|link| self.topology.namespaces.0.contains_key(&link.to));
        all.replies
            .retain(|link| self.topology.namespaces.0.contains_key(&link.to));
        all
    }

    /// Updates the backend to match the active faults, and returns the blocked links.
    fn apply(&mut self) -> Result<Links, InjectError> {
        let wanted = self.wanted();
        self.backend.apply(&wanted, &self.topology.namespaces.0)?;
        Ok(wanted)
    }

    fn install(
        &mut self,
        planned: &PlannedFault,
        partition: &Partition,
        grudge: Grudge,
    ) -> Result<VerifiedFault, InjectError> {
        let links = self.topology.links(&grudge, partition.plane);
        let mut requests = links.requests.clone();
        requests.retain(|link| self.topology.namespaces.0.contains_key(&link.to));
        self.installed.insert(planned.id, links);
        let wanted = self.apply()?;
        match verify_partition(
            self.backend.as_ref(),
            &self.topology.namespaces.0,
            &requests,
            &wanted,
        )? {
            Ok(probes) => {
                let proof = format!("all {probes} connection attempts were dropped");
                let cuts = grudge.into_iter().collect();
                Ok(VerifiedFault {
                    cuts,
                    proof,
                    ..VerifiedFault::default()
                })
            }
            Err(reason) => {
                self.installed.remove(&planned.id);
                self.apply()?;
                Err(InjectError::NotVerified {
                    id: planned.id,
                    name: planned.fault.name(),
                    reason,
                })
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
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let Fault::Partition(partition) = &planned.fault else {
            return Ok(false);
        };
        let Ok((_, grudge)) =
            self.topology
                .choose(partition.shape, &partition.selector, partition.plane, view)
        else {
            return Ok(false);
        };
        self.topology.namespaces.refresh(targets);
        self.installed
            .insert(planned.id, self.topology.links(&grudge, partition.plane));
        self.apply().map(|_| true)
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Partition(partition) = &planned.fault else {
            return Ok(wrong_kind(&planned.fault));
        };
        let chosen =
            self.topology
                .choose(partition.shape, &partition.selector, partition.plane, view);
        let (selected, grudge) = match chosen {
            Ok(chosen) => chosen,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        self.topology.namespaces.refresh(targets);
        let mut installed = self.install(planned, partition, grudge)?;
        installed.targets = selected;
        Ok(Injection::Installed(installed))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        // Healing another fault may have restarted a node in a new namespace that has no rules yet.
        let moved = self.topology.namespaces.refresh(targets);
        let removed = self.installed.remove(&id).is_some();
        if !removed && (!moved || self.installed.is_empty()) {
            return Ok(HealReport::default());
        }
        let wanted = self.apply()?;
        if removed && !self.backend.read_back()?.has_exactly(&wanted) {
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
