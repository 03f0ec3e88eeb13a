//! SyncGroup (key 14).

use bytes::Bytes;
use kafka_protocol::messages::SyncGroupResponse;

use super::group_fields::{named_bytes, sender};
use crate::core::errors::ErrorCode;
use crate::core::messages::consumer_groups::GroupRequest;
use crate::kafka::reader::{Reader, WireError};

pub(in crate::kafka) fn decode(
    reader: &mut Reader,
    version: i16,
) -> Result<GroupRequest, WireError> {
    let sender = sender(reader, version >= 3)?;
    if version >= 5 {
        reader.nullable_string("protocol_type")?;
        reader.nullable_string("protocol_name")?;
    }
    let assignments = reader.array("assignments", named_bytes)?.into_iter();
    Ok(GroupRequest::Sync(sender, assignments.collect()))
}

pub(in crate::kafka) fn encode(error: ErrorCode, assignment: Bytes) -> SyncGroupResponse {
    SyncGroupResponse::default()
        .with_error_code(error.0)
        .with_assignment(assignment)
}
