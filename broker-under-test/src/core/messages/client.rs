//! Kafka client requests and responses, independent of the protocol version.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::configs::{
    AlterConfigsRequest, AlteredResource, DescribeConfigsRequest, DescribedResource,
};
use super::consumer_groups::{GroupRequest, GroupResponse};
use super::delete_topics::{DeleteTopicResult, DeleteTopicsRequest};
use super::describe::{DescribeLogDirsRequest, LogDirDescription};
use super::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse};
use super::fetch::{FetchRequest, FetchResponse};
use crate::core::errors::ErrorCode;
use crate::core::ids::{Addr, ClusterId, NodeId, TopicId, TopicPartition};

/// A request on the client port.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientRequest {
    /// Produce (key 0).
    Produce(ProduceRequest),
    /// Fetch (key 1).
    Fetch(FetchRequest),
    /// ListOffsets (key 2).
    ListOffsets(Vec<ListOffset>),
    /// Metadata (key 3).
    Metadata(MetadataRequest),
    /// CreateTopics (key 19).
    CreateTopics(CreateTopicsRequest),
    /// InitProducerId (key 22) without a transactional id.
    InitProducerId,
    /// OffsetForLeaderEpoch (key 23).
    OffsetForLeaderEpoch(Vec<EpochQuery>),
    /// DeleteTopics (key 20).
    DeleteTopics(DeleteTopicsRequest),
    /// DescribeConfigs (key 32).
    DescribeConfigs(DescribeConfigsRequest),
    /// DescribeLogDirs (key 35).
    DescribeLogDirs(DescribeLogDirsRequest),
    /// ElectLeaders (key 43).
    ElectLeaders(ElectLeadersRequest),
    /// IncrementalAlterConfigs (key 44).
    AlterConfigs(AlterConfigsRequest),
    /// FindCoordinator (key 10) for these groups.
    FindCoordinator(Vec<String>),
    /// A request to the group coordinator.
    ConsumerGroup(Box<GroupRequest>),
}

/// The response to the [`ClientRequest`] of the same name.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientResponse {
    /// One result per partition, in request order.
    Produce(Vec<ProduceResult>),
    /// One result per partition, in request order.
    Fetch(FetchResponse),
    /// One result per partition, in request order.
    ListOffsets(Vec<ListOffsetResult>),
    /// The responding node's view of the cluster.
    Metadata(MetadataResponse),
    /// One result per topic, in request order.
    CreateTopics(Vec<CreateTopicResult>),
    /// A new producer id with epoch 0.
    InitProducerId {
        /// The error code.
        error: ErrorCode,
        /// The producer ID, or -1 on error.
        producer_id: i64,
        /// The producer epoch, or -1 on error.
        producer_epoch: i16,
    },
    /// One result per partition, in request order.
    OffsetForLeaderEpoch(Vec<EpochEndOffset>),
    /// One result per topic, in request order.
    DeleteTopics(Vec<DeleteTopicResult>),
    /// One result per resource, in request order.
    DescribeConfigs(Vec<DescribedResource>),
    /// The log directory of this node.
    DescribeLogDirs(LogDirDescription),
    /// One result per partition, in request order.
    ElectLeaders(ElectLeadersResponse),
    /// One result per resource, in request order.
    AlterConfigs(Vec<AlteredResource>),
    /// The requested groups and their coordinator, if one is available.
    FindCoordinator(Vec<String>, Option<(NodeId, Addr)>),
    /// The group coordinator's response.
    ConsumerGroup(Box<GroupResponse>),
}

/// A Produce request.
#[derive(Clone, Debug, PartialEq)]
pub struct ProduceRequest {
    /// The required acknowledgments: 0 (none), 1 (leader) or -1 (all in-sync replicas).
    pub acks: i16,
    /// How long to wait for acknowledgments, in milliseconds.
    pub timeout_ms: u64,
    /// One raw record batch per partition.
    pub partitions: Vec<(TopicPartition, Bytes)>,
}

impl ProduceRequest {
    /// Returns the total size of the batches in bytes.
    #[must_use]
    pub fn batch_bytes(&self) -> usize {
        self.partitions.iter().map(|(_, batch)| batch.len()).sum()
    }
}

/// The result of a Produce request for one partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ProduceResult {
    /// The partition.
    pub tp: TopicPartition,
    /// The error code.
    pub error: ErrorCode,
    /// Offset of the batch's first record, or -1.
    pub base_offset: i64,
    /// The append time if the topic uses `LogAppendTime` (KIP-32), or -1.
    pub log_append_time_ms: i64,
    /// First offset of the log, or -1.
    pub log_start: i64,
    /// A human-readable error message.
    pub message: Option<String>,
}

