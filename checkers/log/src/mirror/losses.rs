//! Finds the acknowledged records that are not in the backup, and why each is missing.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::verdict::{ModelVerdict, Unit, measured};

use super::facts::{Facts, Position, Record};
use super::figures::Alarm;
use super::{primary, records};
use crate::measures::covered_ms;

/// Why a record is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    Tail,
    Hole,
    Stalled,
    Deleted,
    Primary,
    Backup,
}

impl Loss {
    const ALL: [Self; 6] = [
        Self::Tail,
        Self::Hole,
        Self::Stalled,
        Self::Deleted,
        Self::Primary,
        Self::Backup,
    ];

    /// Returns the anomaly's name and definition.
    fn anomaly(self) -> (Anomaly, &'static str) {
        match self {
            Self::Tail => (
                Anomaly::LostTail,
                "the primary was destroyed before the mirror had copied its last records",
            ),
            Self::Hole => (
                Anomaly::MirrorHole,
                "the mirror skipped records, and copied later ones",
            ),
            Self::Stalled => (
                Anomaly::MirrorStalled,
                "the mirror did not catch up, although every fault was healed",
            ),
            Self::Deleted => (
                Anomaly::SourceGap,
                "records were deleted from the primary before the mirror had copied them",
            ),
            Self::Primary => (
                Anomaly::LostInPrimary,
                "the primary lost records before the mirror had copied them",
            ),
            Self::Backup => (
                Anomaly::LostInBackup,
                "the backup lost records that it had served",
            ),
        }
    }
}

/// An acknowledged record that is not in the backup.
pub(super) struct Missing<'h> {
    pub loss: Loss,
    pub key: &'h str,
    pub position: Position,
    value: i64,
    ack: &'h Op,
}

impl Missing<'_> {
    fn is_followed_by(&self, next: &Self) -> bool {
        let (generation, offset) = self.position;
        (self.key, self.loss) == (next.key, next.loss)
            && next.position == (generation, offset.saturating_add(1))
    }
}

pub(super) fn count(missing: &[Missing<'_>], loss: Loss) -> u64 {
    missing.iter().filter(|record| record.loss == loss).count() as u64
}

/// Reports each range of missing records, and returns the records.
pub(super) fn check<'h>(
    facts: &Facts<'h>,
    alarm: Option<&Alarm>,
    verdict: &mut ModelVerdict,
) -> Vec<Missing<'h>> {
    for (name, definition) in Loss::ALL.map(Loss::anomaly) {
        verdict.checked(name, definition);
    }
    let missing = find(facts, verdict);
    let ranges = Vec::from_iter(missing.chunk_by(Missing::is_followed_by));
    for range in &ranges {
        if let Some(finding) = finding(facts, range, alarm) {
            verdict.add(finding);
        }
    }
    let numbered = ranges.iter().enumerate();
    let acks = numbered.flat_map(|(number, range)| {
        let lost = range
            .iter()
            .filter(move |record| !is_waiting(record.loss, alarm));
        lost.map(move |record| (number, record.ack.time))
    });
    let acks = Vec::from_iter(acks);
    // An absent record that `find` could not classify may be lost.
    let is_classified = facts.count_absent() == missing.len() as u64;
    let lost = measured(acks.len() as u64, is_classified);
    let lost_ms = lost.map(|_| covered_ms(acks.into_iter()));
    verdict.totals.lost_acked = lost;
    verdict.totals.lost_ms = lost_ms;
    verdict.metric("data lost", lost_ms, Unit::Milliseconds);
    missing
}

/// A mirror may stop at a gap that it reports. The primary still has what follows, so that is not lost.
fn is_waiting(loss: Loss, alarm: Option<&Alarm>) -> bool {
    loss == Loss::Stalled && alarm.is_some_and(Alarm::may_be_raised)
}

