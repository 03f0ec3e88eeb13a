//! The event in the cluster that lost some records.

use serde::{Deserialize, Serialize};

use crate::cause::CauseKind;
use crate::finding::{Decision, Permitted};

/// The observed event behind a loss. All records that one election lost share it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LossCause {
    /// The kind of event.
    pub kind: CauseKind,
    /// Whether it permits the loss.
    pub permitted: Permitted,
    /// What was observed, in complete sentences.
    pub evidence: String,
    /// The ids of the faults that took part in the event. Empty if the cause is unknown.
    pub faults: Vec<u64>,
    /// Whether the leader had been the only in-sync replica, although another broker kept its data.
    /// It chooses the recommendation, and never decides whether the loss is permitted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_one_replica: bool,
}

impl LossCause {
    /// Returns the event in which an in-sync replica came back without committed records, although no
    /// injected fault had touched its disk. This is the rule for every topic of a watch.
    ///
    /// The disk may have been replaced, the machine may have lost power, or the broker may have discarded
    /// the records. Only an observed fault permits a loss, and the operator has to stop before the next
    /// broker does the same.
    pub fn disk_loss_without_fault(evidence: String, is_only_replica: bool) -> Self {
        Self {
            had_one_replica: is_only_replica,
            ..CauseKind::DiskLoss.because(Permitted::No, evidence)
        }
    }

    /// Returns whether a disk lost the records, and no injected fault had touched it.
    pub fn is_disk_loss_without_fault(&self) -> bool {
        self.kind == CauseKind::DiskLoss && self.faults.is_empty()
    }

    /// Returns whether the event may be an administrator's doing, which no setting prevents.
    pub fn may_be_administrative(&self) -> bool {
        matches!(
            self.kind,
            CauseKind::LogStartMoved | CauseKind::TopicDeleted
        ) || self.is_disk_loss_without_fault()
    }

    /// Returns the decision on a finding that only this event can permit.
    pub fn decision(&self) -> Decision {
        Decision::new(self.permitted, &self.evidence)
    }
}

impl CauseKind {
    /// Returns an event of this kind in which no fault took part.
    pub fn because(self, permitted: Permitted, evidence: String) -> LossCause {
        LossCause {
            kind: self,
            permitted,
            evidence,
            faults: Vec::new(),
            had_one_replica: false,
        }
    }
}
