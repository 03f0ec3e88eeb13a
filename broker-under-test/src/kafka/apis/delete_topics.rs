//! DeleteTopics (key 20). Version 6 adds deletion by topic ID (KIP-516).

use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{DeleteTopicsResponse, TopicName};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::core::messages::delete_topics::{DeleteTopicResult, DeleteTopicsRequest, TopicToDelete};
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<DeleteTopicsRequest, WireError> {
    let topics = reader.array("topics", |reader| {
        if version < 6 {
            let name = Some(reader.string("topic_name")?);
            return Ok(TopicToDelete { name, id: 0 });
        }
        let name = reader.nullable_string("topic_name")?;
        let id = reader.u128("topic_id")?;
        reader.tags()?;
        Ok(TopicToDelete { name, id })
    })?;
    Ok(DeleteTopicsRequest {
        topics,
        timeout_ms: reader.millis("timeout_ms")?,
    })
}

pub(in crate::kafka) fn encode(
    version: i16,
    results: Vec<DeleteTopicResult>,
) -> DeleteTopicsResponse {
    let text = |text: String| StrBytes::from_string(text);
    let responses = results.into_iter().map(|result| {
        // The name is not nullable before version 6.
        let name = match result.name {
            None if version < 6 => Some(String::new()),
            name => name,
        };
        DeletableTopicResult::default()
            .with_name(name.map(text).map(TopicName))
            .with_topic_id(Uuid::from_u128(result.id))
            .with_error_code(result.error.0)
            .with_error_message(result.message.map(text))
    });
    DeleteTopicsResponse::default().with_responses(responses.collect())
}
