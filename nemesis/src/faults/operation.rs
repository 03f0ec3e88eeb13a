//! Maintenance operations. They are scheduled and recorded like faults, so that reports show their
//! cost in the same way.

use serde::{Deserialize, Serialize};

use super::spec::{DataLoss, Effect, FaultSpec};
use super::target_selector::{TargetRole, TargetSelector};

/// A kind of maintenance operation on a Kafka cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OperationKind {
    /// Shuts a node down and restarts it with another version.
    Upgrade,
    /// Raises `metadata.version` to the newest level that the nodes support (KIP-778).
    FinalizeUpgrade,
    /// Changes the replicas of partitions (KIP-455).
    Reassign,
    /// Moves leadership to the preferred replicas (KIP-460).
    ElectLeaders,
    /// Starts a new broker, which has no replicas yet.
    AddBroker,
    /// Moves all replicas off a broker, shuts it down and unregisters it.
    Decommission,
    /// Shuts a node down and restarts it on a newly formatted disk.
    ReplaceDisk,
    /// Elects any live replica for each partition that has no leader, even one that is out of sync
    /// (KIP-460).
    ForceElection,
}

impl OperationKind {
    /// The operations that need Apache Kafka and its admin client.
    pub const KAFKA_ONLY: [Self; 7] = [
        Self::Upgrade,
        Self::FinalizeUpgrade,
        Self::Reassign,
        Self::ElectLeaders,
        Self::AddBroker,
        Self::Decommission,
        Self::ReplaceDisk,
    ];

    /// Returns the name and properties to record in the history.
    pub fn spec(self) -> FaultSpec {
        let online = |name| FaultSpec::new(name, Effect::Other);
        match self {
            Self::Upgrade => {
                FaultSpec::new("upgrade", Effect::Shutdown).with_past_tense("was upgraded")
            }
            Self::FinalizeUpgrade => online("finalize-upgrade"),
            Self::Reassign => online("reassign"),
            Self::ElectLeaders => online("elect-leaders"),
            Self::ForceElection => online("force-election"),
            Self::AddBroker => online("add-broker").with_past_tense("was added"),
            Self::Decommission => online("decommission").with_past_tense("was decommissioned"),
            Self::ReplaceDisk => FaultSpec::new("replace-disk", Effect::Shutdown)
                .with_past_tense("got a new disk")
                .with_data_loss(DataLoss::Any),
        }
    }

    /// Returns whether the operation acts on one node that the user selects.
    pub fn has_target(self) -> bool {
        matches!(self, Self::Upgrade | Self::Decommission | Self::ReplaceDisk)
    }
}

/// A maintenance operation with its parameters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// The kind of operation.
    #[serde(rename = "operation")]
    pub kind: OperationKind,
    /// The target node, or the partition to reassign.
    pub selector: TargetSelector,
    /// The new replicas of a reassignment, preferred leader first. If this is empty, every replica
    /// moves to the next broker.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<TargetRole>,
}
