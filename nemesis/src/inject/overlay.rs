//! Partitions and packet faults between the members of an [`Overlay`].

use std::io;

use super::error::InjectError;
use super::impairment::ImpairmentNemesis;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::partition::PartitionNemesis;
use super::site_latency::SiteLatency;
use super::target::Targets;
use super::topology::Topology;
use crate::faults::{ClusterView, Fault, PlanePorts};
use crate::lab::{Attachment, Overlay};
use crate::schedule::PlannedFault;

/// Injects, verifies and heals network faults in an overlay.
pub struct OverlayFaults {
    overlay: Overlay,
    ports: Vec<PlanePorts>,
    partitions: PartitionNemesis,
    impairments: ImpairmentNemesis,
}

impl OverlayFaults {
    /// Creates the injector. `ports` has each member's ports, in the order given to
    /// [`Overlay::build`].
    pub fn new(overlay: Overlay, ports: Vec<PlanePorts>) -> OverlayFaults {
        let topology = || Topology::from_overlay(&overlay, &ports);
        OverlayFaults {
            partitions: PartitionNemesis::with_topology(Box::new(overlay.switch()), topology()),
            impairments: ImpairmentNemesis::with_topology(overlay.switch(), topology()),
            overlay,
            ports,
        }
    }

    /// Like [`Overlay::reattach`]. Later probes use the node's new namespace.
    ///
    /// # Errors
    /// If the node is unknown or its process has exited.
    pub fn reattach(&mut self, name: &str, attachment: &Attachment) -> io::Result<()> {
        let result = self.overlay.reattach(name, attachment);
        // The node may have moved before an error.
        self.partitions.topology = Topology::from_overlay(&self.overlay, &self.ports);
        self.impairments.topology = Topology::from_overlay(&self.overlay, &self.ports);
        result
    }

    /// Like [`SiteLatency::install`].
    ///
    /// # Errors
    /// If traffic bypasses the overlay, or probes do not show the delay.
    pub fn delay_sites(&mut self, latency: &SiteLatency) -> Result<(), InjectError> {
        self.verify_routes()?;
        latency.install(&self.overlay.switch(), self.overlay.namespaces())
    }

    /// Like [`Nemesis::start`].
    ///
    /// # Errors
    /// If the switch has failed.
    pub fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
    ) -> Result<bool, InjectError> {
        self.nemesis(planned)
            .start(planned, view, &mut Targets::new())
    }

    /// Like [`Nemesis::inject`].
    ///
    /// # Errors
    /// If traffic bypasses the overlay, or probes do not show the fault.
    pub fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
    ) -> Result<Injection, InjectError> {
        self.verify_routes()?;
        self.nemesis(planned)
            .inject(planned, view, &mut Targets::new())
    }

    /// Like [`Nemesis::heal`].
    ///
    /// # Errors
    /// If probes still show the fault.
    pub fn heal(&mut self, id: u64) -> Result<HealReport, InjectError> {
        self.partitions.heal(id, &mut Targets::new())?;
        self.impairments.heal(id, &mut Targets::new())
    }

    fn verify_routes(&mut self) -> Result<(), InjectError> {
        let verified = self.overlay.verify_routes();
        verified.map_err(|e| InjectError::io("verifying routes", e))
    }

    fn nemesis(&mut self, planned: &PlannedFault) -> &mut dyn Nemesis {
        match planned.fault {
            Fault::Partition(_) => &mut self.partitions,
            _ => &mut self.impairments,
        }
    }
}
