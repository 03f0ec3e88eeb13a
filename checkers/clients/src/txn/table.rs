//! The anomalies of a compacted topic: a replica's latest value of a key is not the one that was
//! written last.
//!
//! Compaction may remove any record but the last committed one of each key, so every replica must
//! give the same table. Source: Kafka's design documentation, "Log Compaction".

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Family, Finding};
use plimsoll_checkers_core::history::pipeline::{TableRead, TableWrite};
use plimsoll_checkers_core::history::{DataLoss, HistoryError, Outcome};
use plimsoll_checkers_core::verdict::Unit;

use crate::{Facts, Observed, PipelineVerdict};

const EVIDENCE: &str = "plimsoll's own client read this from the replica twice. The topic has delete.retention.ms=1000; by default, a replica must be away for a day to miss a tombstone or a marker.";

type Write<'h> = Observed<'h, TableWrite>;
type Read<'h> = Observed<'h, TableRead>;

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let writes = Observed::<TableWrite>::all(facts.history)?.into_iter();
    let writes = BTreeMap::from_iter(writes.map(|write| (write.id, write)));
    let reads = Observed::<TableRead>::all(facts.history)?;
    if writes.is_empty() && reads.is_empty() {
        return Ok(());
    }
    if let Some(reason) = obstacle(facts, &reads) {
        verdict.add_not_tested(Reason::CompactedTopicUnchecked { reason });
        return Ok(());
    }
    verdict.checked_family(Family::CompactedTopics);
    let removed = reads.iter().map(|read| read.removed_tombstones).max();
    verdict.metric("tombstones removed", removed, Unit::Count);
    if removed == Some(0) {
        verdict.add_not_tested(Reason::NoTombstoneRemoved);
    }
    let (blocked, stable): (Vec<_>, Vec<_>) = reads.iter().partition(|read| read.lso < read.hw);
    for read in blocked {
        verdict.add(blocked_replica(read));
    }
    for finding in compare(&writes, &stable) {
        verdict.add(finding);
    }
    Ok(())
}

fn blocked_replica(read: &Read<'_>) -> Finding {
    let message = format!(
        "On {}, read_committed consumers of the compacted topic stop at offset {} of {}.",
        read.node, read.lso, read.hw
    );
    Finding::from_events(Anomaly::BlockedReplica, message, [read.op])
        .caused_by(Component::Broker, EVIDENCE)
        .through(CauseKind::SomeReplicas)
}

/// Says why the replicas cannot be compared, if that is so.
fn obstacle(facts: &Facts<'_>, reads: &[Read<'_>]) -> Option<String> {
    // Only the input topic is monitored, so a loss here could not be traced to its cause.
    if let Some(fault) = facts
        .faults()
        .find(|fault| fault.description.data_loss != DataLoss::None)
    {
        return Some(format!(
            "a {} fault may have destroyed records",
            fault.fault
        ));
    }
    for read in reads {
        if let Some(error) = &read.error {
            return Some(format!("{}: {error}", read.node));
        }
    }
    if reads.is_empty() {
        Some("no replica was read".to_owned())
    } else if reads.iter().all(|read| read.lso < read.hw) {
        Some("a transaction is open".to_owned())
    } else {
        None
    }
}

/// Returns at most one finding per key.
fn compare(writes: &BTreeMap<u32, Write<'_>>, reads: &[&Read<'_>]) -> Vec<Finding> {
    let tables = reads
        .iter()
        .map(|read| read.values.iter().copied().collect());
    let tables: Vec<BTreeMap<u32, u32>> = tables.collect();
    let mut by_key: BTreeMap<u32, Vec<&Write<'_>>> = BTreeMap::new();
    for write in writes.values() {
        by_key.entry(write.key).or_default().push(write);
    }
    let mut findings = Vec::new();
    for (key, writes) in by_key {
        let values: Vec<_> = tables
            .iter()
            .map(|table| table.get(&key).copied())
            .collect();
        findings.extend(check_key(key, &writes, reads, &values));
    }
    findings
}

