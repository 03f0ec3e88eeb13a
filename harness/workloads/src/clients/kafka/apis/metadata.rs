//! Metadata: the brokers and the partition leaders of one topic or of all.

use kafka_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};

use super::{Versions, topic_name};
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::{BrokerMetadata, ClusterMetadata, Metadata, PartitionMetadata, Response};

pub const VERSIONS: Versions = (1, 8);

/// The first version with `allow_auto_topic_creation`.
const WITH_AUTO_CREATION_FLAG: i16 = 4;
const UNKNOWN_TOPIC: i16 = 3;
pub const WITH_LEADER_EPOCHS: i16 = 7;

/// Requests `topic`, or all topics in versions where naming it could auto-create it.
pub fn request(topic: &str, version: i16) -> MetadataRequest {
    if version < WITH_AUTO_CREATION_FLAG {
        return MetadataRequest::default().with_topics(None);
    }
    let wanted = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
    MetadataRequest::default()
        .with_topics(Some(vec![wanted]))
        .with_allow_auto_topic_creation(false)
}

/// Requests the brokers, and either all topics or none.
pub fn cluster_request(topics: bool) -> MetadataRequest {
    MetadataRequest::default().with_topics((!topics).then(Vec::new))
}

pub fn response(reader: &mut Reader<'_>, topic: &str, version: i16) -> Result<Response, Malformed> {
    let (cluster, controller) = brokers(reader, version)?;
    let mut metadata = Metadata {
        brokers: cluster.brokers,
        controller,
        code: UNKNOWN_TOPIC,
        ..Metadata::default()
    };
    each_topic(reader, version, |name, code, partitions| {
        if name == topic {
            (metadata.code, metadata.partitions) = (code, partitions);
        }
    })?;
    Ok(Response::Metadata(metadata))
}

pub fn cluster_response(reader: &mut Reader<'_>, version: i16) -> Result<Response, Malformed> {
    let (mut cluster, _) = brokers(reader, version)?;
    each_topic(reader, version, |name, _, partitions| {
        cluster.topics.insert(name.to_owned(), partitions);
    })?;
    Ok(Response::Cluster(cluster))
}

/// Reads everything before the topics. Also returns the controller's ID.
fn brokers(
    reader: &mut Reader<'_>,
    version: i16,
) -> Result<(ClusterMetadata, Option<i32>), Malformed> {
    if version >= 3 {
        let _throttle_ms = reader.i32()?;
    }
    let non_empty = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    let mut cluster = ClusterMetadata::default();
    for _ in 0..reader.count(12)? {
        let (id, host, port) = (reader.i32()?, reader.string()?.to_owned(), reader.i32()?);
        cluster.brokers.push(BrokerMetadata { id, host, port });
        let rack = non_empty(reader.string()?);
        cluster.racks.extend(rack.map(|rack| (id, rack)));
    }
    if version >= 2 {
        cluster.id = non_empty(reader.string()?);
    }
    Ok((cluster, Some(reader.i32()?).filter(|id| *id >= 0)))
}

/// Passes the name, error code and partitions of each topic to `visit`.
fn each_topic(
    reader: &mut Reader<'_>,
    version: i16,
    mut visit: impl FnMut(&str, i16, Vec<PartitionMetadata>),
) -> Result<(), Malformed> {
    for _ in 0..reader.count(9)? {
        let (code, name) = (reader.i16()?, reader.string()?);
        let _is_internal = reader.i8()?;
        let partitions = (0..reader.count(18)?).map(|_| partition(reader, version));
        let partitions = partitions.collect::<Result<_, _>>()?;
        if version >= 8 {
            let _authorized_operations = reader.i32()?;
        }
        visit(name, code, partitions);
    }
    Ok(())
}

fn partition(reader: &mut Reader<'_>, version: i16) -> Result<PartitionMetadata, Malformed> {
    let code = reader.i16()?;
    let partition = reader.i32()?;
    let leader = reader.i32()?;
    let leader_epoch = if version >= WITH_LEADER_EPOCHS {
        reader.i32()?
    } else {
        -1
    };
    let (replicas, isr) = (reader.i32s()?, reader.i32s()?);
    if version >= 5 {
        let _offline_replicas = reader.i32s()?;
    }
    Ok(PartitionMetadata {
        code,
        partition,
        leader,
        leader_epoch,
        replicas,
        isr,
    })
}
