//! The supported Kafka APIs. Each module has a version range, a request builder and a decoder.
//!
//! Most ranges reach back to Kafka 0.11 and end before the first flexible version (KIP-482).

pub mod api_versions;
mod bulk;
mod create_partitions;
mod create_topics;
mod delete_records;
mod delete_topics;
mod describe_acls;
mod describe_client_quotas;
mod describe_configs;
mod describe_log_dirs;
mod describe_quorum;
mod describe_topic_partitions;
mod elect_leaders;
mod features;
mod fetch;
pub(super) mod groups;
mod init_producer_id;
mod list_offsets;
mod metadata;
mod offset_commit;
mod offset_fetch;
mod offset_for_leader_epoch;
mod produce;
pub(crate) mod sasl;
mod transactions;

use std::collections::BTreeMap;

use bytes::BytesMut;
use kafka_protocol::messages::{ApiKey, BrokerId, TopicName};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::framing::RequestContext;
use super::reader::{Malformed, Reader};
use super::response::message;
use crate::messages::bulk::ByPartition;
use crate::messages::{Request, Response};

/// An inclusive range of API versions.
pub type Versions = (i16, i16);

/// A Kafka API that the client supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Api {
    /// Lists brokers and partition leaders.
    Metadata,
    /// Creates topics.
    CreateTopics,
    /// Appends records.
    Produce,
    /// Reads records.
    Fetch,
    /// Looks up log start and end offsets.
    ListOffsets,
    /// Allocates a producer ID (KIP-98).
    InitProducerId,
    /// Adds partitions to a transaction (KIP-98).
    AddPartitionsToTxn,
    /// Commits or aborts a transaction (KIP-98).
    EndTxn,
    /// Describes the KRaft quorum (KIP-595).
    DescribeQuorum,
    /// Describes log directories (KIP-113).
    DescribeLogDirs,
    /// Describes broker and topic settings (KIP-133).
    DescribeConfigs,
    /// Lists API versions and feature levels (KIP-35, KIP-584).
    ApiVersions,
    /// Lists groups.
    ListGroups,
    /// Finds a group or transaction coordinator.
    FindCoordinator,
    /// Reads committed offsets.
    OffsetFetch,
    /// Describes classic groups.
    DescribeGroups,
    /// Describes consumer groups (KIP-848).
    ConsumerGroupDescribe,
    /// Deletes topics.
    DeleteTopics,
    /// Elects partition leaders (KIP-460).
    ElectLeaders,
    /// Removes a member from a group.
    LeaveGroup,
    /// Looks up where a leader epoch ends (KIP-320).
    OffsetForLeaderEpoch,
    /// The versions of OffsetFetch that read several groups at once (KIP-709).
    BatchedOffsetFetch,
    /// Describes partitions with their eligible leader replicas (KIP-966).
    DescribeTopicPartitions,
    /// Adds partitions to a topic (KIP-195).
    CreatePartitions,
    /// Commits offsets.
    OffsetCommit,
    /// Raises a log start offset (KIP-107).
    DeleteRecords,
    /// Lists ACLs (KIP-140).
    DescribeAcls,
    /// Lists client quotas (KIP-546).
    DescribeClientQuotas,
}

