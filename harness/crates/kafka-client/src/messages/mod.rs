//! The typed requests and responses that workloads exchange with Kafka, and the records in them.
//!
//! [`codec`](crate::codec) converts them to and from bytes.

pub mod bulk;
pub mod groups;
pub mod outcome;
mod placement;
pub(crate) mod record_format;
pub mod records;
pub mod topic_creation;
pub mod transactions;
mod varied_record;

use std::collections::BTreeMap;

use plimsoll_checkers::history::StoredBatch;
use plimsoll_checkers::history::events::TopicConfig;
use plimsoll_engine::session::key;
pub use record_format::{Compression, RecordFormat, identify, parse_number};
use serde::{Deserialize, Serialize};

/// A partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TopicPartition {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
}

impl TopicPartition {
    /// Returns the partition with this index in `topic`.
    pub fn new(topic: &str, partition: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            partition,
        }
    }

    /// Returns the name in a history, such as `orders-0`.
    pub fn key(&self) -> String {
        key(&self.topic, self.partition)
    }
}

/// A producer's identity and the sequence number of one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sequence {
    /// The ID assigned by InitProducerId (KIP-98).
    pub producer_id: i64,
    /// The epoch assigned with the ID.
    pub producer_epoch: i16,
    /// The batch's base sequence number within its partition.
    pub sequence: i32,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    /// The topic name.
    pub name: String,
    /// The number of partitions.
    pub partitions: i32,
    /// The number of replicas per partition.
    pub replication_factor: i16,
    /// Topic-level settings as `(name, value)` pairs.
    pub configs: Vec<(String, String)>,
    /// The id and rack of each broker, if the client must spread the replicas over the racks. If it
    /// is empty, the cluster places them.
    pub broker_racks: Vec<(i32, String)>,
}

/// Returns whether the topic setting `name` decides which records retention or compaction removes.
pub fn is_cleanup_setting(name: &str) -> bool {
    name.starts_with("retention.") || name == "cleanup.policy"
}

/// A request to append one record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Produce {
    /// The partition index.
    pub partition: i32,
    /// The number from which the record's key and payload are derived.
    pub value: i64,
    /// The required acknowledgments: 0, 1, or -1 for all in-sync replicas.
    pub acks: i16,
    /// How long the broker may wait for replication, in milliseconds.
    pub timeout_ms: i32,
    /// The producer ID and sequence number, if the producer is idempotent.
    pub sequence: Option<Sequence>,
    /// The encoding of the record.
    pub format: RecordFormat,
}

/// A request to read one partition from a given offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    /// The partition index.
    pub partition: i32,
    /// The first offset to return.
    pub offset: i64,
    /// The leader epoch known to the client, or -1 to skip the broker's check (KIP-320).
    pub leader_epoch: i32,
    /// Whether a follower may serve the request.
    pub any_replica: bool,
    /// Whether the records must come from the node that receives the request. Kafka brokers always
    /// serve their own replica, but other systems forward reads.
    pub exact_replica: bool,
    /// The consumer's `client.rack`. The leader may then name a follower instead of returning records.
    pub rack: Option<String>,
    /// How long the broker may wait for records, in milliseconds.
    pub max_wait_ms: i32,
    /// The response size limit in bytes.
    pub max_bytes: i32,
}

impl Fetch {
    /// Returns a fetch that the leader responds to at once, with up to 1 MiB of records.
    pub fn new(partition: i32, offset: i64) -> Self {
        Self {
            partition,
            offset,
            leader_epoch: -1,
            any_replica: false,
            exact_replica: false,
            rack: None,
            max_wait_ms: 0,
            max_bytes: 1 << 20,
        }
    }
}

/// The state of a broker's log directories.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogDirs {
    /// `(partition, size in bytes)` pairs from online directories.
    pub bytes: Vec<(i32, i64)>,
    /// The paths of offline directories.
    pub failed: Vec<String>,
}

/// The subject of a DescribeConfigs request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigResource {
    /// The node that receives the request, by its own `node.id`. KRaft controllers respond from
    /// Kafka 3.7 on (KIP-919).
    Broker(i32),
    /// The run's topic.
    Topic,
}

/// One setting as a node reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The property name.
    pub name: String,
    /// `None` if the value is unset, empty or secret.
    pub value: Option<String>,
    /// False for a property that the node was given but does not define.
    pub recognized: bool,
    /// Where the value is set.
    pub source: ConfigSource,
}

