//! Fetch (key 1). Fetch sessions (KIP-227) are not supported, so every request is a full fetch.

use std::sync::Arc;

use kafka_protocol::messages;

use super::by_topic::PartitionSet;
use crate::core::ids::TopicId;
use crate::core::messages::fetch::{FetchPartition, FetchRequest};
use crate::kafka::body::{Body, WireError, millis};

/// Maximum size of a fetch response, like Kafka's broker setting `fetch.max.bytes`.
const FETCH_BYTES_MAX: u32 = 16 << 20;

/// Looks up a topic name by ID (KIP-516). An unknown ID is decoded as an empty name, which the core
/// rejects.
pub type TopicNameLookup<'a> = &'a dyn Fn(TopicId) -> Option<Arc<str>>;

/// Decodes the request. Returns `None` if it refers to a fetch session.
pub(in crate::kafka) fn decode(
    body: &mut Body,
    name_of: TopicNameLookup<'_>,
) -> Result<Option<FetchRequest>, WireError> {
    let request: messages::FetchRequest = body.decode()?;
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let topic_id = topic.topic_id.as_u128();
        let name = if body.version >= 13 {
            name_of(topic_id).unwrap_or_else(|| "".into())
        } else {
            topic.topic.as_str().into()
        };
        for partition in topic.partitions {
            partitions.push(FetchPartition {
                tp: seen.add_with_id(&name, topic_id, partition.partition)?,
                topic_id,
                current_leader_epoch: partition.current_leader_epoch,
                fetch_offset: partition.fetch_offset,
                last_fetched_epoch: -1,
                max_bytes: bytes(partition.partition_max_bytes),
                high_watermark: -1,
                log_start: -1,
            });
        }
    }
    if request.session_id != 0 {
        return Ok(None);
    }
    Ok(Some(FetchRequest {
        follower: None,
        any_replica: body.version >= 11,
        min_bytes: bytes(request.min_bytes),
        max_wait_ms: millis(request.max_wait_ms),
        max_bytes: bytes(request.max_bytes).min(FETCH_BYTES_MAX),
        partitions,
    }))
}

fn bytes(raw: i32) -> u32 {
    u32::try_from(raw).unwrap_or(0)
}
