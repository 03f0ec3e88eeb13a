//! OffsetFetch: the committed offsets of one group, or of several from version 8 on (KIP-709).

use std::collections::BTreeMap;

use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequest, OffsetFetchRequestGroup};
use kafka_protocol::messages::{GroupId, OffsetFetchResponse};
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::messages::bulk::{CommittedOffset, GroupOffsets};

pub(crate) const VERSIONS: Versions = (3, 7);
pub(crate) const BATCHED_VERSIONS: Versions = (8, 8);

const WITH_REQUIRE_STABLE: i16 = 7;

/// Requests the group's offsets in all topics.
pub(crate) fn request(group: &str, require_stable: bool, version: i16) -> OffsetFetchRequest {
    OffsetFetchRequest::default()
        .with_group_id(group_id(group))
        .with_topics(None)
        .with_require_stable(require_stable && version >= WITH_REQUIRE_STABLE)
}

/// Requests the stable offsets of `groups` in all topics.
pub(crate) fn batched_request(groups: &[String]) -> OffsetFetchRequest {
    let groups = groups.iter().map(|group| {
        OffsetFetchRequestGroup::default()
            .with_group_id(group_id(group))
            .with_topics(None)
    });
    OffsetFetchRequest::default()
        .with_groups(groups.collect())
        .with_require_stable(true)
}

fn group_id(group: &str) -> GroupId {
    GroupId(StrBytes::from_string(group.to_owned()))
}

/// Collects the offsets of a group. The topics of one group and those of several have the same
/// structure, but share no trait.
macro_rules! offsets {
    ($topics:expr) => {{
        let mut topics = GroupOffsets::new();
        for topic in $topics {
            let mut offsets = BTreeMap::new();
            for partition in &topic.partitions {
                let committed = (partition.error_code == 0).then_some(CommittedOffset {
                    offset: partition.committed_offset,
                    has_leader_epoch: partition.committed_leader_epoch >= 0,
                });
                offsets.insert(partition.partition_index, committed);
            }
            super::add_topic(&mut topics, &topic.name, offsets);
        }
        topics
    }};
}

/// Returns the offsets of the only group, or else its error code.
pub(crate) fn response(response: &OffsetFetchResponse) -> Result<GroupOffsets, i16> {
    match response.error_code {
        0 => Ok(offsets!(&response.topics)),
        code => Err(code),
    }
}

/// Returns the `(partition, offset)` pairs of a response about one topic, without those of errors.
pub(crate) fn of_one_topic(offsets: GroupOffsets) -> Vec<(i32, i64)> {
    let partitions = offsets.into_values().flatten();
    partitions
        .filter_map(|(partition, committed)| Some((partition, committed?.offset)))
        .collect()
}

/// Returns the offsets of the groups without an error.
pub(crate) fn batched_response(response: &OffsetFetchResponse) -> BTreeMap<String, GroupOffsets> {
    let groups = response.groups.iter().filter(|group| group.error_code == 0);
    groups
        .map(|group| (group.group_id.to_string(), offsets!(&group.topics)))
        .collect()
}
