//! ListGroups, FindCoordinator, OffsetFetch, OffsetCommit, DescribeGroups, ConsumerGroupDescribe and
//! LeaveGroup.

use std::collections::BTreeMap;

use bytes::BytesMut;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, FindCoordinatorRequest,
    FindCoordinatorResponse, GroupId, LeaveGroupRequest, LeaveGroupResponse, ListGroupsRequest,
    ListGroupsResponse,
};
use kafka_protocol::protocol::{Encodable, StrBytes};
use plimsoll_engine::session::key;

use super::{Api, Versions, offset_commit, offset_fetch, topic_name};
use crate::codec::reader::{Malformed, Reader};
use crate::codec::response::message;
use crate::messages::BrokerMetadata;
use crate::messages::bulk::ListedGroup;
use crate::messages::groups::{
    CoordinatorKey, GroupDescription, GroupRequest, GroupResponse, MemberDescription,
};

pub(crate) const LIST_VERSIONS: Versions = (1, 4);
pub(crate) const FIND_VERSIONS: Versions = (1, 2);
pub(crate) const CLASSIC_VERSIONS: Versions = (1, 4);
pub(crate) const CONSUMER_VERSIONS: Versions = (0, 0);
pub(crate) const LEAVE_VERSIONS: Versions = (1, 2);

type Decoded = Result<GroupResponse, Malformed>;

pub(crate) fn api(request: &GroupRequest) -> Api {
    match request {
        GroupRequest::List => Api::ListGroups,
        GroupRequest::FindCoordinator(_) => Api::FindCoordinator,
        GroupRequest::Offsets { .. } => Api::OffsetFetch,
        GroupRequest::Commit { .. } => Api::OffsetCommit,
        GroupRequest::DescribeClassic(_) => Api::DescribeGroups,
        GroupRequest::DescribeConsumer(_) => Api::ConsumerGroupDescribe,
        GroupRequest::Evict { .. } => Api::LeaveGroup,
    }
}

pub(crate) fn encode(
    request: &GroupRequest,
    topic: &str,
    out: &mut BytesMut,
    version: i16,
) -> anyhow::Result<()> {
    let text = |text: &String| StrBytes::from_string(text.clone());
    match request {
        GroupRequest::List => ListGroupsRequest::default().encode(out, version),
        GroupRequest::FindCoordinator(key) => {
            let (CoordinatorKey::Group(id) | CoordinatorKey::Transaction(id)) = key;
            FindCoordinatorRequest::default()
                .with_key(text(id))
                .with_key_type(matches!(key, CoordinatorKey::Transaction(_)).into())
                .encode(out, version)
        }
        GroupRequest::Offsets {
            group,
            partitions,
            require_stable,
        } => {
            let topic = OffsetFetchRequestTopic::default()
                .with_name(topic_name(topic))
                .with_partition_indexes(partitions.clone());
            offset_fetch::request(group, *require_stable, version)
                .with_topics(Some(vec![topic]))
                .encode(out, version)
        }
        GroupRequest::Commit { group, offsets } => {
            offset_commit::request(group, topic, offsets).encode(out, version)
        }
        GroupRequest::Evict { group, member } => LeaveGroupRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_member_id(text(member))
            .encode(out, version),
        GroupRequest::DescribeClassic(group) => DescribeGroupsRequest::default()
            .with_groups(vec![GroupId(text(group))])
            .encode(out, version),
        GroupRequest::DescribeConsumer(group) => ConsumerGroupDescribeRequest::default()
            .with_group_ids(vec![GroupId(text(group))])
            .encode(out, version),
    }
}

/// `reader` is at the end of the correlation id in `frame`.
pub(crate) fn decode(
    request: &GroupRequest,
    frame: &[u8],
    reader: &mut Reader<'_>,
    version: i16,
) -> Decoded {
    match request {
        GroupRequest::Commit { .. } => offset_commit::response(message(frame, version)?),
        GroupRequest::List => Ok(groups(&message(frame, version)?)),
        GroupRequest::Evict { .. } => Ok(evicted(&message(frame, version)?)),
        GroupRequest::FindCoordinator(_) => Ok(coordinator(&message(frame, version)?)),
        GroupRequest::Offsets { .. } => {
            Ok(match offset_fetch::response(&message(frame, version)?) {
                Ok(offsets) => GroupResponse::Offsets(offset_fetch::of_one_topic(offsets)),
                Err(code) => GroupResponse::Error(code),
            })
        }
        GroupRequest::DescribeClassic(_) => {
            let (_throttle_ms, _one_group) = (reader.i32()?, reader.count(1)?);
            unless_error(reader, |reader| classic_group(reader, version))
        }
        GroupRequest::DescribeConsumer(_) => {
            // The response header of a flexible version ends with tagged fields.
            reader.tags()?;
            let (_throttle_ms, _one_group) = (reader.i32()?, reader.compact_count(1)?);
            unless_error(reader, consumer_group)
        }
    }
}

/// Reads an error code, and decodes the rest if it is 0.
fn unless_error(reader: &mut Reader<'_>, rest: impl FnOnce(&mut Reader<'_>) -> Decoded) -> Decoded {
    match reader.i16()? {
        0 => rest(reader),
        code => Ok(GroupResponse::Error(code)),
    }
}

