//! Metadata (key 3).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{self, BrokerId, MetadataResponse, TopicName, metadata_response};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::by_topic::topic_name;
use crate::core::messages::client::{self, MetadataRequest, TopicMetadata, TopicRef};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<MetadataRequest, WireError> {
    let request: messages::MetadataRequest = body.decode()?;
    let topic_ref = |topic: &MetadataRequestTopic| match &topic.name {
        Some(name) => TopicRef::Name(text(name)),
        None => TopicRef::Id(topic.topic_id.as_u128()),
    };
    // An empty list means all topics in version 0. Later versions use null for that.
    let topics = request
        .topics
        .filter(|topics| body.version > 0 || !topics.is_empty());
    Ok(MetadataRequest {
        topics: topics.map(|topics| topics.iter().map(topic_ref).collect()),
        allow_auto_create: request.allow_auto_topic_creation,
    })
}

pub(in crate::kafka) fn encode(
    version: i16,
    response: client::MetadataResponse,
) -> MetadataResponse {
    let brokers = response.brokers.into_iter().map(|(node, addr)| {
        let (host, port) = host_and_port(&addr);
        metadata_response::MetadataResponseBroker::default()
            .with_node_id(BrokerId(node))
            .with_host(host)
            .with_port(port)
    });
    let topics = response
        .topics
        .into_iter()
        .map(|topic| encode_topic(version, topic));
    MetadataResponse::default()
        .with_brokers(brokers.collect())
        .with_controller_id(BrokerId(response.controller))
        .with_topics(topics.collect())
        .with_cluster_id(Some(base64_id(response.cluster)))
}

fn encode_topic(version: i16, topic: TopicMetadata) -> metadata_response::MetadataResponseTopic {
    let ids = |nodes: Vec<i32>| nodes.into_iter().map(BrokerId).collect();
    let partitions = topic.partitions.into_iter().map(|partition| {
        metadata_response::MetadataResponsePartition::default()
            .with_error_code(partition.error.0)
            .with_partition_index(partition.partition)
            .with_leader_id(BrokerId(partition.leader))
            .with_replica_nodes(ids(partition.replicas))
            .with_isr_nodes(ids(partition.isr))
            .with_leader_epoch(partition.leader_epoch)
            .with_offline_replicas(ids(partition.offline))
    });
    let name = match topic.name {
        Some(name) => Some(TopicName(StrBytes::from_string(name))),
        None if version >= 12 => None,
        None => Some(topic_name("")),
    };
    metadata_response::MetadataResponseTopic::default()
        .with_error_code(topic.error.0)
        .with_name(name)
        .with_partitions(partitions.collect())
        .with_topic_id(Uuid::from_u128(topic.id))
}

/// Formats an ID as Kafka does: 22 characters of URL-safe base64 (KIP-78).
fn base64_id(id: u128) -> StrBytes {
    StrBytes::from_string(URL_SAFE_NO_PAD.encode(id.to_be_bytes()))
}

pub(super) fn host_and_port(addr: &str) -> (StrBytes, i32) {
    let (host, port) = addr.rsplit_once(':').unwrap_or((addr, "0"));
    (
        StrBytes::from_string(host.to_owned()),
        port.parse().unwrap_or(0),
    )
}

#[cfg(test)]
mod tests {
    use super::base64_id;

    #[test]
    fn ids_are_22_url_safe_characters() {
        assert_eq!(&*base64_id(0), "AAAAAAAAAAAAAAAAAAAAAA");
        assert_eq!(&*base64_id(1), "AAAAAAAAAAAAAAAAAAAAAQ");
        assert_eq!(&*base64_id(u128::MAX), "_____________________w");
    }
}
