//! Tests that every response can be encoded in every supported version.

use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::messages::ClientResponse;
use crate::core::messages::client as typed;
use crate::core::messages::configs::{
    AlteredResource, ConfigSource, DescribedConfig, DescribedResource, Resource, TOPIC,
};
use crate::core::messages::delete_topics::DeleteTopicResult;
use crate::core::messages::describe::{LogDirDescription, ReplicaSize};
use crate::core::messages::elect_leaders::{ElectLeadersResponse, ElectionResult};
use crate::core::messages::fetch::{FetchPartition, FetchResponse, FetchedPartition};
use crate::kafka::api::Api;
use crate::kafka::decode::Header;
use crate::kafka::encode::{api_versions, response};

fn header(api: Api, version: i16) -> Header {
    Header {
        api,
        version,
        correlation_id: 1,
    }
}

#[test]
fn encodes_client_responses_in_every_version() {
    let tp = TopicPartition::new("log", 0);
    let requested = FetchPartition {
        tp: tp.clone(),
        topic_id: 9,
        current_leader_epoch: 0,
        fetch_offset: 0,
        last_fetched_epoch: -1,
        max_bytes: 1,
        high_watermark: 0,
        log_start: -1,
    };
    let responses = [
        (
            Api::Produce,
            3,
            ClientResponse::Produce(vec![typed::ProduceResult {
                tp: tp.clone(),
                error: ErrorCode::NOT_ENOUGH_REPLICAS,
                base_offset: -1,
                log_append_time_ms: -1,
                log_start: -1,
                message: Some("1 in-sync replicas, 2 required".to_owned()),
            }]),
        ),
        (
            Api::Fetch,
            4,
            ClientResponse::Fetch(FetchResponse {
                partitions: vec![FetchedPartition::empty(&requested, ErrorCode::NONE)],
            }),
        ),
        (
            Api::ListOffsets,
            1,
            ClientResponse::ListOffsets(vec![typed::ListOffsetResult {
                tp: tp.clone(),
                error: ErrorCode::NONE,
                timestamp: -1,
                offset: 3,
                leader_epoch: 1,
            }]),
        ),
        (
            Api::Metadata,
            0,
            ClientResponse::Metadata(typed::MetadataResponse {
                cluster: 7,
                brokers: vec![(1, "127.0.0.1:9092".into())],
                controller: 1,
                topics: vec![typed::TopicMetadata {
                    error: ErrorCode::NONE,
                    name: Some("log".to_owned()),
                    id: 9,
                    partitions: vec![typed::PartitionMetadata {
                        error: ErrorCode::NONE,
                        partition: 0,
                        leader: 1,
                        leader_epoch: 2,
                        replicas: vec![1, 2],
                        isr: vec![1],
                        offline: vec![2],
                    }],
                }],
            }),
        ),
        (
            Api::CreateTopics,
            2,
            ClientResponse::CreateTopics(vec![typed::CreateTopicResult {
                name: "log".to_owned(),
                id: 9,
                error: ErrorCode::INVALID_REPLICATION_FACTOR,
                message: Some("Replication factor: 4 larger than available brokers: 3".to_owned()),
                partitions: -1,
                replication_factor: -1,
            }]),
        ),
        (
            Api::InitProducerId,
            0,
            ClientResponse::InitProducerId {
                error: ErrorCode::NONE,
                producer_id: 4,
                producer_epoch: 0,
            },
        ),
        (
            Api::OffsetForLeaderEpoch,
            2,
            ClientResponse::OffsetForLeaderEpoch(vec![typed::EpochEndOffset {
                tp,
                error: ErrorCode::NONE,
                leader_epoch: 1,
                end_offset: 7,
            }]),
        ),
    ];
    for (api, first, body) in responses {
        for version in (first..20).filter(|version| api.supports(*version)) {
            response(&header(api, version), body.clone()).unwrap();
        }
    }
    for version in 0..=9 {
        api_versions(version, 1).unwrap();
    }
}

fn admin_responses() -> Vec<(Api, ClientResponse)> {
    let message = || Some("error message".to_owned());
    let tp = TopicPartition::new("log", 0);
    let resource = || Resource {
        kind: TOPIC,
        name: "log".to_owned(),
    };
    let config = DescribedConfig {
        name: "flush.messages",
        value: "1".to_owned(),
        source: ConfigSource::Topic,
        kind: 5,
        read_only: false,
        documentation: Some("documentation"),
        synonyms: vec![("flush.messages", "1".to_owned(), ConfigSource::Topic)],
    };
    vec![
        (
            Api::DeleteTopics,
            ClientResponse::DeleteTopics(vec![DeleteTopicResult {
                name: None,
                id: 5,
                error: ErrorCode::UNKNOWN_TOPIC_ID,
                message: message(),
            }]),
        ),
        (
            Api::DescribeConfigs,
            ClientResponse::DescribeConfigs(vec![DescribedResource {
                resource: resource(),
                error: ErrorCode::NONE,
                message: message(),
                configs: vec![config],
            }]),
        ),
        (
            Api::IncrementalAlterConfigs,
            ClientResponse::AlterConfigs(vec![AlteredResource {
                resource: resource(),
                error: ErrorCode::INVALID_CONFIG,
                message: message(),
            }]),
        ),
        (
            Api::DescribeLogDirs,
            ClientResponse::DescribeLogDirs(LogDirDescription {
                path: "data".to_owned(),
                replicas: vec![ReplicaSize {
                    tp: tp.clone(),
                    bytes: 70,
                    offset_lag: 0,
                }],
            }),
        ),
        (
            Api::ElectLeaders,
            ClientResponse::ElectLeaders(ElectLeadersResponse {
                error: ErrorCode::INVALID_REQUEST,
                results: vec![ElectionResult {
                    tp,
                    error: ErrorCode::ELECTION_NOT_NEEDED,
                    message: message(),
                }],
            }),
        ),
    ]
}

#[test]
fn encodes_admin_responses_in_every_version() {
    for (api, body) in admin_responses() {
        for version in (0..8).filter(|version| api.supports(*version)) {
            let header = Header {
                api,
                version,
                correlation_id: 1,
            };
            let bytes = response(&header, body.clone()).unwrap();
            assert!(bytes.len() > 8, "{api:?} version {version}");
        }
    }
}
