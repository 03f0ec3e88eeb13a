//! Heartbeat (key 12).

use kafka_protocol::messages::{HeartbeatRequest, HeartbeatResponse};

use super::group_fields::identity;
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::{GroupRequest, Sender};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: HeartbeatRequest = body.decode()?;
    Ok(GroupRequest::Heartbeat(Sender {
        group: text(&request.group_id),
        generation: request.generation_id,
        member: identity(&request.member_id, request.group_instance_id.as_ref()),
    }))
}

pub(in crate::kafka) fn encode(error: ErrorCode) -> HeartbeatResponse {
    HeartbeatResponse::default().with_error_code(error.0)
}