fn groups(response: &ListGroupsResponse) -> GroupResponse {
    let names = response
        .groups
        .iter()
        .map(|group| group.group_id.to_string());
    match response.error_code {
        0 => GroupResponse::Groups(names.collect()),
        code => GroupResponse::Error(code),
    }
}

/// Returns the groups with their states, unless the response is an error.
pub(crate) fn listed(response: &ListGroupsResponse) -> Option<BTreeMap<String, ListedGroup>> {
    let groups = response.groups.iter().map(|group| {
        let listed = ListedGroup {
            is_empty: group.group_state.as_str() == "Empty",
            was_joined: !group.protocol_type.as_str().is_empty(),
        };
        (group.group_id.to_string(), listed)
    });
    (response.error_code == 0).then(|| groups.collect())
}

fn evicted(response: &LeaveGroupResponse) -> GroupResponse {
    match response.error_code {
        0 => GroupResponse::Evicted,
        code => GroupResponse::Error(code),
    }
}

fn coordinator(response: &FindCoordinatorResponse) -> GroupResponse {
    match response.error_code {
        0 => GroupResponse::Coordinator(BrokerMetadata {
            id: response.node_id.0,
            host: response.host.to_string(),
            port: response.port,
        }),
        code => GroupResponse::Error(code),
    }
}

fn classic_group(reader: &mut Reader<'_>, version: i16) -> Decoded {
    let _group = reader.string()?;
    let state = reader.string()?.to_owned();
    let (_protocol_type, _protocol) = (reader.string()?, reader.string()?);
    let members = (0..reader.count(14)?).map(|_| classic_member(reader, version));
    Ok(GroupResponse::Described(GroupDescription {
        state,
        epoch: None,
        members: members.collect::<Result<_, _>>()?,
    }))
}

fn classic_member(reader: &mut Reader<'_>, version: i16) -> Result<MemberDescription, Malformed> {
    let id = reader.string()?.to_owned();
    if version >= 4 {
        let _instance_id = reader.string()?;
    }
    let (client_id, host) = (reader.string()?.to_owned(), reader.string()?.to_owned());
    let _subscription = reader.bytes()?;
    // The assignment is empty during a rebalance, and opaque if the members are not consumers.
    let partitions = classic_assignment(&mut Reader::new(reader.bytes()?)).unwrap_or_default();
    Ok(MemberDescription {
        id,
        client_id,
        host,
        partitions,
    })
}

fn classic_assignment(reader: &mut Reader<'_>) -> Result<Vec<String>, Malformed> {
    let _version = reader.i16()?;
    let mut partitions = Vec::new();
    for _ in 0..reader.count(6)? {
        let topic = checked_topic(reader.string()?)?;
        partitions.extend(reader.i32s()?.into_iter().map(|index| key(topic, index)));
    }
    Ok(partitions)
}

fn consumer_group(reader: &mut Reader<'_>) -> Decoded {
    let (_message, _group) = (reader.compact_string()?, reader.compact_string()?);
    let state = reader.compact_string()?.to_owned();
    let epoch = Some(reader.i32()?);
    let (_assignment_epoch, _assignor) = (reader.i32()?, reader.compact_string()?);
    let members = (0..reader.compact_count(16)?).map(|_| consumer_member(reader));
    Ok(GroupResponse::Described(GroupDescription {
        state,
        epoch,
        members: members.collect::<Result<_, _>>()?,
    }))
}

fn consumer_member(reader: &mut Reader<'_>) -> Result<MemberDescription, Malformed> {
    let id = reader.compact_string()?.to_owned();
    let (_instance_id, _rack) = (reader.compact_string()?, reader.compact_string()?);
    let _member_epoch = reader.i32()?;
    let client_id = reader.compact_string()?.to_owned();
    let host = reader.compact_string()?.to_owned();
    for _ in 0..reader.compact_count(1)? {
        let _subscribed_topic = reader.compact_string()?;
    }
    let _subscribed_regex = reader.compact_string()?;
    let (partitions, _target) = (consumer_assignment(reader)?, consumer_assignment(reader)?);
    reader.tags()?;
    Ok(MemberDescription {
        id,
        client_id,
        host,
        partitions,
    })
}

fn consumer_assignment(reader: &mut Reader<'_>) -> Result<Vec<String>, Malformed> {
    let mut partitions = Vec::new();
    for _ in 0..reader.compact_count(19)? {
        let _topic_id = reader.take(16)?;
        let topic = checked_topic(reader.compact_string()?)?;
        for _ in 0..reader.compact_count(4)? {
            partitions.push(key(topic, reader.i32()?));
        }
        reader.tags()?;
    }
    reader.tags()?;
    Ok(partitions)
}

/// The name is copied for each partition, so an overlong one would multiply the memory used.
fn checked_topic(name: &str) -> Result<&str, Malformed> {
    match name.len() {
        ..=249 => Ok(name),
        bytes => Err(Malformed(format!("a topic name has {bytes} bytes"))),
    }
}
