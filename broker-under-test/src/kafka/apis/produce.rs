//! Produce (key 0).

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{self, ProduceResponse, produce_response};
use kafka_protocol::protocol::StrBytes;

use super::by_topic::{PartitionSet, by_topic, topic_name};
use crate::core::messages::client::{ProduceRequest, ProduceResult};
use crate::kafka::body::{Body, WireError, millis};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<ProduceRequest, WireError> {
    let request: messages::ProduceRequest = body.decode()?;
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for topic in request.topic_data {
        let name = topic.name.as_str().into();
        for partition in topic.partition_data {
            let tp = seen.add(&name, partition.index)?;
            partitions.push((tp, partition.records.unwrap_or_default()));
        }
    }
    Ok(ProduceRequest {
        acks: request.acks,
        timeout_ms: millis(request.timeout_ms),
        partitions,
    })
}

pub(in crate::kafka) fn encode(results: Vec<ProduceResult>) -> ProduceResponse {
    let topics = by_topic(
        results,
        |result| &result.tp.topic,
        |result| {
            produce_response::PartitionProduceResponse::default()
                .with_index(result.tp.partition)
                .with_error_code(result.error.0)
                .with_base_offset(result.base_offset)
                .with_log_append_time_ms(result.log_append_time_ms)
                .with_log_start_offset(result.log_start)
                .with_error_message(result.message.map(StrBytes::from_string))
        },
    );
    let responses = topics.into_iter().map(|(name, partitions)| {
        produce_response::TopicProduceResponse::default()
            .with_name(topic_name(&name))
            .with_partition_responses(partitions)
    });
    ProduceResponse::default().with_responses(responses.collect())
}

/// Encodes an empty response for versions 0 to 2, which `kafka-protocol` does not support. It lists
/// no topics because the request body is not decoded.
pub(in crate::kafka) fn encode_legacy(version: i16, correlation_id: i32) -> Bytes {
    let mut bytes = BytesMut::new();
    let throttle = version >= 1;
    bytes.put_i32(if throttle { 12 } else { 8 });
    bytes.put_i32(correlation_id);
    bytes.put_i32(0);
    if throttle {
        bytes.put_i32(0);
    }
    bytes.freeze()
}