/// `values` has the value of `key` in each of the `reads`.
fn check_key(
    key: u32,
    writes: &[&Write<'_>],
    reads: &[&Read<'_>],
    values: &[Option<u32>],
) -> Option<Finding> {
    let has_diverged = values.iter().any(|value| *value != values[0]);
    let (anomaly, objection) = match values.iter().find_map(|value| wrong_value(writes, *value)) {
        Some(wrong) => (wrong.anomaly, format!(", but {}", wrong.reason)),
        None if has_diverged => (Anomaly::DivergentTable, String::new()),
        None => return None,
    };
    let found = reads.iter().zip(values).map(|(read, value)| match value {
        Some(value) => format!("{value} on {}", read.node),
        None => format!("absent on {}", read.node),
    });
    let found = Vec::from_iter(found).join(", ");
    let message = format!("Key {key} of the compacted topic is {found}{objection}.");
    let kind = if has_diverged {
        CauseKind::SomeReplicas
    } else {
        CauseKind::AllReplicas
    };
    let finding = Finding::from_events(anomaly, message, writes.iter().map(|write| write.op));
    Some(finding.caused_by(Component::Broker, EVIDENCE).through(kind))
}

/// A value that cannot be the result of its key's writes.
struct WrongValue {
    anomaly: Anomaly,
    reason: String,
}

fn wrong_value(writes: &[&Write<'_>], found: Option<u32>) -> Option<WrongValue> {
    let value = |write: &Write<'_>| (!write.is_tombstone).then_some(write.id);
    let with_outcome = |outcome| writes.iter().filter(move |write| write.outcome == outcome);
    let last = with_outcome(Outcome::Ok).next_back();
    // An indeterminate write can take effect at any later time.
    let is_pending = with_outcome(Outcome::Info).any(|write| value(write) == found);
    if is_pending || last.and_then(|write| value(write)) == found {
        return None;
    }
    let aborted = with_outcome(Outcome::Fail).find(|write| Some(write.id) == found);
    let (anomaly, reason) = match (aborted, last) {
        (Some(write), _) => (
            Anomaly::AbortedValue,
            format!("write {} was aborted", write.id),
        ),
        (None, Some(write)) if write.is_tombstone => {
            (Anomaly::ResurrectedKey, "it was deleted".to_owned())
        }
        (None, Some(write)) => (
            Anomaly::StaleValue,
            format!("{} was committed last", write.id),
        ),
        (None, None) => (Anomaly::StaleValue, "that was never written".to_owned()),
    };
    Some(WrongValue { anomaly, reason })
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::History;
    use plimsoll_checkers_core::history::Outcome::{Fail, Info, Ok};
    use plimsoll_checkers_core::history::pipeline::Observation;
    use plimsoll_checkers_core::timeline::Timeline;
    use plimsoll_checkers_core::verdict::{ModelVerdict, Validity};
    use serde_json::json;

    use super::*;
    use crate::test_run::TestRun;

    /// Key 1 gets the value 1, and then a second write. The replicas have these values for it.
    fn check_replicas(second: (bool, Outcome), replicas: [TableRead; 2]) -> ModelVerdict {
        let mut run = TestRun::new("txn", json!({"timeout_ms": 6000}));
        for (id, (is_tombstone, outcome)) in [(1, (false, Ok)), (2, (second.0, Info)), (2, second)]
        {
            let key = 1;
            run.push(
                TableWrite {
                    id,
                    key,
                    is_tombstone,
                    outcome,
                }
                .to_op(),
            );
        }
        replicas
            .iter()
            .for_each(|replica| _ = run.push(replica.to_op()));
        let history = History::new(Some(run.header), run.ops).unwrap();
        let mut verdict = PipelineVerdict::new("txn");
        let timeline = Timeline::new(&history);
        check(&Facts::new(&history, &timeline).unwrap(), &mut verdict).unwrap();
        verdict.finish()
    }

    fn verdict(second: (bool, Outcome), replicas: [TableRead; 2]) -> (Validity, Vec<Anomaly>) {
        let verdict = check_replicas(second, replicas);
        (verdict.valid(), verdict.violations)
    }

    fn replica(value: Option<u32>) -> TableRead {
        TableRead {
            values: Vec::from_iter(value.map(|value| (1, value))),
            removed_tombstones: 1,
            ..TableRead::default()
        }
    }

    #[test]
    fn every_replica_must_have_the_last_committed_value() {
        for (second, right, wrong, anomaly) in [
            ((true, Ok), None, Some(1), Anomaly::ResurrectedKey),
            ((false, Fail), Some(1), Some(2), Anomaly::AbortedValue),
            ((false, Ok), Some(2), Some(1), Anomaly::StaleValue),
            ((false, Ok), Some(2), None, Anomaly::StaleValue),
            ((false, Info), Some(1), Some(2), Anomaly::DivergentTable),
            ((true, Info), None, Some(1), Anomaly::DivergentTable),
        ] {
            let found = verdict(second, [right, right].map(replica));
            assert_eq!(found, (Validity::Valid, vec![]), "{anomaly}");
            let found = verdict(second, [right, wrong].map(replica));
            assert_eq!(found, (Validity::Invalid, vec![anomaly]));
        }
    }

    #[test]
    fn the_cause_says_whether_any_replica_has_the_right_value() {
        for (values, expected) in [
            ([Some(2), Some(1)], CauseKind::SomeReplicas),
            ([Some(1), Some(1)], CauseKind::AllReplicas),
        ] {
            let verdict = check_replicas((false, Ok), values.map(replica));
            assert_eq!(verdict.findings[0].cause.kind, expected);
        }
    }

    #[test]
    fn an_open_transaction_is_a_violation_only_if_another_replica_has_ended_it() {
        let blocked = || TableRead {
            hw: 9,
            ..replica(Some(1))
        };
        let found = verdict((false, Ok), [replica(Some(2)), blocked()]);
        assert_eq!(found, (Validity::Invalid, vec![Anomaly::BlockedReplica]));
        assert_eq!(
            verdict((false, Ok), [blocked(), blocked()]).0,
            Validity::Unknown
        );
    }

    #[test]
    fn a_topic_that_was_not_read_or_not_cleaned_is_unknown() {
        let unread = TableRead {
            error: Some("timed out".into()),
            ..replica(None)
        };
        assert_eq!(
            verdict((false, Ok), [replica(Some(2)), unread]).0,
            Validity::Unknown
        );
        let dirty = || TableRead {
            removed_tombstones: 0,
            ..replica(Some(2))
        };
        assert_eq!(
            verdict((false, Ok), [dirty(), dirty()]).0,
            Validity::Unknown
        );
    }
}
