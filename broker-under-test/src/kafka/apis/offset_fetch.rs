//! OffsetFetch (key 9), in the versions with one group per request.

use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponsePartition, OffsetFetchResponseTopic,
};
use kafka_protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};

use super::by_topic::{by_topic, partitions_or_all, topic_name};
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::core::metadata::consumer_groups::CommittedOffset;
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: OffsetFetchRequest = body.decode()?;
    let partitions = partitions_or_all(request.topics, |topic| {
        (topic.name, topic.partition_indexes)
    })?;
    Ok(GroupRequest::FetchOffsets(
        text(&request.group_id),
        partitions,
    ))
}

/// Builds the response. Each partition repeats `error`, because version 1 has no top-level error.
pub(in crate::kafka) fn encode(
    error: ErrorCode,
    offsets: Vec<(TopicPartition, Option<CommittedOffset>)>,
) -> OffsetFetchResponse {
    let topics = by_topic(
        offsets,
        |(tp, _)| &tp.topic,
        |(tp, committed)| {
            let partition = OffsetFetchResponsePartition::default()
                .with_partition_index(tp.partition)
                .with_error_code(error.0);
            match committed {
                Some(committed) => partition
                    .with_committed_offset(committed.offset)
                    .with_committed_leader_epoch(committed.leader_epoch)
                    .with_metadata(Some(committed.metadata.into())),
                None => partition.with_committed_offset(-1),
            }
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        OffsetFetchResponseTopic::default()
            .with_name(topic_name(&name))
            .with_partitions(partitions)
    });
    OffsetFetchResponse::default()
        .with_error_code(error.0)
        .with_topics(topics.collect())
}
