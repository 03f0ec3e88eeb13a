//! Tests that requests encoded by `kafka-protocol` are decoded correctly in every version.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{
    ApiKey, DeleteTopicsRequest, DescribeConfigsRequest, DescribeLogDirsRequest,
    ElectLeadersRequest, FetchRequest, IncrementalAlterConfigsRequest, MetadataRequest,
    ProduceRequest, RequestHeader, TopicName, delete_topics_request, describe_configs_request,
    describe_log_dirs_request, elect_leaders_request, fetch_request,
    incremental_alter_configs_request, metadata_request, produce_request,
};
use kafka_protocol::protocol::{Encodable, StrBytes};

use crate::core::ids::{TopicId, TopicPartition};
use crate::core::messages::ClientRequest;
use crate::core::messages::client::TopicRef;
use crate::core::messages::configs::TOPIC;
use crate::core::messages::delete_topics::TopicToDelete;
use crate::core::messages::elect_leaders::Election;
use crate::kafka::decode::{Decoded, request};

pub(super) fn frame(key: ApiKey, version: i16, body: &impl Encodable) -> Bytes {
    let mut bytes = BytesMut::new();
    RequestHeader::default()
        .with_request_api_key(key as i16)
        .with_request_api_version(version)
        .with_correlation_id(5)
        .with_client_id(Some(text("test")))
        .encode(&mut bytes, key.request_header_version(version))
        .unwrap();
    body.encode(&mut bytes, version).unwrap();
    bytes.freeze()
}

fn read(key: ApiKey, version: i16, body: &impl Encodable) -> ClientRequest {
    match request(frame(key, version, body), &|_| None) {
        Ok((_, Decoded::Core(request))) => request,
        other => panic!("{key:?} version {version}: {other:?}"),
    }
}

fn text(text: &'static str) -> StrBytes {
    StrBytes::from_static_str(text)
}

#[test]
fn decodes_every_produce_version() {
    let body = ProduceRequest::default()
        .with_acks(-1)
        .with_timeout_ms(700)
        .with_topic_data(vec![
            produce_request::TopicProduceData::default()
                .with_name(TopicName(text("log")))
                .with_partition_data(vec![
                    produce_request::PartitionProduceData::default()
                        .with_index(3)
                        .with_records(Some(Bytes::from_static(b"batch"))),
                ]),
        ]);
    for version in 3..=12 {
        let (header, decoded) = request(frame(ApiKey::Produce, version, &body), &|_| None).unwrap();
        let Decoded::Core(ClientRequest::Produce(produce)) = decoded else {
            panic!("version {version}: {decoded:?}");
        };
        assert_eq!((header.version, header.correlation_id), (version, 5));
        assert_eq!((produce.acks, produce.timeout_ms), (-1, 700));
        let partition = (TopicPartition::new("log", 3), Bytes::from_static(b"batch"));
        assert_eq!(produce.partitions, vec![partition]);
    }
}

#[test]
fn decodes_every_fetch_and_metadata_version() {
    for version in 4..=17 {
        let topic = fetch_request::FetchTopic::default().with_partitions(vec![
            fetch_request::FetchPartition::default()
                .with_partition(1)
                .with_fetch_offset(42)
                .with_partition_max_bytes(1000),
        ]);
        let topic = match version {
            13.. => topic.with_topic_id(uuid::Uuid::from_u128(9)),
            _ => topic.with_topic(TopicName(text("log"))),
        };
        let body = FetchRequest::default()
            .with_max_bytes(5000)
            .with_topics(vec![topic]);
        let name_of = |id: TopicId| (id == 9).then(|| "log".into());
        let decoded = request(frame(ApiKey::Fetch, version, &body), &name_of)
            .unwrap()
            .1;
        let Decoded::Core(ClientRequest::Fetch(fetch)) = decoded else {
            panic!("version {version}: {decoded:?}");
        };
        assert_eq!(fetch.partitions[0].tp, TopicPartition::new("log", 1));
        assert_eq!(fetch.partitions[0].fetch_offset, 42);
        assert_eq!(fetch.any_replica, version >= 11);
    }
    for version in 0..=13 {
        let body = MetadataRequest::default().with_topics(Some(vec![
            metadata_request::MetadataRequestTopic::default()
                .with_name(Some(TopicName(text("log")))),
        ]));
        let decoded = request(frame(ApiKey::Metadata, version, &body), &|_| None)
            .unwrap()
            .1;
        let Decoded::Core(ClientRequest::Metadata(metadata)) = decoded else {
            panic!("version {version}: {decoded:?}");
        };
        assert_eq!(
            metadata.topics,
            Some(vec![TopicRef::Name("log".to_owned())])
        );
    }
}

