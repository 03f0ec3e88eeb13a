//! ElectLeaders: requests unclean elections (KIP-460).

use kafka_protocol::messages::ElectLeadersRequest;
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use plimsoll_checkers::history::error_code::ELECTION_NOT_NEEDED;

use super::{Versions, topic_name};
use crate::clients::Response;
use crate::clients::kafka::reader::{Malformed, Reader};

/// Version 0 has only preferred elections.
pub const VERSIONS: Versions = (1, 1);
const UNCLEAN: i8 = 1;

pub fn request(partitions: &[i32], topic: &str) -> ElectLeadersRequest {
    let topic = TopicPartitions::default()
        .with_topic(topic_name(topic))
        .with_partitions(partitions.to_vec());
    ElectLeadersRequest::default()
        .with_election_type(UNCLEAN)
        .with_topic_partitions(Some(vec![topic]))
        .with_timeout_ms(4000)
}

pub fn response(reader: &mut Reader<'_>) -> Result<Response, Malformed> {
    let _throttle_ms = reader.i32()?;
    let mut code = reader.i16()?;
    if code == 0 {
        reader.non_empty(6, "the ElectLeaders response has no topic")?;
        reader.string()?;
        for _ in 0..reader.count(8)? {
            let (_partition, result, _message) = (reader.i32()?, reader.i16()?, reader.string()?);
            if !matches!(result, 0 | ELECTION_NOT_NEEDED) {
                code = result;
            }
        }
    }
    Ok(Response::Elected { code })
}
