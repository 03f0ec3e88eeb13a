//! What it means when a group's place in a partition changes in another way than by reading.

use std::ops::Range;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Permitted, Recommendation};
use plimsoll_checkers_core::history::events::{OffsetChange, WatchEvent};

use super::{Accuracy, Amount, Assessment, key};

const NO_MEMBERS: &str =
    "The group had no members, so a tool or another client outside the group set its offset.";

pub(super) fn assess(event: &WatchEvent, group: &str, change: &OffsetChange) -> Assessment {
    let assessment = match change {
        OffsetChange::Overtaken { offsets, is_active } => {
            overtaken(event, group, offsets, *is_active)
        }
        OffsetChange::MovedAhead(offsets) => moved_ahead(event, group, offsets),
        OffsetChange::MovedBack(offsets) => moved_back(event, group, offsets),
        OffsetChange::Removed(unread) => removed(event, group, unread),
        OffsetChange::BeyondEnd { offset, end } => beyond_end(event, group, *offset, *end),
        OffsetChange::AssignedLate(records) => assigned_late(event, group, *records),
    };
    Assessment {
        group: Some(group.to_owned()),
        ..assessment
    }
}

fn overtaken(event: &WatchEvent, group: &str, offsets: &Range<i64>, is_active: bool) -> Assessment {
    let mut evidence = format!(
        "Retention or DeleteRecords moved the start of the log to {}, past the group's offset.",
        offsets.end
    );
    let mut accuracy = Accuracy::Exact;
    if is_active {
        evidence += " Its consumers may have fetched some of these records before that.";
        accuracy = Accuracy::AtMost;
    }
    let amount = Amount::of_offsets(offsets, accuracy, &event.config);
    let clause = format!(
        "{} had lost {} that group {group} had not committed",
        key(event),
        amount.records()
    );
    let recommendation = Recommendation::KeepUnconsumedRecords;
    let mut found = Assessment::permitted(Anomaly::UnreadRecords, clause, evidence, recommendation);
    found.cause.kind = CauseKind::LogStartMoved;
    (found.offset, found.amount) = (Some(offsets.start), amount);
    found
}

fn moved_ahead(event: &WatchEvent, group: &str, offsets: &Range<i64>) -> Assessment {
    let amount = Amount::of_offsets(offsets, Accuracy::Exact, &event.config);
    let clause = format!(
        "group {group} had been moved from offset {} to {} of {}, so it skips {}",
        offsets.start,
        offsets.end,
        key(event),
        amount.records()
    );
    let recommendation = Recommendation::RestoreGroupOffsets;
    Assessment {
        offset: Some(offsets.start),
        amount,
        ..Assessment::permitted(Anomaly::ForwardReset, clause, NO_MEMBERS, recommendation)
    }
}

fn moved_back(event: &WatchEvent, group: &str, offsets: &Range<i64>) -> Assessment {
    let amount = Amount::of_offsets(offsets, Accuracy::Exact, &event.config);
    let clause = format!(
        "group {group} had been moved back from offset {} to {} of {}, so it will read {} again",
        offsets.end,
        offsets.start,
        key(event),
        amount.records()
    );
    let evidence =
        "The group had no members, so a tool set its offset, or its coordinator lost commits.";
    let recommendation = Recommendation::RestoreGroupOffsets;
    Assessment {
        offset: Some(offsets.end),
        amount,
        ..Assessment::permitted(Anomaly::BackwardReset, clause, evidence, recommendation)
    }
}

fn removed(event: &WatchEvent, group: &str, unread: &Range<i64>) -> Assessment {
    let amount = Amount::of_offsets(unread, Accuracy::Exact, &event.config);
    let clause = format!(
        "group {group} no longer had its offset {} of {}, with {} left to read",
        unread.start,
        key(event),
        amount.records()
    );
    let evidence = "The group or its offset was deleted, or the offset expired (offsets.retention.minutes). If its consumers return, auto.offset.reset makes them skip to the end of the log, or read all of it again.";
    let recommendation = Recommendation::RestoreGroupOffsets;
    Assessment {
        offset: Some(unread.start),
        amount,
        ..Assessment::permitted(Anomaly::RemovedOffset, clause, evidence, recommendation)
    }
}

fn beyond_end(event: &WatchEvent, group: &str, offset: i64, end: i64) -> Assessment {
    let evidence =
        "Either the log was truncated, or a client committed an offset that it had not read.";
    Assessment {
        anomaly: Anomaly::OffsetOutOfLog,
        offset: Some(offset),
        group: None,
        amount: Amount::default(),
        clause: format!(
            "group {group} had committed offset {offset} of {}, but the log ends at {end}",
            key(event)
        ),
        permitted: Permitted::Undecided,
        cause: Component::Unknown.because(evidence),
        recommendation: None,
    }
}

/// A group that starts at the end commits the same offsets as one that reads these records quickly.
fn assigned_late(event: &WatchEvent, group: &str, records: i64) -> Assessment {
    let amount = Amount::of_offsets(&(0..records), Accuracy::AtLeast, &event.config);
    let clause = format!(
        "the new partition {} had received {} before group {group} was assigned it",
        key(event),
        amount.records()
    );
    let evidence = "If the group's consumers have auto.offset.reset=latest, which is the default, they skip these records. The brokers do not know that setting.";
    let recommendation = Recommendation::StartAtEarliest;
    Assessment {
        offset: Some(0),
        amount,
        permitted: Permitted::Undecided,
        ..Assessment::permitted(Anomaly::LateAssignment, clause, evidence, recommendation)
    }
}
