//! Kafka responses, as the harness decodes them.

use std::sync::LazyLock;

use bytes::BytesMut;
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::create_topics_response::CreatableTopicResult;
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use kafka_protocol::messages::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsResponse, BrokerId, CreateTopicsResponse, DescribeLogDirsResponse,
    DescribeQuorumResponse, FetchResponse, InitProducerIdResponse, ListOffsetsResponse,
    MetadataResponse, ProduceResponse, TopicName, describe_quorum_response,
};
use kafka_protocol::protocol::{Encodable, StrBytes};
use plimsoll_broker::record::batch::BatchBuilder;
use plimsoll_kafka_client::codec::{self, Api, api_versions};
use plimsoll_kafka_client::messages::bulk::{BulkRequest, ByPartition};
use plimsoll_kafka_client::messages::groups::{CoordinatorKey, GroupRequest};
use plimsoll_kafka_client::messages::{
    ConfigResource, Fetch, NewTopic, Produce, RecordFormat, Request,
};

use crate::{HeapLimit, Target};

/// One response. The first two bytes select the request and its version.
pub const RESPONSES: Target = Target {
    name: "kafka-responses",
    seeds: || {
        let all = kafka_response_kinds().into_iter();
        all.filter_map(|(selector, key, version)| {
            let body = body(ApiKey::try_from(key).ok()?, version)?;
            Some([&selector[..], &body].concat())
        })
        .collect()
    },
    read: decode_kafka_response,
    heap: HeapLimit::DEFAULT,
};

const TOPIC: &str = "log";

/// One of each request that the harness sends to a Kafka broker.
static KAFKA_REQUESTS: LazyLock<[Request; 22]> = LazyLock::new(|| {
    let partitions = vec![0];

    let from = vec![(0, 1)];
    let fetch = Fetch {
        partition: 0,
        offset: 0,
        leader_epoch: 0,
        any_replica: false,
        exact_replica: false,
        rack: None,
        max_wait_ms: 0,
        max_bytes: 1,
    };
    [
        Request::Metadata,
        Request::LogEnds(partitions.clone()),
        Request::HighWatermarks(from),
        Request::DescribeQuorum,
        Request::LogDirs(partitions),
        Request::CreateTopic(NewTopic {
            name: TOPIC.to_owned(),
            partitions: 1,
            replication_factor: 3,
            configs: Vec::new(),
            broker_racks: Vec::new(),
        }),
        Request::InitProducerId,
        Request::Produce(Produce {
            format: RecordFormat::default(),
            partition: 0,
            value: 1,
            acks: 1,
            timeout_ms: 1,
            sequence: None,
        }),
        Request::Fetch(fetch.clone()),
        Request::DescribeConfigs(ConfigResource::Topic),
        Request::Features,
        Request::FetchLog(fetch),
        Request::Group(GroupRequest::List),
        Request::Group(GroupRequest::FindCoordinator(CoordinatorKey::Transaction(
            "t".to_owned(),
        ))),
        Request::Group(GroupRequest::Offsets {
            group: "g".to_owned(),
            partitions: vec![0],
            require_stable: true,
        }),
        Request::Group(GroupRequest::DescribeClassic("g".to_owned())),
        Request::Group(GroupRequest::DescribeConsumer("g".to_owned())),
        Request::Bulk(BulkRequest::EpochEnds(ByPartition::new())),
        Request::Bulk(BulkRequest::Commits(Vec::new())),
        Request::Bulk(BulkRequest::GroupCommits("g".to_owned())),
        Request::Bulk(BulkRequest::EligibleLeaders(Vec::new())),
        Request::Bulk(BulkRequest::StoredTopics),
    ]
});

/// Returns the selector bytes, API key and version of each response that [`decode_kafka_response`]
/// supports.
fn kafka_response_kinds() -> Vec<([u8; 2], i16, i16)> {
    let requests = (0..).zip(KAFKA_REQUESTS.iter());
    let versions = requests.flat_map(|(index, request)| {
        let api = Api::for_request(request);
        let (min, max) = api.supported_versions();
        let describe = move |(offset, version)| ([index, offset], api.key() as i16, version);
        (0..).zip(min..=max).map(describe)
    });
    versions.collect()
}

