//! The properties of a fault, which are derived from its row in the fault table.

use serde::{Serialize, Serializer};

use super::spec::{DataLoss, Effect, FaultGroup, FaultTargets, Need};
use super::table::{FaultKind, OperationKind, RequestAction};

impl FaultKind {
    /// An unclean election that an operator requests.
    pub const FORCE_ELECTION: Self = Self::Operation(OperationKind::ForceElection);

    /// Iterates over the built-in kinds that `--faults` accepts, in the order of the table.
    pub fn built_in() -> impl Iterator<Item = Self> {
        let requests = RequestAction::ROWS.iter().copied().map(Self::Request);
        Self::ROWS.iter().copied().chain(requests)
    }

    /// Returns the name used in options, scenario files and histories.
    pub fn name(self) -> &'static str {
        self.spec().name
    }

    /// Returns whether the fault requires `need`.
    pub fn needs(self, need: Need) -> bool {
        self.spec().needs.contains(&need)
    }

    /// Returns whether `group` selects the fault.
    pub fn is_in(self, group: FaultGroup) -> bool {
        self.spec().group.is_some_and(|own| group.includes(own))
    }

    /// Returns whether the target's processes exit, cleanly or not.
    pub fn stops_node(self) -> bool {
        matches!(self.spec().effect, Effect::Crash | Effect::Shutdown)
    }

    /// Returns whether the target is stopped or frozen, and so cannot respond.
    pub fn disables_node(self) -> bool {
        self.stops_node() || self.spec().effect == Effect::Freeze
    }

    /// Returns whether the fault blocks or degrades links, which requires an isolated network.
    pub fn affects_links(self) -> bool {
        matches!(self.spec().effect, Effect::Partition | Effect::Impair)
    }

    /// Returns whether the fault acts on single requests, which requires a proxy.
    pub fn affects_requests(self) -> bool {
        matches!(self, Self::Request(_))
    }

    /// Returns whether the fault can hit only a dependency that speaks HTTP.
    pub fn needs_http(self) -> bool {
        self == Self::DependencyErrors
    }

    /// Returns whether the fault acts between the client instances and a service that they use.
    pub fn affects_dependency(self) -> bool {
        self.needs(Need::Dependency)
    }

    /// Returns whether this is a built-in [`Impairment`](crate::faults::Impairment).
    pub fn is_impairment(self) -> bool {
        self.is_in(FaultGroup::Packet)
    }

    /// Returns whether this is a [`FaultKind::Custom`].
    pub fn is_custom(self) -> bool {
        matches!(self, Self::Custom(_))
    }

    /// Returns whether this is a maintenance operation.
    pub fn is_operation(self) -> bool {
        matches!(self, Self::Operation(_))
    }

    /// Returns whether the fault cannot target a client instance.
    pub fn needs_node(self) -> bool {
        self.spec().targets == FaultTargets::Nodes
    }

    /// Returns whether the fault cannot target a node.
    pub fn spares_nodes(self) -> bool {
        self.spec().targets == FaultTargets::Instances
    }

    /// Returns whether the fault changes a node's clock.
    pub fn affects_clock(self) -> bool {
        self.is_in(FaultGroup::Clock)
    }

    /// Returns whether the fault acts on a node's data directory.
    pub fn affects_storage(self) -> bool {
        self.is_in(FaultGroup::Storage)
    }

    /// Returns whether the fault damages one file of a node.
    pub fn damages_file(self) -> bool {
        matches!(self, Self::BitFlip | Self::Truncate)
    }

    /// Returns whether the fault can hit the remote tier.
    pub fn suits_tier(self) -> bool {
        matches!(self, Self::IoError | Self::DiskFull | Self::SlowDisk)
    }

    /// Returns whether a node can lose acknowledged records. `synced` means that it syncs each
    /// batch before acknowledging it.
    pub fn loses_records(self, synced: bool) -> bool {
        match self.spec().data_loss {
            DataLoss::None | DataLoss::Volatile => false,
            DataLoss::Unsynced => !synced,
            DataLoss::Any => true,
        }
    }
}

impl FaultGroup {
    /// Returns the kinds that the group selects, in the order of the table.
    pub fn kinds(self) -> Vec<FaultKind> {
        FaultKind::built_in()
            .filter(|kind| kind.is_in(self))
            .collect()
    }
}

impl Serialize for FaultKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
