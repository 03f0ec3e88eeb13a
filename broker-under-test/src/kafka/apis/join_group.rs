//! JoinGroup (key 11).

use kafka_protocol::messages::JoinGroupResponse;
use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;

use super::group_fields::{identity, named_bytes};
use crate::core::messages::consumer_groups::{GroupRequest, JoinRequest, JoinResponse};
use crate::core::metadata::consumer_groups::Member;
use crate::kafka::reader::{Reader, WireError};

/// Decodes the request. The server adds the client's host.
pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
    client_id: String,
) -> Result<GroupRequest, WireError> {
    let group = reader.string("group_id")?;
    let session_timeout_ms = reader.millis("session_timeout_ms")?;
    let rebalance_timeout_ms = match version {
        0 => session_timeout_ms,
        _ => reader.millis("rebalance_timeout_ms")?,
    };
    let identity = identity(reader, version >= 5)?;
    Ok(GroupRequest::Join(JoinRequest {
        group,
        member_id: identity.id,
        requires_member_id: version >= 4,
        protocol_type: reader.string("protocol_type")?,
        member: Member {
            instance_id: identity.instance_id,
            client_id,
            session_timeout_ms,
            rebalance_timeout_ms,
            protocols: reader.array("protocols", named_bytes)?,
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
