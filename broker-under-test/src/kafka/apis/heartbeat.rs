//! Heartbeat (key 12).

use kafka_protocol::messages::HeartbeatResponse;

use super::group_fields::sender;
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<GroupRequest, WireError> {
    sender(reader, version >= 3).map(GroupRequest::Heartbeat)
}

pub(in crate::kafka) fn encode(error: ErrorCode) -> HeartbeatResponse {
    HeartbeatResponse::default().with_error_code(error.0)
}
