//! The supported topic settings: names, defaults, validation and resolution.
//!
//! Every accepted setting takes effect. Unsupported names and values are rejected, never ignored.

use std::collections::BTreeMap;

use super::log_config::{LogConfig, MESSAGE_BYTES, SEGMENT_BYTES, SEGMENT_MS};
use super::replication::{Mode, Replication};
use super::topic::TopicConfig;
use crate::core::config::TopicDefaults;
use crate::core::errors::ErrorCode;
use crate::record::batch::BATCH_BYTES_MAX;

/// An error code and message.
pub type ApiError = (ErrorCode, String);

/// The type and valid range of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigType {
    /// `true` or `false`.
    Boolean,
    /// One of the given strings.
    Choice(&'static [&'static str]),
    /// A 32-bit integer in the given inclusive range.
    Int(i32, i32),
    /// A 64-bit integer with the given minimum.
    Long(i64),
    /// A comma-separated list of the given strings.
    List(&'static [&'static str]),
}

impl ConfigType {
    /// Returns the type code used by DescribeConfigs.
    #[must_use]
    pub(crate) fn type_code(self) -> i8 {
        match self {
            Self::Boolean => 1,
            Self::Choice(_) => 2,
            Self::Int(..) => 3,
            Self::Long(_) => 5,
            Self::List(_) => 7,
        }
    }

    fn accepts(self, value: &str) -> bool {
        match self {
            Self::Boolean => boolean(value).is_some(),
            Self::Choice(choices) => choices.contains(&value),
            Self::Int(min, max) => {
                let number = value.trim().parse::<i32>();
                number.is_ok_and(|n| (min..=max).contains(&n))
            }
            Self::Long(min) => value.trim().parse::<i64>().is_ok_and(|n| n >= min),
            Self::List(choices) => {
                let parts: Vec<&str> = value.split(',').map(str::trim).collect();
                parts.len() <= choices.len() && parts.iter().all(|part| choices.contains(part))
            }
        }
    }

    fn expected(self) -> String {
        match self {
            Self::Boolean => "true or false".to_owned(),
            Self::Choice(choices) => format!("one of {}", choices.join(", ")),
            Self::Int(min, i32::MAX) => format!("an integer of at least {min}"),
            Self::Int(min, max) => format!("an integer from {min} to {max}"),
            Self::Long(min) => format!("an integer of at least {min}"),
            Self::List(choices) => format!("some of {}", choices.join(", ")),
        }
    }
}

/// Parses a boolean case-insensitively, as Kafka does.
fn boolean(value: &str) -> Option<bool> {
    value.trim().to_ascii_lowercase().parse().ok()
}

/// The definition of a topic setting.
#[derive(Debug)]
pub struct ConfigDef {
    /// The setting name.
    pub name: &'static str,
    /// The broker setting that provides the default, if any.
    pub broker_name: Option<&'static str>,
    /// The type and valid range.
    pub kind: ConfigType,
    /// The description returned by DescribeConfigs.
    pub documentation: &'static str,
    default: fn(&TopicDefaults) -> String,
}

impl ConfigDef {
    /// Returns the value used if the topic has no override.
    #[must_use]
    pub fn default(&self, defaults: &TopicDefaults) -> String {
        (self.default)(defaults)
    }
}

const BATCH_BYTES: i32 = BATCH_BYTES_MAX as i32;
/// The upper bound for read and write quorum sizes.
const REPLICAS_MAX: i32 = 100;

/// Defines a setting that has no broker-level default.
const fn topic_only(
    name: &'static str,
    kind: ConfigType,
    default: fn(&TopicDefaults) -> String,
    documentation: &'static str,
) -> ConfigDef {
    ConfigDef {
        name,
        broker_name: None,
        kind,
        documentation,
        default,
    }
}

