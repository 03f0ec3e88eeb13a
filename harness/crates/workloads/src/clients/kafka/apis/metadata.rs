//! Metadata: the brokers and the partition leaders of one topic or of all.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kafka_protocol::messages::metadata_request::{MetadataRequest, MetadataRequestTopic};
use plimsoll_checkers::history::error_code::UNKNOWN_TOPIC_OR_PARTITION;

use super::{Versions, topic_name};
use crate::clients::kafka::reader::{Malformed, Reader};
use crate::clients::{BrokerMetadata, ClusterMetadata, Metadata, PartitionMetadata, Response};

pub const VERSIONS: Versions = (1, WITH_TOPIC_IDS);

/// The first version with `allow_auto_topic_creation`.
const WITH_AUTO_CREATION_FLAG: i16 = 4;
pub const WITH_LEADER_EPOCHS: i16 = 7;
/// The first version with compact strings and arrays, and tagged fields (KIP-482).
const FLEXIBLE: i16 = 9;
const WITH_TOPIC_IDS: i16 = 10;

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
    let mut decoder = Decoder { reader, version };
    let (cluster, controller) = decoder.brokers()?;
    let mut metadata = Metadata {
        brokers: cluster.brokers,
        controller,
        code: UNKNOWN_TOPIC_OR_PARTITION,
        ..Metadata::default()
    };
    let mut topics = decoder.topics()?.into_iter();
    if let Some(own) = topics.find(|it| it.name == topic) {
        (metadata.code, metadata.topic_id) = (own.code, own.id);
        metadata.partitions = own.partitions;
    }
    Ok(Response::Metadata(metadata))
}

pub fn cluster_response(reader: &mut Reader<'_>, version: i16) -> Result<Response, Malformed> {
    let mut decoder = Decoder { reader, version };
    let (mut cluster, _) = decoder.brokers()?;
    for topic in decoder.topics()? {
        let id = topic.id.map(|id| (topic.name.clone(), id));
        cluster.topic_ids.extend(id);
        cluster.topics.insert(topic.name, topic.partitions);
    }
    Ok(Response::Cluster(cluster))
}

struct Topic {
    code: i16,
    name: String,
    id: Option<String>,
    partitions: Vec<PartitionMetadata>,
}

/// Reads a response in the encoding of its version.
struct Decoder<'r, 'a> {
    reader: &'r mut Reader<'a>,
    version: i16,
}

impl Decoder<'_, '_> {
    /// Reads everything before the topics. Also returns the controller's ID.
    fn brokers(&mut self) -> Result<(ClusterMetadata, Option<i32>), Malformed> {
        // The header's tagged fields.
        self.tags()?;
        if self.version >= 3 {
            let _throttle_ms = self.reader.i32()?;
        }
        let non_empty = |text: String| (!text.is_empty()).then_some(text);
        let mut cluster = ClusterMetadata::default();
        for _ in 0..self.count(11)? {
            let (id, host, port) = (self.reader.i32()?, self.string()?, self.reader.i32()?);
            cluster.brokers.push(BrokerMetadata { id, host, port });
            let rack = non_empty(self.string()?);
            cluster.racks.extend(rack.map(|rack| (id, rack)));
            self.tags()?;
        }
        if self.version >= 2 {
            cluster.id = non_empty(self.string()?);
        }
        Ok((cluster, Some(self.reader.i32()?).filter(|id| *id >= 0)))
    }

    fn topics(&mut self) -> Result<Vec<Topic>, Malformed> {
        (0..self.count(9)?).map(|_| self.topic()).collect()
    }

    fn topic(&mut self) -> Result<Topic, Malformed> {
        let (code, name) = (self.reader.i16()?, self.string()?);
        let id: &[u8] = match self.version >= WITH_TOPIC_IDS {
            true => self.reader.take(16)?,
            false => &[],
        };
        let _is_internal = self.reader.i8()?;
        let partitions = (0..self.count(18)?).map(|_| self.partition());
        let partitions = partitions.collect::<Result<_, _>>()?;
        if self.version >= 8 {
            let _authorized_operations = self.reader.i32()?;
        }
        self.tags()?;
        // A topic without an id has one of zeros.
        let has_id = id.iter().any(|byte| *byte != 0);
        Ok(Topic {
            code,
            name,
            id: has_id.then(|| URL_SAFE_NO_PAD.encode(id)),
            partitions,
        })
    }

    fn partition(&mut self) -> Result<PartitionMetadata, Malformed> {
        let code = self.reader.i16()?;
        let partition = self.reader.i32()?;
        let leader = self.reader.i32()?;
        let leader_epoch = if self.version >= WITH_LEADER_EPOCHS {
            self.reader.i32()?
        } else {
            -1
        };
        let (replicas, isr) = (self.broker_ids()?, self.broker_ids()?);
        if self.version >= 5 {
            let _offline_replicas = self.broker_ids()?;
        }
        self.tags()?;
        Ok(PartitionMetadata {
            code,
            partition,
            leader,
            leader_epoch,
            replicas,
            isr,
        })
    }

    fn broker_ids(&mut self) -> Result<Vec<i32>, Malformed> {
        (0..self.count(4)?).map(|_| self.reader.i32()).collect()
    }

    fn count(&mut self, element_bytes_min: usize) -> Result<usize, Malformed> {
        match self.version >= FLEXIBLE {
            true => self.reader.compact_count(element_bytes_min),
            false => self.reader.count(element_bytes_min),
        }
    }

    fn string(&mut self) -> Result<String, Malformed> {
        let text = match self.version >= FLEXIBLE {
            true => self.reader.compact_string(),
            false => self.reader.string(),
        };
        text.map(str::to_owned)
    }

    fn tags(&mut self) -> Result<(), Malformed> {
        match self.version >= FLEXIBLE {
            true => self.reader.tags(),
            false => Ok(()),
        }
    }
}
