//! JoinGroup (key 11).

use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;
use kafka_protocol::messages::{JoinGroupRequest, JoinGroupResponse};

use super::group_fields::named_bytes;
use crate::core::messages::consumer_groups::{GroupRequest, JoinRequest, JoinResponse};
use crate::core::metadata::consumer_groups::Member;
use crate::kafka::body::{Body, WireError, millis, text};

/// Decodes the request. The server adds the client's host.
pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: JoinGroupRequest = body.decode()?;
    let rebalance_timeout_ms = match body.version {
        0 => request.session_timeout_ms,
        _ => request.rebalance_timeout_ms,
    };
    let protocols = request.protocols.iter();
    Ok(GroupRequest::Join(JoinRequest {
        group: text(&request.group_id),
        member_id: text(&request.member_id),
        requires_member_id: body.version >= 4,
        protocol_type: text(&request.protocol_type),
        member: Member {
            instance_id: request.group_instance_id.as_ref().map(text),
            client_id: text(&body.client_id),
            session_timeout_ms: millis(request.session_timeout_ms),
            rebalance_timeout_ms: millis(rebalance_timeout_ms),
            protocols: protocols
                .map(|protocol| named_bytes(&protocol.name, &protocol.metadata))
                .collect(),
            ..Member::default()
        },
    }))
}

pub(in crate::kafka) fn encode(response: JoinResponse) -> JoinGroupResponse {
    let members = response.members.into_iter().map(|(member, subscription)| {
        JoinGroupResponseMember::default()
            .with_member_id(member.id.into())
            .with_group_instance_id(member.instance_id.map(Into::into))
            .with_metadata(subscription)
    });
    JoinGroupResponse::default()
        .with_error_code(response.error.0)
        .with_generation_id(response.generation)
        .with_protocol_name(Some(response.protocol.into()))
        .with_leader(response.leader.into())
        .with_member_id(response.member_id.into())
        .with_members(members.collect())
}
