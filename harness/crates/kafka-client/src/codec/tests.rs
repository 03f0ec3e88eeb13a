//! Tests the decoders against `kafka-protocol`'s encoders and against corrupt input.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::create_topics_response::{
    CreatableTopicResult, CreateTopicsResponse,
};
use kafka_protocol::messages::fetch_response::{
    FetchResponse, FetchableTopicResponse, PartitionData,
};
use kafka_protocol::messages::metadata_response::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::produce_response::{
    PartitionProduceResponse, ProduceResponse, TopicProduceResponse,
};
use kafka_protocol::messages::{BrokerId, InitProducerIdResponse, ProducerId, TopicName};
use kafka_protocol::protocol::{Encodable, StrBytes};
use kafka_protocol::records::RecordBatchDecoder;
use plimsoll_broker::record::batch::{BatchBuilder, HEADER_BYTES};
use plimsoll_broker::record::compression::{Codec, compressed_batch};
use plimsoll_broker::record::validation::recompressed;

use super::*;
use crate::messages::bulk::{BulkRequest, BulkResponse, CommittedOffset};
use crate::messages::groups::{CoordinatorKey, GroupRequest, GroupResponse};
use crate::messages::records::{LogEntry, Record};
use crate::messages::{
    ConfigResource, Fetch, LogDirs, NewTopic, Produce, RecordFormat, Request, Response, Sequence,
};

/// Encodes `message` in every supported version and passes each decoded response to `check`.
fn in_every_version(request: &Request, message: &impl Encodable, check: impl Fn(i16, Response)) {
    let (min, max) = Api::for_request(request).supported_versions();
    let key = Api::for_request(request).key();
    for version in min..=max {
        // DescribeLogDirs version 0 must be encoded as the identical version 1.
        let encoder_version = version.max(i16::from(matches!(request, Request::LogDirs(_))));
        let mut frame = framed(message, encoder_version);
        let has_both_encodings = matches!(request, Request::Group(_) | Request::Bulk(_))
            || [Api::Metadata.key(), Api::ListOffsets.key()].contains(&key);
        if has_both_encodings && key.response_header_version(version) == 1 {
            frame.insert(4, 0); // The header's tagged fields.
        }
        let read = decode(request, version, "log", 7, &frame);
        check(
            version,
            read.unwrap_or_else(|e| panic!("version {version}: {e}")),
        );
        for end in 0..frame.len() {
            let _ = decode(request, version, "log", 7, &frame[..end]);
        }
    }
}

fn newest(request: &Request) -> i16 {
    Api::for_request(request).supported_versions().1
}

fn framed(message: &impl Encodable, version: i16) -> Vec<u8> {
    let mut bytes = BytesMut::from(&7i32.to_be_bytes()[..]);
    message.encode(&mut bytes, version).expect("it encodes");
    bytes.to_vec()
}

fn name(text: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(text))
}

fn fetch_request(offset: i64) -> Request {
    Request::Fetch(Fetch {
        partition: 0,
        offset,
        leader_epoch: 3,
        any_replica: true,
        exact_replica: false,
        rack: Some("east".to_owned()),
        max_wait_ms: 0,
        max_bytes: 1024,
    })
}

fn fetch_response(records: Vec<u8>) -> FetchResponse {
    let partition = PartitionData::default()
        .with_high_watermark(12)
        .with_log_start_offset(0)
        .with_records(Some(Bytes::from(records)));
    let topic = FetchableTopicResponse::default()
        .with_topic(name("log"))
        .with_partitions(vec![partition]);
    FetchResponse::default().with_responses(vec![topic])
}

fn at_offset(value: i64, offset: i64) -> Vec<u8> {
    let mut batch = encode_batch(value, 1, None, RecordFormat::default()).to_vec();
    batch[..8].copy_from_slice(&offset.to_be_bytes());
    batch
}