/// The origin of a setting's value (KIP-226).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// An override on the topic.
    Topic,
    /// The broker's file, or a dynamic setting of the broker or the cluster.
    Broker,
    /// The software's default.
    Default,
}

/// A request to one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Fetches the brokers and the topic's partition leaders.
    Metadata,
    /// Fetches the cluster's id and brokers.
    Cluster {
        /// Whether to include the partitions of every topic that the client may describe.
        topics: bool,
    },
    /// Fetches the log end offsets of these partitions from a leader or follower.
    LogEnds(Vec<i32>),
    /// Fetches the log start offset of one partition.
    LogStart(i32),
    /// Fetches the first offsets that a leader or follower has on its own disk, and not only in the remote tier.
    LocalStarts(Vec<i32>),
    /// Fetches the high watermarks of a leader or follower, given `(partition, fetch offset)` pairs.
    /// Fetching at the log end offset transfers no records.
    HighWatermarks(Vec<(i32, i64)>),
    /// Fetches the leader of the KRaft controller quorum.
    DescribeQuorum,
    /// Fetches the sizes of these partitions, and the offline log directories.
    LogDirs(Vec<i32>),
    /// Fetches the effective configuration of a node or the topic.
    DescribeConfigs(ConfigResource),
    /// Fetches the durability and retention settings of these topics.
    TopicConfigs(Vec<String>),
    /// Fetches the cluster's finalized feature levels.
    Features,
    /// Fetches the highest feature levels that the node's software supports.
    SupportedFeatures,
    /// Creates a topic.
    CreateTopic(NewTopic),
    /// Deletes the connection's topic.
    DeleteTopic,
    /// Raises the number of partitions of the connection's topic to this total.
    CreatePartitions(i32),
    /// Raises the log start offset of a partition, given `(partition, offset)`. An offset of -1 stands
    /// for the high watermark.
    DeleteRecords(i32, i64),
    /// Elects a leader for each of these partitions that has none, even from outside the ISR.
    ForceElection(Vec<i32>),
    /// Allocates an ID for an idempotent producer.
    InitProducerId,
    /// Appends a record.
    Produce(Produce),
    /// Reads records.
    Fetch(Fetch),
    /// Appends records with arbitrary contents.
    ProduceBatch(records::ProduceBatch),
    /// Reads records with their contents, and transaction markers.
    FetchLog(Fetch),
    /// Fetches from a leader the offsets at which a consumer's view of the log ends.
    ConsumerEnds(Vec<i32>, records::Isolation),
    /// Takes one step of a transaction.
    Transaction(transactions::TransactionRequest),
    /// Observes a group.
    Group(groups::GroupRequest),
    /// Observes many topics or groups.
    Bulk(bulk::BulkRequest),
    /// Sends a request about this topic instead of the connection's.
    OnTopic(String, Box<Request>),
}

impl Request {
    /// Returns whether the broker sends a response. Only Produce with `acks=0` has none.
    pub fn expects_response(&self) -> bool {
        match self {
            Request::Produce(produce) => produce.acks != 0,
            Request::OnTopic(_, request) => request.expects_response(),
            _ => true,
        }
    }
}

/// A partition in a Metadata response.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionMetadata {
    /// The partition's error code, such as `LEADER_NOT_AVAILABLE`, or 0.
    pub code: i16,
    /// The partition index.
    pub partition: i32,
    /// The leader's broker ID, or -1 if there is no leader.
    pub leader: i32,
    /// The leader epoch, or -1 before Metadata version 7.
    pub leader_epoch: i32,
    /// The broker IDs of all replicas.
    pub replicas: Vec<i32>,
    /// The broker IDs of the in-sync replicas.
    pub isr: Vec<i32>,
}

/// A broker in a Metadata response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerMetadata {
    /// The broker ID.
    pub id: i32,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: i32,
}

/// A Metadata response for one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The live brokers.
    pub brokers: Vec<BrokerMetadata>,
    /// Descriptions, with addresses, of advertised brokers that are not part of the test cluster.
    pub unknown_brokers: Vec<String>,
    /// The controller's ID in ZooKeeper mode. KRaft clusters report an arbitrary broker.
    pub controller: Option<i32>,
    /// The topic's error code, or 0.
    pub code: i16,
    /// The topic's id in Kafka's text form. `None` before Metadata version 10 (KIP-516).
    pub topic_id: Option<String>,
    /// The topic's partitions.
    pub partitions: Vec<PartitionMetadata>,
}

