//! Decides which findings the guarantees of a key-value store permit.

use super::findings::Subject;
use super::indexed::ReadLevel;
use crate::guarantees::{GuaranteedLevel, StoreGuarantees};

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
        let store = serde_json::from_value::<crate::guarantees::Store>(store).expect("a store");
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