#[test]
fn decodes_delete_topics_by_name_and_by_id() {
    for version in 1..=6 {
        let body = DeleteTopicsRequest::default().with_timeout_ms(9);
        let by_name = delete_topics_request::DeleteTopicState::default()
            .with_name(Some(TopicName(text("log"))));
        let by_id = delete_topics_request::DeleteTopicState::default()
            .with_topic_id(uuid::Uuid::from_u128(5));
        let by_both = by_name.clone().with_topic_id(uuid::Uuid::from_u128(5));
        let topic = |name: Option<&str>, id| TopicToDelete {
            name: name.map(str::to_owned),
            id,
        };
        let (body, expected) = match version {
            6 => (
                body.with_topics(vec![by_name, by_id, by_both]),
                vec![topic(Some("log"), 0), topic(None, 5), topic(Some("log"), 5)],
            ),
            _ => (
                body.with_topic_names(vec![TopicName(text("log"))]),
                vec![topic(Some("log"), 0)],
            ),
        };
        let ClientRequest::DeleteTopics(read) = read(ApiKey::DeleteTopics, version, &body) else {
            panic!("version {version}");
        };
        assert_eq!((read.topics, read.timeout_ms), (expected, 9));
    }
}

#[test]
fn decodes_every_describe_configs_and_alter_configs_version() {
    for version in 1..=4 {
        let resource = describe_configs_request::DescribeConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name(text("log"))
            .with_configuration_keys(Some(vec![text("flush.messages")]));
        let body = DescribeConfigsRequest::default()
            .with_resources(vec![resource])
            .with_include_synonyms(true);
        let read = read(ApiKey::DescribeConfigs, version, &body);
        let ClientRequest::DescribeConfigs(read) = read else {
            panic!("version {version}");
        };
        assert_eq!(read.resources[0].0.name, "log");
        assert_eq!(read.resources[0].1.as_ref().unwrap()[0], "flush.messages");
        assert!(read.include_synonyms && !read.include_documentation);
    }
    for version in 0..=1 {
        let change = incremental_alter_configs_request::AlterableConfig::default()
            .with_name(text("min.insync.replicas"))
            .with_config_operation(1)
            .with_value(None);
        let resource = incremental_alter_configs_request::AlterConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name(text("log"))
            .with_configs(vec![change]);
        let body = IncrementalAlterConfigsRequest::default()
            .with_resources(vec![resource])
            .with_validate_only(true);
        let read = read(ApiKey::IncrementalAlterConfigs, version, &body);
        let ClientRequest::AlterConfigs(read) = read else {
            panic!("version {version}");
        };
        let (resource, changes) = &read.resources[0];
        assert_eq!((resource.kind, resource.name.as_str()), (TOPIC, "log"));
        assert_eq!((changes[0].operation, &changes[0].value), (1, &None));
        assert!(read.validate_only);
    }
}

#[test]
fn decodes_every_describe_log_dirs_and_elect_leaders_version() {
    for version in 1..=4 {
        let topic = describe_log_dirs_request::DescribableLogDirTopic::default()
            .with_topic(TopicName(text("log")))
            .with_partitions(vec![3]);
        let body = DescribeLogDirsRequest::default().with_topics(Some(vec![topic]));
        let read = read(ApiKey::DescribeLogDirs, version, &body);
        let ClientRequest::DescribeLogDirs(read) = read else {
            panic!("version {version}");
        };
        let expected = TopicPartition::new("log", 3);
        assert_eq!(read.partitions, Some([expected].into()));
    }
    for version in 0..=2 {
        let body = ElectLeadersRequest::default().with_timeout_ms(9);
        let topic = elect_leaders_request::TopicPartitions::default()
            .with_topic(TopicName(text("log")))
            .with_partitions(vec![0, 1]);
        let body = match version {
            0 => body.with_topic_partitions(None),
            _ => body
                .with_topic_partitions(Some(vec![topic]))
                .with_election_type(1),
        };
        let read = read(ApiKey::ElectLeaders, version, &body);
        let ClientRequest::ElectLeaders(read) = read else {
            panic!("version {version}");
        };
        let unclean = read.election == Election::Unclean;
        assert_eq!((unclean, read.timeout_ms), (version > 0, 9));
        let partitions = read.partitions.map(|partitions| partitions.len());
        assert_eq!(partitions, (version > 0).then_some(2));
    }
}

#[test]
fn decodes_unknown_election_type() {
    let bytes = [
        0, 43, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 7, 0, 0, 0, 0, 0, 0, 0, 9,
    ];
    match request(Bytes::copy_from_slice(&bytes), &|_| None) {
        Ok((_, Decoded::Core(ClientRequest::ElectLeaders(read)))) => {
            assert_eq!(read.election, Election::Unknown(7));
        }
        other => panic!("{other:?}"),
    }
}
