//! DeleteTopics: deletes a single topic (KIP-4).

use kafka_protocol::messages::DeleteTopicsRequest;

use super::{Versions, topic_name};
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (1, 3);

pub fn request(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest::default()
        .with_topic_names(vec![topic_name(topic)])
        .with_timeout_ms(4000)
}

pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    reader.non_empty(4, "the DeleteTopics response has no topic")?;
    reader.string()?;
    Ok(Response::TopicDeleted {
        code: reader.i16()?,
    })
}
