//! ListOffsets: the log start or log end offsets of a leader or follower.

use kafka_protocol::messages::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use kafka_protocol::messages::{BrokerId, ListOffsetsResponse};

use super::{Versions, add_topic, of_one_topic, topic_name};
use crate::codec::DEBUGGING_REPLICA_ID;
use crate::messages::Response;
use crate::messages::bulk::ByPartition;
use crate::messages::records::Isolation;

pub(crate) const VERSIONS: Versions = (1, 8);

pub(crate) const LATEST: i64 = -1;
pub(crate) const EARLIEST: i64 = -2;
/// The first offset on the broker's own disk, from version 8 on (KIP-405).
pub(crate) const EARLIEST_LOCAL: i64 = -4;

pub(crate) fn request(partitions: &[i32], topic: &str, timestamp: i64) -> ListOffsetsRequest {
    let partitions = partitions.iter().map(|partition| {
        ListOffsetsPartition::default()
            .with_partition_index(*partition)
            .with_current_leader_epoch(-1)
            .with_timestamp(timestamp)
    });
    let topic = ListOffsetsTopic::default()
        .with_name(topic_name(topic))
        .with_partitions(partitions.collect());
    ListOffsetsRequest::default()
        .with_replica_id(BrokerId(DEBUGGING_REPLICA_ID))
        .with_topics(vec![topic])
}

/// Builds a request that only a leader with a current high watermark serves (KIP-207).
pub(crate) fn consumer_request(
    partitions: &[i32],
    topic: &str,
    isolation: Isolation,
) -> ListOffsetsRequest {
    request(partitions, topic, LATEST)
        .with_replica_id(BrokerId(-1))
        .with_isolation_level(isolation as i8)
}

/// Builds a consumer's request that only the leader of each partition's epoch in `epochs` serves.
pub(crate) fn fenced_request(epochs: &ByPartition<i32>, timestamp: i64) -> ListOffsetsRequest {
    let topics = epochs.iter().map(|(topic, epochs)| {
        let partitions = epochs.iter().map(|(partition, epoch)| {
            ListOffsetsPartition::default()
                .with_partition_index(*partition)
                .with_current_leader_epoch(*epoch)
                .with_timestamp(timestamp)
        });
        ListOffsetsTopic::default()
            .with_name(topic_name(topic))
            .with_partitions(partitions.collect())
    });
    ListOffsetsRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_topics(topics.collect())
}

pub(crate) fn response(response: &ListOffsetsResponse) -> Response {
    Response::Offsets(of_one_topic(by_partition(response)))
}

/// Returns the offsets of the partitions without an error.
pub(crate) fn by_partition(response: &ListOffsetsResponse) -> ByPartition<i64> {
    let mut topics = ByPartition::new();
    for topic in &response.topics {
        let found = topic
            .partitions
            .iter()
            .filter(|partition| partition.error_code == 0);
        let offsets = found.map(|partition| (partition.partition_index, partition.offset));
        add_topic(&mut topics, &topic.name, offsets.collect());
    }
    topics
}
