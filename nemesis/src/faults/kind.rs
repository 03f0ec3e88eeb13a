//! Kinds of faults, and the specifications of the built-in ones.

use serde::{Serialize, Serializer};

use super::operation::OperationKind;
use super::request::RequestAction;
use super::spec::{DataLoss, Effect, FaultSpec};

/// A kind of fault, as named by `--faults` and scenario files.
///
/// Parsing and deserialization look up the name in the [registry](crate::registry).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// Kills a node with SIGKILL.
    Kill,
    /// Suspends a node.
    Pause,
    /// Blocks links.
    Partition,
    /// Delays packets.
    Delay,
    /// Drops packets.
    Loss,
    /// Reorders packets.
    Reorder,
    /// Duplicates packets.
    Duplicate,
    /// Corrupts packets.
    Corrupt,
    /// Limits bandwidth.
    Bandwidth,
    /// Takes links down and up repeatedly.
    Flapping,
    /// Crashes a node and discards unsynced writes.
    Power,
    /// Crashes a node and erases its data disk.
    Wipe,
    /// Fails disk writes.
    IoError,
    /// Fills the disk.
    DiskFull,
    /// Slows disk operations.
    SlowDisk,
    /// Flips a bit in stored records.
    BitFlip,
    /// Changes the clock rate.
    ClockDrift,
    /// Shifts the wall clock.
    ClockJump,
    /// Replaces a container. It cannot be simulated.
    Recreate,
    /// A maintenance operation, which only a scenario step can start.
    Operation(OperationKind),
    /// Disturbs single Kafka requests. It cannot be simulated.
    Request(RequestAction),
    /// A kind that is defined by the nemesis that injects it. It cannot be simulated.
    Custom(&'static FaultSpec),
}

impl FaultKind {
    /// Adds a client instance, and stops it gracefully when the fault is healed.
    pub const RESCALE: Self =
        Self::Custom(&FaultSpec::new("rescale", Effect::Other).with_past_tense("was added"));

    /// Resets every connection from the instances to a dependency when it is used.
    pub const DEPENDENCY_REFUSES: Self = Self::Custom(
        &FaultSpec::new("dependency-refuses", Effect::Other)
            .with_past_tense("was refused by a dependency"),
    );
    /// Withholds the instances' requests to a dependency, and discards them when it is healed.
    pub const DEPENDENCY_HANGS: Self = Self::Custom(
        &FaultSpec::new("dependency-hangs", Effect::Other)
            .with_past_tense("got no response from a dependency"),
    );
    /// Resets some connections after the dependency has responded, and before the response arrives.
    pub const DEPENDENCY_DROPS: Self = Self::Custom(
        &FaultSpec::new("dependency-drops", Effect::Other)
            .with_past_tense("lost a response from a dependency"),
    );
    /// The kinds that act between the client instances and a service that they use.
    pub const DEPENDENCY: [Self; 3] = [
        Self::DEPENDENCY_REFUSES,
        Self::DEPENDENCY_HANGS,
        Self::DEPENDENCY_DROPS,
    ];

    /// An unclean election that an operator requests.
    pub const FORCE_ELECTION: Self = Self::Operation(OperationKind::ForceElection);

    /// The kinds that act on processes and links.
    pub const PROCESS_AND_NETWORK: [Self; 10] = [
        Self::Kill,
        Self::Pause,
        Self::Partition,
        Self::Delay,
        Self::Loss,
        Self::Reorder,
        Self::Duplicate,
        Self::Corrupt,
        Self::Bandwidth,
        Self::Flapping,
    ];

    /// The kinds that act on disks and clocks.
    pub const MACHINE: [Self; 8] = [
        Self::Power,
        Self::Wipe,
        Self::IoError,
        Self::DiskFull,
        Self::SlowDisk,
        Self::BitFlip,
        Self::ClockDrift,
        Self::ClockJump,
    ];

