//! DescribeQuorum: the leader of the KRaft quorum (KIP-595). All versions use flexible encoding.

use kafka_protocol::messages::DescribeQuorumResponse;
use kafka_protocol::messages::describe_quorum_request::{
    DescribeQuorumRequest, PartitionData, TopicData,
};

use super::{Versions, topic_name};
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (0, 0);

pub(crate) fn request() -> DescribeQuorumRequest {
    let topic = TopicData::default()
        .with_topic_name(topic_name("__cluster_metadata"))
        .with_partitions(vec![PartitionData::default().with_partition_index(0)]);
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

pub(crate) fn response(response: &DescribeQuorumResponse) -> Response {
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let leader = match partition {
        Some(partition) if response.error_code == 0 && partition.error_code == 0 => {
            Some(partition.leader_id.0).filter(|id| *id >= 0)
        }
        _ => None,
    };
    Response::Quorum { leader }
}