/// Decodes a Kafka response without its length and correlation ID. The first two bytes of `input`
/// select the request and the version.
fn decode_kafka_response(input: &[u8]) {
    let [index, offset, body @ ..] = input else {
        return;
    };
    let request = &KAFKA_REQUESTS[usize::from(*index) % KAFKA_REQUESTS.len()];
    let (min, max) = Api::for_request(request).supported_versions();
    let version = (min + i16::from(*offset)).min(max);
    let correlation = 7_i32;
    let frame = [&correlation.to_be_bytes(), body].concat();
    let _read = codec::decode(request, version, TOPIC, correlation, &frame);
    let _offer = api_versions::decode(correlation, &frame);
}

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

fn log() -> TopicName {
    TopicName(text(TOPIC))
}

fn body(key: ApiKey, version: i16) -> Option<Vec<u8>> {
    let mut bytes = BytesMut::new();
    let buffer = &mut bytes;
    let encoded = match key {
        ApiKey::Metadata => metadata().encode(buffer, version),
        ApiKey::Fetch => fetched().encode(buffer, version),
        ApiKey::Produce => produced().encode(buffer, version),
        ApiKey::ListOffsets => offsets().encode(buffer, version),
        // The encoder does not support v0, which has the same layout as v1.
        ApiKey::DescribeLogDirs => directories().encode(buffer, version.max(1)),
        ApiKey::DescribeConfigs => {
            let entries = vec![DescribeConfigsResourceResult::default()];
            let result = DescribeConfigsResult::default().with_configs(entries);
            let body = DescribeConfigsResponse::default().with_results(vec![result]);
            body.encode(buffer, version)
        }
        ApiKey::DescribeQuorum => {
            // A flexible response header ends with tagged fields.
            buffer.extend_from_slice(&[0]);
            quorum().encode(buffer, version)
        }
        ApiKey::CreateTopics => {
            let topic = CreatableTopicResult::default().with_name(log());
            let body = CreateTopicsResponse::default().with_topics(vec![topic]);
            body.encode(buffer, version)
        }
        ApiKey::InitProducerId => InitProducerIdResponse::default().encode(buffer, version),
        _ => {
            let api = ApiVersion::default().with_max_version(9);
            let body = ApiVersionsResponse::default().with_api_keys(vec![api]);
            body.encode(buffer, 0)
        }
    };
    encoded.ok().map(|()| bytes.to_vec())
}

fn metadata() -> MetadataResponse {
    let partition = MetadataResponsePartition::default()
        .with_leader_id(BrokerId(3))
        .with_replica_nodes(vec![BrokerId(3), BrokerId(1)])
        .with_isr_nodes(vec![BrokerId(3)]);
    let topic = MetadataResponseTopic::default()
        .with_name(Some(log()))
        .with_partitions(vec![partition]);
    let broker = MetadataResponseBroker::default().with_host(text("h"));
    MetadataResponse::default()
        .with_brokers(vec![broker])
        .with_topics(vec![topic])
}

fn fetched() -> FetchResponse {
    let partition = PartitionData::default()
        .with_high_watermark(1)
        .with_records(Some(BatchBuilder::plain(7).build(&[b"17"])));
    let topic = FetchableTopicResponse::default()
        .with_topic(log())
        .with_partitions(vec![partition]);
    FetchResponse::default().with_responses(vec![topic])
}

fn produced() -> ProduceResponse {
    let partition = PartitionProduceResponse::default().with_base_offset(4);
    let topic = TopicProduceResponse::default()
        .with_name(log())
        .with_partition_responses(vec![partition]);
    ProduceResponse::default().with_responses(vec![topic])
}

fn offsets() -> ListOffsetsResponse {
    let partition = ListOffsetsPartitionResponse::default().with_offset(17);
    let topic = ListOffsetsTopicResponse::default()
        .with_name(log())
        .with_partitions(vec![partition]);
    ListOffsetsResponse::default().with_topics(vec![topic])
}

fn directories() -> DescribeLogDirsResponse {
    let partition = DescribeLogDirsPartition::default().with_partition_size(4096);
    let topic = DescribeLogDirsTopic::default()
        .with_name(log())
        .with_partitions(vec![partition]);
    let dir = DescribeLogDirsResult::default()
        .with_log_dir(text("/a"))
        .with_topics(vec![topic]);
    DescribeLogDirsResponse::default().with_results(vec![dir])
}

fn quorum() -> DescribeQuorumResponse {
    let partition = describe_quorum_response::PartitionData::default().with_leader_id(BrokerId(3));
    let topic = describe_quorum_response::TopicData::default()
        .with_topic_name(TopicName(text("__cluster_metadata")))
        .with_partitions(vec![partition]);
    DescribeQuorumResponse::default().with_topics(vec![topic])
}
