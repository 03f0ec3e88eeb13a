//! Metadata: the brokers and the partition leaders of one topic or of all.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};
use kafka_protocol::messages::metadata_response::{MetadataResponse, MetadataResponseTopic};
use plimsoll_checkers::history::error_code::{
    TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION,
};

use super::{Versions, broker_ids, topic_name};
use crate::messages::{BrokerMetadata, ClusterMetadata, Metadata, PartitionMetadata, Response};

pub(crate) const VERSIONS: Versions = (1, WITH_TOPIC_IDS);

/// The first version with `allow_auto_topic_creation`.
const WITH_AUTO_CREATION_FLAG: i16 = 4;
pub(crate) const WITH_LEADER_EPOCHS: i16 = 7;
const WITH_TOPIC_IDS: i16 = 10;

/// Requests `topic`, or all topics in versions where naming it could auto-create it.
pub(crate) fn request(topic: &str, version: i16) -> MetadataRequest {
    topics_request(&[topic], version)
}

/// Requests `topics`, or all topics in versions where naming them could auto-create them.
pub(crate) fn topics_request(topics: &[impl AsRef<str>], version: i16) -> MetadataRequest {
    if version < WITH_AUTO_CREATION_FLAG {
        return MetadataRequest::default().with_topics(None);
    }
    let wanted = topics
        .iter()
        .map(|topic| MetadataRequestTopic::default().with_name(Some(topic_name(topic.as_ref()))));
    MetadataRequest::default()
        .with_topics(Some(wanted.collect()))
        .with_allow_auto_topic_creation(false)
}

/// Requests the brokers, and either all topics or none.
pub(crate) fn cluster_request(topics: bool) -> MetadataRequest {
    MetadataRequest::default().with_topics((!topics).then(Vec::new))
}

pub(crate) fn response(response: &MetadataResponse, topic: &str) -> Response {
    let mut metadata = Metadata {
        brokers: brokers(response),
        controller: Some(response.controller_id.0).filter(|id| *id >= 0),
        code: UNKNOWN_TOPIC_OR_PARTITION,
        ..Metadata::default()
    };
    if let Some(own) = response.topics.iter().find(|listed| name(listed) == topic) {
        (metadata.code, metadata.topic_id) = (own.error_code, id(own));
        metadata.partitions = partitions(own);
    }
    Response::Metadata(metadata)
}

pub(crate) fn cluster_response(response: &MetadataResponse) -> Response {
    let mut cluster = ClusterMetadata {
        brokers: brokers(response),
        id: non_empty(response.cluster_id.as_deref()),
        ..ClusterMetadata::default()
    };
    for broker in &response.brokers {
        let rack = non_empty(broker.rack.as_deref());
        cluster
            .racks
            .extend(rack.map(|rack| (broker.node_id.0, rack)));
    }
    for topic in &response.topics {
        let name = name(topic);
        cluster
            .topic_ids
            .extend(id(topic).map(|id| (name.to_owned(), id)));
        cluster.topics.insert(name.to_owned(), partitions(topic));
    }
    Response::Cluster(cluster)
}

pub(crate) fn denied_topics(response: &MetadataResponse) -> BTreeSet<String> {
    let topics = response.topics.iter();
    let denied = topics.filter(|topic| topic.error_code == TOPIC_AUTHORIZATION_FAILED);
    denied.map(|topic| name(topic).to_owned()).collect()
}

fn non_empty(text: Option<&str>) -> Option<String> {
    text.filter(|text| !text.is_empty()).map(str::to_owned)
}

fn brokers(response: &MetadataResponse) -> Vec<BrokerMetadata> {
    let brokers = response.brokers.iter().map(|broker| BrokerMetadata {
        id: broker.node_id.0,
        host: broker.host.to_string(),
        port: broker.port,
    });
    brokers.collect()
}

fn name(topic: &MetadataResponseTopic) -> &str {
    topic.name.as_ref().map_or("", |name| name.as_str())
}

/// Returns the id as Kafka prints it. A topic without an id has one of zeros.
fn id(topic: &MetadataResponseTopic) -> Option<String> {
    let id = topic.topic_id;
    (!id.is_nil()).then(|| URL_SAFE_NO_PAD.encode(id.as_bytes()))
}

fn partitions(topic: &MetadataResponseTopic) -> Vec<PartitionMetadata> {
    let partitions = topic.partitions.iter().map(|partition| PartitionMetadata {
        code: partition.error_code,
        partition: partition.partition_index,
        leader: partition.leader_id.0,
        leader_epoch: partition.leader_epoch,
        replicas: broker_ids(&partition.replica_nodes),
        isr: broker_ids(&partition.isr_nodes),
    });
    partitions.collect()
}
