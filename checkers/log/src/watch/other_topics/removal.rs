//! What it means when a topic is gone, or removes records after a change of its settings.
//!
//! Records that every group has committed have served their purpose, unless the topic is compacted
//! and so holds state. Without any group, nothing shows that they have.

use std::ops::Range;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Permitted, Recommendation};
use plimsoll_checkers_core::history::events::{
    ConsumerState, GoneTopic, GroupBacklog, SettingChange, TopicConfig, WatchEvent,
};
use plimsoll_checkers_core::statistics::and_list;

use super::{Accuracy, Amount, Assessment, key};

pub(super) const COMPACTION: &str = "The topic has become compacted, so a record is removed once a later one has the same key. The polls cannot see how many are. Nothing is lost if every key is unique.";

pub(super) fn gone(event: &WatchEvent, topic: &GoneTopic) -> Vec<Assessment> {
    // More records may have been written after the last poll.
    let amount = Amount::of_records(topic.records, Accuracy::AtLeast, &event.config);
    if topic.has_vanished {
        return vec![vanished(event, amount)];
    }
    let backlogs = topic.backlogs.iter();
    let mut found = Vec::from_iter(backlogs.map(|(group, backlog)| unread(event, group, *backlog)));
    let may_be_needed = event.config.is_compacted() || !topic.has_groups;
    if may_be_needed && topic.records > 0 && !topic.is_new {
        let clause = format!("{} had been deleted with {}", event.topic, amount.records());
        let evidence = if event.config.is_compacted() {
            "The topic was compacted, so it held the last value of each key."
        } else {
            "No group had an offset in the topic, so nothing shows that its records had been read."
        };
        found.push(deleted(Anomaly::RemovedRecords, clause, evidence, amount));
    }
    found
}

fn vanished(event: &WatchEvent, amount: Amount) -> Assessment {
    let mut clause = format!("{} no longer existed", event.topic);
    if amount.value > 0 {
        clause += &format!(", and had held {}", amount.records());
    }
    let evidence = "The brokers returned from an outage without any of their topics, so the controllers lost the cluster's metadata.";
    Assessment {
        anomaly: Anomaly::VanishedTopic,
        offset: None,
        group: None,
        amount,
        clause,
        permitted: Permitted::No,
        is_unconfirmed: false,
        cause: Component::Unknown
            .because(evidence)
            .through(CauseKind::TopicVanished),
        recommendation: Some(Recommendation::ProtectMetadata),
    }
}

fn unread(event: &WatchEvent, group: &str, backlog: GroupBacklog) -> Assessment {
    let accuracy = match backlog.consumers {
        ConsumerState::Stopped => Accuracy::AtLeast,
        ConsumerState::Unknown | ConsumerState::Behind => Accuracy::About,
    };
    let amount = Amount::of_records(backlog.records, accuracy, &event.config);
    let clause = format!(
        "{} had been deleted with {} that group {group} had not committed",
        event.topic,
        amount.records()
    );
    let evidence = "Deleting a topic deletes its records, whether or not they have been read.";
    let found = Assessment {
        group: Some(group.to_owned()),
        ..deleted(Anomaly::UnreadRecords, clause, evidence, amount)
    };
    found.given(backlog.consumers)
}

fn deleted(anomaly: Anomaly, clause: String, evidence: &str, amount: Amount) -> Assessment {
    let recommendation = Recommendation::CheckBeforeDeleting;
    let mut found = Assessment::permitted(anomaly, clause, evidence, recommendation);
    found.cause.kind = CauseKind::TopicDeleted;
    found.amount = amount;
    found
}

/// Compaction changes no offset, so the polls cannot see what it removes.
pub(super) fn compacted(event: &WatchEvent, records: u64) -> Assessment {
    let amount = Amount::of_records(records, Accuracy::AtLeast, &TopicConfig::default());
    let clause = format!(
        "{} had become compacted with {}, and no group had an offset in it",
        event.topic,
        amount.records()
    );
    let recommendation = Recommendation::RestoreTopicSettings;
    Assessment::permitted(Anomaly::RemovedRecords, clause, COMPACTION, recommendation).unconfirmed()
}

pub(super) fn expired(
    event: &WatchEvent,
    offsets: &Range<i64>,
    earlier: &TopicConfig,
    has_groups: bool,
) -> Option<Assessment> {
    // A group that was behind has a finding of its own.
    if has_groups && !earlier.is_compacted() {
        return None;
    }
    let amount = Amount::of_offsets(offsets, Accuracy::Exact, earlier);
    let clause = format!(
        "{} had lost {} after a change of its settings",
        key(event),
        amount.records()
    );
    let evidence = format!(
        "The topic keeps less than before, because of a change of {}.",
        list_changes(&earlier.changes(&event.config))
    );
    let recommendation = Recommendation::RestoreTopicSettings;
    let mut found =
        Assessment::permitted(Anomaly::RemovedRecords, clause, evidence, recommendation);
    found.cause.kind = CauseKind::LogStartMoved;
    (found.offset, found.amount) = (Some(offsets.start), amount);
    Some(found)
}

/// Formats changes as in "cleanup.policy from compact to delete".
pub(super) fn list_changes(changes: &[SettingChange]) -> String {
    let each = changes
        .iter()
        .map(|change| format!("{} from {} to {}", change.name, change.from, change.to));
    and_list(&Vec::from_iter(each))
}
