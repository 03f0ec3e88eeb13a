//! The rules that derive permitted anomalies from settings and fault classes.

use serde::{Deserialize, Serialize};

use super::{Acks, FaultClasses, Settings};
use crate::finding::Anomaly;

/// The circumstances of a finding, which can limit when it is permitted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// No special circumstances. In a [`PermittedAnomaly`], it covers every scope.
    #[default]
    Any,
    /// The finding depends on records that may have been lost: an acknowledgment that no read
    /// confirmed, or a partition without a complete final read.
    #[serde(rename = "claims")]
    Unconfirmed,
    /// The finding is a consequence of a loss that is reported separately.
    Lost,
    /// The record may have been sent more than once.
    Retried,
    /// The producer never reported the record as acknowledged.
    Unacknowledged,
    /// The truncation of committed records could explain the finding.
    Truncation,
    /// The producer had written nothing for so long that the partition may have forgotten it.
    Expired,
    /// A fault had damaged a file of the node.
    Damaged,
    /// The consumer subscribes to topics, so a rebalance could explain the finding.
    Subscribed,
    /// The finding is normal Kafka behavior and is always permitted.
    Expected,
}

impl Scope {
    /// Returns whether a permitted anomaly with this scope covers a finding with scope `other`.
    pub fn covers(self, other: Scope) -> bool {
        self == other || self == Scope::Any
    }
}

/// An anomaly that the settings permit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PermittedAnomaly {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// The findings that are permitted.
    #[serde(default)]
    pub scope: Scope,
    /// Why they are permitted.
    pub reason: String,
}

/// Returns whether the anomaly is a form of data loss.
pub(super) fn is_loss(anomaly: Anomaly) -> bool {
    matches!(anomaly, Anomaly::LostWrite | Anomaly::VanishedRead)
}

pub(super) fn resolve(settings: &Settings, classes: FaultClasses) -> Vec<PermittedAnomaly> {
    let mut permitted = Vec::new();
    acked_loss(settings, classes, &mut permitted);
    consumed_loss(settings, classes, &mut permitted);
    duplicates(settings, classes, &mut permitted);
    permitted.extend(for_subscribers());
    permitted
}

fn acked_loss(settings: &Settings, classes: FaultClasses, permitted: &mut Vec<PermittedAnomaly>) {
    let acks = settings.effective_acks();
    // Nothing is acknowledged, so nothing acknowledged can be lost.
    if acks == Acks::None {
        return;
    }
    let reason = if settings.allows_unclean_election() || classes.forced_election {
        UNCLEAN_ELECTION
    } else if acks == Acks::Leader {
        "with acks=1 the leader acknowledges before replication, so a leader change can lose records that no follower has"
    } else if classes.disk {
        DISK_FAULT
    } else {
        return;
    };
    add(permitted, Anomaly::LostWrite, Scope::Any, reason);
    add(
        permitted,
        Anomaly::InconsistentOffsets,
        Scope::Unconfirmed,
        "a new leader can reuse the offset of a lost record",
    );
}

fn consumed_loss(
    settings: &Settings,
    classes: FaultClasses,
    permitted: &mut Vec<PermittedAnomaly>,
) {
    let reason = if settings.allows_unclean_election() || classes.forced_election {
        UNCLEAN_ELECTION
    } else if classes.disk {
        DISK_FAULT
    } else {
        return;
    };
    add(permitted, Anomaly::VanishedRead, Scope::Any, reason);
    add(
        permitted,
        Anomaly::InconsistentOffsets,
        Scope::Any,
        "a new leader can reuse the offsets of records that were read and then lost",
    );
}

fn duplicates(settings: &Settings, classes: FaultClasses, permitted: &mut Vec<PermittedAnomaly>) {
    if settings.retries == 0 {
        return;
    }
    let reason = if !settings.idempotent {
        "without idempotence, a retry appends the record again if the first attempt succeeded"
    } else if classes.can_truncate(settings) {
        "a producer's sequence numbers are lost with its records, so a retry may be appended again"
    } else {
        return;
    };
    add(permitted, Anomaly::Duplicate, Scope::Retried, reason);
}

/// Returns the anomalies that are always permitted for subscribed consumers.
pub(super) fn for_subscribers() -> Vec<PermittedAnomaly> {
    let mut permitted = Vec::new();
    for anomaly in [Anomaly::PollSkip, Anomaly::NonmonotonicPoll] {
        add(
            &mut permitted,
            anomaly,
            Scope::Subscribed,
            "a rebalance may move a consumer to another position",
        );
    }
    permitted
}

const UNCLEAN_ELECTION: &str = "a replica that lacks committed records can become leader";
const DISK_FAULT: &str = "a storage fault can destroy every copy that the guarantee relies on";

/// The reason for permitting [`Scope::Lost`].
pub(super) const AFTER_A_LOSS: &str =
    "it follows from the loss of an acknowledged record, which is reported separately";

/// The reason for permitting [`Scope::Expired`].
pub(super) const EXPIRED: &str = "the producer had written nothing for producer.id.expiration.ms, or retention had deleted its records, so the broker may have forgotten its sequence numbers";

/// The reason for permitting [`Scope::Damaged`].
pub(super) const DAMAGED: &str = "a node may refuse to start with a damaged file";

/// The reason for permitting [`Scope::Expected`].
pub(super) const EXPECTED: &str = "producers share a log, transactions do not isolate writes from each other, and a fetch response can end at any record";

fn add(permitted: &mut Vec<PermittedAnomaly>, anomaly: Anomaly, scope: Scope, reason: &str) {
    permitted.push(PermittedAnomaly {
        anomaly,
        scope,
        reason: reason.to_owned(),
    });
}
