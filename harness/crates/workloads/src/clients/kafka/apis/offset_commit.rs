//! OffsetCommit: the offsets of one topic, from a client that has not joined the group.

use kafka_protocol::messages::GroupId;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::protocol::StrBytes;

use super::{Versions, topic_name};
use crate::clients::groups::GroupResponse;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (3, 7);

pub fn request(group: &str, topic: &str, offsets: &[(i32, i64)]) -> OffsetCommitRequest {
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

/// Decodes what follows the throttle time. The first error stands for all.
pub fn response(reader: &mut Reader<'_>) -> Result<GroupResponse, Malformed> {
    reader.non_empty(6, "the OffsetCommit response has no topic")?;
    reader.string()?;
    for _ in 0..reader.count(6)? {
        let (_partition, code) = (reader.i32()?, reader.i16()?);
        if code != 0 {
            return Ok(GroupResponse::Error(code));
        }
    }
    Ok(GroupResponse::Committed)
}
