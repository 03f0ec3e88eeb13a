//! ElectLeaders: requests unclean elections (KIP-460).

use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::{ElectLeadersRequest, ElectLeadersResponse};
use plimsoll_checkers::history::error_code::ELECTION_NOT_NEEDED;

use super::{Versions, first, topic_name};
use crate::codec::reader::Malformed;
use crate::messages::Response;

/// Version 0 has only preferred elections.
pub(crate) const VERSIONS: Versions = (1, 1);
const UNCLEAN: i8 = 1;

pub(crate) fn request(partitions: &[i32], topic: &str) -> ElectLeadersRequest {
    let topic = TopicPartitions::default()
        .with_topic(topic_name(topic))
        .with_partitions(partitions.to_vec());
    ElectLeadersRequest::default()
        .with_election_type(UNCLEAN)
        .with_topic_partitions(Some(vec![topic]))
        .with_timeout_ms(4000)
}

pub(crate) fn response(response: ElectLeadersResponse) -> Result<Response, Malformed> {
    if response.error_code != 0 {
        return Ok(Response::Elected {
            code: response.error_code,
        });
    }
    let topic = first(
        response.replica_election_results,
        "the ElectLeaders response has no topic",
    )?;
    let mut codes = topic
        .partition_result
        .iter()
        .map(|partition| partition.error_code);
    let error = codes.rfind(|code| !matches!(*code, 0 | ELECTION_NOT_NEEDED));
    Ok(Response::Elected {
        code: error.unwrap_or(0),
    })
}
