//! OffsetFetch: the committed offsets of one group, or of several from version 8 on (KIP-709).

use std::collections::BTreeMap;

use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequest, OffsetFetchRequestGroup};
use kafka_protocol::messages::{GroupId, OffsetFetchResponse};
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::messages::bulk::ByPartition;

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

/// Collects the offsets of the partitions without an error. The topics of one group and those of
/// several have the same structure, but share no trait.
macro_rules! offsets {
    ($topics:expr) => {{
        let mut topics = ByPartition::new();
        for topic in $topics {
            let mut offsets = BTreeMap::new();
            for partition in &topic.partitions {
                if partition.error_code == 0 {
                    offsets.insert(partition.partition_index, partition.committed_offset);
                }
            }
            super::add_topic(&mut topics, &topic.name, offsets);
        }
        topics
    }};
}

/// Returns the offsets of the only group, or else its error code.
pub(crate) fn response(response: &OffsetFetchResponse) -> Result<ByPartition<i64>, i16> {
    match response.error_code {
        0 => Ok(offsets!(&response.topics)),
        code => Err(code),
    }
}

/// Returns the offsets of the groups without an error.
pub(crate) fn batched_response(
    response: &OffsetFetchResponse,
) -> BTreeMap<String, ByPartition<i64>> {
    let groups = response.groups.iter().filter(|group| group.error_code == 0);
    groups
        .map(|group| (group.group_id.to_string(), offsets!(&group.topics)))
        .collect()
}
