//! OffsetCommit (key 8). Offsets never expire.

use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use kafka_protocol::messages::{OffsetCommitRequest, OffsetCommitResponse};

use super::by_topic::{PartitionSet, by_topic, topic_name};
use super::group_fields::identity;
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::consumer_groups::{GroupRequest, Sender};
use crate::core::metadata::consumer_groups::CommittedOffset;
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: OffsetCommitRequest = body.decode()?;
    let sender = Sender {
        group: text(&request.group_id),
        generation: request.generation_id_or_member_epoch,
        member: identity(&request.member_id, request.group_instance_id.as_ref()),
    };
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topics {
        let name = topic.name.as_str().into();
        for partition in topic.partitions {
            let tp = seen.add(&name, partition.partition_index)?;
            let offset = CommittedOffset {
                offset: partition.committed_offset,
                leader_epoch: partition.committed_leader_epoch,
                metadata: text(&partition.committed_metadata.unwrap_or_default()),
            };
            partitions.push((tp, offset));
        }
    }
    Ok(GroupRequest::Commit(sender, partitions))
}

pub(in crate::kafka) fn encode(results: Vec<(TopicPartition, ErrorCode)>) -> OffsetCommitResponse {
    let topics = by_topic(
        results,
        |(tp, _)| &tp.topic,
        |(tp, error)| {
            OffsetCommitResponsePartition::default()
                .with_partition_index(tp.partition)
                .with_error_code(error.0)
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        OffsetCommitResponseTopic::default()
            .with_name(topic_name(&name))
            .with_partitions(partitions)
    });
    OffsetCommitResponse::default().with_topics(topics.collect())
}
