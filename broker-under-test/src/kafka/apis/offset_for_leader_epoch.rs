//! OffsetForLeaderEpoch (key 23, KIP-101, KIP-279 and KIP-320).

use kafka_protocol::messages::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, offset_for_leader_epoch_response,
};

use super::by_topic::{PartitionSet, by_topic, topic_name};
use crate::core::messages::client::{EpochEndOffset, EpochQuery};
use crate::kafka::body::{Body, WireError};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<Vec<EpochQuery>, WireError> {
    let request: OffsetForLeaderEpochRequest = body.decode()?;
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let name = topic.topic.as_str().into();
        for partition in topic.partitions {
            let tp = seen.add(&name, partition.partition)?;
            partitions.push(EpochQuery {
                tp,
                current_leader_epoch: partition.current_leader_epoch,
                leader_epoch: partition.leader_epoch,
            });
        }
    }
    Ok(partitions)
}

pub(in crate::kafka) fn encode(results: Vec<EpochEndOffset>) -> OffsetForLeaderEpochResponse {
    let topics = by_topic(
        results,
        |result| &result.tp.topic,
        |result| {
            offset_for_leader_epoch_response::EpochEndOffset::default()
                .with_error_code(result.error.0)
                .with_partition(result.tp.partition)
                .with_leader_epoch(result.leader_epoch)
                .with_end_offset(result.end_offset)
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        offset_for_leader_epoch_response::OffsetForLeaderTopicResult::default()
            .with_topic(topic_name(&name))
            .with_partitions(partitions)
    });
    OffsetForLeaderEpochResponse::default().with_topics(topics.collect())
}
