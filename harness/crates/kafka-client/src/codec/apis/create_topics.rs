//! CreateTopics: creates a single topic (KIP-4).

use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use kafka_protocol::messages::{BrokerId, CreateTopicsResponse};
use kafka_protocol::protocol::StrBytes;

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::{NewTopic, Response};

pub(crate) const VERSIONS: Versions = (2, 4);

pub(crate) fn request(new: &NewTopic) -> CreateTopicsRequest {
    let configs = new.configs.iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_string(name.clone()))
            .with_value(Some(StrBytes::from_string(value.clone())))
    });
    let assignment = new.assignment();
    // A request has either an assignment or a size.
    let (partitions, replication_factor) = if assignment.is_empty() {
        (new.partitions, new.replication_factor)
    } else {
        (-1, -1)
    };
    let assignments = assignment
        .into_iter()
        .zip(0..)
        .map(|(replicas, partition)| {
            CreatableReplicaAssignment::default()
                .with_partition_index(partition)
                .with_broker_ids(replicas.into_iter().map(BrokerId).collect())
        });
    let topic = CreatableTopic::default()
        .with_name(topic_name(&new.name))
        .with_num_partitions(partitions)
        .with_replication_factor(replication_factor)
        .with_assignments(assignments.collect())
        .with_configs(configs.collect());
    CreateTopicsRequest::default()
        .with_topics(vec![topic])
        .with_timeout_ms(2000)
}

pub(crate) fn response(response: CreateTopicsResponse) -> Result<Response, Malformed> {
    let topic = first(response.topics, "the CreateTopics response has no topic")?;
    Ok(Response::TopicCreated {
        code: topic.error_code,
        message: topic.error_message.unwrap_or_default().to_string(),
    })
}
