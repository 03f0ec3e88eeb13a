//! DescribeGroups (key 15).

use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::{DescribeGroupsRequest, DescribeGroupsResponse, GroupId};

use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::core::metadata::consumer_groups::{GroupMetadata, GroupState};
use crate::kafka::body::{Body, WireError, text};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: DescribeGroupsRequest = body.decode()?;
    let ids = request.groups.iter().map(|id| text(id));
    Ok(GroupRequest::Describe(ids.collect()))
}

pub(in crate::kafka) fn encode(
    error: ErrorCode,
    groups: Vec<(String, Option<GroupMetadata>)>,
) -> DescribeGroupsResponse {
    let groups = groups.into_iter().map(|(id, metadata)| {
        let group = match metadata {
            Some(metadata) => describe(metadata),
            None if error.is_none() => DescribedGroup::default().with_group_state("Dead".into()),
            None => DescribedGroup::default().with_error_code(error.0),
        };
        group.with_group_id(GroupId(id.into()))
    });
    DescribeGroupsResponse::default().with_groups(groups.collect())
}

/// As in Kafka, only a stable group reports its protocol, subscriptions and assignments.
fn describe(group: GroupMetadata) -> DescribedGroup {
    let protocol = (group.state == GroupState::Stable).then_some(group.protocol);
    let members = group.members.into_iter().map(|(id, member)| {
        let mut described = DescribedGroupMember::default();
        if let Some(protocol) = &protocol {
            described.member_metadata = member.subscription(protocol).unwrap_or_default();
            described.member_assignment = member.assignment;
        }
        described
            .with_member_id(id.into())
            .with_group_instance_id(member.instance_id.map(Into::into))
            .with_client_id(member.client_id.into())
            .with_client_host(member.client_host.into())
    });
    DescribedGroup::default()
        .with_members(members.collect())
        .with_group_state(group.state.name().into())
        .with_protocol_type(group.protocol_type.into())
        .with_protocol_data(protocol.unwrap_or_default().into())
}
