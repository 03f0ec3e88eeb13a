//! Decides which findings the guarantees of a key-value store permit.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::guarantees::{GuaranteedLevel, StoreGuarantees};

use super::findings::Subject;
use super::indexed::ReadLevel;

/// Returns the reason a finding is permitted, if it is. `covered_reads` is the read level that
/// the consistency guarantee applies to.
pub(super) fn permits(
    guarantees: &StoreGuarantees,
    anomaly: Anomaly,
    subject: Subject,
    covered_reads: Option<ReadLevel>,
) -> Option<String> {
    let required_level = match anomaly {
        Anomaly::LostWrite | Anomaly::LostUpdate => {
            let permitted_because =
                "the store does not guarantee that acknowledged writes are durable";
            return (!guarantees.keeps_acknowledged).then(|| permitted_because.to_owned());
        }
        Anomaly::Diverged => {
            let permitted_because = "the store does not guarantee that its replicas converge";
            return (!guarantees.converges).then(|| permitted_because.to_owned());
        }
        Anomaly::StaleRead
            if guarantees.fresh_reads && subject == Subject::Reads(ReadLevel::Newest) =>
        {
            return None;
        }
        Anomaly::NotLinearizable | Anomaly::StaleRead => GuaranteedLevel::Linearizable,
        Anomaly::NotSequential | Anomaly::Siblings => GuaranteedLevel::Sequential,
        Anomaly::ReadYourWrites
        | Anomaly::MonotonicReads
        | Anomaly::MonotonicWrites
        | Anomaly::WritesFollowReads => GuaranteedLevel::Sessions,
        _ => return None,
    };
    if guarantees.level < required_level {
        let permitted_because = match guarantees.level {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn permitted(level: GuaranteedLevel, anomaly: Anomaly, subject: ReadLevel) -> bool {
        let guarantees = StoreGuarantees {
            level,
            ..StoreGuarantees::default()
        };
        let covered_reads = Some(ReadLevel::Newest);
        permits(&guarantees, anomaly, Subject::Reads(subject), covered_reads).is_some()
    }

    #[test]
    fn fresh_reads_forbid_stale_reads_but_do_not_require_linearizability() {
        let guarantees = StoreGuarantees {
            level: GuaranteedLevel::Eventual,
            fresh_reads: true,
            ..StoreGuarantees::default()
        };
        let is_permitted = |anomaly, subject| {
            permits(&guarantees, anomaly, Subject::Reads(subject), Some(subject)).is_some()
        };
        assert!(!is_permitted(Anomaly::StaleRead, ReadLevel::Newest));
        assert!(is_permitted(Anomaly::StaleRead, ReadLevel::Local));
        assert!(is_permitted(Anomaly::NotLinearizable, ReadLevel::Newest));
    }

    #[test]
    fn a_level_forbids_its_anomalies_only_for_covered_reads() {
        use GuaranteedLevel::{Linearizable, Sequential, Sessions};
        assert!(!permitted(
            Linearizable,
            Anomaly::StaleRead,
            ReadLevel::Newest
        ));
        assert!(permitted(
            Linearizable,
            Anomaly::StaleRead,
            ReadLevel::Local
        ));
        assert!(permitted(Sequential, Anomaly::StaleRead, ReadLevel::Newest));
        assert!(!permitted(
            Sequential,
            Anomaly::MonotonicReads,
            ReadLevel::Newest
        ));
        assert!(permitted(
            Sessions,
            Anomaly::NotSequential,
            ReadLevel::Newest
        ));
        for level in [GuaranteedLevel::None, Linearizable] {
            assert!(!permitted(level, Anomaly::PhantomRead, ReadLevel::Local));
        }
    }
}
