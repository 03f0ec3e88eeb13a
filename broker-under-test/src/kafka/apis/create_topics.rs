//! CreateTopics (key 19, KIP-4).

use kafka_protocol::messages::{CreateTopicsResponse, create_topics_response};
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::by_topic::topic_name;
use crate::core::messages::client::{CreateTopicResult, CreateTopicsRequest, NewTopic};
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(reader: &mut Reader) -> Result<CreateTopicsRequest, WireError> {
    let topics = reader.array("topics", |reader| {
        let topic = NewTopic {
            name: reader.string("topic_name")?,
            partitions: reader.i32("num_partitions")?,
            replication_factor: reader.i16("replication_factor")?,
            assignments: reader.array("assignments", |reader| {
                let index = reader.i32("partition")?;
                let nodes = reader.array("brokers", |reader| reader.i32("broker"))?;
                reader.tags()?;
                Ok((index, nodes))
            })?,
            configs: reader.array("configs", |reader| {
                let name = reader.string("config_name")?;
                let value = reader.nullable_string("config_value")?;
                reader.tags()?;
                Ok((name, value))
            })?,
        };
        reader.tags()?;
        Ok(topic)
    })?;
    let timeout_ms = reader.millis("timeout_ms")?;
    let validate_only = reader.bool("validate_only")?;
    Ok(CreateTopicsRequest {
        topics,
        validate_only,
        timeout_ms,
    })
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
