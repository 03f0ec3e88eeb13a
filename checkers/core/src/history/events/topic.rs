//! What the harness saw of topics: their ids, sizes and settings over time.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// A topic was seen for the first time, or differs from when it was last seen.
///
/// The monitor polls, so it misses a change that is undone before the next poll.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicChange {
    /// The topic's name.
    pub topic: String,
    /// The last recorded state. `None` if no broker had reported the topic.
    pub before: Option<TopicState>,
    /// The new state. `None` if no broker that responds has the topic.
    pub after: Option<TopicState>,
    /// The time since the previous poll in milliseconds, which bounds the age of the change.
    pub within_ms: u64,
}

/// A topic according to one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicState {
    /// The topic id in Kafka's text form (KIP-516). `None` before Kafka 2.8.
    pub id: Option<String>,
    /// The number of partitions.
    pub partitions: usize,
    /// The effective settings.
    pub config: TopicConfig,
}

/// The settings of a topic that decide whether a record is accepted, and may disappear. `None` means
/// not reported.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicConfig {
    /// `min.insync.replicas`.
    pub min_insync: Option<u16>,
    /// `unclean.leader.election.enable`.
    pub unclean_elections: Option<bool>,
    /// `flush.messages`.
    pub flush_messages: Option<u64>,
    /// `cleanup.policy`, such as `compact,delete`.
    pub cleanup_policy: Option<String>,
    /// `retention.ms`. Negative means unlimited.
    pub retention_ms: Option<i64>,
    /// `retention.bytes`. Negative means unlimited.
    pub retention_bytes: Option<i64>,
    /// `max.message.bytes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_message_bytes: Option<u64>,
    /// `message.timestamp.before.max.ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp_before_max_ms: Option<i64>,
    /// `message.timestamp.after.max.ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp_after_max_ms: Option<i64>,
    /// Whether it is known to list throttled replicas (KIP-73). A reassignment sets and removes those, so
    /// they do not count among the [`changes`](Self::changes).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_throttled: bool,
}

/// One setting with two different values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SettingChange {
    /// Kafka's name for the setting.
    pub name: &'static str,
    /// The old value.
    pub from: String,
    /// The new value.
    pub to: String,
}

/// A client's request to delete a topic has succeeded. The records that were sent to it earlier are not
/// checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicDeleted {
    /// The topic's name.
    pub topic: String,
}

impl TopicChange {
    /// Returns whether the topic is gone, or another one has its name.
    pub fn ends_topic(&self) -> bool {
        match (&self.before, &self.after) {
            (Some(before), Some(after)) => before.is_other_than(after),
            (before, _) => before.is_some(),
        }
    }
}

impl TopicState {
    /// Returns whether the ids differ. During an upgrade, only some brokers report one.
    pub fn is_other_than(&self, other: &Self) -> bool {
        self.id.is_some() && other.id.is_some() && self.id != other.id
    }

    /// Returns the settings that differ in `after`, including one named `partitions`.
    pub fn changes(&self, after: &Self) -> Vec<SettingChange> {
        let mut changes = self.config.changes(&after.config);
        if self.partitions != after.partitions {
            changes.push(SettingChange {
                name: "partitions",
                from: self.partitions.to_string(),
                to: after.partitions.to_string(),
            });
        }
        changes
    }
}

impl TopicConfig {
    /// Kafka's names for the fields but the last, in their order.
    pub const NAMES: [&'static str; 9] = [
        "min.insync.replicas",
        "unclean.leader.election.enable",
        "flush.messages",
        "cleanup.policy",
        "retention.ms",
        "retention.bytes",
        "max.message.bytes",
        "message.timestamp.before.max.ms",
        "message.timestamp.after.max.ms",
    ];

    /// Kafka's names for the lists of throttled replicas.
    pub const THROTTLE_NAMES: [&'static str; 2] = [
        "leader.replication.throttled.replicas",
        "follower.replication.throttled.replicas",
    ];

