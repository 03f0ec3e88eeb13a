//! Partitions and packet faults between the members of an [`Overlay`].

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use super::composite::CompositeNemesis;
use super::error::InjectError;
use super::impairment::ImpairmentNemesis;
use super::link_map::LinkMap;
use super::nemesis::{HealReport, Injection, Nemesis};
use super::partition::PartitionNemesis;
use super::target::{Target, Targets};
use super::topology::Topology;
use crate::faults::{ClusterView, PlanePorts};
use crate::lab::{Netns, Overlay};
use crate::schedule::PlannedFault;

/// Injects, verifies and heals network faults in an overlay.
pub struct OverlayFaults {
    overlay: Overlay,
    nemesis: CompositeNemesis,
}

impl OverlayFaults {
    /// Creates the injector. `ports` has each member's ports, in the order given to
    /// [`Overlay::build`].
    pub fn new(overlay: Overlay, ports: Vec<PlanePorts>) -> OverlayFaults {
        let links = LinkMap::from_nodes(overlay.namespaces().zip(ports));
        let topology = || Topology::from_nodes(links.clone());
        let nemesis = CompositeNemesis::new(vec![
            Box::new(PartitionNemesis::with_topology(
                Box::new(overlay.switch()),
                topology(),
            )),
            Box::new(ImpairmentNemesis::with_topology(
                overlay.switch(),
                topology(),
            )),
        ]);
        OverlayFaults { overlay, nemesis }
    }

    /// Returns the overlay, for reattaching restarted nodes.
    pub fn overlay(&mut self) -> &mut Overlay {
        &mut self.overlay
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
        let mut targets = self.targets();
        self.nemesis.start(planned, view, &mut targets)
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
        let verified = self.overlay.verify_routes();
        verified.map_err(|e| InjectError::io("verifying routes", e))?;
        let mut targets = self.targets();
        self.nemesis.inject(planned, view, &mut targets)
    }

    /// Like [`Nemesis::heal`].
    ///
    /// # Errors
    /// If probes still show the fault.
    pub fn heal(&mut self, id: u64) -> Result<HealReport, InjectError> {
        let mut targets = self.targets();
        self.nemesis.heal(id, &mut targets)
    }

    fn targets(&self) -> Targets {
        let target = |netns: &Netns| -> Box<dyn Target> { Box::new(Namespace(netns.clone())) };
        let namespaces = self.overlay.namespaces();
        namespaces
            .map(|netns| (netns.name().to_owned(), target(netns)))
            .collect()
    }
}

/// A target without processes: network faults need only its namespace.
struct Namespace(Netns);

impl Target for Namespace {
    fn pids(&self) -> Vec<i32> {
        Vec::new()
    }

    fn addr(&self) -> Ipv4Addr {
        self.0.addr()
    }

    fn netns(&self) -> Option<Netns> {
        Some(self.0.clone())
    }

    fn expect_down(&mut self) {}

    fn wait_for_exit(&mut self, _timeout: Duration) -> io::Result<bool> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn restart(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