/// All topic settings, sorted by name.
pub static KEYS: [ConfigDef; 18] = [
    topic_only(
        "cleanup.policy",
        ConfigType::List(&["delete", "compact"]),
        |_| "delete".to_owned(),
        "How old records are removed: `delete` applies retention.ms and retention.bytes, and \
         `compact` keeps the latest record for each key.",
    ),
    topic_only(
        "compression.type",
        ConfigType::Choice(&["uncompressed", "gzip", "snappy", "lz4", "zstd", "producer"]),
        |_| "producer".to_owned(),
        "The codec for stored batches; `producer` keeps the producer's codec.",
    ),
    ConfigDef {
        name: "flush.messages",
        broker_name: Some("log.flush.interval.messages"),
        kind: ConfigType::Long(1),
        documentation: "The number of records between fsyncs. With 1, every batch is synced \
                        before it is acknowledged or counted as replicated.",
        default: |defaults| {
            if defaults.flush_every_batch {
                "1".to_owned()
            } else {
                i64::MAX.to_string()
            }
        },
    },
    topic_only(
        "max.message.bytes",
        ConfigType::Int(0, BATCH_BYTES),
        |_| MESSAGE_BYTES.to_string(),
        "The maximum batch size, both as produced and after recompression. Larger batches are \
         rejected with MESSAGE_TOO_LARGE.",
    ),
    topic_only(
        "message.timestamp.type",
        ConfigType::Choice(&["CreateTime", "LogAppendTime"]),
        |_| "CreateTime".to_owned(),
        "Whether record timestamps are set by the producer or by the leader on append.",
    ),
    topic_only(
        "min.compaction.lag.ms",
        ConfigType::Long(0),
        |_| "0".to_owned(),
        "The minimum age of a record before compaction may remove it.",
    ),
    ConfigDef {
        name: "min.insync.replicas",
        broker_name: Some("min.insync.replicas"),
        kind: ConfigType::Int(1, i32::MAX),
        documentation: "The minimum ISR size for accepting acks=all writes.",
        default: |defaults| defaults.min_insync_replicas.to_string(),
    },
    topic_only(
        "quorum.reads",
        ConfigType::Int(1, REPLICAS_MAX),
        |_| "2".to_owned(),
        "With replication.mode=quorum, the number of replicas that must respond to a read (R).",
    ),
    topic_only(
        "quorum.sloppy",
        ConfigType::Boolean,
        |_| "false".to_owned(),
        "With replication.mode=quorum, whether hints stored for unreachable replicas count toward \
         W.",
    ),
    topic_only(
        "quorum.versions",
        ConfigType::Choice(&["vector-clock", "last-write-wins"]),
        |_| "vector-clock".to_owned(),
        "With replication.mode=quorum, whether concurrent writes are kept as siblings or resolved \
         by timestamp.",
    ),
    topic_only(
        "quorum.writes",
        ConfigType::Int(1, REPLICAS_MAX),
        |_| "2".to_owned(),
        "With replication.mode=quorum, the number of replicas that must acknowledge a write (W).",
    ),
    topic_only(
        "raft.reads",
        ConfigType::Choice(&["read-index", "lease"]),
        |_| "read-index".to_owned(),
        "With replication.mode=raft, whether the leader contacts a majority for each read or \
         relies on a clock-based lease.",
    ),
    topic_only(
        "replication.mode",
        ConfigType::Choice(&Mode::NAMES),
        |_| Mode::Isr.name().to_owned(),
        "The replication scheme. It cannot be changed after topic creation.",
    ),
    topic_only(
        "retention.bytes",
        ConfigType::Long(-1),
        |_| "-1".to_owned(),
        "The oldest segments are deleted as long as the partition retains at least this many \
         bytes; -1 means no limit.",
    ),
    topic_only(
        "retention.ms",
        ConfigType::Long(-1),
        |_| "-1".to_owned(),
        "A segment is deleted when its latest record is older than this; -1 means no limit.",
    ),
    topic_only(
        "segment.bytes",
        ConfigType::Int(14, i32::MAX),
        |_| SEGMENT_BYTES.to_string(),
        "The maximum size of a log segment.",
    ),
    topic_only(
        "segment.ms",
        ConfigType::Long(1),
        |_| SEGMENT_MS.to_string(),
        "The maximum timestamp span of a log segment.",
    ),
    ConfigDef {
        name: "unclean.leader.election.enable",
        broker_name: Some("unclean.leader.election.enable"),
        kind: ConfigType::Boolean,
        documentation: "Whether a replica outside the ISR may be elected as a last resort.",
        default: |defaults| defaults.unclean_leader_election.to_string(),
    },
];

