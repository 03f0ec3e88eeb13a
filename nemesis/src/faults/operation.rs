//! Maintenance operations. They are scheduled and recorded like faults, so that reports show their
//! cost in the same way.

use serde::{Deserialize, Serialize};

use super::table::OperationKind;
use super::target_selector::{TargetRole, TargetSelector};

impl OperationKind {
    /// Returns whether the operation acts on one node that the user selects.
    pub fn has_target(self) -> bool {
        matches!(
            self,
            Self::Upgrade
                | Self::Decommission
                | Self::ReplaceDisk
                | Self::MoveReplicas
                | Self::RemoveController
                | Self::ReplaceController
        )
    }

    /// Returns whether the operation requires a dynamic quorum (KIP-853).
    pub fn changes_voters(self) -> bool {
        matches!(
            self,
            Self::AddController | Self::RemoveController | Self::ReplaceController
        )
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
