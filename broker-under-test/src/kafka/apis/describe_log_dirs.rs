//! DescribeLogDirs (key 35, KIP-113).

use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::{self, DescribeLogDirsResponse};
use kafka_protocol::protocol::StrBytes;

use super::by_topic::{by_topic, partitions_or_all, topic_name};
use crate::core::messages::describe::{DescribeLogDirsRequest, LogDirDescription};
use crate::kafka::body::{Body, WireError};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<DescribeLogDirsRequest, WireError> {
    let request: messages::DescribeLogDirsRequest = body.decode()?;
    let partitions = partitions_or_all(request.topics, |topic| (topic.topic, topic.partitions))?;
    Ok(DescribeLogDirsRequest {
        partitions: partitions.map(|partitions| partitions.into_iter().collect()),
    })
}

/// Builds the response. The volume sizes of version 4 (KIP-827) are reported as -1 (unknown).
pub(in crate::kafka) fn encode(response: LogDirDescription) -> DescribeLogDirsResponse {
    let topics = by_topic(
        response.replicas,
        |replica| &replica.tp.topic,
        |replica| {
            DescribeLogDirsPartition::default()
                .with_partition_index(replica.tp.partition)
                .with_partition_size(i64::try_from(replica.bytes).unwrap_or(i64::MAX))
                .with_offset_lag(replica.offset_lag)
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        DescribeLogDirsTopic::default()
            .with_name(topic_name(&name))
            .with_partitions(partitions)
    });
    let dir = DescribeLogDirsResult::default()
        .with_log_dir(StrBytes::from_string(response.path))
        .with_topics(topics.collect());
    DescribeLogDirsResponse::default().with_results(vec![dir])
}
