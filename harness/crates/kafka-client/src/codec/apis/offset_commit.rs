//! OffsetCommit: the offsets of one topic, from a client that has not joined the group.

use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{GroupId, OffsetCommitResponse};
use kafka_protocol::protocol::StrBytes;

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::groups::GroupResponse;

pub(crate) const VERSIONS: Versions = (3, 7);

pub(crate) fn request(group: &str, topic: &str, offsets: &[(i32, i64)]) -> OffsetCommitRequest {
    let partitions = offsets.iter().map(|(partition, offset)| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(*partition)
            .with_committed_offset(*offset)
    });
    let topic = OffsetCommitRequestTopic::default()
        .with_name(topic_name(topic))
        .with_partitions(partitions.collect());
    OffsetCommitRequest::default()
        .with_group_id(GroupId(StrBytes::from_string(group.to_owned())))
        .with_topics(vec![topic])
}

/// Returns the first error code of any partition as the result of the whole commit.
pub(crate) fn response(response: OffsetCommitResponse) -> Result<GroupResponse, Malformed> {
    let topic = first(response.topics, "the OffsetCommit response has no topic")?;
    let failed = topic
        .partitions
        .iter()
        .find(|partition| partition.error_code != 0);
    Ok(match failed {
        Some(partition) => GroupResponse::Error(partition.error_code),
        None => GroupResponse::Committed,
    })
}
