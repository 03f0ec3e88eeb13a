//! Checks the members of a consumer group against the input log and the committed offsets.
//!
//! Kafka fences commits but not fetches. A member that was evicted without noticing, a *zombie*,
//! keeps receiving records, and that alone is never a violation.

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

/// The name and definition of each anomaly.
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
