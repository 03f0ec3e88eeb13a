//! Seed requests for every API and version that the broker supports, encoded by `kafka-protocol`.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::OffsetCommitRequestTopic;
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, ConsumerGroupHeartbeatRequest, CreateTopicsRequest,
    DeleteTopicsRequest, DescribeConfigsRequest, DescribeGroupsRequest, DescribeLogDirsRequest,
    ElectLeadersRequest, FetchRequest, FindCoordinatorRequest, HeartbeatRequest,
    IncrementalAlterConfigsRequest, InitProducerIdRequest, JoinGroupRequest, LeaveGroupRequest,
    ListGroupsRequest, ListOffsetsRequest, MetadataRequest, OffsetCommitRequest,
    OffsetFetchRequest, OffsetForLeaderEpochRequest, ProduceRequest, RequestHeader,
    SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::{Encodable, StrBytes};
use plimsoll_broker::kafka::api::Api;
use plimsoll_broker::record::batch::BatchBuilder;

/// ID of the topic `log`.
pub const TOPIC_ID: u128 = 9;
/// The config resource type of a topic.
const TOPIC: i8 = 2;

/// Returns all requests, without length prefixes.
pub fn all() -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    add_record_requests(&mut all);
    add_topic_requests(&mut all);
    add_config_requests(&mut all);
    add_group_requests(&mut all);
    all
}

/// Adds the request in every version that can encode its fields.
fn add(all: &mut Vec<Vec<u8>>, key: ApiKey, body: &impl Encodable) {
    let supported = Api::supported().find(|(supported, _, _)| *supported == key as i16);
    let (_, min, max) = supported.expect("the broker supports this API");
    for version in min..=max {
        let mut bytes = BytesMut::new();
        let header = RequestHeader::default()
            .with_request_api_key(key as i16)
            .with_request_api_version(version)
            .with_correlation_id(5)
            .with_client_id(Some(text("c")));
        let encoded = header
            .encode(&mut bytes, key.request_header_version(version))
            .and_then(|()| body.encode(&mut bytes, version));
        if encoded.is_ok() {
            all.push(bytes.to_vec());
        }
    }
}

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

fn log() -> TopicName {
    TopicName(text("log"))
}

fn add_record_requests(all: &mut Vec<Vec<u8>>) {
    let batch = BatchBuilder::plain(7).build(&[b"17"]);
    for (acks, records) in [(-1, batch), (0, Bytes::from_static(b"none"))] {
        let partition = PartitionProduceData::default().with_records(Some(records));
        let topic = TopicProduceData::default()
            .with_name(log())
            .with_partition_data(vec![partition]);
        let body = ProduceRequest::default()
            .with_acks(acks)
            .with_timeout_ms(700)
            .with_topic_data(vec![topic]);
        add(all, ApiKey::Produce, &body);
    }
    let partition = FetchPartition::default().with_partition_max_bytes(1_000);
    let topic = FetchTopic::default().with_partitions(vec![partition]);
    let by_id = topic.clone().with_topic_id(uuid(TOPIC_ID));
    for topic in [topic.with_topic(log()), by_id] {
        let body = FetchRequest::default().with_topics(vec![topic]);
        add(all, ApiKey::Fetch, &body);
    }
    let partition = ListOffsetsPartition::default().with_timestamp(-1);
    let topic = ListOffsetsTopic::default()
        .with_name(log())
        .with_partitions(vec![partition]);
    let body = ListOffsetsRequest::default().with_topics(vec![topic]);
    add(all, ApiKey::ListOffsets, &body);
    let partition = OffsetForLeaderPartition::default().with_leader_epoch(3);
    let topic = OffsetForLeaderTopic::default()
        .with_topic(log())
        .with_partitions(vec![partition]);
    let body = OffsetForLeaderEpochRequest::default().with_topics(vec![topic]);
    add(all, ApiKey::OffsetForLeaderEpoch, &body);
    add(
        all,
        ApiKey::InitProducerId,
        &InitProducerIdRequest::default(),
    );
}

fn uuid(id: u128) -> uuid::Uuid {
    uuid::Uuid::from_u128(id)
}

