//! DescribeTopicPartitions: the eligible leader replicas, which Metadata leaves out (KIP-966).

use std::collections::BTreeMap;

use kafka_protocol::messages::describe_topic_partitions_request::{
    DescribeTopicPartitionsRequest, TopicRequest,
};

use super::{Versions, topic_name};
use crate::clients::bulk::ByPartition;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (0, 0);

pub fn request(topics: &[String]) -> DescribeTopicPartitionsRequest {
    let topic = |name: &String| TopicRequest::default().with_name(topic_name(name));
    DescribeTopicPartitionsRequest::default().with_topics(topics.iter().map(topic).collect())
}

/// Returns the leader epoch and the ELR of each partition.
pub fn response(reader: &mut Reader<'_>) -> Result<ByPartition<(i32, Vec<i32>)>, Malformed> {
    reader.tags()?;
    let _throttle_ms = reader.i32()?;
    let mut topics = ByPartition::new();
    for _ in 0..reader.compact_count(26)? {
        let (_code, topic) = (reader.i16()?, reader.compact_string()?);
        let (_id, _is_internal) = (reader.take(16)?, reader.i8()?);
        let mut partitions = BTreeMap::new();
        for _ in 0..reader.compact_count(20)? {
            // The error code only says that there is no leader.
            let (_code, partition) = (reader.i16()?, reader.i32()?);
            let (_leader, epoch) = (reader.i32()?, reader.i32()?);
            let (_replicas, _isr, elr) = (ids(reader)?, ids(reader)?, ids(reader)?);
            let (_last_known_elr, _offline) = (ids(reader)?, ids(reader)?);
            reader.tags()?;
            partitions.insert(partition, (epoch, elr));
        }
        let _authorized_operations = reader.i32()?;
        reader.tags()?;
        super::add_topic(&mut topics, topic, partitions);
    }
    Ok(topics)
}

fn ids(reader: &mut Reader<'_>) -> Result<Vec<i32>, Malformed> {
    let count = reader.compact_count(4)?;
    (0..count).map(|_| reader.i32()).collect()
}
