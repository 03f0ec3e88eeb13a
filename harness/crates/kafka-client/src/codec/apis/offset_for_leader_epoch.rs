//! OffsetForLeaderEpoch: the offset at which an epoch ends in the leader's log (KIP-320).

use std::collections::BTreeMap;

use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::{BrokerId, OffsetForLeaderEpochResponse};

use super::{Versions, topic_name};
use crate::messages::bulk::{ByPartition, EpochQuery};

pub(crate) const VERSIONS: Versions = (2, 3);

pub(crate) fn request(queries: &ByPartition<EpochQuery>) -> OffsetForLeaderEpochRequest {
    let topics = queries.iter().map(|(topic, partitions)| {
        let partitions = partitions.iter().map(|(partition, query)| {
            OffsetForLeaderPartition::default()
                .with_partition(*partition)
                .with_current_leader_epoch(query.current)
                .with_leader_epoch(query.earlier)
        });
        OffsetForLeaderTopic::default()
            .with_topic(topic_name(topic))
            .with_partitions(partitions.collect())
    });
    OffsetForLeaderEpochRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_topics(topics.collect())
}

/// Omits the partitions that returned an error, or whose log does not know the epoch.
pub(crate) fn response(response: &OffsetForLeaderEpochResponse) -> ByPartition<(i32, i64)> {
    let mut topics = ByPartition::new();
    for topic in &response.topics {
        let mut ends = BTreeMap::new();
        for end in &topic.partitions {
            if end.error_code == 0 && end.end_offset >= 0 {
                ends.insert(end.partition, (end.leader_epoch, end.end_offset));
            }
        }
        super::add_topic(&mut topics, &topic.topic, ends);
    }
    topics
}
