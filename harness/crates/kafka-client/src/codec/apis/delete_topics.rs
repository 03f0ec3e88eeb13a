//! DeleteTopics: deletes a single topic (KIP-4).

use kafka_protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse};

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (1, 3);

pub(crate) fn request(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest::default()
        .with_topic_names(vec![topic_name(topic)])
        .with_timeout_ms(4000)
}

pub(crate) fn response(response: DeleteTopicsResponse) -> Result<Response, Malformed> {
    let topic = first(response.responses, "the DeleteTopics response has no topic")?;
    Ok(Response::TopicDeleted {
        code: topic.error_code,
    })
}
