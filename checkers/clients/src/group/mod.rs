//! Checks the members of a consumer group against the input log and the committed offsets.
//!
//! A group must deliver every record to some member, and a new owner of a partition must resume at the committed
//! offset. Much that looks wrong is normal, though. Records that were not committed are delivered again after a
//! rebalance. And Kafka fences commits but not fetches, so a member that was evicted without noticing, a
//! *zombie*, keeps receiving records. That alone is never a violation.
//!
//! # An example
//! The members commit after they have processed the records of a poll.
//!
//! ```text
//! app-1  assigned input-0
//! app-1  poll: offsets 0 to 4,  process,  commit 5: ok
//! app-1  poll: offsets 5 to 9,  and is killed
//! app-2  assigned input-0
//! app-2  poll: offsets 5 to 9,  process,  commit 10: ok
//! ```
//!
//! Offsets 5 to 9 were delivered twice. That is a `redelivery`, and it is permitted because they had not been
//! committed. Two small changes would each make the history invalid:
//!
//! - If app-2 had started at offset 3, it would have ignored an acknowledged commit. That `redelivery` is a
//!   violation, unless an earlier commit can have reached the coordinator late and lowered the offset, or the
//!   brokers were permitted to lose the commit.
//! - If app-2 had started at offset 7 and committed 10, no member would have processed offsets 5 and 6. That is a
//!   `skipped-record`.
//!
//! # How it is checked
//! `replay.rs` goes through the members' operations once, and sorts them into one [`Partition`] for each
//! partition. That has its assignments, the batches that polls returned, the members' commits, and the
//! *readings*: the committed offsets that the harness fetched from the coordinator. Each anomaly has a file that
//! examines one `Partition`.
//!
//! `effects.rs` says when a fault or a slow operation can have made a request fail, arrive late or be reordered.
//! The checks ask it before they blame a member. With `churn=calls`, the members also seek, pause and subscribe
//! at random, and `calls` checks them against a model instead.
//!
//! Read `partition.rs` first, and then `redelivery.rs`.

mod blocked_partition;
mod calls;
mod commit_regression;
mod committed;
mod effects;
mod expiry;
mod lost_commit;
mod measures;
mod partition;
mod position_reset;
mod premature_commit;
mod redelivery;
mod replay;
mod skipped_record;
mod stuck_partition;
#[cfg(test)]
mod tests;
mod two_owners;
mod unowned_partition;
mod vanished_read;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::member::GroupSettings;
use plimsoll_checkers_core::history::{HistoryError, Op};

use self::effects::RequestEffects;
use self::partition::Partition;
use self::replay::Group;
use super::{Facts, PipelineVerdict};
use crate::time::{MILLISECOND_NS, SECOND_NS};

/// A pause between acknowledgments counts only up to this length. The partition may have had no leader,
/// or may not have existed.
const ACK_PAUSE_MAX_NS: u64 = 2 * SECOND_NS;

/// The anomalies that this module checks, each with a more precise definition than the table has.
///
/// They are not one family: `lost-commit` and `vanished-read` belong to others, and `stability.rs` checks the
/// remaining anomalies of groups.
const ANOMALIES: [(Anomaly, &str); 10] = [
    (Anomaly::SkippedRecord, skipped_record::DEFINITION),
    (Anomaly::PrematureCommit, premature_commit::DEFINITION),
    (Anomaly::Redelivery, redelivery::DEFINITION),
    (Anomaly::PositionReset, position_reset::DEFINITION),
    (Anomaly::LostCommit, lost_commit::DEFINITION),
    (Anomaly::CommitRegression, commit_regression::DEFINITION),
    (Anomaly::TwoOwners, two_owners::DEFINITION),
    (Anomaly::UnownedPartition, unowned_partition::DEFINITION),
    (Anomaly::StuckPartition, stuck_partition::DEFINITION),
    (Anomaly::VanishedRead, vanished_read::DEFINITION),
];

/// What the checks of all partitions share.
struct Context<'a> {
    facts: &'a Facts<'a>,
    settings: GroupSettings,
    effects: RequestEffects,
}

impl Context<'_> {
    /// Returns how long the group was undisturbed between `since_ns` and `poll`, if that is long
    /// enough to recover.
    fn overdue_seconds(&self, group: &Group<'_>, since_ns: u64, poll: &Op) -> Option<u64> {
        let mut since_ns = since_ns.max(group.last_change_ns);
        for fault in self.facts.faults() {
            // A fault that was never healed leaves no undisturbed time.
            since_ns = since_ns.max(fault.to_ns?);
        }
        let waited_ns = poll.time.checked_sub(since_ns)?;
        let is_overdue = waited_ns / MILLISECOND_NS >= self.settings.assignment_limit_ms;
        // The final read shows that the cluster itself recovered.
        (is_overdue && self.facts.input_log.complete).then_some(waited_ns / SECOND_NS)
    }
}

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let settings = facts.require(facts.header.group)?;
    if let Some(calls) = settings.calls {
        return calls::check(facts, settings, calls, verdict);
    }
    let group = replay::replay(facts)?;
    let cx = Context {
        facts,
        settings,
        effects: RequestEffects::new(facts, &group.slow_ops),
    };
    for (name, definition) in ANOMALIES {
        verdict.checked(name, definition);
    }
    for partition in group.partitions.values() {
        let findings = check_offsets(&cx, &group, partition)
            .into_iter()
            .chain(two_owners::check(&cx, partition))
            .chain(unowned_partition::check(&cx, &group, partition));
        for finding in findings {
            verdict.add(finding.with_key(partition.key));
        }
    }
    for finding in two_owners::check_descriptions(facts) {
        verdict.add(finding);
    }
    measures::report(&cx, &group, verdict);
    Ok(())
}

/// Runs the checks that assume that an offset identifies one record.
fn check_offsets(cx: &Context<'_>, group: &Group<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    if let Some(truncation) = vanished_read::check(cx, partition) {
        return vec![truncation];
    }
    let rollbacks = committed::observed_rollbacks(cx, partition);
    let mut findings = skipped_record::check(cx, partition);
    let mut about_commits = redelivery::check(cx, partition);
    about_commits.extend(lost_commit::check(cx, partition, &rollbacks));
    about_commits.extend(commit_regression::check(cx, partition, &rollbacks));
    expiry::permit(cx, partition, &mut about_commits);
    findings.extend(about_commits);
    findings.extend(position_reset::check(cx, partition));
    findings.extend(premature_commit::check(cx, partition));
    findings.extend(stuck_partition::check(cx, group, partition));
    findings.extend(blocked_partition::check(cx, group, partition));
    findings
}

/// Returns for how long a partition was accepting records, from the times of its acknowledgments.
fn accepting_ns(acks_ns: impl Iterator<Item = u64> + Clone) -> u64 {
    let pauses = acks_ns
        .clone()
        .zip(acks_ns.skip(1))
        .map(|(earlier_ns, later_ns)| later_ns.saturating_sub(earlier_ns));
    pauses.map(|ns| ns.min(ACK_PAUSE_MAX_NS)).sum()
}
