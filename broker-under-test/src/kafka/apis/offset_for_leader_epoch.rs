//! OffsetForLeaderEpoch (key 23, KIP-101, KIP-279 and KIP-320).

use kafka_protocol::messages::{OffsetForLeaderEpochResponse, offset_for_leader_epoch_response};

use super::by_topic::{by_partition, by_topic, topic_name};
use crate::core::messages::client::{EpochEndOffset, EpochQuery};
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<Vec<EpochQuery>, WireError> {
    if version >= 3 {
        reader.i32("replica_id")?;
    }
    by_partition(reader, |reader, tp| {
        let query = EpochQuery {
            tp,
            current_leader_epoch: reader.i32("current_leader_epoch")?,
            leader_epoch: reader.i32("leader_epoch")?,
        };
        reader.tags()?;
        Ok(query)
    })
}

pub(in crate::kafka) fn encode(results: Vec<EpochEndOffset>) -> OffsetForLeaderEpochResponse {
    let topics = by_topic(
        results,
        |result| &result.tp.topic,
        |result| {
            offset_for_leader_epoch_response::EpochEndOffset::default()
                .with_error_code(result.error.0)
                .with_partition(result.tp.partition)
                .with_leader_epoch(result.leader_epoch)
                .with_end_offset(result.end_offset)
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        offset_for_leader_epoch_response::OffsetForLeaderTopicResult::default()
            .with_topic(topic_name(&name))
            .with_partitions(partitions)
    });
    OffsetForLeaderEpochResponse::default().with_topics(topics.collect())
}
