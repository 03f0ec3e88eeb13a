//! ListGroups (key 16).

use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::{GroupId, ListGroupsRequest, ListGroupsResponse};

use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::core::metadata::consumer_groups::GroupState;
use crate::kafka::body::{Body, WireError};

pub(in crate::kafka) fn decode(body: &mut Body) -> Result<GroupRequest, WireError> {
    let request: ListGroupsRequest = body.decode()?;
    let states = request
        .states_filter
        .iter()
        .map(|state| state.to_lowercase());
    Ok(GroupRequest::List(states.collect()))
}

pub(in crate::kafka) fn encode(
    error: ErrorCode,
    groups: Vec<(String, String, GroupState)>,
) -> ListGroupsResponse {
    let groups = groups.into_iter().map(|(id, protocol_type, state)| {
        ListedGroup::default()
            .with_group_id(GroupId(id.into()))
            .with_protocol_type(protocol_type.into())
            .with_group_state(state.name().into())
    });
    ListGroupsResponse::default()
        .with_error_code(error.0)
        .with_groups(groups.collect())
}
