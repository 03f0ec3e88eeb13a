//! Partitions and packet faults between the members of an [`Overlay`].

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use super::{
    Composed, CutNemesis, Healed, ImpairNemesis, InjectError, Injection, LinkMap, Nemesis, Target,
    Targets,
};
use crate::faults::{ClusterView, PlanePorts};
use crate::lab::{Overlay, Place};
use crate::schedule::Planned;

/// Injects, verifies and heals network faults in an overlay.
pub struct OverlayFaults {
    overlay: Overlay,
    nemesis: Composed,
}

impl OverlayFaults {
    /// `ports` has the ports of each member, in the order of [`Overlay::places`].
    pub fn new(overlay: Overlay, ports: Vec<PlanePorts>) -> OverlayFaults {
        let links = LinkMap::of_nodes(overlay.places().zip(ports));
        let switch = || Box::new(overlay.switch());
        let nemesis = Composed::new(vec![
            Box::new(CutNemesis::of_nodes(switch(), links.clone())),
            Box::new(ImpairNemesis::of_nodes(switch(), links)),
        ]);
        OverlayFaults { overlay, nemesis }
    }

    /// The overlay, for reattaching restarted nodes.
    pub fn overlay(&mut self) -> &mut Overlay {
        &mut self.overlay
    }

    /// Like [`Nemesis::start`].
    ///
    /// # Errors
    /// If the switch has failed.
    pub fn start(&mut self, planned: &Planned, view: &ClusterView) -> Result<bool, InjectError> {
        let mut targets = self.targets();
        self.nemesis.start(planned, view, &mut targets)
    }

    /// Like [`Nemesis::inject`].
    ///
    /// # Errors
    /// If traffic bypasses the overlay, or probes do not show the fault.
    pub fn inject(
        &mut self,
        planned: &Planned,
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
    pub fn heal(&mut self, id: u64) -> Result<Healed, InjectError> {
        let mut targets = self.targets();
        self.nemesis.heal(id, &mut targets)
    }

    fn targets(&self) -> Targets {
        let target = |place: &Place| -> Box<dyn Target> { Box::new(Namespace(place.clone())) };
        let places = self.overlay.places();
        places
            .map(|place| (place.name().to_owned(), target(place)))
            .collect()
    }
}

/// A target without processes: network faults need only its namespace.
struct Namespace(Place);

impl Target for Namespace {
    fn pids(&self) -> Vec<i32> {
        Vec::new()
    }

    fn addr(&self) -> Ipv4Addr {
        self.0.addr()
    }

    fn netns(&self) -> Option<Place> {
        Some(self.0.clone())
    }

    fn expect_down(&mut self) {}

    fn reaped(&mut self, _within: Duration) -> io::Result<bool> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn restart(&mut self) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
