//! Fetch (key 1). Fetch sessions (KIP-227) are not supported, so every request is a full fetch.

use std::sync::Arc;

use super::by_topic::PartitionSet;
use crate::core::ids::{TopicId, TopicPartition};
use crate::core::messages::fetch::{FetchPartition, FetchRequest};
use crate::kafka::reader::{Reader, WireError};

/// Maximum size of a fetch response, like Kafka's broker setting `fetch.max.bytes`.
const FETCH_BYTES_MAX: u32 = 16 << 20;

/// Looks up a topic name by ID (KIP-516). An unknown ID is decoded as an empty name, which the core
/// rejects.
pub type TopicNameLookup<'a> = &'a dyn Fn(TopicId) -> Option<Arc<str>>;

/// Decodes the request. Returns `None` if it refers to a fetch session.
pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
    name_of: TopicNameLookup<'_>,
) -> Result<Option<FetchRequest>, WireError> {
    if version <= 14 {
        reader.i32("replica_id")?;
    }
    let max_wait_ms = reader.millis("max_wait_ms")?;
    let min_bytes = bytes(reader.i32("min_bytes")?);
    let max_bytes = bytes(reader.i32("max_bytes")?).min(FETCH_BYTES_MAX);
    reader.i8("isolation_level")?;
    let mut session = 0;
    if version >= 7 {
        session = reader.i32("session_id")?;
        reader.i32("session_epoch")?;
    }
    let mut partitions = Vec::new();
    let mut seen = PartitionSet::default();
    reader.for_each("topics", |reader| {
        topic(reader, version, name_of, |requested| {
            seen.check(&requested.tp, requested.topic_id)?;
            partitions.push(requested);
            Ok(())
        })
    })?;
    // The remaining fields (forgotten topics, rack ID and tagged fields) are ignored.
    if session != 0 {
        return Ok(None);
    }
    Ok(Some(FetchRequest {
        follower: None,
        any_replica: version >= 11,
        min_bytes,
        max_wait_ms,
        max_bytes,
        partitions,
    }))
}

fn topic(
    reader: &mut Reader,
    version: i16,
    name_of: TopicNameLookup<'_>,
    mut take: impl FnMut(FetchPartition) -> Result<(), WireError>,
) -> Result<(), WireError> {
    let (name, topic_id) = if version >= 13 {
        let id = reader.u128("topic_id")?;
        (name_of(id).unwrap_or_else(|| "".into()), id)
    } else {
        (reader.string("topic_name")?.into(), 0)
    };
    reader.for_each("partitions", |reader| {
        let partition = reader.i32("partition")?;
        let mut requested = FetchPartition {
            tp: TopicPartition {
                topic: Arc::clone(&name),
                partition,
            },
            topic_id,
            current_leader_epoch: -1,
            fetch_offset: 0,
            last_fetched_epoch: -1,
            max_bytes: 0,
            high_watermark: -1,
            log_start: -1,
        };
        if version >= 9 {
            requested.current_leader_epoch = reader.i32("current_leader_epoch")?;
        }
        requested.fetch_offset = reader.i64("offset")?;
        if version >= 12 {
            reader.i32("last_fetched_epoch")?;
        }
        if version >= 5 {
            reader.i64("log_start_offset")?;
        }
        requested.max_bytes = bytes(reader.i32("partition_max_bytes")?);
        reader.tags()?;
        take(requested)
    })?;
    reader.tags()
}

fn bytes(raw: i32) -> u32 {
    u32::try_from(raw).unwrap_or(0)
}
