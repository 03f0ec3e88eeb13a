//! Adds up the findings of each topic and group, so that a headline can name all of them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Property};
use plimsoll_checkers_core::history::events::{NameList, WatchEvent};
use serde::Serialize;

use super::{Amount, Assessment, first_names, severity, subject};

/// All findings of one anomaly in one topic, and for one group if they concern a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Impact {
    /// What happened.
    pub anomaly: Anomaly,
    /// The topic's name, or the node that has stopped.
    pub topic: String,
    /// The group's id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The records in all partitions, or the downtime of the partition that had the most.
    #[serde(skip_serializing_if = "has_no_figure")]
    pub amount: Amount,
    /// Whether it may have cost no records and no writes at all.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unconfirmed: bool,
}

fn is_measured_in_time(anomaly: Anomaly) -> bool {
    matches!(anomaly, Anomaly::WriteOutage | Anomaly::UnwritableTopic)
}

fn has_no_figure(amount: &Amount) -> bool {
    amount.value == 0
}

/// Returns the impacts of the worst anomaly first, and among them the largest.
pub(super) fn add_up(assessed: &[(&WatchEvent, Assessment)]) -> Vec<Impact> {
    let mut amounts: BTreeMap<_, BTreeMap<Option<i32>, Amount>> = BTreeMap::new();
    for (event, found) in assessed {
        let key = (
            found.anomaly,
            found.is_unconfirmed,
            subject(event),
            &found.group,
        );
        let partitions = amounts.entry(key).or_default();
        let amount = partitions.entry(event.partition).or_default();
        *amount = amount.plus(found.amount);
    }
    let mut impacts = Vec::new();
    for ((anomaly, is_unconfirmed, topic, group), partitions) in amounts {
        let each = partitions.into_values();
        let amount = if is_measured_in_time(anomaly) {
            each.max_by_key(|amount| amount.value)
        } else {
            each.reduce(Amount::plus)
        };
        impacts.push(Impact {
            anomaly,
            topic,
            group: group.clone(),
            amount: amount.unwrap_or_default(),
            is_unconfirmed,
        });
    }
    impacts.sort_by_key(|impact| (impact.rank(), Reverse(impact.amount.value)));
    impacts
}

/// Returns the text about each anomaly of `impacts`, which must be in the order of a verdict.
pub fn summarize(impacts: &[Impact]) -> Vec<String> {
    let by_anomaly = impacts.chunk_by(|one, next| one.rank() == next.rank());
    let sentences = by_anomaly.map(|same| {
        let subjects = NameList::from_iter(same.iter().map(Impact::describe));
        let (anomaly, subjects) = (same[0].anomaly, first_names(&subjects));
        if same[0].is_unconfirmed {
            anomaly.suspected_in(&subjects)
        } else {
            anomaly.seen_in(&subjects)
        }
    });
    sentences.collect()
}

impl Impact {
    fn rank(&self) -> (Option<usize>, bool) {
        (severity(self.anomaly), self.is_unconfirmed)
    }

    /// Formats it as in "orders (at least 2,700 records, group billing)".
    fn describe(&self) -> String {
        let mut details = Vec::new();
        if !has_no_figure(&self.amount) {
            details.push(match self.anomaly {
                anomaly if is_measured_in_time(anomaly) => self.amount.duration(),
                Anomaly::RemovedOffset => format!("{} unread", self.amount.records()),
                _ if self.anomaly.has(Property::Stoppage) => self.amount.lag(),
                _ => self.amount.records(),
            });
        }
        details.extend(self.group.as_ref().map(|group| format!("group {group}")));
        if details.is_empty() {
            return self.topic.clone();
        }
        format!("{} ({})", self.topic, details.join(", "))
    }
}
