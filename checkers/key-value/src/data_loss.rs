//! Decides whether an observed failure permits the findings of a store.
//!
//! A store that has lost acknowledged writes can also serve values that it had overwritten. Its
//! guarantees still apply to every finding that no such failure explains.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, LossCause, Quorum};
use plimsoll_checkers_core::finding::{Anomaly, Decision, Finding, Permitted};
use plimsoll_checkers_core::guarantees::{GuaranteedLevel, Store, StoreGuarantees};
use plimsoll_checkers_core::history::Model;

use super::DEADLINE_MS;
use super::findings::{FindingCollector, Subject};
use super::guarantees::permits;
use super::indexed::HistoryIndex;

/// What a store still guarantees after it has lost data.
const AFTER_DATA_LOSS: StoreGuarantees = StoreGuarantees {
    level: GuaranteedLevel::Eventual,
    fresh_reads: false,
    keeps_acknowledged: false,
    converges: true,
};

/// The time that an operation can take.
const MARGIN_NS: u64 = DEADLINE_MS * 1_000_000;

/// The observed causes of a run's findings.
#[derive(Default)]
pub(super) struct Failures {
    /// For each anomaly and subject, the least permissive of the storage causes of its findings.
    storage: BTreeMap<(Anomaly, Subject), LossCause>,
    /// Whether a write was lost although no primary failed. Only a leaderless store may do that.
    has_loss_without_failover: bool,
}

impl Failures {
    pub fn new(indexed: &HistoryIndex<'_>, store: &Store, findings: &FindingCollector) -> Self {
        let mut failures = Self::default();
        if findings.stored.is_empty() {
            return failures;
        }
        let timeline = indexed.timeline;
        let quorum = Quorum {
            copies: store.copies.unwrap_or(indexed.nodes.len() / 2 + 1),
            replicas: &[],
            partition: None,
            vulnerable_to: &store.vulnerable_to,
        };
        let has_primary = timeline.leaders.were_observed() && !store.mode.starts_with("quorum");
        for (index, (subject, finding)) in findings.stored.iter().enumerate() {
            let (from_ns, mut to_ns) = interval(indexed, finding);
            // A primary applies writes in order. If it acknowledged a later write that survived,
            // this write was already lost by then.
            if has_primary && let Some(overtaken_ns) = findings.overtaken_ns.get(&index) {
                to_ns = *overtaken_ns;
            }
            failures.has_loss_without_failover |=
                has_primary && is_loss(finding.anomaly) && !timeline.has_failover(from_ns, to_ns);
            let cause = match permits(&AFTER_DATA_LOSS, finding.anomaly, *subject, None) {
                Some(_) => Some(timeline.explain_quorum_loss(quorum, from_ns, to_ns)),
                None if finding.anomaly == Anomaly::Diverged && store.mode == "raft" => {
                    timeline.possible_inconsistency(quorum, to_ns)
                }
                None => None,
            };
            if let Some(cause) = cause {
                let worst = failures
                    .storage
                    .entry((finding.anomaly, *subject))
                    .or_insert_with(|| cause.clone());
                if cause.permitted > worst.permitted {
                    *worst = cause;
                }
            }
        }
        failures
    }

    /// Decides the findings of one kind. `by_guarantees` is why the guarantees permit them, if they do.
    pub fn decide(
        &self,
        anomaly: Anomaly,
        subject: Subject,
        by_guarantees: Option<String>,
    ) -> Decision {
        let lacks_failover = is_loss(anomaly) && self.has_loss_without_failover;
        if !lacks_failover && let Some(reason) = by_guarantees {
            return Decision::new(Permitted::Yes, reason);
        }
        match self.storage.get(&(anomaly, subject)) {
            Some(cause) => cause.decision(),
            None => Decision::new(Permitted::No, ""),
        }
    }

    /// Returns a storage fault that permits findings. A fault that can destroy synced data is
    /// preferred to a power loss.
    pub fn data_loss(&self) -> Option<LossCause> {
        let permitted = self
            .storage
            .values()
            .filter(|cause| cause.permitted == Permitted::Yes);
        permitted
            .min_by_key(|cause| cause.kind == CauseKind::PowerLoss)
            .cloned()
    }
}

pub(super) fn is_loss(anomaly: Anomaly) -> bool {
    matches!(anomaly, Anomaly::LostWrite | Anomaly::LostUpdate)
}

/// Returns the interval in which a failure must have happened to explain `finding`.
fn interval(indexed: &HistoryIndex<'_>, finding: &Finding) -> (u64, u64) {
    let (first_ns, last_ns) = finding
        .span_ns(indexed.history)
        .unwrap_or(0..=0)
        .into_inner();
    // A counter does not show which adds it lost, and its value stays too low afterward. Any fault
    // since the start of the run can therefore be the cause.
    let first_ns = if indexed.model == Model::Counter {
        0
    } else {
        first_ns
    };
    match finding.anomaly {
        // A write is known to be lost only at the end of the run.
        Anomaly::LostWrite => (finding.time_ns.saturating_sub(MARGIN_NS), u64::MAX),
        Anomaly::LostUpdate => (first_ns, u64::MAX),
        _ => (first_ns, last_ns.max(finding.time_ns)),
    }
}
