//! DescribeQuorum: the leader of the KRaft quorum (KIP-595). All versions use flexible encoding.

use kafka_protocol::messages::describe_quorum_request::{
    DescribeQuorumRequest, PartitionData, TopicData,
};

use super::{Versions, topic_name};
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (0, 0);

pub fn request() -> DescribeQuorumRequest {
    let topic = TopicData::default()
        .with_topic_name(topic_name("__cluster_metadata"))
        .with_partitions(vec![PartitionData::default().with_partition_index(0)]);
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

/// Decodes the response up to the leader ID.
pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    reader.tags()?;
    let no_leader = Ok(Response::Quorum { leader: None });
    if reader.i16()? != 0 || reader.compact_count(1)? == 0 {
        return no_leader;
    }
    let name = reader.compact_count(1)?;
    reader.take(name)?;
    if reader.compact_count(26)? == 0 {
        return no_leader;
    }
    reader.i32()?;
    let code = reader.i16()?;
    let leader = reader.i32()?;
    let leader = (code == 0 && leader >= 0).then_some(leader);
    Ok(Response::Quorum { leader })
}
