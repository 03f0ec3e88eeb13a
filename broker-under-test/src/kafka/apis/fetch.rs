//! Fetch (key 1). Fetch sessions (KIP-227) are not supported, so every request is a full fetch.

use std::collections::BTreeMap;
use std::sync::Arc;

use kafka_protocol::messages::{BrokerId, FetchResponse, fetch_response};
use uuid::Uuid;

use super::by_topic::{PartitionSet, topic_name};
use crate::core::errors::ErrorCode;
use crate::core::ids::{TopicId, TopicPartition};
use crate::core::messages::fetch::{FetchPartition, FetchRequest, FetchedPartition};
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

pub(in crate::kafka) fn encode(
    version: i16,
    results: Vec<FetchedPartition>,
    error: ErrorCode,
) -> FetchResponse {
    let mut topics: BTreeMap<(String, u128), Vec<fetch_response::PartitionData>> = BTreeMap::new();
    for result in results {
        let key = (result.tp.topic.to_string(), result.topic_id);
        topics.entry(key).or_default().push(
            fetch_response::PartitionData::default()
                .with_partition_index(result.tp.partition)
                .with_error_code(result.error.0)
                .with_high_watermark(result.high_watermark)
                .with_last_stable_offset(result.high_watermark)
                .with_log_start_offset(result.log_start)
                .with_aborted_transactions(None)
                .with_preferred_read_replica(BrokerId(-1))
                .with_records(Some(result.records)),
        );
    }
    let responses = topics.into_iter().map(|((name, id), partitions)| {
        let topic = fetch_response::FetchableTopicResponse::default().with_partitions(partitions);
        if version >= 13 {
            topic.with_topic_id(Uuid::from_u128(id))
        } else {
            topic.with_topic(topic_name(&name))
        }
    });
    FetchResponse::default()
        .with_error_code(error.0)
        .with_responses(responses.collect())
}