/// How much a test depends on an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requirement {
    /// Every test requires the API.
    Always,
    /// The named option requires the API.
    ForOption(&'static str),
    /// The API is optional. Without it, the report omits the named information.
    ForReport(&'static str),
}

impl Api {
    /// All supported APIs, in declaration order.
    pub const ALL: [Api; 28] = [
        Api::Metadata,
        Api::CreateTopics,
        Api::Produce,
        Api::Fetch,
        Api::ListOffsets,
        Api::InitProducerId,
        Api::AddPartitionsToTxn,
        Api::EndTxn,
        Api::DescribeQuorum,
        Api::DescribeLogDirs,
        Api::DescribeConfigs,
        Api::ApiVersions,
        Api::ListGroups,
        Api::FindCoordinator,
        Api::OffsetFetch,
        Api::DescribeGroups,
        Api::ConsumerGroupDescribe,
        Api::DeleteTopics,
        Api::ElectLeaders,
        Api::LeaveGroup,
        Api::OffsetForLeaderEpoch,
        Api::BatchedOffsetFetch,
        Api::DescribeTopicPartitions,
        Api::CreatePartitions,
        Api::OffsetCommit,
        Api::DeleteRecords,
        Api::DescribeAcls,
        Api::DescribeClientQuotas,
    ];

    /// Returns the API that carries `request`.
    pub fn for_request(request: &Request) -> Api {
        match request {
            Request::Metadata | Request::Cluster { .. } => Api::Metadata,
            Request::DeleteTopic => Api::DeleteTopics,
            Request::CreatePartitions(_) => Api::CreatePartitions,
            Request::DeleteRecords(..) => Api::DeleteRecords,
            Request::ForceElection(_) => Api::ElectLeaders,
            Request::CreateTopic(_) => Api::CreateTopics,
            Request::InitProducerId => Api::InitProducerId,
            Request::Produce(_) | Request::ProduceBatch(_) => Api::Produce,
            Request::Fetch(_) | Request::FetchLog(_) | Request::HighWatermarks(_) => Api::Fetch,
            Request::LogEnds(_)
            | Request::LogStart(_)
            | Request::LocalStarts(_)
            | Request::ConsumerEnds(..) => Api::ListOffsets,
            Request::DescribeQuorum => Api::DescribeQuorum,
            Request::LogDirs(_) => Api::DescribeLogDirs,
            Request::DescribeConfigs(_) | Request::TopicConfigs(_) => Api::DescribeConfigs,
            Request::Features | Request::SupportedFeatures => Api::ApiVersions,
            Request::Transaction(request) => transactions::api(request),
            Request::Group(request) => groups::api(request),
            Request::Bulk(request) => bulk::api(request),
            Request::OnTopic(_, request) => Api::for_request(request),
        }
    }

    /// Returns the API key.
    pub fn key(self) -> ApiKey {
        let (key, _) = self.key_and_versions();
        key
    }

    /// Returns the inclusive version range that the client supports.
    pub fn supported_versions(self) -> Versions {
        let (_, versions) = self.key_and_versions();
        versions
    }

    fn key_and_versions(self) -> (ApiKey, Versions) {
        match self {
            Api::Metadata => (ApiKey::Metadata, metadata::VERSIONS),
            Api::CreateTopics => (ApiKey::CreateTopics, create_topics::VERSIONS),
            Api::CreatePartitions => (ApiKey::CreatePartitions, create_partitions::VERSIONS),
            Api::DeleteTopics => (ApiKey::DeleteTopics, delete_topics::VERSIONS),
            Api::DeleteRecords => (ApiKey::DeleteRecords, delete_records::VERSIONS),
            Api::OffsetCommit => (ApiKey::OffsetCommit, offset_commit::VERSIONS),
            Api::ElectLeaders => (ApiKey::ElectLeaders, elect_leaders::VERSIONS),
            Api::Produce => (ApiKey::Produce, produce::VERSIONS),
            Api::Fetch => (ApiKey::Fetch, fetch::VERSIONS),
            Api::ListOffsets => (ApiKey::ListOffsets, list_offsets::VERSIONS),
            Api::InitProducerId => (ApiKey::InitProducerId, init_producer_id::VERSIONS),
            Api::AddPartitionsToTxn => (ApiKey::AddPartitionsToTxn, transactions::VERSIONS),
            Api::EndTxn => (ApiKey::EndTxn, transactions::VERSIONS),
            Api::DescribeQuorum => (ApiKey::DescribeQuorum, describe_quorum::VERSIONS),
            Api::DescribeLogDirs => (ApiKey::DescribeLogDirs, describe_log_dirs::VERSIONS),
            Api::DescribeAcls => (ApiKey::DescribeAcls, describe_acls::VERSIONS),
            Api::DescribeClientQuotas => (
                ApiKey::DescribeClientQuotas,
                describe_client_quotas::VERSIONS,
            ),
            Api::DescribeConfigs => (ApiKey::DescribeConfigs, describe_configs::VERSIONS),
            Api::ApiVersions => (ApiKey::ApiVersions, features::VERSIONS),
            Api::LeaveGroup => (ApiKey::LeaveGroup, groups::LEAVE_VERSIONS),
            Api::ListGroups => (ApiKey::ListGroups, groups::LIST_VERSIONS),
            Api::FindCoordinator => (ApiKey::FindCoordinator, groups::FIND_VERSIONS),
            Api::OffsetFetch => (ApiKey::OffsetFetch, offset_fetch::VERSIONS),
            Api::BatchedOffsetFetch => (ApiKey::OffsetFetch, offset_fetch::BATCHED_VERSIONS),
            Api::OffsetForLeaderEpoch => (
                ApiKey::OffsetForLeaderEpoch,
                offset_for_leader_epoch::VERSIONS,
            ),
            Api::DescribeTopicPartitions => (
                ApiKey::DescribeTopicPartitions,
                describe_topic_partitions::VERSIONS,
            ),
            Api::DescribeGroups => (ApiKey::DescribeGroups, groups::CLASSIC_VERSIONS),
            Api::ConsumerGroupDescribe => {
                (ApiKey::ConsumerGroupDescribe, groups::CONSUMER_VERSIONS)
            }
        }
    }

    /// Returns the information that is unavailable in `version`, if any.
    pub fn missing_in(self, version: i16) -> Option<&'static str> {
        (self == Api::Metadata && version < metadata::WITH_LEADER_EPOCHS)
            .then_some("leader epochs, which require Metadata version 7")
    }

    /// Returns how much a test depends on this API.
    pub fn requirement(self) -> Requirement {
        match self {
            Api::Metadata | Api::CreateTopics | Api::Produce | Api::Fetch => Requirement::Always,
            Api::ListOffsets => {
                Requirement::ForReport("log ends and high watermarks of each replica")
            }
            Api::InitProducerId => Requirement::ForOption("--idempotent"),
            Api::AddPartitionsToTxn | Api::EndTxn => Requirement::ForOption("irregular-input"),
            Api::DescribeQuorum => Requirement::ForReport("the active controller"),
            Api::DescribeLogDirs => {
                Requirement::ForReport("sizes on disk and failed log directories")
            }
            Api::DescribeConfigs => Requirement::ForReport("the effective configuration"),
            Api::ApiVersions => Requirement::ForReport("feature levels"),
            Api::DeleteTopics => Requirement::ForOption("--bootstrap-server without --keep-topic"),
            Api::CreatePartitions => Requirement::ForOption("churn=topics"),
            Api::ElectLeaders => Requirement::ForOption("force-election"),
            Api::OffsetCommit | Api::DeleteRecords => Requirement::ForOption("--workload mirror"),
            Api::ListGroups | Api::LeaveGroup => Requirement::ForOption("--workload app"),
            Api::FindCoordinator | Api::OffsetFetch => {
                Requirement::ForOption("--workload app, group or txn")
            }
            Api::OffsetForLeaderEpoch => {
                Requirement::ForReport("truncations of other topics in a watch")
            }
            Api::BatchedOffsetFetch => {
                Requirement::ForReport("more frequent group offsets in a watch")
            }
            Api::DescribeTopicPartitions => {
                Requirement::ForReport("eligible leader replicas in a watch")
            }
            Api::DescribeAcls => Requirement::ForReport("changes of ACLs in a watch"),
            Api::DescribeClientQuotas => Requirement::ForReport("changes of quotas in a watch"),
            Api::DescribeGroups => Requirement::ForReport("partition owners in classic groups"),
            Api::ConsumerGroupDescribe => {
                Requirement::ForReport("partition owners in KIP-848 groups")
            }
        }
    }
}

