//! The table of built-in faults.
//!
//! Options, scenarios, clusters, the soak, reports and `plimsoll doctor` know a fault only by its row.
//! The row's comment is its entry in `docs/reference/faults.md`. Seeds depend on the order of the rows,
//! so a new row goes at the end of its group.

use serde::{Deserialize, Serialize};

use super::spec::{DataLoss, Effect, FaultGroup, FaultSpec, FaultTargets, Need};

/// Declares an enum with one variant per row, followed by any variants that delegate to their content.
macro_rules! table {
    (
        $(#[$attribute:meta])*
        $Enum:ident { $($(#[doc = $summary:literal])+ $Row:ident = $spec:expr;)+ }
        $(#[$doc:meta] $Other:ident($content:ident: $Content:ty) = $other_spec:expr;)*
    ) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        $(#[$attribute])*
        pub enum $Enum {
            $($(#[doc = $summary])+ $Row,)+
            $(#[$doc] $Other($Content),)*
        }

        impl $Enum {
            /// The variants that have a row of their own, in order.
            pub const ROWS: &[Self] = &[$(Self::$Row),+];

            /// Returns the name and properties.
            pub const fn spec(self) -> FaultSpec {
                match self {
                    $(Self::$Row => const { FaultSpec { summary: concat!($($summary),+), ..$spec } },)+
                    $(Self::$Other($content) => $other_spec,)*
                }
            }
        }
    };
}

table! {
    /// A kind of fault, as named by `--faults` and scenario files.
    ///
    /// Parsing and deserialization look up the name in the [registry](crate::registry).
    FaultKind {
        /// SIGKILL to all processes, then a restart.
        Kill = simulated("kill", Effect::Crash, FaultGroup::Process);
        /// SIGSTOP, then SIGCONT.
        Pause = simulated("pause", Effect::Freeze, FaultGroup::Process);
        /// Drops packets between groups of nodes.
        Partition = simulated("partition", Effect::Partition, FaultGroup::Network).with_label("network partition");

        /// Adds latency ± jitter, preserving order.
        Delay = packet("delay", &["20ms/5ms", "150ms/40ms", "600ms/200ms"]).with_soak_strength("300ms");
        /// Drops packets.
        Loss = packet("packet-loss", &["1%", "10%", "40%"]).with_soak_strength("20%").with_label("packet loss");
        /// Holds packets back.
        Reorder = packet("reorder", &["2%/5ms", "25%/10ms", "50%/40ms"]);
        /// Duplicates packets.
        Duplicate = packet("duplicate", &["1%", "10%", "50%"]);
        /// Flips one bit, which TCP's checksum detects.
        Corrupt = packet("corrupt", &["1%", "5%", "20%"]);
        /// Limits each direction.
        Bandwidth = packet("bandwidth", &["256kbit", "2mbit", "20mbit"]);
        /// Alternates between up and down.
        Flapping = packet("flapping", &["400ms/100ms", "300ms/300ms", "500ms/1500ms"])
            .with_soak_strength("700ms/700ms");

        /// Kills the node and discards unsynced writes.
        Power = storage("power", Effect::Crash)
            .with_label("power loss")
            .with_past_tense("lost power")
            .with_data_loss(DataLoss::Unsynced);
        /// Kills the node and erases its records, but not the cluster metadata.
        Wipe = storage("wipe", Effect::Crash)
            .with_needs(&[])
            .with_label("disk loss")
            .with_past_tense("lost its disk")
            .with_data_loss(DataLoss::Any);
        /// Writes and syncs fail with `EIO`.
        IoError = storage("io-error", Effect::Disk).with_restart();
        /// Writes that need space fail with `ENOSPC`.
        DiskFull = storage("disk-full", Effect::Disk).with_restart();
        /// Each write takes 10 ms longer, and each sync 100 ms.
        SlowDisk = storage("slow-disk", Effect::Disk);
        /// Flips one bit in a file.
        BitFlip = storage("bit-flip", Effect::Disk).with_restart().with_data_loss(DataLoss::Any);
        /// Cuts off the end of a file.
        Truncate = storage("truncate", Effect::Disk).with_restart().with_data_loss(DataLoss::Any);

        /// The wall and monotonic clocks run 10% fast or slow.
        ClockDrift = clock("clock-drift");
        /// The wall clock jumps by one hour, and back.
        ClockJump = clock("clock-jump");

        /// Replaces the container. Only named volumes and bind mounts survive.
        Recreate = FaultSpec::new("recreate", Effect::Crash)
            .with_targets(FaultTargets::Nodes)
            .with_needs(&[Need::Compose])
            .with_past_tense("was recreated")
            .with_data_loss(DataLoss::Volatile);

        /// Starts one more instance, and later shuts it down.
        Rescale = FaultSpec::new("rescale", Effect::Other)
            .with_targets(FaultTargets::Instances)
            .with_needs(&[Need::Real, Need::Instances])
            .with_past_tense("was added");
        /// Each request resets its connection.
        DependencyRefuses = dependency("dependency-refuses", "was refused by a dependency");
        /// Requests get no response, and are discarded.
        DependencyHangs = dependency("dependency-hangs", "got no response from a dependency");
        /// Up to six responses become connection resets.
        DependencyDrops = dependency("dependency-drops", "lost a response from a dependency");
        /// HTTP requests get an error status, and are discarded.
        DependencyErrors = dependency("dependency-errors", "got an error from a dependency");
    }
    /// A maintenance operation, which only a scenario step can start.
    Operation(kind: OperationKind) = kind.spec();
    /// Disturbs single Kafka requests.
    Request(action: RequestAction) = action.spec();
    /// A kind that another crate defines.
    Custom(spec: &'static FaultSpec) = *spec;
}

table! {
    /// What happens to a selected request.
    #[derive(Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    RequestAction {
        /// The broker applies the request, and a connection reset replaces the response.
        DropResponse = request("drop-response", "had a response dropped");
        /// The broker applies the request, and the client gets a retriable error.
        ErrorResponse = request("error-response", "had a response replaced with an error");
        /// Resets the connection, and delivers the request after its retry or a later request.
        HoldRequest = request("hold-request", "had a request delayed");
        /// Resets the connection and discards the request.
        ResetConnection = request("reset-connection", "had a connection reset");
        /// The broker applies the request, and the client is killed before the response.
        KillClient = FaultSpec::new("kill-client", Effect::Crash)
            .with_needs(&[Need::Real, Need::Lab, Need::Instances]);
        /// The client gets an error, and the request is not applied.
        RejectRequest = FaultSpec::new("reject-request", Effect::Other).with_past_tense("had a request rejected");
        /// The response, and those behind it, arrive only after `delay` or the heal.
        DelayResponse = FaultSpec::new("delay-response", Effect::Other).with_past_tense("had a response delayed");
        /// Metadata responses name the previous leader of each partition.
        StaleMetadata = FaultSpec::new("stale-metadata", Effect::Other).with_past_tense("had stale metadata");
        /// Connections between clients and the target stay open, but carry nothing.
        BlackHole = FaultSpec::new("black-hole", Effect::Other).with_past_tense("had its client traffic discarded");
    }
}

table! {
    /// A kind of maintenance operation on a Kafka cluster.
    #[derive(Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    OperationKind {
        /// Shuts a node down and restarts it with another version.
        Upgrade = operation("upgrade", Effect::Shutdown).with_past_tense("was upgraded");
        /// Raises `metadata.version` to the newest level that the nodes support (KIP-778).
        FinalizeUpgrade = operation("finalize-upgrade", Effect::Other);
        /// Changes the replicas of partitions (KIP-455).
        Reassign = operation("reassign", Effect::Other);
        /// Moves leadership to the preferred replicas (KIP-460).
        ElectLeaders = operation("elect-leaders", Effect::Other);
        /// Starts a new broker, which has no replicas yet.
        AddBroker = operation("add-broker", Effect::Other).with_past_tense("was added");
        /// Moves all replicas off a broker, shuts it down and unregisters it.
        Decommission = operation("decommission", Effect::Other).with_past_tense("was decommissioned");
        /// Shuts a node down and restarts it on a newly formatted disk.
        ReplaceDisk = operation("replace-disk", Effect::Shutdown)
            .with_past_tense("got a new disk")
            .with_data_loss(DataLoss::Any);
        /// Elects any live replica for each partition without a leader, even one that is out of sync (KIP-460).
        ForceElection = operation("force-election", Effect::Other).with_needs(&[]);
        /// Moves each replica of the topic on a broker to its next log directory (KIP-113).
        MoveReplicas = operation("move-replicas", Effect::Other).with_past_tense("had its replicas moved between disks");
        /// Starts a new controller, and makes it a voter (KIP-853).
        AddController = operation("add-controller", Effect::Other).with_past_tense("was added");
        /// Removes a voter, and shuts it down unless it is also a broker (KIP-853).
        RemoveController = operation("remove-controller", Effect::Other).with_past_tense("was removed from the quorum");
        /// Restarts a voter on newly formatted disks, and replaces its old entry in the quorum (KIP-853).
        ReplaceController = operation("replace-controller", Effect::Shutdown)
            .with_past_tense("got a new disk")
            .with_data_loss(DataLoss::Any);
    }
}

/// Starts the row of a fault that also works in the simulator.
const fn simulated(name: &'static str, effect: Effect, group: FaultGroup) -> FaultSpec {
    FaultSpec::new(name, effect).in_group(group).with_needs(&[])
}

const fn packet(name: &'static str, presets: &'static [&'static str]) -> FaultSpec {
    FaultSpec {
        presets,
        ..simulated(name, Effect::Impair, FaultGroup::Packet)
    }
}

const fn storage(name: &'static str, effect: Effect) -> FaultSpec {
    simulated(name, effect, FaultGroup::Storage)
        .with_targets(FaultTargets::Nodes)
        .with_needs(&[Need::Fuse])
}

const fn clock(name: &'static str) -> FaultSpec {
    simulated(name, Effect::Clock, FaultGroup::Clock).with_targets(FaultTargets::Nodes)
}

const fn dependency(name: &'static str, past_tense: &'static str) -> FaultSpec {
    FaultSpec::new(name, Effect::Other)
        .in_group(FaultGroup::Dependency)
        .with_targets(FaultTargets::Instances)
        .with_needs(&[Need::Real, Need::Dependency])
        .with_past_tense(past_tense)
}

const fn request(name: &'static str, past_tense: &'static str) -> FaultSpec {
    FaultSpec::new(name, Effect::Other)
        .in_group(FaultGroup::Request)
        .with_past_tense(past_tense)
}

const fn operation(name: &'static str, effect: Effect) -> FaultSpec {
    FaultSpec::new(name, effect)
        .with_targets(FaultTargets::Nodes)
        .with_needs(&[Need::Kafka])
}