/// One partition of a ListOffsets request.
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffset {
    /// The partition.
    pub tp: TopicPartition,
    /// The leader epoch known to the client (KIP-320), or -1.
    pub current_leader_epoch: i32,
    /// The timestamp to search from, in milliseconds. The special values are -1 (high watermark),
    /// -2 (log start) and -3 (largest timestamp, KIP-734).
    pub timestamp: i64,
}

/// The result of a [`ListOffset`] query.
#[derive(Clone, Debug, PartialEq)]
pub struct ListOffsetResult {
    /// The partition.
    pub tp: TopicPartition,
    /// The error code.
    pub error: ErrorCode,
    /// The record's timestamp for a timestamp search, or -1.
    pub timestamp: i64,
    /// The offset, or -1.
    pub offset: i64,
    /// The leader's epoch, or -1.
    pub leader_epoch: i32,
}

/// A reference to a topic in a Metadata request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TopicRef {
    /// By name.
    Name(String),
    /// By id (KIP-516).
    Id(TopicId),
}

/// A Metadata request.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataRequest {
    /// The requested topics, or `None` for all.
    pub topics: Option<Vec<TopicRef>>,
    /// Whether unknown topics may be created.
    pub allow_auto_create: bool,
}

/// The responding node's view of the cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataResponse {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// Live brokers and their client listeners.
    pub brokers: Vec<(NodeId, Addr)>,
    /// The controller, or -1.
    pub controller: NodeId,
    /// The requested topics.
    pub topics: Vec<TopicMetadata>,
}

/// One topic of a [`MetadataResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicMetadata {
    /// The error code.
    pub error: ErrorCode,
    /// The topic name, if known.
    pub name: Option<String>,
    /// The topic ID, or 0.
    pub id: TopicId,
    /// The topic's partitions.
    pub partitions: Vec<PartitionMetadata>,
}

/// One partition of a [`TopicMetadata`].
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionMetadata {
    /// `LEADER_NOT_AVAILABLE` if the partition has no leader.
    pub error: ErrorCode,
    /// The partition index.
    pub partition: i32,
    /// The leader, or -1.
    pub leader: NodeId,
    /// The leader's epoch.
    pub leader_epoch: i32,
    /// All replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The ISR confirmed by the controller.
    pub isr: Vec<NodeId>,
    /// Replicas on brokers that are down.
    pub offline: Vec<NodeId>,
}

/// A CreateTopics request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CreateTopicsRequest {
    /// The topics.
    pub topics: Vec<NewTopic>,
    /// Whether to validate the request without applying it.
    pub validate_only: bool,
    /// The timeout in milliseconds.
    pub timeout_ms: u64,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewTopic {
    /// The topic name.
    pub name: String,
    /// The number of partitions, or -1 for the default.
    pub partitions: i32,
    /// The replication factor, or -1 for the default.
    pub replication_factor: i16,
    /// Manual assignments as `(partition, replicas)`. Empty for automatic placement.
    pub assignments: Vec<(i32, Vec<NodeId>)>,
    /// Settings by name.
    pub configs: Vec<(String, Option<String>)>,
}

/// The result of creating a [`NewTopic`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CreateTopicResult {
    /// The topic name.
    pub name: String,
    /// The topic ID, or 0.
    pub id: TopicId,
    /// The error code.
    pub error: ErrorCode,
    /// A human-readable error message.
    pub message: Option<String>,
    /// The number of partitions, or -1 on error.
    pub partitions: i32,
    /// The replication factor, or -1 on error.
    pub replication_factor: i16,
}

/// One partition of an OffsetForLeaderEpoch request (KIP-101).
#[derive(Clone, Debug, PartialEq)]
pub struct EpochQuery {
    /// The partition.
    pub tp: TopicPartition,
    /// The leader epoch known to the client (KIP-320), or -1.
    pub current_leader_epoch: i32,
    /// The epoch whose end offset is requested.
    pub leader_epoch: i32,
}

/// The result of an [`EpochQuery`].
#[derive(Clone, Debug, PartialEq)]
pub struct EpochEndOffset {
    /// The partition.
    pub tp: TopicPartition,
    /// The error code.
    pub error: ErrorCode,
    /// The largest epoch at or below the requested one (KIP-279), or -1.
    pub leader_epoch: i32,
    /// The exclusive end offset of that epoch, or -1.
    pub end_offset: i64,
}
