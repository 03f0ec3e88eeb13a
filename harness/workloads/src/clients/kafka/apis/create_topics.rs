//! CreateTopics: creates a single topic (KIP-4).

use kafka_protocol::messages::create_topics_request::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::{Versions, topic_name};
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::{NewTopic, Response};

pub const VERSIONS: Versions = (2, 4);

pub fn request(new: &NewTopic) -> CreateTopicsRequest {
    let configs = new.configs.iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_string(name.clone()))
            .with_value(Some(StrBytes::from_string(value.clone())))
    });
    let topic = CreatableTopic::default()
        .with_name(topic_name(&new.name))
        .with_num_partitions(new.partitions)
        .with_replication_factor(new.replication_factor)
        .with_configs(configs.collect());
    CreateTopicsRequest::default()
        .with_topics(vec![topic])
        .with_timeout_ms(2000)
}

pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    reader.non_empty(6, "the CreateTopics response has no topic")?;
    reader.string()?;
    let code = reader.i16()?;
    Ok(Response::TopicCreated {
        code,
        message: reader.string()?.to_owned(),
    })
}
