//! LeaveGroup (key 13). Version 3 allows several members per request (KIP-345).

use kafka_protocol::messages::leave_group_response::MemberResponse;
use kafka_protocol::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::group_fields::identity;
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::{GroupRequest, MemberIdentity};
use crate::kafka::body::{Body, WireError, text};

/// The maximum number of members per request. Each may require a scan of the group.
const MEMBERS_MAX: usize = 1_000;

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: LeaveGroupRequest = body.decode()?;
    let group = text(&request.group_id);
    if body.version < 3 {
        return Ok(GroupRequest::Leave(
            group,
            vec![identity(&request.member_id, None)],
        ));
    }
    if request.members.len() > MEMBERS_MAX {
        return Err(WireError::TooMany("members", MEMBERS_MAX));
    }
    let members = request
        .members
        .iter()
        .map(|member| identity(&member.member_id, member.group_instance_id.as_ref()));
    Ok(GroupRequest::Leave(group, members.collect()))
}

pub(in crate::kafka) fn encode(
    version: i16,
    error: ErrorCode,
    results: Vec<(MemberIdentity, ErrorCode)>,
) -> LeaveGroupResponse {
    if version < 3 {
        let error = results.first().map_or(error, |(_, error)| *error);
        return LeaveGroupResponse::default().with_error_code(error.0);
    }
    let members = results.into_iter().map(|(member, error)| {
        MemberResponse::default()
            .with_member_id(member.id.into())
            .with_group_instance_id(member.instance_id.map(Into::into))
            .with_error_code(error.0)
    });
    LeaveGroupResponse::default()
        .with_error_code(error.0)
        .with_members(members.collect())
}
