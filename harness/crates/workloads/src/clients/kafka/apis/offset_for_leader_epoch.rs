//! OffsetForLeaderEpoch: the offset at which an epoch ends in the leader's log (KIP-320).

use std::collections::BTreeMap;

use kafka_protocol::messages::BrokerId;
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use super::{Versions, topic_name};
use crate::clients::bulk::{ByPartition, EpochQuery};
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (2, 3);

pub fn request(queries: &ByPartition<EpochQuery>) -> OffsetForLeaderEpochRequest {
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
pub fn response(reader: &mut Reader<'_>) -> Result<ByPartition<(i32, i64)>, Malformed> {
    let _throttle_ms = reader.i32()?;
    let mut topics = ByPartition::new();
    for _ in 0..reader.count(6)? {
        let (topic, mut ends) = (reader.string()?, BTreeMap::new());
        for _ in 0..reader.count(18)? {
            let (code, partition) = (reader.i16()?, reader.i32()?);
            let (epoch, end) = (reader.i32()?, reader.i64()?);
            if code == 0 && end >= 0 {
                ends.insert(partition, (epoch, end));
            }
        }
        super::add_topic(&mut topics, topic, ends);
    }
    Ok(topics)
}