fn add_topic_requests(all: &mut Vec<Vec<u8>>) {
    add(all, ApiKey::ApiVersions, &ApiVersionsRequest::default());
    let topic = MetadataRequestTopic::default().with_name(Some(log()));
    for topics in [None, Some(vec![topic])] {
        let body = MetadataRequest::default().with_topics(topics);
        add(all, ApiKey::Metadata, &body);
    }
    let coordinator = FindCoordinatorRequest::default();
    let keys = coordinator.clone().with_coordinator_keys(vec![text("g")]);
    add(
        all,
        ApiKey::FindCoordinator,
        &coordinator.with_key(text("g")),
    );
    add(all, ApiKey::FindCoordinator, &keys);
    let config = CreatableTopicConfig::default()
        .with_name(text("min.insync.replicas"))
        .with_value(Some(text("2")));
    let topic = CreatableTopic::default()
        .with_name(log())
        .with_num_partitions(3)
        .with_replication_factor(3)
        .with_configs(vec![config]);
    let body = CreateTopicsRequest::default().with_topics(vec![topic]);
    add(all, ApiKey::CreateTopics, &body);
    let by_name = DeleteTopicState::default().with_name(Some(log()));
    for body in [
        DeleteTopicsRequest::default().with_topic_names(vec![log()]),
        DeleteTopicsRequest::default().with_topics(vec![by_name]),
    ] {
        add(all, ApiKey::DeleteTopics, &body);
    }
    let topic = TopicPartitions::default()
        .with_topic(log())
        .with_partitions(vec![0]);
    let body = ElectLeadersRequest::default().with_topic_partitions(Some(vec![topic]));
    add(all, ApiKey::ElectLeaders, &body);
}

fn add_config_requests(all: &mut Vec<Vec<u8>>) {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_resource_name(text("log"))
        .with_configuration_keys(Some(vec![text("flush.messages")]));
    let body = DescribeConfigsRequest::default().with_resources(vec![resource]);
    add(all, ApiKey::DescribeConfigs, &body);
    let change = AlterableConfig::default()
        .with_name(text("flush.messages"))
        .with_value(Some(text("1")));
    let resource = AlterConfigsResource::default()
        .with_resource_type(TOPIC)
        .with_resource_name(text("log"))
        .with_configs(vec![change]);
    let body = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    add(all, ApiKey::IncrementalAlterConfigs, &body);
    let topic = DescribableLogDirTopic::default()
        .with_topic(log())
        .with_partitions(vec![0]);
    let body = DescribeLogDirsRequest::default().with_topics(Some(vec![topic]));
    add(all, ApiKey::DescribeLogDirs, &body);
}

fn add_group_requests(all: &mut Vec<Vec<u8>>) {
    let protocol = JoinGroupRequestProtocol::default().with_name(text("range"));
    let body = JoinGroupRequest::default().with_protocols(vec![protocol]);
    add(all, ApiKey::JoinGroup, &body);
    let body = SyncGroupRequest::default().with_assignments(vec![Default::default()]);
    add(all, ApiKey::SyncGroup, &body);
    add(all, ApiKey::Heartbeat, &HeartbeatRequest::default());
    for members in [Vec::new(), vec![Default::default()]] {
        let body = LeaveGroupRequest::default().with_members(members);
        add(all, ApiKey::LeaveGroup, &body);
    }
    let topic = OffsetCommitRequestTopic::default()
        .with_name(log())
        .with_partitions(vec![Default::default()]);
    let body = OffsetCommitRequest::default().with_topics(vec![topic]);
    add(all, ApiKey::OffsetCommit, &body);
    let body = OffsetFetchRequest::default().with_topics(Some(vec![Default::default()]));
    add(all, ApiKey::OffsetFetch, &body);
    let body = DescribeGroupsRequest::default().with_groups(vec![text("g").into()]);
    add(all, ApiKey::DescribeGroups, &body);
    add(all, ApiKey::ListGroups, &ListGroupsRequest::default());
    let body = ConsumerGroupHeartbeatRequest::default();
    add(all, ApiKey::ConsumerGroupHeartbeat, &body);
}
