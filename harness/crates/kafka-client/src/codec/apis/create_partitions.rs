//! CreatePartitions: adds partitions to a single topic (KIP-195).

use kafka_protocol::messages::CreatePartitionsResponse;
use kafka_protocol::messages::create_partitions_request::{
    CreatePartitionsRequest, CreatePartitionsTopic,
};

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::Response;

pub(crate) const VERSIONS: Versions = (0, 1);

pub(crate) fn request(topic: &str, count: i32) -> CreatePartitionsRequest {
    let topic = CreatePartitionsTopic::default()
        .with_name(topic_name(topic))
        .with_count(count)
        .with_assignments(None);
    CreatePartitionsRequest::default()
        .with_topics(vec![topic])
        .with_timeout_ms(2000)
}

pub(crate) fn response(response: CreatePartitionsResponse) -> Result<Response, Malformed> {
    let topic = first(
        response.results,
        "the CreatePartitions response has no topic",
    )?;
    Ok(Response::PartitionsCreated {
        code: topic.error_code,
    })
}
