//! DeleteTopics (key 20). Version 6 adds deletion by topic ID (KIP-516).

use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{self, DeleteTopicsResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::core::messages::delete_topics::{DeleteTopicResult, DeleteTopicsRequest, TopicToDelete};
use crate::kafka::body::{Body, WireError, millis, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<DeleteTopicsRequest, WireError> {
    let request: messages::DeleteTopicsRequest = body.decode()?;
    // A version has only one of the two lists.
    let by_name = request.topic_names.iter().map(|name| TopicToDelete {
        name: Some(text(name)),
        id: 0,
    });
    let by_name_or_id = request.topics.iter().map(|topic| TopicToDelete {
        name: topic.name.as_deref().map(text),
        id: topic.topic_id.as_u128(),
    });
    Ok(DeleteTopicsRequest {
        topics: by_name.chain(by_name_or_id).collect(),
        timeout_ms: millis(request.timeout_ms),
    })
}

pub(in crate::kafka) fn encode(
    version: i16,
    results: Vec<DeleteTopicResult>,
) -> DeleteTopicsResponse {
    let responses = results.into_iter().map(|result| {
        // The name is not nullable before version 6.
        let name = match result.name {
            None if version < 6 => Some(String::new()),
            name => name,
        };
        DeletableTopicResult::default()
            .with_name(name.map(StrBytes::from_string).map(TopicName))
            .with_topic_id(Uuid::from_u128(result.id))
            .with_error_code(result.error.0)
            .with_error_message(result.message.map(StrBytes::from_string))
    });
    DeleteTopicsResponse::default().with_responses(responses.collect())
}
