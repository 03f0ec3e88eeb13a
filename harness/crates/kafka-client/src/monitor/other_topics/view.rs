//! The topics according to one broker, whose metadata may be stale.

use std::collections::BTreeMap;

use crate::messages::bulk::ByPartition;

const PROBE_PREFIX: &str = "plimsoll-";
const PROBE_DIGITS: usize = 8;

/// Returns the name of a probe topic with this random `number`.
pub fn probe_topic(number: u64) -> String {
    format!("{PROBE_PREFIX}{number:0PROBE_DIGITS$x}")
}

/// Returns whether some watch has chosen this topic name for its probe.
pub(super) fn is_probe_topic(name: &str) -> bool {
    name.strip_prefix(PROBE_PREFIX).is_some_and(|number| {
        number.len() >= PROBE_DIGITS && number.chars().all(|digit| digit.is_ascii_hexdigit())
    })
}

/// A topic's name and id. Without ids, a recreated topic is recognized only if a poll misses it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TopicKey {
    pub name: String,
    pub id: Option<String>,
}

/// One broker's last metadata.
#[derive(Debug, Default)]
pub(super) struct View {
    /// The id of each topic, including the run's own.
    pub ids: BTreeMap<String, Option<String>>,
    /// The epoch of each partition that the broker leads or alone stores, and whether it leads it.
    pub owned: ByPartition<(i32, bool)>,
    /// Whether the broker has failed to respond in a later round.
    pub is_silent: bool,
}

impl View {
    pub fn key(&self, name: &str) -> Option<TopicKey> {
        Some(TopicKey {
            name: name.to_owned(),
            id: self.ids.get(name)?.clone(),
        })
    }

    /// Returns whether the broker does not have this topic. During an upgrade, only some brokers
    /// report its id.
    pub fn lacks(&self, name: &str, id: &Option<String>) -> bool {
        match self.ids.get(name) {
            Some(listed) => listed.is_some() && id.is_some() && listed != id,
            None => true,
        }
    }

    /// Returns whether the broker has returned from an outage without any of the `earlier` topics.
    /// No operator deletes `own_topic` along with the others.
    pub fn has_lost_all(&self, earlier: &Self, own_topic: &str) -> bool {
        earlier.is_silent
            && earlier.ids.contains_key(own_topic)
            && earlier.ids.iter().all(|(name, id)| self.lacks(name, id))
    }
}
