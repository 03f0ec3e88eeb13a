//! CreateTopics (key 19, KIP-4).

use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{self, BrokerId, CreateTopicsResponse, create_topics_response};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::by_topic::topic_name;
use crate::core::messages::client::{CreateTopicResult, CreateTopicsRequest, NewTopic};
use crate::kafka::body::{Body, WireError, millis, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<CreateTopicsRequest, WireError> {
    let request: messages::CreateTopicsRequest = body.decode()?;
    Ok(CreateTopicsRequest {
        topics: request.topics.iter().map(new_topic).collect(),
        validate_only: request.validate_only,
        timeout_ms: millis(request.timeout_ms),
    })
}

fn new_topic(topic: &CreatableTopic) -> NewTopic {
    let assignments = topic.assignments.iter().map(|assignment| {
        let nodes = assignment.broker_ids.iter().map(|&BrokerId(node)| node);
        (assignment.partition_index, nodes.collect())
    });
    let configs = topic.configs.iter();
    NewTopic {
        name: text(&topic.name),
        partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: assignments.collect(),
        configs: configs
            .map(|config| (text(&config.name), config.value.as_ref().map(text)))
            .collect(),
    }
}

pub(in crate::kafka) fn encode(results: Vec<CreateTopicResult>) -> CreateTopicsResponse {
    let topics = results.into_iter().map(|result| {
        create_topics_response::CreatableTopicResult::default()
            .with_name(topic_name(&result.name))
            .with_topic_id(Uuid::from_u128(result.id))
            .with_error_code(result.error.0)
            .with_error_message(result.message.map(StrBytes::from_string))
            .with_num_partitions(result.partitions)
            .with_replication_factor(result.replication_factor)
            .with_configs(Some(Vec::new()))
    });
    CreateTopicsResponse::default().with_topics(topics.collect())
}
