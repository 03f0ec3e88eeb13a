//! ListOffsets (key 2).

use kafka_protocol::messages::{ListOffsetsRequest, ListOffsetsResponse, list_offsets_response};

use super::by_topic::{PartitionSet, by_topic, topic_name};
use crate::core::messages::client::{ListOffset, ListOffsetResult};
use crate::kafka::body::{Body, WireError};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<Vec<ListOffset>, WireError> {
    let request: ListOffsetsRequest = body.decode()?;
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let name = topic.name.as_str().into();
        for partition in topic.partitions {
            let tp = seen.add(&name, partition.partition_index)?;
            partitions.push(ListOffset {
                tp,
                current_leader_epoch: partition.current_leader_epoch,
                timestamp: partition.timestamp,
            });
        }
    }
    Ok(partitions)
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
