//! Measures a failover to the backup, and checks the offsets with which the group continues there.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::mirror::{GroupResumed, Offsets};
use plimsoll_checkers_core::statistics::with_separators;
use plimsoll_checkers_core::verdict::ModelVerdict;

use super::facts::{Facts, Record};
use super::figures::GroupFigures;
use super::records;

/// Returns the time from the primary's last acknowledgment until every partition of the backup had
/// taken a write.
pub(super) fn writes_resumed_ms(facts: &Facts<'_>) -> Option<u64> {
    let (last_write, _) = facts.writes.last()?;
    since_last_ack_ms(facts, last_write)
}

fn since_last_ack_ms(facts: &Facts<'_>, event: &Op) -> Option<u64> {
    let acks = facts.records.values().filter_map(|record| record.ack);
    let earlier = acks.filter(|ack| ack.index < event.index);
    let last_ns = earlier.map(|ack| ack.time).max()?;
    Some(event.time.saturating_sub(last_ns) / 1_000_000)
}

/// Returns `None` if the group did not move, or had no offsets to move with.
pub(super) fn check_group(facts: &Facts<'_>, verdict: &mut ModelVerdict) -> Option<GroupFigures> {
    let (op, moved) = facts.moved.as_ref()?;
    let translated = moved.translated();
    if translated.is_empty() {
        verdict.add_not_tested(Reason::NoGroupOffsetsMirrored);
        return None;
    }
    for (key, partition) in &facts.backup {
        if !partition.is_empty() && !translated.contains_key(key) {
            verdict.add_not_tested(Reason::NoTranslatedOffset {
                key: key.to_string(),
            });
        }
    }
    let uncopied = processed_but_not_copied(facts).count() as u64;
    if uncopied == 0 && facts.has_slow_link() {
        verdict.add_not_tested(Reason::MirrorKeptUp);
    }
    verdict.checked(
        Anomaly::SkippedRecord,
        "a record in the backup precedes the group's translated offset, and was never processed",
    );
    let ahead = values_ahead(facts, translated);
    let mut skipped = 0;
    for (key, offset) in translated {
        let count = count_skipped(facts, key, *offset, &ahead);
        if count > 0 {
            verdict.add(finding(facts, op, key, *offset, count));
        }
        skipped += count;
    }
    let resumed = facts.history.observations::<GroupResumed>().next();
    Some(GroupFigures {
        is_synced: !moved.synced.is_empty(),
        ahead: uncopied,
        skipped,
        repeated: ahead
            .iter()
            .filter(|value| is_processed(facts, **value))
            .count() as u64,
        resumed_ms: resumed.and_then(|(op, _)| since_last_ack_ms(facts, op)),
    })
}

fn is_processed(facts: &Facts<'_>, value: i64) -> bool {
    facts
        .records
        .get(&value)
        .is_some_and(|record| record.is_processed)
}

/// Returns the records that the group processed on the primary, but that never reached the backup.
fn processed_but_not_copied<'a, 'h>(facts: &'a Facts<'h>) -> impl Iterator<Item = &'a Record<'h>> {
    let records = facts.records.values();
    records.filter(|record| record.is_processed && record.arrival.is_none())
}

/// Returns the records that the group gets from the backup.
fn values_ahead(facts: &Facts<'_>, translated: &Offsets) -> BTreeSet<i64> {
    let ranges = translated.iter().filter_map(|(key, offset)| {
        let partition = facts.backup.get(key)?;
        Some(partition.range(*offset..))
    });
    ranges.flatten().map(|(_, value)| *value).collect()
}

/// Counts the records before `offset` that the group never gets. Those that were written after the
/// failover count too.
fn count_skipped(facts: &Facts<'_>, key: &str, offset: i64, ahead: &BTreeSet<i64>) -> u64 {
    let before = facts.backup.get(key).into_iter();
    let before = before.flat_map(|records| records.range(..offset).map(|(_, value)| *value));
    let mirrored = before.filter(|value| !is_processed(facts, *value) && !ahead.contains(value));
    let written = facts.writes.iter();
    let written = written.filter(|(_, write)| write.key == key && write.offset < offset);
    (BTreeSet::from_iter(mirrored).len() + written.count()) as u64
}

/// Explains an offset that is `overshoot` beyond the end of the partition `key`, if the group's lead over
/// the mirror accounts for that.
fn explain_overshoot(facts: &Facts<'_>, key: &str, overshoot: u64) -> Option<String> {
    let number = key.rsplit('-').next();
    let uncopied = processed_but_not_copied(facts);
    let lead = uncopied.filter(|record| record.key.rsplit('-').next() == number);
    let lead = lead.count() as u64;
    (overshoot <= lead).then(|| {
        format!(
            " The mirror was {} behind the group, and counted {} of them as if it had copied them (as in KAFKA-12468).",
            records(lead),
            with_separators(overshoot)
        )
    })
}

fn finding(facts: &Facts<'_>, moved: &Op, key: &str, offset: i64, count: u64) -> Finding {
    let mut message = format!(
        "The group continues at offset {offset} of {key}, after {} that it never processed.",
        records(count)
    );
    let write = facts.writes.iter().find(|(_, write)| write.key == key);
    if let Some((_, write)) = write.filter(|(_, write)| write.offset < offset) {
        message += &format!(
            " At the failover, the partition ended at offset {}. A consumer skips what is written up to its offset, or else applies auto.offset.reset.",
            write.offset
        );
        message.extend(explain_overshoot(facts, key, offset.abs_diff(write.offset)));
    }
    Finding::from_events(Anomaly::SkippedRecord, message, [moved])
        .with_key(key)
        .caused_by(Component::Application, "The mirror translated this offset.")
        .with_recommendation(Recommendation::AvoidTranslatedOffsets)
}