    /// Parses the values that `lookup` returns by name. A malformed one counts as not reported.
    pub fn parse<'v>(lookup: impl Fn(&str) -> Option<&'v str>) -> Self {
        fn parse<T: FromStr>(value: Option<&str>) -> Option<T> {
            value?.to_lowercase().parse().ok()
        }
        let [
            min_insync,
            unclean,
            flush,
            policy,
            ms,
            bytes,
            size,
            before,
            after,
        ] = Self::NAMES.map(&lookup);
        let throttled = Self::THROTTLE_NAMES.map(lookup);
        Self {
            min_insync: parse(min_insync),
            unclean_elections: parse(unclean),
            flush_messages: parse(flush),
            cleanup_policy: parse(policy),
            retention_ms: parse(ms),
            retention_bytes: parse(bytes),
            max_message_bytes: parse(size),
            timestamp_before_max_ms: parse(before),
            timestamp_after_max_ms: parse(after),
            is_throttled: throttled.iter().flatten().any(|list| !list.is_empty()),
        }
    }

    /// Returns the reported settings that have another value in `after`.
    pub fn changes(&self, after: &Self) -> Vec<SettingChange> {
        let pairs = self.values().into_iter().zip(after.values());
        let both = pairs.zip(Self::NAMES).filter_map(|((from, to), name)| {
            let (from, to) = from.zip(to)?;
            Some(SettingChange { name, from, to })
        });
        both.filter(|change| change.from != change.to).collect()
    }

    /// Returns whether the topic is known to be compacted.
    pub fn is_compacted(&self) -> bool {
        self.has_policy("compact")
    }

    /// Returns whether the topic is known to keep the last record of each key forever.
    pub fn keeps_every_key(&self) -> bool {
        self.is_compacted() && !self.has_policy("delete")
    }

    /// Returns whether the topic is compacted, and is known not to have been with the `earlier` settings.
    pub fn compacts_unlike(&self, earlier: &Self) -> bool {
        self.is_compacted() && earlier.cleanup_policy.is_some() && !earlier.is_compacted()
    }

    /// Returns whether the topic refuses records that the `earlier` settings accepted: large ones, those
    /// without a key, or those whose timestamp is far from the broker's clock.
    pub fn accepts_less_than(&self, earlier: &Self) -> bool {
        fn is_lower<T: Ord>(limit: Option<T>, earlier: Option<T>) -> bool {
            limit.is_some() && limit < earlier
        }
        self.compacts_unlike(earlier)
            || is_lower(self.max_message_bytes, earlier.max_message_bytes)
            || is_lower(
                self.timestamp_before_max_ms,
                earlier.timestamp_before_max_ms,
            )
            || is_lower(self.timestamp_after_max_ms, earlier.timestamp_after_max_ms)
    }

    /// Returns whether retention can remove records that the `earlier` settings kept.
    pub fn keeps_less_than(&self, earlier: &Self) -> bool {
        let is_lower = |limit: Option<i64>, earlier: Option<i64>| match (limit, earlier) {
            (Some(limit @ 0..), Some(earlier)) => earlier < 0 || limit < earlier,
            _ => false,
        };
        self.has_policy("delete")
            && (earlier.keeps_every_key()
                || is_lower(self.retention_ms, earlier.retention_ms)
                || is_lower(self.retention_bytes, earlier.retention_bytes))
    }

    fn has_policy(&self, name: &str) -> bool {
        let policy = self.cleanup_policy.as_ref();
        policy.is_some_and(|policy| policy.contains(name))
    }

    fn values(&self) -> [Option<String>; 9] {
        [
            self.min_insync.map(|count| count.to_string()),
            self.unclean_elections
                .map(|is_enabled| is_enabled.to_string()),
            self.flush_messages.map(|count| count.to_string()),
            self.cleanup_policy.clone(),
            self.retention_ms.map(|ms| ms.to_string()),
            self.retention_bytes.map(|bytes| bytes.to_string()),
            self.max_message_bytes.map(|bytes| bytes.to_string()),
            self.timestamp_before_max_ms.map(|ms| ms.to_string()),
            self.timestamp_after_max_ms.map(|ms| ms.to_string()),
        ]
    }
}

/// Returns the topic of a partition name such as `log-0`.
pub fn topic_of(key: &str) -> &str {
    key.rsplit_once('-').map_or(key, |(topic, _)| topic)
}