/// Encodes the body of `request`.
pub(super) fn encode(
    request: &Request,
    context: RequestContext<'_>,
    out: &mut BytesMut,
    version: i16,
) -> anyhow::Result<()> {
    let (topic, timestamp_ms) = (context.topic, context.timestamp_ms);
    match request {
        Request::Metadata => metadata::request(topic, version).encode(out, version),
        Request::Cluster { topics } => metadata::cluster_request(*topics).encode(out, version),
        Request::CreatePartitions(count) => {
            create_partitions::request(topic, *count).encode(out, version)
        }
        Request::DeleteTopic => delete_topics::request(topic).encode(out, version),
        Request::DeleteRecords(partition, offset) => {
            delete_records::request(topic, *partition, *offset).encode(out, version)
        }
        Request::ForceElection(partitions) => {
            elect_leaders::request(partitions, topic).encode(out, version)
        }
        Request::CreateTopic(new) => create_topics::request(new).encode(out, version),
        Request::InitProducerId => init_producer_id::request().encode(out, version),
        Request::Produce(send) => produce::request(send, topic, timestamp_ms)?.encode(out, version),
        Request::Fetch(read) | Request::FetchLog(read) => {
            fetch::request(read, topic, version, context.follower_fetch_rejected)
                .encode(out, version)
        }
        Request::HighWatermarks(from) => fetch::empty_request(from, topic).encode(out, version),
        Request::LogEnds(partitions) => {
            list_offsets::request(partitions, topic, list_offsets::LATEST).encode(out, version)
        }
        Request::LocalStarts(partitions) => {
            list_offsets::request(partitions, topic, list_offsets::EARLIEST_LOCAL)
                .encode(out, version)
        }
        Request::LogStart(partition) => {
            list_offsets::request(&[*partition], topic, list_offsets::EARLIEST).encode(out, version)
        }
        Request::DescribeQuorum => describe_quorum::request().encode(out, version),
        Request::DescribeConfigs(resource) => {
            describe_configs::request(*resource, topic).encode(out, version)
        }
        Request::TopicConfigs(topics) => {
            describe_configs::topics_request(topics).encode(out, version)
        }
        Request::Features | Request::SupportedFeatures => features::request().encode(out, version),
        Request::ProduceBatch(batch) => {
            produce::batch_request(batch, topic, timestamp_ms)?.encode(out, version)
        }
        Request::ConsumerEnds(partitions, isolation) => {
            list_offsets::consumer_request(partitions, topic, *isolation).encode(out, version)
        }
        Request::Transaction(request) => transactions::encode(request, context, out, version),
        Request::Group(request) => groups::encode(request, topic, out, version),
        Request::Bulk(request) => bulk::encode(request, out, version),
        Request::OnTopic(topic, request) => {
            encode(request, RequestContext { topic, ..context }, out, version)
        }
        Request::LogDirs(partitions) => describe_log_dirs::request(partitions, topic)
            .encode(out, describe_log_dirs::CODEC_VERSION),
    }
}