#[test]
fn kafka_protocol_decodes_our_batches() {
    let sequence = Sequence {
        producer_id: 9,
        producer_epoch: 2,
        sequence: 5,
    };
    let mut bytes = encode_batch(
        -42,
        1_700_000_000_000,
        Some(sequence),
        RecordFormat::default(),
    );
    let decoded = RecordBatchDecoder::decode(&mut bytes).expect("a valid batch");
    let record = &decoded.records[0];
    assert_eq!(record.value.as_deref(), Some(b"-42".as_slice()));
    assert_eq!(
        (record.producer_id, record.producer_epoch, record.sequence),
        (9, 2, 5)
    );
}

#[test]
fn a_fetched_batch_keeps_its_producer_id_epoch_and_sequence() {
    let sequence = Sequence {
        producer_id: 9,
        producer_epoch: 2,
        sequence: 5,
    };
    let read = read_batches(
        &encode_batch(7, 0, Some(sequence), RecordFormat::default()),
        0,
    )
    .expect("a valid batch");
    assert_eq!(read.batches, [(0, 0, 9, 2, 5).into()]);
}

#[test]
fn fetch_skips_records_before_the_requested_offset() {
    let records = [at_offset(100, 10), at_offset(101, 11)].concat();
    in_every_version(
        &fetch_request(11),
        &fetch_response(records),
        |_, response| {
            let Response::Fetched { code: 0, fetched } = response else {
                panic!("{response:?}")
            };
            assert_eq!(fetched.records, [(11, 101)]);
            assert_eq!((fetched.high_watermark, fetched.next_offset), (12, 12));
        },
    );
}

#[test]
fn decodes_the_preferred_read_replica() {
    let request = fetch_request(0);
    let version = newest(&request);
    for (id, expected) in [(-1, None), (0, Some(0))] {
        let mut response = fetch_response(Vec::new());
        response.responses[0].partitions[0].preferred_read_replica = BrokerId(id);
        let decoded = decode(&request, version, "log", 7, &framed(&response, version));
        let Ok(Response::Fetched { fetched, .. }) = decoded else {
            panic!("not a Fetch response");
        };
        assert_eq!(fetched.preferred_replica, expected);
    }
}

#[test]
fn partial_batch_is_left_for_the_next_fetch() {
    let mut records = [at_offset(100, 10), at_offset(101, 11)].concat();
    records.truncate(records.len() - 3);
    let read = read_batches(&Bytes::from(records), 10).expect("the first batch is complete");
    assert_eq!((read.records, read.next_offset), (vec![(10, 100)], 11));
}

#[test]
fn decodes_compressed_batches() {
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let sent = Bytes::from(at_offset(100, 10));
        let kept = recompressed(&sent, codec).expect("a valid batch");
        let read = read_batches(&kept, 10).expect("readable");
        assert_eq!(
            (read.records, read.next_offset),
            (vec![(10, 100)], 11),
            "{codec:?}"
        );
    }
}

#[test]
fn detects_a_flipped_bit() {
    let mut batch = at_offset(100, 10);
    let last = batch.len() - 2;
    batch[last] ^= 1;
    let error = read_batches(&Bytes::from(batch), 10).expect_err("corrupt");
    assert!(
        error.0.contains("checksum") || error.0.contains("CRC"),
        "{error}"
    );
}

#[test]
fn decodes_metadata_with_leader_and_epoch() {
    let partition = MetadataResponsePartition::default()
        .with_partition_index(2)
        .with_leader_id(BrokerId(3))
        .with_leader_epoch(8)
        .with_replica_nodes(vec![BrokerId(3), BrokerId(1)])
        .with_isr_nodes(vec![BrokerId(3)]);
    let topic = MetadataResponseTopic::default()
        .with_name(Some(name("log")))
        .with_topic_id("00000000-0000-0000-0000-000000000001".parse().unwrap())
        .with_partitions(vec![partition]);
    let broker = MetadataResponseBroker::default()
        .with_node_id(BrokerId(3))
        .with_host(StrBytes::from_static_str("h"))
        .with_port(9092);
    let other = MetadataResponseTopic::default().with_name(Some(name("other")));
    let message = MetadataResponse::default()
        .with_brokers(vec![broker])
        .with_controller_id(BrokerId(5))
        .with_topics(vec![topic, other]);
    in_every_version(&Request::Metadata, &message, |version, response| {
        let Response::Metadata(metadata) = response else {
            panic!("{response:?}")
        };
        // Only the requested topic is returned.
        let partition = &metadata.partitions[0];
        let epoch = if version >= 7 { 8 } else { -1 };
        assert_eq!((partition.leader, partition.leader_epoch), (3, epoch));
        let id = (version >= 10).then_some("AAAAAAAAAAAAAAAAAAAAAQ");
        assert_eq!(metadata.topic_id.as_deref(), id);
        assert_eq!(partition.replicas, [3, 1]);
        assert_eq!(partition.isr, [3]);
        assert_eq!((metadata.code, metadata.controller), (0, Some(5)));
        assert_eq!(
            (metadata.brokers[0].id, metadata.brokers[0].port),
            (3, 9092)
        );
    });
}

