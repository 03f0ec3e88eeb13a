//! Lost commit: the coordinator reports an offset below an acknowledged commit, and no other commit
//! can have replaced it.

use super::Context;
use super::committed::{Cause, Rollback};
use super::partition::Partition;
use crate::history::member::CommitMode;
use crate::{Anomaly, Component};

pub(super) const NAME: &str = "lost-commit";
pub(super) const DEFINITION: &str = "the coordinator does not have an acknowledged offset commit";

pub(super) fn check(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    rollbacks: &[Rollback<'_>],
) -> Vec<Anomaly> {
    // Automatic commits have no visible acknowledgment. Their rollbacks are commit regressions.
    if cx.settings.commit == CommitMode::Auto {
        return Vec::new();
    }
    let lost = rollbacks.iter().filter(|it| it.cause == Cause::Unexplained);
    lost.map(|rollback| {
        Anomaly::from_events(
            NAME,
            rollback.sentence(partition.key),
            [rollback.confirmation, rollback.read],
        )
        .attributed_to(
            Component::Unknown,
            "Either the coordinator lost the commit, or the library misreported or overwrote it.",
        )
    })
    .map(|finding| cx.facts.permit_if_broker_loss(finding))
    .collect()
}
