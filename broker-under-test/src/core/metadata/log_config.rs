//! Log settings of a topic.
//!
//! They depend only on topic overrides, so each node derives them locally and the metadata log does
//! not store them.

use std::collections::BTreeMap;

use crate::record::batch::BatchHeader;
use crate::record::compression::Codec;

/// The default for `max.message.bytes`, which is Kafka's.
pub const MESSAGE_BYTES: usize = 1_048_588;
/// The default for `segment.bytes`.
pub const SEGMENT_BYTES: u32 = 128 << 20;
/// The default for `segment.ms`: one week.
pub(crate) const SEGMENT_MS: i64 = 7 * 24 * 3_600 * 1_000;

/// The storage settings of a partition log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `max.message.bytes`: the maximum batch size, both as produced and as stored.
    pub max_message_bytes: usize,
    /// `compression.type`. `None` keeps the producer's codec.
    pub codec: Option<Codec>,
    /// `flush.messages`: the number of records between fsyncs.
    pub flush_messages: i64,
    /// Whether `message.timestamp.type` is `LogAppendTime`.
    pub log_append_time: bool,
    /// The limits at which a new segment is rolled.
    pub segments: SegmentLimits,
    /// The retention limits. Unlimited unless `cleanup.policy` includes `delete`.
    pub retention: Retention,
    /// `min.compaction.lag.ms`, or `None` unless `cleanup.policy` includes `compact`.
    pub compaction_lag_ms: Option<u64>,
}

/// The limits at which a new segment is rolled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentLimits {
    /// `segment.bytes`: the maximum size. Larger batches are rejected on produce.
    pub bytes: u32,
    /// `segment.ms`: the maximum timestamp span in milliseconds.
    pub ms: i64,
}

impl Default for SegmentLimits {
    fn default() -> Self {
        Self {
            bytes: SEGMENT_BYTES,
            ms: SEGMENT_MS,
        }
    }
}

impl SegmentLimits {
    /// Returns `true` if a new segment must be rolled before appending `next`.
    ///
    /// `size` is the active segment's size in bytes, and `first_ms` is its first timestamp.
    #[must_use]
    pub(crate) fn should_roll(self, size: u64, first_ms: i64, next: &BatchHeader) -> bool {
        let too_large = size + next.size as u64 > u64::from(self.bytes);
        let too_late = first_ms >= 0 && next.max_timestamp.saturating_sub(first_ms) > self.ms;
        size > 0 && (too_large || too_late)
    }
}

/// The retention limits of a log. `None` means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// `retention.ms`: a segment is deleted when its latest record is older than this.
    pub ms: Option<u64>,
    /// `retention.bytes`: the oldest segments are deleted as long as this many bytes remain.
    pub bytes: Option<u64>,
}

impl Retention {
    /// Returns `true` if either limit is set.
    #[must_use]
    pub(crate) fn is_limited(&self) -> bool {
        self.ms.is_some() || self.bytes.is_some()
    }
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            max_message_bytes: MESSAGE_BYTES,
            codec: None,
            flush_messages: i64::MAX,
            log_append_time: false,
            segments: SegmentLimits::default(),
            retention: Retention::default(),
            compaction_lag_ms: None,
        }
    }
}

impl LogConfig {
    /// Builds the settings from validated topic overrides and the built-in defaults.
    #[must_use]
    pub(crate) fn from_overrides(overrides: &BTreeMap<String, String>) -> Self {
        let get = |name: &str| overrides.get(name).map(|value| value.trim());
        let defaults = Self::default();
        let number = |name: &str| get(name).and_then(|value| value.parse::<i64>().ok());
        let policies = policies(get("cleanup.policy"));
        // -1 means unlimited.
        let limit = |name: &str| number(name).and_then(|limit| u64::try_from(limit).ok());
        let retention = Retention {
            ms: limit("retention.ms"),
            bytes: limit("retention.bytes"),
        };
        Self {
            max_message_bytes: limit("max.message.bytes")
                .and_then(|bytes| usize::try_from(bytes).ok())
                .unwrap_or(defaults.max_message_bytes),
            codec: get("compression.type").and_then(codec),
            flush_messages: number("flush.messages").unwrap_or(defaults.flush_messages),
            log_append_time: get("message.timestamp.type") == Some("LogAppendTime"),
            segments: SegmentLimits {
                bytes: limit("segment.bytes")
                    .and_then(|bytes| u32::try_from(bytes).ok())
                    .unwrap_or(SEGMENT_BYTES),
                ms: number("segment.ms").unwrap_or(SEGMENT_MS),
            },
            retention: if policies.deletes {
                retention
            } else {
                Retention::default()
            },
            compaction_lag_ms: policies
                .compacts
                .then(|| limit("min.compaction.lag.ms").unwrap_or(0)),
        }
    }
}

/// Parses `compression.type`. Returns `None` for `producer`.
fn codec(value: &str) -> Option<Codec> {
    match value {
        "uncompressed" => Some(Codec::None),
        "gzip" => Some(Codec::Gzip),
        "snappy" => Some(Codec::Snappy),
        "lz4" => Some(Codec::Lz4),
        "zstd" => Some(Codec::Zstd),
        _ => None,
    }
}

/// The parsed value of `cleanup.policy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Policies {
    deletes: bool,
    compacts: bool,
}

fn policies(value: Option<&str>) -> Policies {
    let has = |expected: &str| {
        value.is_some_and(|list| list.split(',').any(|policy| policy.trim() == expected))
    };
    Policies {
        deletes: value.is_none() || has("delete"),
        compacts: has("compact"),
    }
}