#[test]
fn decodes_offsets_and_omits_partitions_with_errors() {
    use kafka_protocol::messages::list_offsets_response::{
        ListOffsetsPartitionResponse, ListOffsetsResponse, ListOffsetsTopicResponse,
    };
    let partition = |index, code, offset| {
        ListOffsetsPartitionResponse::default()
            .with_partition_index(index)
            .with_error_code(code)
            .with_offset(offset)
    };
    let topic = ListOffsetsTopicResponse::default()
        .with_name(name("log"))
        .with_partitions(vec![partition(0, 0, 17), partition(1, 6, -1)]);
    let message = ListOffsetsResponse::default().with_topics(vec![topic]);
    let partitions = vec![0, 1];
    let query = Request::LogEnds(partitions);
    in_every_version(&query, &message, |_, response| {
        assert_eq!(response, Response::Offsets(vec![(0, 17)]));
    });
    let from = vec![(0, 17)];
    let query = Request::HighWatermarks(from);
    in_every_version(&query, &fetch_response(Vec::new()), |_, response| {
        assert_eq!(response, Response::Offsets(vec![(0, 12)]));
    });
}

#[test]
fn decodes_partition_sizes_and_offline_log_dirs() {
    use kafka_protocol::messages::describe_log_dirs_response::{
        DescribeLogDirsPartition, DescribeLogDirsResponse, DescribeLogDirsResult,
        DescribeLogDirsTopic,
    };
    let partition = |index, size, is_future| {
        DescribeLogDirsPartition::default()
            .with_partition_index(index)
            .with_partition_size(size)
            .with_is_future_key(is_future)
    };
    let topic = DescribeLogDirsTopic::default()
        .with_name(name("log"))
        .with_partitions(vec![
            partition(0, 4096, false),
            partition(1, 10, false),
            partition(1, 7, true),
        ]);
    let dir = |path: &str, code| {
        DescribeLogDirsResult::default()
            .with_log_dir(path.to_owned().into())
            .with_error_code(code)
    };
    let message = DescribeLogDirsResponse::default()
        .with_results(vec![dir("/a", 0).with_topics(vec![topic]), dir("/b", 56)]);
    let query = Request::LogDirs(vec![0, 1]);
    in_every_version(&query, &message, |_, response| {
        let dirs = LogDirs {
            bytes: vec![(0, 4096), (1, 10)],
            failed: vec!["/b".to_owned()],
        };
        assert_eq!(response, Response::LogDirs(dirs));
    });
}

#[test]
fn decodes_the_quorum_leader() {
    use kafka_protocol::messages::describe_quorum_response::{
        DescribeQuorumResponse, PartitionData, TopicData,
    };
    let round_trip = |leader: i32| {
        let partition = PartitionData::default().with_leader_id(BrokerId(leader));
        let topic = TopicData::default()
            .with_topic_name(name("__cluster_metadata"))
            .with_partitions(vec![partition]);
        let message = DescribeQuorumResponse::default().with_topics(vec![topic]);
        let mut bytes = BytesMut::from(&7i32.to_be_bytes()[..]);
        bytes.extend_from_slice(&[0]);
        let version = newest(&Request::DescribeQuorum);
        message.encode(&mut bytes, version).expect("it encodes");
        decode(&Request::DescribeQuorum, version, "log", 7, &bytes)
    };
    assert_eq!(round_trip(3), Ok(Response::Quorum { leader: Some(3) }));
    assert_eq!(round_trip(-1), Ok(Response::Quorum { leader: None }));
}

