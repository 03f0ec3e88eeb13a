//! ListOffsets (key 2).

use kafka_protocol::messages::{ListOffsetsResponse, list_offsets_response};

use super::by_topic::{by_partition, by_topic, topic_name};
use crate::core::messages::client::{ListOffset, ListOffsetResult};
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<Vec<ListOffset>, WireError> {
    reader.i32("replica_id")?;
    if version >= 2 {
        reader.i8("isolation_level")?;
    }
    by_partition(reader, |reader, tp| {
        let current_leader_epoch = match version {
            4.. => reader.i32("current_leader_epoch")?,
            _ => -1,
        };
        let timestamp = reader.i64("timestamp")?;
        reader.tags()?;
        Ok(ListOffset {
            tp,
            current_leader_epoch,
            timestamp,
        })
    })
}

pub(in crate::kafka) fn encode(
    version: i16,
    results: Vec<ListOffsetResult>,
) -> ListOffsetsResponse {
    let topics = by_topic(
        results,
        |result| &result.tp.topic,
        |result| {
            let response = list_offsets_response::ListOffsetsPartitionResponse::default()
                .with_partition_index(result.tp.partition)
                .with_error_code(result.error.0)
                .with_timestamp(result.timestamp)
                .with_offset(result.offset);
            if version >= 4 {
                response.with_leader_epoch(result.leader_epoch)
            } else {
                response
            }
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        list_offsets_response::ListOffsetsTopicResponse::default()
            .with_name(topic_name(&name))
            .with_partitions(partitions)
    });
    ListOffsetsResponse::default().with_topics(topics.collect())
}
