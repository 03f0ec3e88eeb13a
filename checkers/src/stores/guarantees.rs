//! The guarantees of a key-value store, and the findings that they permit.
//!
//! The header records them under `store.guarantees`. Durability and convergence default to
//! guaranteed, and the consistency level defaults to none.

use serde::{Deserialize, Serialize};

use super::findings::Subject;
use super::indexed::ReadLevel;
use crate::fault_description::DataLoss;
use crate::history::{History, HistoryError};

/// A guaranteed consistency level, ordered from weakest to strongest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GuaranteedLevel {
    /// No guarantee.
    #[default]
    None,
    /// Reads eventually reflect writes.
    Eventual,
    /// The four session guarantees (Terry et al., 1994).
    Sessions,
    /// Sequential consistency (Lamport, 1979).
    Sequential,
    /// Linearizability (Herlihy and Wing, 1990).
    Linearizable,
}

impl GuaranteedLevel {
    /// Returns the name used in headers.
    pub fn name(self) -> &'static str {
        match self {
            GuaranteedLevel::None => "none",
            GuaranteedLevel::Eventual => "eventual",
            GuaranteedLevel::Sessions => "sessions",
            GuaranteedLevel::Sequential => "sequential",
            GuaranteedLevel::Linearizable => "linearizable",
        }
    }
}

/// The guarantees of a key-value store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreGuarantees {
    /// The consistency of the strongest reads in the run. Linearizability never applies to local
    /// reads.
    #[serde(default)]
    pub level: GuaranteedLevel,
    /// Whether a `newest` read reflects every write acknowledged before it began, as with quorums
    /// where W + R > N. This does not imply a total order.
    #[serde(default)]
    pub fresh_reads: bool,
    /// Whether an acknowledged write is durable until it is overwritten.
    #[serde(default = "default_true")]
    pub keeps_acknowledged: bool,
    /// Whether replicas agree some time after the last fault.
    #[serde(default = "default_true")]
    pub converges: bool,
}

fn default_true() -> bool {
    true
}

impl Default for StoreGuarantees {
    fn default() -> Self {
        Self {
            level: GuaranteedLevel::None,
            fresh_reads: false,
            keeps_acknowledged: true,
            converges: true,
        }
    }
}

/// The header's `store`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub(super) struct Store {
    #[serde(default)]
    pub mode: String,
    #[serde(default, alias = "promises")]
    pub guarantees: StoreGuarantees,
    /// The kinds of data loss that can destroy a copy.
    #[serde(default)]
    pub vulnerable_to: Vec<DataLoss>,
    /// The fewest replicas that a read or write relies on. The default is a majority of the nodes.
    pub copies: Option<usize>,
    /// The response deadline, in milliseconds.
    pub deadline_ms: Option<u64>,
    /// How long the system takes to detect a failed node, in milliseconds.
    pub failure_detection_ms: Option<u64>,
}

/// Returns whether the header describes a key-value store.
pub fn is_store(history: &History) -> bool {
    let header = history.header();
    header.is_some_and(|header| header.extra.contains_key("store"))
}

impl Store {
    pub fn from_history(history: &History) -> Result<Self, HistoryError> {
        let header = history.header();
        let Some(store) = header.and_then(|header| header.extra.get("store")) else {
            return Ok(Self::default());
        };
        Self::deserialize(store).map_err(|error| {
            let reason = format!(
                "invalid store in the header: {error}; expected a value like {{\"mode\":\"raft\",\"guarantees\":{{\"level\":\"linearizable\",\"keeps_acknowledged\":true,\"converges\":true}}}}"
            );
            HistoryError::new(1, reason)
        })
    }
}

impl StoreGuarantees {
    /// Returns the reason a finding is permitted, if it is. `covered_reads` is the read level that
    /// the consistency guarantee applies to.
    pub(super) fn permits(
        &self,
        anomaly: &str,
        subject: Subject,
        covered_reads: Option<ReadLevel>,
    ) -> Option<String> {
        let required_level = match anomaly {
            "lost-write" | "lost-update" => {
                let permitted_because =
                    "the store does not guarantee that acknowledged writes are durable";
                return (!self.keeps_acknowledged).then(|| permitted_because.to_owned());
            }
            "diverged" => {
                let permitted_because = "the store does not guarantee that its replicas converge";
                return (!self.converges).then(|| permitted_because.to_owned());
            }
            "stale-read" if self.fresh_reads && subject == Subject::Reads(ReadLevel::Newest) => {
                return None;
            }
            "not-linearizable" | "stale-read" => GuaranteedLevel::Linearizable,
            "not-sequential" | "siblings" => GuaranteedLevel::Sequential,
            "read-your-writes" | "monotonic-reads" | "monotonic-writes" | "writes-follow-reads" => {
                GuaranteedLevel::Sessions
            }
            _ => return None,
        };
        if self.level < required_level {
            let permitted_because = match self.level {
                GuaranteedLevel::None => "the store does not guarantee any read consistency",
                GuaranteedLevel::Eventual => "the store guarantees only eventual consistency",
                GuaranteedLevel::Sessions => "the store provides only the session guarantees",
                _ => "the store guarantees only sequential consistency",
            };
            return Some(permitted_because.to_owned());
        }
        let is_covered = match subject {
            Subject::Store => true,
            Subject::Reads(level) => Some(level) == covered_reads,
        };
        let permitted_because =
            "the guarantee covers reads of the newest value, not local reads from a single node";
        (!is_covered).then(|| permitted_because.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn permitted(level: GuaranteedLevel, anomaly: &str, subject: ReadLevel) -> bool {
        let guarantees = StoreGuarantees {
            level,
            ..StoreGuarantees::default()
        };
        let covered_reads = Some(ReadLevel::Newest);
        guarantees
            .permits(anomaly, Subject::Reads(subject), covered_reads)
            .is_some()
    }

    #[test]
    fn reads_guarantees_under_their_old_name() {
        let store = serde_json::json!({"promises": {"level": "linearizable"}});
        let store = Store::deserialize(store).expect("a store");
        assert_eq!(store.guarantees.level, GuaranteedLevel::Linearizable);
    }

    #[test]
    fn fresh_reads_forbid_stale_reads_but_do_not_require_linearizability() {
        let guarantees = StoreGuarantees {
            level: GuaranteedLevel::Eventual,
            fresh_reads: true,
            ..StoreGuarantees::default()
        };
        let permits = |anomaly, subject| {
            guarantees
                .permits(anomaly, Subject::Reads(subject), Some(subject))
                .is_some()
        };
        assert!(!permits("stale-read", ReadLevel::Newest));
        assert!(permits("stale-read", ReadLevel::Local));
        assert!(permits("not-linearizable", ReadLevel::Newest));
    }

    #[test]
    fn a_level_forbids_its_anomalies_only_for_covered_reads() {
        use GuaranteedLevel::{Linearizable, Sequential, Sessions};
        assert!(!permitted(Linearizable, "stale-read", ReadLevel::Newest));
        assert!(permitted(Linearizable, "stale-read", ReadLevel::Local));
        assert!(permitted(Sequential, "stale-read", ReadLevel::Newest));
        assert!(!permitted(Sequential, "monotonic-reads", ReadLevel::Newest));
        assert!(permitted(Sessions, "not-sequential", ReadLevel::Newest));
        for level in [GuaranteedLevel::None, Linearizable] {
            assert!(!permitted(level, "phantom-read", ReadLevel::Local));
        }
    }
}