fn produce_request() -> Request {
    Request::Produce(Produce {
        format: RecordFormat::default(),
        partition: 0,
        value: 1,
        acks: 1,
        timeout_ms: 1,
        sequence: None,
    })
}

#[test]
fn decodes_produce_error_code_and_offset() {
    let partition = PartitionProduceResponse::default()
        .with_error_code(19)
        .with_base_offset(-1);
    let topic = TopicProduceResponse::default()
        .with_name(name("log"))
        .with_partition_responses(vec![partition]);
    let message = ProduceResponse::default().with_responses(vec![topic]);
    in_every_version(&produce_request(), &message, |_, response| {
        let (code, offset) = (19, -1);
        assert_eq!(response, Response::Produced { code, offset });
    });
}

#[test]
fn decodes_create_topics_and_init_producer_id() {
    let topic = CreatableTopicResult::default()
        .with_name(name("log"))
        .with_error_code(38)
        .with_error_message(Some(StrBytes::from_static_str("too few")));
    let message = CreateTopicsResponse::default().with_topics(vec![topic]);
    in_every_version(&create_request(), &message, |_, response| {
        let message = "too few".to_owned();
        assert_eq!(response, Response::TopicCreated { code: 38, message });
    });
    let message = InitProducerIdResponse::default()
        .with_producer_id(ProducerId(9))
        .with_producer_epoch(2);
    in_every_version(&Request::InitProducerId, &message, |_, response| {
        let (code, producer_id, producer_epoch) = (0, 9, 2);
        let expected = Response::ProducerId {
            code,
            producer_id,
            producer_epoch,
        };
        assert_eq!(response, expected);
    });
}

fn create_request() -> Request {
    Request::CreateTopic(NewTopic {
        name: "log".to_owned(),
        partitions: 2,
        replication_factor: 3,
        configs: vec![("min.insync.replicas".to_owned(), "2".to_owned())],
        broker_racks: Vec::new(),
    })
}

fn offsets_request() -> Request {
    Request::Group(GroupRequest::Offsets {
        group: "g".to_owned(),
        partitions: vec![0, 1, 2],
        require_stable: true,
    })
}

fn every_request() -> [Request; 23] {
    let partitions = vec![0];
    [
        produce_request(),
        fetch_request(0),
        create_request(),
        Request::Metadata,
        Request::InitProducerId,
        Request::DescribeQuorum,
        Request::LogEnds(partitions.clone()),
        Request::HighWatermarks(vec![(0, 1)]),
        Request::LogDirs(partitions),
        Request::DescribeConfigs(ConfigResource::Topic),
        Request::Features,
        Request::Cluster { topics: true },
        Request::DeleteTopic,
        Request::CreatePartitions(2),
        Request::DeleteRecords(0, -1),
        Request::OnTopic("other".to_owned(), Box::new(Request::Metadata)),
        Request::Group(GroupRequest::Commit {
            group: "g".to_owned(),
            offsets: vec![(0, 1)],
        }),
        Request::ForceElection(vec![0]),
        Request::Group(GroupRequest::List),
        Request::Group(GroupRequest::FindCoordinator(CoordinatorKey::Transaction(
            "t".to_owned(),
        ))),
        offsets_request(),
        Request::Group(GroupRequest::DescribeClassic("g".to_owned())),
        Request::Group(GroupRequest::DescribeConsumer("g".to_owned())),
    ]
}

#[test]
fn corrupt_counts_and_truncated_frames_do_not_panic() {
    let records = [at_offset(100, 10), at_offset(101, 11)].concat();
    let version = newest(&fetch_request(0));
    let valid = framed(&fetch_response(records), version);
    for request in every_request() {
        let version = newest(&request);
        for end in 0..valid.len() {
            let _ = decode(&request, version, "log", 7, &valid[..end]);
            let mut corrupt = valid.clone();
            for byte in corrupt.iter_mut().skip(end).take(4) {
                *byte = 0x7f;
            }
            let _ = decode(&request, version, "log", 7, &corrupt);
        }
    }
    let huge = [&7i32.to_be_bytes()[..], &i32::MAX.to_be_bytes()[..]].concat();
    assert!(decode(&produce_request(), version, "log", 7, &huge).is_err());
}

