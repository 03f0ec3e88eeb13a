//! DescribeQuorum: the leader of the KRaft quorum (KIP-595). All versions use flexible encoding.

use kafka_protocol::messages::DescribeQuorumResponse;
use kafka_protocol::messages::describe_quorum_request::{
    DescribeQuorumRequest, PartitionData, TopicData,
};
use plimsoll_checkers::history::error_code::CLUSTER_AUTHORIZATION_FAILED;

use super::{Versions, topic_name};
use crate::messages::Response;
use crate::messages::bulk::QuorumState;

pub(crate) const VERSIONS: Versions = (0, 0);

pub(crate) fn request() -> DescribeQuorumRequest {
    let topic = TopicData::default()
        .with_topic_name(topic_name("__cluster_metadata"))
        .with_partitions(vec![PartitionData::default().with_partition_index(0)]);
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

pub(crate) fn response(response: &DescribeQuorumResponse) -> Response {
    let leader = match state(response) {
        QuorumState::Led { leader, .. } => Some(leader),
        QuorumState::Denied | QuorumState::Leaderless => None,
    };
    Response::Quorum { leader }
}

pub(crate) fn state(response: &DescribeQuorumResponse) -> QuorumState {
    if response.error_code == CLUSTER_AUTHORIZATION_FAILED {
        return QuorumState::Denied;
    }
    let topic = response.topics.first();
    let Some(partition) = topic.and_then(|topic| topic.partitions.first()) else {
        return QuorumState::Leaderless;
    };
    if response.error_code != 0 || partition.error_code != 0 || partition.leader_id.0 < 0 {
        return QuorumState::Leaderless;
    }
    let voters = partition.current_voters.iter();
    let log_ends = voters.map(|voter| (voter.replica_id.0, voter.log_end_offset));
    QuorumState::Led {
        leader: partition.leader_id.0,
        high_watermark: partition.high_watermark,
        log_ends: log_ends.collect(),
    }
}
