//! The faults that a run may inject, whether they are random or scripted.

use plimsoll_engine::system::Layout;
use plimsoll_nemesis::faults::{FaultKind, OperationKind, TargetRole};

use crate::options::Options;
use crate::scenario::Scenario;

/// The kind and target of each fault and operation.
#[derive(Clone, Debug)]
pub struct PlannedFaults(pub(crate) Vec<(FaultKind, TargetRole)>);

impl PlannedFaults {
    /// Lists the faults of `scenario`, or else the random ones of `options`.
    pub fn new(options: &Options, scenario: Option<&Scenario>) -> Self {
        let random = |kind: &FaultKind| (*kind, options.fault_target.clone());
        Self(match scenario {
            Some(scenario) => scenario.fault_targets(),
            None => options.faults.kinds.iter().map(random).collect(),
        })
    }

    /// Returns the name of the first kind that satisfies `predicate`.
    pub fn find(&self, predicate: impl Fn(FaultKind) -> bool) -> Option<&'static str> {
        let mut kinds = self.0.iter().map(|(kind, _)| *kind);
        kinds.find(|kind| predicate(*kind)).map(FaultKind::name)
    }

    /// Returns whether any kind satisfies `predicate`.
    pub fn any(&self, predicate: impl Fn(FaultKind) -> bool) -> bool {
        self.find(predicate).is_some()
    }

    /// Returns whether every fault happens in the proxy, and so leaves the nodes and the clients' processes alone.
    pub fn affect_only_requests(&self) -> bool {
        !self.any(|kind| !kind.affects_requests())
    }

    /// Returns whether the run has no fault and no operation.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether `kind` is one of the kinds.
    pub fn contains(&self, kind: FaultKind) -> bool {
        self.any(|other| other == kind)
    }

    /// Returns the nodes to start, without addresses. Each node that a scenario adds has a spare.
    pub fn layout(&self, options: &Options) -> Layout {
        let count = |operation: OperationKind| {
            let planned = self.0.iter();
            let added = planned.filter(|(kind, _)| *kind == FaultKind::Operation(operation));
            u16::try_from(added.take(50).count()).unwrap_or(0)
        };
        let spares = count(OperationKind::AddBroker);
        Layout::new(options.nodes + spares, options.controllers)
            .with_spares(spares)
            .with_spare_controllers(count(OperationKind::AddController))
            .in_sites(options.sites.as_ref())
    }
}
