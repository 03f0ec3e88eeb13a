//! Explains each loss by an observed event, and decides whether that event permits it.
//!
//! The [guarantees](crate::guarantees) say which anomalies the settings can permit. A finding that
//! depends on a failure is permitted only if the history also shows that failure, at the right time
//! and on the right replicas. `docs/reference/guarantees.md` has the rule as a table, with sources.

mod election;
mod faults;
mod findings;
mod record;
mod restarts;
mod timeline;
mod trace;

use serde::{Deserialize, Serialize};

pub use election::FORCE_ELECTION;
pub(crate) use faults::Quorum;
pub use findings::LossEvidence;
pub(crate) use findings::Ruling;
pub(crate) use timeline::Timeline;
pub(crate) use trace::Fate;
pub use trace::Trace;

/// The way in which records were lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CauseKind {
    /// Another replica became leader, and did not have the records.
    LeaderChange,
    /// A replica outside the ISR became leader.
    UncleanElection,
    /// A power loss discarded the records before they were synced.
    PowerLoss,
    /// A disk with the records was erased or damaged.
    DiskLoss,
    /// The log start offset moved past the records, and retention does not explain that.
    Deleted,
    /// The topic was deleted, and no injected fault can have caused that.
    TopicDeleted,
    /// The cluster no longer had the topic.
    TopicVanished,
    /// The observations show no cause.
    Unknown,
}

impl CauseKind {
    /// Returns a short noun phrase for reports.
    pub fn label(self) -> &'static str {
        match self {
            Self::LeaderChange => "leader change",
            Self::UncleanElection => "unclean election",
            Self::PowerLoss => "power loss",
            Self::DiskLoss => "disk loss",
            Self::Deleted => "deletion",
            Self::TopicDeleted => "topic deletion",
            Self::TopicVanished => "vanished topic",
            Self::Unknown => "unknown",
        }
    }

    /// Returns whether a storage fault destroyed the records.
    pub fn is_storage(self) -> bool {
        matches!(self, Self::PowerLoss | Self::DiskLoss)
    }

    pub(crate) fn because(self, permission: Permission, evidence: String) -> Cause {
        Cause {
            kind: self,
            permission,
            evidence,
            faults: Vec::new(),
        }
    }
}

/// Whether a finding is permitted. The variants are ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Permission {
    /// An observed event permits it.
    Permitted,
    /// An event that permits it may have gone unobserved, so the verdict is unknown.
    Undecided,
    /// It is a violation.
    Forbidden,
}

impl Permission {
    pub(crate) fn granted_if(condition: bool) -> Self {
        if condition {
            Self::Permitted
        } else {
            Self::Forbidden
        }
    }
}

/// The observed event behind a loss.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    /// The kind of event.
    pub kind: CauseKind,
    /// Whether it permits the loss.
    pub permission: Permission,
    /// What was observed, in complete sentences.
    pub evidence: String,
    /// The ids of the faults that took part in the event. Empty if the cause is unknown.
    pub faults: Vec<u64>,
}

impl Cause {
    /// Returns whether the event may be an administrator's doing, which no setting prevents.
    pub(crate) fn may_be_administrative(&self) -> bool {
        match self.kind {
            CauseKind::Deleted | CauseKind::TopicDeleted => true,
            CauseKind::DiskLoss => self.faults.is_empty(),
            _ => false,
        }
    }
}

/// Joins items as in "a, b and c".
pub fn and_list(items: &[impl AsRef<str>]) -> String {
    let items = Vec::from_iter(items.iter().map(AsRef::as_ref));
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}