/// Looks up a setting by name.
///
/// # Errors
/// `INVALID_CONFIG` if the name is unknown.
pub fn key(name: &str) -> Result<&'static ConfigDef, ApiError> {
    KEYS.iter().find(|key| key.name == name).ok_or_else(|| {
        let message = format!(
            "Unknown topic config name: {name}. The built-in broker lacks some of Kafka's \
             settings; use --system kafka."
        );
        (ErrorCode::INVALID_CONFIG, message)
    })
}

/// Validates a value for a setting.
///
/// # Errors
/// `INVALID_CONFIG` if the name is unknown or the value is invalid.
pub fn check(name: &str, value: &str) -> Result<(), ApiError> {
    let kind = key(name)?.kind;
    if kind.accepts(value) {
        return Ok(());
    }
    let expected = kind.expected();
    let message = format!("Invalid value {value:?} for configuration {name}: expected {expected}.");
    Err((ErrorCode::INVALID_CONFIG, message))
}

/// Combines a topic's overrides with the defaults.
///
/// # Errors
/// `INVALID_CONFIG` if an override has an unknown name or an invalid value.
pub fn resolve(
    overrides: &BTreeMap<String, String>,
    defaults: &TopicDefaults,
) -> Result<TopicConfig, ApiError> {
    for (name, value) in overrides {
        check(name, value)?;
    }
    let get = |name: &str| overrides.get(name).map(String::as_str);
    Ok(TopicConfig {
        min_insync_replicas: get("min.insync.replicas")
            .and_then(|value| value.trim().parse().ok())
            .unwrap_or(defaults.min_insync_replicas),
        unclean_leader_election: get("unclean.leader.election.enable")
            .and_then(boolean)
            .unwrap_or(defaults.unclean_leader_election),
        flush_every_batch: get("flush.messages").map_or(defaults.flush_every_batch, |value| {
            value.trim().parse() == Ok(1_i64)
        }),
        log: LogConfig::from_overrides(overrides),
        replication: Replication::from_overrides(overrides),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_defaults_are_valid() {
        for key in &KEYS {
            let value = key.default(&TopicDefaults::default());
            check(key.name, &value).unwrap();
        }
    }

    #[test]
    fn invalid_setting_error_includes_name() {
        for (name, value) in [
            ("min.insync.replicas", "0"),
            ("unclean.leader.election.enable", "perhaps"),
            ("flush.messages", "-1"),
            ("cleanup.policy", "burn"),
            ("cleanup.policy", "delete,delete,delete"),
            ("cleanup.policy", ""),
            ("max.message.bytes", "8388609"),
            ("segment.bytes", "99999999999"),
            ("retention.weeks", "1"),
        ] {
            let (error, message) = check(name, value).unwrap_err();
            assert_eq!(error, ErrorCode::INVALID_CONFIG);
            assert!(message.contains(name), "{message}");
        }
    }

    #[test]
    fn booleans_are_case_insensitive() {
        for (value, expected) in [("TRUE", true), ("True", true), ("FALSE", false)] {
            let name = "unclean.leader.election.enable".to_owned();
            let overrides = [(name, value.to_owned())].into();
            let resolved = resolve(&overrides, &TopicDefaults::default()).unwrap();
            assert_eq!(resolved.unclean_leader_election, expected, "{value}");
        }
    }

    #[test]
    fn overrides_take_precedence_over_defaults() {
        let overrides = [
            ("min.insync.replicas".to_owned(), "2".to_owned()),
            ("flush.messages".to_owned(), "1".to_owned()),
        ];
        let config = resolve(&overrides.into(), &TopicDefaults::default()).unwrap();
        assert_eq!(
            (config.min_insync_replicas, config.flush_every_batch),
            (2, true)
        );
        assert!(!config.unclean_leader_election);
    }
}