/// Decodes the response to `request`. `reader` is at the end of the correlation id in `frame`.
pub(super) fn decode(
    request: &Request,
    topic: &str,
    version: i16,
    frame: &[u8],
    reader: &mut Reader<'_>,
) -> Result<Response, Malformed> {
    Ok(match request {
        Request::Metadata => metadata::response(&message(frame, version)?, topic),
        Request::Cluster { .. } => metadata::cluster_response(&message(frame, version)?),
        Request::CreatePartitions(_) => create_partitions::response(message(frame, version)?)?,
        Request::DeleteTopic => delete_topics::response(message(frame, version)?)?,
        Request::DeleteRecords(..) => delete_records::response(message(frame, version)?)?,
        Request::ForceElection(_) => elect_leaders::response(message(frame, version)?)?,
        Request::CreateTopic(_) => create_topics::response(message(frame, version)?)?,
        Request::InitProducerId => init_producer_id::response(&message(frame, version)?),
        Request::Produce(_) | Request::ProduceBatch(_) => produce::response(reader)?,
        Request::Fetch(query) => fetch::response(reader, query, version)?,
        Request::HighWatermarks(_) => fetch::high_watermarks(reader, version)?,
        Request::LogEnds(_)
        | Request::LogStart(_)
        | Request::LocalStarts(_)
        | Request::ConsumerEnds(..) => list_offsets::response(&message(frame, version)?),
        Request::DescribeQuorum => describe_quorum::response(&message(frame, version)?),
        Request::LogDirs(_) => {
            describe_log_dirs::response(&message(frame, describe_log_dirs::CODEC_VERSION)?)
        }
        Request::DescribeConfigs(_) => describe_configs::response(reader, version)?,
        Request::TopicConfigs(_) => describe_configs::topics_response(reader, version)?,
        Request::Features => features::finalized(&features::decode(frame, version)?),
        Request::SupportedFeatures => features::supported(&features::decode(frame, version)?),
        Request::FetchLog(query) => fetch::log_response(reader, query, version)?,
        Request::Transaction(request) => transactions::decode(request, frame, reader, version)?,
        Request::Group(request) => {
            Response::Group(groups::decode(request, frame, reader, version)?)
        }
        Request::Bulk(request) => Response::Bulk(bulk::decode(request, frame, version)?),
        Request::OnTopic(topic, request) => decode(request, topic, version, frame, reader)?,
    })
}

/// Returns the first of some `results`. `error` describes a response that has none.
fn first<T>(results: Vec<T>, error: &str) -> Result<T, Malformed> {
    results
        .into_iter()
        .next()
        .ok_or_else(|| Malformed(error.to_owned()))
}

fn broker_ids(ids: &[BrokerId]) -> Vec<i32> {
    ids.iter().map(|id| id.0).collect()
}

/// Adds decoded partitions to `topics`. A response may list a topic more than once.
fn add_topic<T>(topics: &mut ByPartition<T>, topic: &str, partitions: BTreeMap<i32, T>) {
    if !partitions.is_empty() {
        topics
            .entry(topic.to_owned())
            .or_default()
            .extend(partitions);
    }
}

/// Returns the `(partition, offset)` pairs of a response about one topic.
fn of_one_topic(offsets: ByPartition<i64>) -> Vec<(i32, i64)> {
    offsets.into_values().flatten().collect()
}

fn topic_name(topic: &str) -> TopicName {
    TopicName(StrBytes::from_string(topic.to_owned()))
}
