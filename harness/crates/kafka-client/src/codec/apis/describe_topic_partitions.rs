//! DescribeTopicPartitions: the eligible leader replicas, which Metadata leaves out (KIP-966).

use std::collections::BTreeMap;

use kafka_protocol::messages::DescribeTopicPartitionsResponse;
use kafka_protocol::messages::describe_topic_partitions_request::{
    DescribeTopicPartitionsRequest, TopicRequest,
};

use super::{Versions, add_topic, broker_ids, topic_name};
use crate::messages::bulk::ByPartition;

pub(crate) const VERSIONS: Versions = (0, 0);

pub(crate) fn request(topics: &[String]) -> DescribeTopicPartitionsRequest {
    let topic = |name: &String| TopicRequest::default().with_name(topic_name(name));
    DescribeTopicPartitionsRequest::default().with_topics(topics.iter().map(topic).collect())
}

/// Returns the leader epoch and the ELR of each partition.
pub(crate) fn response(response: DescribeTopicPartitionsResponse) -> ByPartition<(i32, Vec<i32>)> {
    let mut topics = ByPartition::new();
    for topic in response.topics {
        let mut partitions = BTreeMap::new();
        // A partition's error code only says that there is no leader.
        for partition in topic.partitions {
            let elr = broker_ids(&partition.eligible_leader_replicas.unwrap_or_default());
            partitions.insert(partition.partition_index, (partition.leader_epoch, elr));
        }
        add_topic(&mut topics, &topic.name.unwrap_or_default(), partitions);
    }
    topics
}
