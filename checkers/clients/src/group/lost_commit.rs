//! Lost commit: the coordinator reports an offset below an acknowledged commit, and no other commit
//! can have replaced it.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::member::CommitMode;

use super::Context;
use super::committed::{Rollback, RollbackReason};
use super::partition::Partition;

pub(super) const DEFINITION: &str = "the coordinator does not have an acknowledged offset commit";

pub(super) fn check(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    rollbacks: &[Rollback<'_>],
) -> Vec<Finding> {
    // Automatic commits have no visible acknowledgment. Their rollbacks are commit regressions.
    if cx.settings.commit == CommitMode::Auto {
        return Vec::new();
    }
    let lost = rollbacks
        .iter()
        .filter(|rollback| rollback.reason == RollbackReason::Unexplained);
    lost.map(|rollback| {
        Finding::from_events(
            Anomaly::LostCommit,
            rollback.sentence(partition.key),
            [rollback.confirmation, rollback.read],
        )
        .caused_by(
            Component::Unknown,
            "Either the coordinator lost the commit, or the library misreported or overwrote it.",
        )
    })
    .map(|finding| cx.facts.permit_if_broker_loss(finding))
    .collect()
}