#[test]
fn encodes_every_request_in_every_supported_version() {
    let context = RequestContext {
        topic: "log",
        correlation: 1,
        client: "c1",
        timestamp_ms: 0,
        follower_fetch_rejected: false,
    };
    for request in every_request() {
        let (min, max) = Api::for_request(&request).supported_versions();
        for version in min..=max {
            let bytes = encode(&request, version, context).expect("it encodes");
            let length = u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]);
            assert_eq!(usize::try_from(length).expect("small"), bytes.len() - 4);
        }
    }
}

#[test]
fn distinguishes_an_undefined_setting_from_a_secret() {
    use kafka_protocol::messages::describe_configs_response::{
        DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
    };
    let hidden = |name, kind| {
        DescribeConfigsResourceResult::default()
            .with_name(StrBytes::from_static_str(name))
            .with_value(None)
            .with_is_sensitive(true)
            .with_config_type(kind)
    };
    let configs = vec![
        hidden("min.insync.replica", 0),
        hidden("ssl.key.password", 9),
    ];
    let result = DescribeConfigsResult::default().with_configs(configs);
    let message = DescribeConfigsResponse::default().with_results(vec![result]);
    let request = Request::DescribeConfigs(ConfigResource::Broker(1));
    in_every_version(&request, &message, |version, response| {
        let Response::Configs { entries, .. } = response else {
            panic!("{response:?}")
        };
        let recognized: Vec<bool> = entries.iter().map(|entry| entry.recognized).collect();
        assert_eq!(recognized, [false, true], "v{version}");
    });
}

#[test]
fn reads_the_settings_of_the_topics_without_errors() {
    use kafka_protocol::messages::describe_configs_response::{
        DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
    };
    let retention = DescribeConfigsResourceResult::default()
        .with_name(StrBytes::from_static_str("retention.ms"))
        .with_value(Some(StrBytes::from_static_str("-1")));
    let results = [("denied", 29), ("log", 0)].map(|(topic, code)| {
        DescribeConfigsResult::default()
            .with_resource_name(StrBytes::from_static_str(topic))
            .with_error_code(code)
            .with_configs(vec![retention.clone()])
    });
    let message = DescribeConfigsResponse::default().with_results(results.into());
    in_every_version(
        &Request::TopicConfigs(Vec::new()),
        &message,
        |_, response| {
            let Response::TopicConfigs(configs) = response else {
                panic!("{response:?}")
            };
            assert_eq!(Vec::from_iter(configs.keys()), ["log"]);
            assert_eq!(configs["log"].retention_ms, Some(-1));
        },
    );
}

#[test]
fn reads_finalized_feature_levels() {
    use kafka_protocol::messages::api_versions_response::{
        ApiVersion, ApiVersionsResponse, FinalizedFeatureKey,
    };
    let feature = FinalizedFeatureKey::default()
        .with_name(StrBytes::from_static_str("metadata.version"))
        .with_max_version_level(27);
    let message = ApiVersionsResponse::default()
        .with_api_keys(vec![ApiVersion::default()])
        .with_finalized_features_epoch(5)
        .with_finalized_features(vec![feature]);
    in_every_version(&Request::Features, &message, |_, response| {
        let levels = [("metadata.version".to_owned(), 27)].into();
        assert_eq!(response, Response::Features(levels));
    });
}

#[test]
fn keys_and_headers_survive_every_codec() {
    let record = Record {
        key: Some(b"k".to_vec()),
        value: None,
        headers: vec![("id".to_owned(), b"17".to_vec())],
    };
    let fields = [(record.key.as_deref(), None, &record.headers[..])];
    let plain = BatchBuilder::plain(0).build_records(fields.into_iter());
    let decoded = RecordBatchDecoder::decode(&mut plain.clone()).expect("a batch");
    assert_eq!(
        decoded.records[0].headers[0],
        Some(Bytes::from_static(b"17"))
    );
    let expected = [(
        0,
        LogEntry::Record {
            transaction: None,
            record,
        },
    )];
    for codec in Codec::ALL {
        let bytes =
            compressed_batch(&plain, &plain[HEADER_BYTES..], 1, codec).expect("it compresses");
        assert_eq!(
            batch::read_entries(&bytes, 0).expect("a batch").entries,
            expected
        );
    }
}