/// A Metadata response for the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterMetadata {
    /// The cluster's id, if it reports one.
    pub id: Option<String>,
    /// The live brokers.
    pub brokers: Vec<BrokerMetadata>,
    /// The rack of each broker that has one.
    pub racks: BTreeMap<i32, String>,
    /// The partitions of each topic.
    pub topics: BTreeMap<String, Vec<PartitionMetadata>>,
    /// The id of each topic that has one, as in [`Metadata::topic_id`].
    pub topic_ids: BTreeMap<String, String>,
}

/// The data in a Fetch response for one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fetched {
    /// The responding replica's high watermark.
    pub high_watermark: i64,
    /// The log start offset, or -1 before Fetch version 5.
    pub log_start: i64,
    /// `(offset, value)` pairs in response order, starting at the requested offset.
    pub records: Vec<(i64, i64)>,
    /// Headers of the batches that hold `records`.
    pub batches: Vec<StoredBatch>,
    /// The offset to request in the next fetch.
    pub next_offset: i64,
    /// Whether the records may have come from another node than the one that responded.
    pub is_replica_unknown: bool,
    /// The broker ID of the follower that the consumer should read from instead (KIP-392).
    pub preferred_replica: Option<i32>,
}

/// A node's response to a [`Request`]. [`plimsoll_checkers::history::error_code`] interprets its codes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The response to [`Request::Metadata`].
    Metadata(Metadata),
    /// The response to [`Request::Cluster`].
    Cluster(ClusterMetadata),
    /// The response to [`Request::DeleteTopic`].
    TopicDeleted {
        /// The Kafka error code, or 0.
        code: i16,
    },
    /// The response to [`Request::CreatePartitions`].
    PartitionsCreated {
        /// The Kafka error code, or 0. `INVALID_PARTITIONS` (37) if the topic has that many already.
        code: i16,
    },
    /// The response to [`Request::DeleteRecords`].
    RecordsDeleted {
        /// The Kafka error code, or 0.
        code: i16,
        /// The new log start offset. Meaningful only if `code` is 0.
        log_start: i64,
    },
    /// The response to [`Request::ForceElection`].
    Elected {
        /// A Kafka error code, or 0 if every partition has a leader.
        code: i16,
    },
    /// The response to [`Request::DescribeConfigs`].
    Configs {
        /// The Kafka error code, or 0.
        code: i16,
        /// The resource's settings.
        entries: Vec<ConfigEntry>,
    },
    /// The response to [`Request::TopicConfigs`], by topic. Topics that returned an error are omitted.
    TopicConfigs(BTreeMap<String, TopicConfig>),
    /// Feature levels by name. Empty if the cluster has none.
    Features(BTreeMap<String, i16>),
    /// The response to [`Request::CreateTopic`].
    TopicCreated {
        /// The Kafka error code, or 0.
        code: i16,
        /// The broker's error message, which may be empty.
        message: String,
    },
    /// The response to [`Request::InitProducerId`].
    ProducerId {
        /// The Kafka error code, or 0.
        code: i16,
        /// The assigned producer ID.
        producer_id: i64,
        /// The assigned producer epoch.
        producer_epoch: i16,
    },
    /// The response to [`Request::Produce`] or [`Request::ProduceBatch`].
    Produced {
        /// The Kafka error code, or 0.
        code: i16,
        /// The record's offset. Meaningful only if `code` is 0.
        offset: i64,
    },
    /// The response to a [`Request::Transaction`] that returns neither a producer ID nor an offset.
    Transaction {
        /// The Kafka error code, or 0.
        code: i16,
    },
    /// A send completed without an offset, for example with `acks=0`.
    Written,
    /// The response to [`Request::Fetch`].
    Fetched {
        /// The Kafka error code, or 0.
        code: i16,
        /// The records and offsets.
        fetched: Fetched,
    },
    /// `(partition, offset)` pairs. Partitions that returned an error are omitted.
    Offsets(Vec<(i32, i64)>),
    /// The response to [`Request::FetchLog`].
    Log(records::LogSlice),
    /// The response to [`Request::Group`].
    Group(groups::GroupResponse),
    /// The response to [`Request::Bulk`].
    Bulk(bulk::BulkResponse),
    /// The response to [`Request::LogDirs`].
    LogDirs(LogDirs),
    /// The response to [`Request::DescribeQuorum`].
    Quorum {
        /// The active controller's node ID, if known.
        leader: Option<i32>,
    },
}
