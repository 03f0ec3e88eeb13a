//! ElectLeaders (key 43, KIP-183 and KIP-460).

use kafka_protocol::messages;
use kafka_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_protocol::protocol::StrBytes;

use super::by_topic::{by_topic, partitions_or_all, topic_name};
use crate::core::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse, Election};
use crate::kafka::body::{Body, WireError, millis};

/// Decodes the request. Version 0 supports only preferred leader elections.
pub(in crate::kafka) fn decode(body: &mut Body) -> Result<ElectLeadersRequest, WireError> {
    let request: messages::ElectLeadersRequest = body.decode()?;
    let election = match request.election_type {
        0 => Election::Preferred,
        1 => Election::Unclean,
        other => Election::Unknown(other),
    };
    Ok(ElectLeadersRequest {
        election,
        partitions: partitions_or_all(request.topic_partitions, |topic| {
            (topic.topic, topic.partitions)
        })?,
        timeout_ms: millis(request.timeout_ms),
    })
}

pub(in crate::kafka) fn encode(
    version: i16,
    response: ElectLeadersResponse,
) -> messages::ElectLeadersResponse {
    let topics = by_topic(
        response.results,
        |result| &result.tp.topic,
        |result| {
            PartitionResult::default()
                .with_partition_id(result.tp.partition)
                .with_error_code(result.error.0)
                .with_error_message(result.message.map(StrBytes::from_string))
        },
    );
    let topics = topics.into_iter().map(|(name, partitions)| {
        ReplicaElectionResult::default()
            .with_topic(topic_name(&name))
            .with_partition_result(partitions)
    });
    let body =
        messages::ElectLeadersResponse::default().with_replica_election_results(topics.collect());
    match version {
        1.. => body.with_error_code(response.error.0),
        _ => body,
    }
}