#[test]
fn requires_stable_offsets_if_the_broker_supports_it() {
    use kafka_protocol::messages::OffsetFetchRequest;
    use kafka_protocol::protocol::Decodable;
    let Request::Group(request) = offsets_request() else {
        panic!("not a group request");
    };
    for (version, expected) in [(6, false), (newest(&offsets_request()), true)] {
        let mut body = BytesMut::new();
        apis::groups::encode(&request, "log", &mut body, version).expect("it encodes");
        let sent = OffsetFetchRequest::decode(&mut body.freeze(), version).expect("it decodes");
        assert_eq!(sent.require_stable, expected);
    }
}

#[test]
fn an_offset_fetch_error_is_not_a_missing_commit() {
    use kafka_protocol::messages::offset_fetch_response::*;
    let partitions = [(0, 5, 0), (1, -1, 0), (2, -1, 3)].map(|(index, offset, code)| {
        OffsetFetchResponsePartition::default()
            .with_partition_index(index)
            .with_committed_offset(offset)
            .with_error_code(code)
    });
    let topic = OffsetFetchResponseTopic::default().with_partitions(partitions.to_vec());
    let request = offsets_request();
    for (code, expected) in [
        (0, GroupResponse::Offsets(vec![(0, 5), (1, -1)])),
        (14, GroupResponse::Error(14)),
    ] {
        let message = OffsetFetchResponse::default()
            .with_topics(vec![topic.clone()])
            .with_error_code(code);
        in_every_version(&request, &message, |_, response| {
            assert_eq!(response, Response::Group(expected.clone()))
        });
    }
}

#[test]
fn decodes_the_current_assignments_of_a_consumer_group() {
    use kafka_protocol::messages::consumer_group_describe_response::*;
    let assignment = |partition| {
        let topic = TopicPartitions::default()
            .with_topic_name(name("log"))
            .with_partitions(vec![partition]);
        Assignment::default().with_topic_partitions(vec![topic])
    };
    let members = [0, 1].map(|partition| {
        Member::default()
            .with_subscribed_topic_names(vec![name("log")])
            .with_assignment(assignment(partition))
            .with_target_assignment(assignment(9))
    });
    let group = DescribedGroup::default()
        .with_group_epoch(4)
        .with_members(members.to_vec());
    let mut frame = framed(
        &ConsumerGroupDescribeResponse::default().with_groups(vec![group]),
        0,
    );
    frame.insert(4, 0); // The header's tagged fields.
    let request = Request::Group(GroupRequest::DescribeConsumer("g".to_owned()));
    let Ok(Response::Group(GroupResponse::Described(group))) =
        decode(&request, 0, "log", 7, &frame)
    else {
        panic!("no description");
    };
    assert_eq!(group.epoch, Some(4));
    assert_eq!(group.members[1].partitions, ["log-1"]);
}

#[test]
fn an_epoch_end_is_omitted_after_an_error_or_if_it_is_undefined() {
    use kafka_protocol::messages::offset_for_leader_epoch_response::*;
    let ends = [(0, 5, 0), (1, -1, 0), (2, 9, 74)].map(|(index, end, code)| {
        EpochEndOffset::default()
            .with_partition(index)
            .with_leader_epoch(3)
            .with_end_offset(end)
            .with_error_code(code)
    });
    let topic = OffsetForLeaderTopicResult::default()
        .with_topic(name("a"))
        .with_partitions(ends.to_vec());
    let message = OffsetForLeaderEpochResponse::default().with_topics(vec![topic]);
    let request = Request::Bulk(BulkRequest::EpochEnds(Default::default()));
    let expected = BulkResponse::EpochEnds([("a".to_owned(), [(0, (3, 5))].into())].into());
    in_every_version(&request, &message, |_, response| {
        assert_eq!(response, Response::Bulk(expected.clone()))
    });
}