    /// Returns the name and properties of this kind.
    pub fn spec(self) -> FaultSpec {
        let impairment = |name| FaultSpec::new(name, Effect::Impair);
        match self {
            Self::Kill => FaultSpec::new("kill", Effect::Crash),
            Self::Pause => FaultSpec::new("pause", Effect::Freeze),
            Self::Partition => FaultSpec::new("partition", Effect::Partition),
            Self::Delay => impairment("delay"),
            Self::Loss => impairment("packet-loss").with_label("packet loss"),
            Self::Reorder => impairment("reorder"),
            Self::Duplicate => impairment("duplicate"),
            Self::Corrupt => impairment("corrupt"),
            Self::Bandwidth => impairment("bandwidth"),
            Self::Flapping => impairment("flapping"),
            Self::Power => FaultSpec::new("power", Effect::Crash)
                .with_label("power loss")
                .with_past_tense("lost power")
                .with_data_loss(DataLoss::Unsynced),
            Self::Wipe => FaultSpec::new("wipe", Effect::Crash)
                .with_label("disk loss")
                .with_past_tense("lost its disk")
                .with_data_loss(DataLoss::Any),
            Self::IoError => FaultSpec::new("io-error", Effect::Disk),
            Self::DiskFull => FaultSpec::new("disk-full", Effect::Disk),
            Self::SlowDisk => FaultSpec::new("slow-disk", Effect::Disk),
            Self::BitFlip => FaultSpec::new("bit-flip", Effect::Disk).with_data_loss(DataLoss::Any),
            Self::ClockDrift => FaultSpec::new("clock-drift", Effect::Clock),
            Self::ClockJump => FaultSpec::new("clock-jump", Effect::Clock),
            Self::Recreate => FaultSpec::new("recreate", Effect::Crash)
                .with_past_tense("was recreated")
                .with_data_loss(DataLoss::Volatile),
            Self::Operation(kind) => kind.spec(),
            Self::Request(action) => action.spec(),
            Self::Custom(spec) => *spec,
        }
    }

    /// Returns the name used in options, scenario files and histories.
    pub fn name(self) -> &'static str {
        self.spec().name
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

    /// Returns whether this is one of [`Self::DEPENDENCY`].
    pub fn affects_dependency(self) -> bool {
        Self::DEPENDENCY.contains(&self)
    }

    /// Returns whether this is a built-in [`Impairment`](crate::faults::Impairment).
    pub fn is_impairment(self) -> bool {
        self.spec().effect == Effect::Impair && !self.is_custom()
    }

    /// Returns whether this is a [`FaultKind::Custom`].
    pub fn is_custom(self) -> bool {
        matches!(self, Self::Custom(_))
    }

    /// Returns whether this is a maintenance operation.
    pub fn is_operation(self) -> bool {
        matches!(self, Self::Operation(_))
    }

    /// Returns whether this is one of [`OperationKind::KAFKA_ONLY`].
    pub fn needs_kafka(self) -> bool {
        matches!(self, Self::Operation(kind) if OperationKind::KAFKA_ONLY.contains(&kind))
    }

    /// Returns whether the fault acts on a node's disk or clock.
    pub fn affects_machine(self) -> bool {
        Self::MACHINE.contains(&self)
    }

    /// Returns whether the fault cannot target a client instance.
    pub fn needs_node(self) -> bool {
        self.affects_machine() || self.is_operation() || self == Self::Recreate
    }

    /// Returns whether the fault changes a node's clock.
    pub fn affects_clock(self) -> bool {
        matches!(self, Self::ClockDrift | Self::ClockJump)
    }

    /// Returns whether the fault acts on a node's data directory.
    pub fn affects_storage(self) -> bool {
        self.affects_machine() && !self.affects_clock()
    }

    /// Returns whether a real node needs the fault-injecting file system for this fault.
    pub fn needs_fuse(self) -> bool {
        self.affects_storage() && self != Self::Wipe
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

impl Serialize for FaultKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
