//! OffsetFetch: the committed offsets of one group, or of several from version 8 on (KIP-709).

use std::collections::BTreeMap;

use kafka_protocol::messages::GroupId;
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequest, OffsetFetchRequestGroup};
use kafka_protocol::protocol::StrBytes;

use super::Versions;
use crate::clients::bulk::ByPartition;
use crate::clients::kafka::reader::{Malformed, Reader};

pub const VERSIONS: Versions = (3, 7);
pub const BATCHED_VERSIONS: Versions = (8, 8);

const WITH_LEADER_EPOCHS: i16 = 5;
pub const FLEXIBLE: i16 = 6;
const WITH_REQUIRE_STABLE: i16 = 7;

/// Requests the group's offsets in all topics.
pub fn request(group: &str, require_stable: bool, version: i16) -> OffsetFetchRequest {
    OffsetFetchRequest::default()
        .with_group_id(group_id(group))
        .with_topics(None)
        .with_require_stable(require_stable && version >= WITH_REQUIRE_STABLE)
}

/// Requests the stable offsets of `groups` in all topics.
pub fn batched_request(groups: &[String]) -> OffsetFetchRequest {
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

/// Returns the group's error code, and the offsets of the partitions without an error.
pub fn response(
    reader: &mut Reader<'_>,
    version: i16,
) -> Result<(i16, ByPartition<i64>), Malformed> {
    if version >= FLEXIBLE {
        reader.tags()?;
    }
    let _throttle_ms = reader.i32()?;
    let offsets = group_offsets(reader, version)?;
    Ok((reader.i16()?, offsets))
}

/// Returns the offsets of the groups without an error.
pub fn batched_response(
    reader: &mut Reader<'_>,
) -> Result<BTreeMap<String, ByPartition<i64>>, Malformed> {
    reader.tags()?;
    let _throttle_ms = reader.i32()?;
    let mut groups = BTreeMap::new();
    for _ in 0..reader.compact_count(5)? {
        let (group, offsets) = (reader.compact_string()?, flexible_offsets(reader)?);
        if reader.i16()? == 0 {
            groups.insert(group.to_owned(), offsets);
        }
        reader.tags()?;
    }
    Ok(groups)
}

/// Reads the offsets of one group, which its error code follows.
pub fn group_offsets(reader: &mut Reader<'_>, version: i16) -> Result<ByPartition<i64>, Malformed> {
    if version >= FLEXIBLE {
        return flexible_offsets(reader);
    }
    let mut topics = ByPartition::new();
    for _ in 0..reader.count(6)? {
        let (topic, mut offsets) = (reader.string()?, BTreeMap::new());
        for _ in 0..reader.count(16)? {
            let (partition, offset) = (reader.i32()?, reader.i64()?);
            if version >= WITH_LEADER_EPOCHS {
                let _leader_epoch = reader.i32()?;
            }
            let _metadata = reader.string()?;
            if reader.i16()? == 0 {
                offsets.insert(partition, offset);
            }
        }
        super::add_topic(&mut topics, topic, offsets);
    }
    Ok(topics)
}

fn flexible_offsets(reader: &mut Reader<'_>) -> Result<ByPartition<i64>, Malformed> {
    let mut topics = ByPartition::new();
    for _ in 0..reader.compact_count(3)? {
        let (topic, mut offsets) = (reader.compact_string()?, BTreeMap::new());
        for _ in 0..reader.compact_count(20)? {
            let (partition, offset) = (reader.i32()?, reader.i64()?);
            let (_leader_epoch, _metadata) = (reader.i32()?, reader.compact_string()?);
            if reader.i16()? == 0 {
                offsets.insert(partition, offset);
            }
            reader.tags()?;
        }
        reader.tags()?;
        super::add_topic(&mut topics, topic, offsets);
    }
    Ok(topics)
}