#[test]
fn decodes_the_commits_of_several_groups() {
    use kafka_protocol::messages::offset_fetch_response::*;
    let groups = [("denied", 30), ("g", 0)].map(|(group, code)| {
        let partition = OffsetFetchResponsePartitions::default().with_committed_offset(5);
        let topic = OffsetFetchResponseTopics::default()
            .with_name(name("a"))
            .with_partitions(vec![partition]);
        OffsetFetchResponseGroup::default()
            .with_group_id(StrBytes::from_static_str(group).into())
            .with_topics(vec![topic])
            .with_error_code(code)
    });
    let message = OffsetFetchResponse::default().with_groups(groups.to_vec());
    let committed = CommittedOffset {
        offset: 5,
        has_leader_epoch: false,
    };
    let offsets = [("a".to_owned(), [(0, Some(committed))].into())].into();
    let expected = BulkResponse::Commits([("g".to_owned(), offsets)].into());
    let request = Request::Bulk(BulkRequest::Commits(Vec::new()));
    in_every_version(&request, &message, |_, response| {
        assert_eq!(response, Response::Bulk(expected.clone()))
    });
}

#[test]
fn a_group_is_known_to_be_empty_only_if_the_broker_reports_states() {
    use kafka_protocol::messages::list_groups_response::*;
    let request = Request::Bulk(BulkRequest::Groups);
    for (version, state, is_empty) in [(3, "", false), (4, "Stable", false), (4, "Empty", true)] {
        let group = ListedGroup::default()
            .with_group_id(StrBytes::from_static_str("g").into())
            .with_protocol_type(StrBytes::from_static_str("consumer"))
            .with_group_state(StrBytes::from_static_str(state));
        let message = ListGroupsResponse::default().with_groups(vec![group]);
        let mut frame = framed(&message, version);
        frame.insert(4, 0); // The header's tagged fields.
        let response = decode(&request, version, "log", 7, &frame).unwrap();
        let Response::Bulk(BulkResponse::Groups(Some(groups))) = response else {
            panic!("{response:?}")
        };
        assert!(groups["g"].was_joined);
        assert_eq!(groups["g"].is_empty, is_empty);
    }
}

#[test]
fn a_denied_topic_differs_from_an_unknown_one() {
    use kafka_protocol::messages::metadata_response::*;
    let topics = [("denied", 29), ("unknown", 3)].map(|(topic, code)| {
        MetadataResponseTopic::default()
            .with_name(Some(name(topic)))
            .with_error_code(code)
    });
    let message = MetadataResponse::default().with_topics(topics.to_vec());
    let request = Request::Bulk(BulkRequest::DeniedTopics(Vec::new()));
    let expected = BulkResponse::DeniedTopics(["denied".to_owned()].into());
    in_every_version(&request, &message, |_, response| {
        assert_eq!(response, Response::Bulk(expected.clone()))
    });
}

#[test]
fn decodes_the_eligible_leader_replicas() {
    use kafka_protocol::messages::describe_topic_partitions_response::*;
    let partition = DescribeTopicPartitionsResponsePartition::default()
        .with_leader_epoch(4)
        .with_replica_nodes(vec![BrokerId(1), BrokerId(2)])
        .with_eligible_leader_replicas(Some(vec![BrokerId(2)]))
        .with_last_known_elr(Some(vec![BrokerId(1)]));
    let topics = ["a", "b"].map(|topic| {
        DescribeTopicPartitionsResponseTopic::default()
            .with_name(Some(name(topic)))
            .with_partitions(vec![partition.clone()])
    });
    let message = DescribeTopicPartitionsResponse::default().with_topics(topics.to_vec());
    let elrs = ["a", "b"].map(|topic| (topic.to_owned(), [(0, (4, vec![2]))].into()));
    let expected = BulkResponse::EligibleLeaders(elrs.into());
    let request = Request::Bulk(BulkRequest::EligibleLeaders(Vec::new()));
    in_every_version(&request, &message, |_, response| {
        assert_eq!(response, Response::Bulk(expected.clone()))
    });
}
