//! SyncGroup (key 14).

use bytes::Bytes;
use kafka_protocol::messages::{SyncGroupRequest, SyncGroupResponse};

use super::group_fields::{identity, named_bytes};
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::{GroupRequest, Sender};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: SyncGroupRequest = body.decode()?;
    let sender = Sender {
        group: text(&request.group_id),
        generation: request.generation_id,
        member: identity(&request.member_id, request.group_instance_id.as_ref()),
    };
    let assignments = request
        .assignments
        .iter()
        .map(|member| named_bytes(&member.member_id, &member.assignment));
    Ok(GroupRequest::Sync(sender, assignments.collect()))
}

pub(in crate::kafka) fn encode(error: ErrorCode, assignment: Bytes) -> SyncGroupResponse {
    SyncGroupResponse::default()
        .with_error_code(error.0)
        .with_assignment(assignment)
}