/// Returns the missing records in the order of the source topic.
fn find<'h>(facts: &Facts<'h>, verdict: &mut ModelVerdict) -> Vec<Missing<'h>> {
    let is_destroyed = facts.is_primary_destroyed();
    let is_overdue = facts.was_read_after_heal();
    let mut missing = Vec::new();
    for (&value, record) in &facts.records {
        if record.copies > 0 {
            continue;
        }
        let Some(ack) = record.ack else {
            continue;
        };
        let key = record.key;
        let Some(position) = record.position() else {
            verdict.add_not_tested(Reason::MissingCopyWithoutOffset);
            continue;
        };
        let last_copied = facts.copied.get(key).and_then(|offsets| offsets.last());
        let is_tail = last_copied.is_none_or(|end| position > *end);
        let loss = classify(facts, record, position, is_tail, is_destroyed);
        if loss == Loss::Stalled && !(is_overdue && record.is_in_primary) {
            verdict.add_not_tested(Reason::UnreadableTail);
            continue;
        }
        missing.push(Missing {
            loss,
            key,
            position,
            value,
            ack,
        });
    }
    missing.sort_by_key(|record| (record.key, record.position));
    missing
}

fn classify(
    facts: &Facts<'_>,
    record: &Record<'_>,
    position: Position,
    is_tail: bool,
    is_destroyed: bool,
) -> Loss {
    if record.arrival.is_some() {
        Loss::Backup
    } else if facts.was_deleted(record.key, position) {
        Loss::Deleted
    } else if is_tail && is_destroyed {
        Loss::Tail
    } else if facts.read_sources.contains(record.key) && !record.is_in_primary {
        Loss::Primary
    } else if is_tail {
        Loss::Stalled
    } else {
        Loss::Hole
    }
}

fn finding(facts: &Facts<'_>, range: &[Missing<'_>], alarm: Option<&Alarm>) -> Option<Finding> {
    let (first, last) = range.first().zip(range.last())?;
    let (name, definition) = first.loss.anomaly();
    let (_, offset) = first.position;
    let message = format!(
        "The backup lacks {} of {}, starting at offset {offset}: {definition}.",
        records(range.len() as u64),
        first.key
    );
    let mut finding = Finding::from_events(name, message, [first.ack, last.ack])
        .with_key(first.key)
        .permitted_if(permitted_because(first.loss, alarm));
    finding.values = range.iter().map(|record| record.value).collect();
    finding.recommendation = recommendation(first.loss, alarm);
    Some(match first.loss {
        // The oldest record of a range had the most time to be replicated.
        Loss::Primary => primary::explain(facts, &facts.records[&first.value], first.ack, finding),
        Loss::Backup => finding.caused_by(
            Component::Broker,
            "The backup returned them during the run, but not in its final read.",
        ),
        Loss::Tail | Loss::Deleted => finding.caused_by(
            Component::Configuration,
            "The primary acknowledges a record before the mirror has copied it.",
        ),
        Loss::Hole | Loss::Stalled => finding.caused_by(
            Component::Unknown,
            "They were never seen in the backup. The mirror dropped them, unless the backup lost them at once.",
        ),
    })
}

/// Returns the recommendation for this kind of `loss`, if there is one. Records that the mirror
/// skipped after a gap get theirs in `gap.rs`.
fn recommendation(loss: Loss, alarm: Option<&Alarm>) -> Option<Recommendation> {
    match loss {
        Loss::Tail => Some(Recommendation::AlertOnMirrorLag),
        Loss::Deleted if alarm == Some(&Alarm::Silent) => {
            Some(Recommendation::MirrorBeforeDeleting)
        }
        // A loss in the primary gets its recommendation together with its cause. The others have
        // none, because the backup's settings or the cause of the loss are unknown.
        Loss::Primary | Loss::Backup | Loss::Deleted | Loss::Hole | Loss::Stalled => None,
    }
}

fn permitted_because(loss: Loss, alarm: Option<&Alarm>) -> Option<&'static str> {
    match loss {
        Loss::Tail => Some("a mirror is asynchronous"),
        Loss::Deleted => Some("no mirror can copy a deleted record"),
        Loss::Stalled if is_waiting(loss, alarm) => {
            Some("the mirror reported a gap in its source, and may wait for an operator")
        }
        // Only an observed cause can permit a loss in the primary.
        Loss::Primary | Loss::Hole | Loss::Stalled | Loss::Backup => None,
    }
}
