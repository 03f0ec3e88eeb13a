//! OffsetCommit (key 8). Offsets never expire.

use kafka_protocol::messages::OffsetCommitResponse;
use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};

use super::by_topic::{by_partition, by_topic, topic_name};
use super::group_fields::sender;
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::core::metadata::consumer_groups::CommittedOffset;
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<GroupRequest, WireError> {
    let sender = sender(reader, version >= 7)?;
    if version <= 4 {
        reader.i64("retention_time_ms")?;
    }
    let offsets = by_partition(reader, |reader, tp| {
        let offset = CommittedOffset {
            offset: reader.i64("committed_offset")?,
            leader_epoch: match version {
                6.. => reader.i32("committed_leader_epoch")?,
                _ => -1,
            },
            metadata: reader.nullable_string("metadata")?.unwrap_or_default(),
        };
        reader.tags()?;
        Ok((tp, offset))
    })?;
    Ok(GroupRequest::Commit(sender, offsets))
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
