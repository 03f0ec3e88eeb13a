//! The messages that pass the proxy in each direction, with and without a fault that edits them.
//!
//! The first byte of an input selects what the proxy records, and the fault.

use std::sync::LazyLock;

use bytes::BytesMut;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Encodable, HeaderVersion, Request, StrBytes};
use plimsoll_broker::record::batch::BatchBuilder;
use plimsoll_proxy::fuzzing::relay;

use super::batches::DECOMPRESSION_LIMIT;
use crate::{HeapLimit, Target};

/// One request without its length. The broker responds as it would to a valid one.
pub const REQUESTS: Target = Target {
    name: "proxy-requests",
    seeds: || {
        let seed = |(call, variant): (&Call, u8)| [&[variant], &call.request[..]].concat();
        CALLS.iter().zip(variants()).map(seed).collect()
    },
    read: |input| {
        let [variant, request @ ..] = input else {
            return;
        };
        let is_same_kind = |call: &&Call| request.starts_with(&call.request[..KIND_BYTES]);
        let call = CALLS.iter().find(is_same_kind).unwrap_or(&CALLS[0]);
        relay(*variant, request, &call.response);
    },
    heap: HeapLimit {
        fixed: DECOMPRESSION_LIMIT.fixed,
        per_byte: ENTRY_BYTES_PER_BYTE,
    },
};

/// One response without its length. The second byte selects the valid request that precedes it.
pub const RESPONSES: Target = Target {
    name: "proxy-responses",
    seeds: || {
        let calls = CALLS.iter().zip(0..=u8::MAX).zip(variants());
        calls
            .map(|((call, index), variant)| [&[variant, index], &call.response[..]].concat())
            .collect()
    },
    read: |input| {
        let [variant, index, response @ ..] = input else {
            return;
        };
        let call = &CALLS[usize::from(*index) % CALLS.len()];
        let events = relay(*variant, &call.request, response);
        assert!(
            matches!(events, 0 | 2),
            "a recorded request arrives and ends once"
        );
    },
    heap: HeapLimit {
        fixed: HeapLimit::DEFAULT.fixed,
        per_byte: ENTRY_BYTES_PER_BYTE,
    },
};

/// A partition takes a few bytes in a message, and nearly a kilobyte in each report of its entry.
const ENTRY_BYTES_PER_BYTE: usize = 2048;
/// The API key and the version.
const KIND_BYTES: usize = 4;
const CORRELATION: i32 = 7;

/// A valid request and its response.
struct Call {
    request: Vec<u8>,
    response: Vec<u8>,
}

/// Spreads the scopes and the faults over the seeds.
fn variants() -> impl Iterator<Item = u8> {
    (0..24).cycle()
}

/// Returns a list of one element with default fields, after `change`.
fn one<T: Default>(change: impl FnOnce(&mut T)) -> Vec<T> {
    let mut element = T::default();
    change(&mut element);
    vec![element]
}

fn topic() -> TopicName {
    TopicName(StrBytes::from_static_str("log"))
}

/// Returns the call in each version that can express it.
fn versions<R: Request>(request: &R, response: &R::Response) -> Vec<Call> {
    let encode = |version| {
        let (mut asked, mut answered) = (BytesMut::new(), BytesMut::new());
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(CORRELATION);
        header.encode(&mut asked, R::header_version(version)).ok()?;
        request.encode(&mut asked, version).ok()?;
        let header = ResponseHeader::default().with_correlation_id(CORRELATION);
        header
            .encode(&mut answered, R::Response::header_version(version))
            .ok()?;
        response.encode(&mut answered, version).ok()?;
        Some(Call {
            request: asked.into(),
            response: answered.into(),
        })
    };
    (R::VERSIONS.min..=R::VERSIONS.max)
        .filter_map(encode)
        .collect()
}

fn with_defaults<R: Request<Response: Default> + Default>() -> Vec<Call> {
    versions(&R::default(), &R::Response::default())
}

static CALLS: LazyLock<Vec<Call>> = LazyLock::new(|| {
    let all = [
        produce(),
        fetch(),
        metadata(),
        offset_commit(),
        delete_topics(),
        alter_configs(),
        with_defaults::<ApiVersionsRequest>(),
        with_defaults::<FindCoordinatorRequest>(),
        with_defaults::<DescribeClusterRequest>(),
        with_defaults::<ListOffsetsRequest>(),
        with_defaults::<OffsetForLeaderEpochRequest>(),
        with_defaults::<OffsetFetchRequest>(),
        with_defaults::<JoinGroupRequest>(),
        with_defaults::<SyncGroupRequest>(),
        with_defaults::<HeartbeatRequest>(),
        with_defaults::<LeaveGroupRequest>(),
        with_defaults::<ConsumerGroupHeartbeatRequest>(),
        with_defaults::<InitProducerIdRequest>(),
        with_defaults::<AddPartitionsToTxnRequest>(),
        with_defaults::<AddOffsetsToTxnRequest>(),
        with_defaults::<TxnOffsetCommitRequest>(),
        with_defaults::<EndTxnRequest>(),
    ];
    all.into_iter().flatten().collect()
});

fn produce() -> Vec<Call> {
    let partition = |index| {
        produce_request::PartitionProduceData::default()
            .with_index(index)
            .with_records(Some(BatchBuilder::plain(7).build(&[b"17"])))
    };
    let asked = one(|data: &mut produce_request::TopicProduceData| {
        data.name = topic();
        data.partition_data = vec![partition(0), partition(1)];
    });
    let results = one(|data: &mut produce_response::TopicProduceResponse| {
        data.name = topic();
        data.partition_responses = one(|_| {});
    });
    versions(
        &ProduceRequest::default()
            .with_acks(-1)
            .with_topic_data(asked),
        &ProduceResponse::default().with_responses(results),
    )
}

fn fetch() -> Vec<Call> {
    let asked = one(|data: &mut fetch_request::FetchTopic| {
        data.topic = topic();
        data.partitions = one(|_| {});
    });
    let returned = one(|data: &mut fetch_response::FetchableTopicResponse| {
        let records = BatchBuilder::plain(7).build(&[b"17"]);
        data.topic = topic();
        data.partitions =
            vec![fetch_response::PartitionData::default().with_records(Some(records))];
    });
    versions(
        &FetchRequest::default().with_topics(asked),
        &FetchResponse::default().with_responses(returned),
    )
}

fn metadata() -> Vec<Call> {
    let topics = one(|data: &mut metadata_response::MetadataResponseTopic| {
        data.name = Some(topic());
        data.partitions = one(|_| {});
    });
    let response = MetadataResponse::default().with_brokers(one(|_| {}));
    versions(&MetadataRequest::default(), &response.with_topics(topics))
}

fn offset_commit() -> Vec<Call> {
    let asked = one(
        |data: &mut offset_commit_request::OffsetCommitRequestTopic| {
            data.name = topic();
            data.partitions = one(|_| {});
        },
    );
    let results = one(
        |data: &mut offset_commit_response::OffsetCommitResponseTopic| {
            data.name = topic();
            data.partitions = one(|_| {});
        },
    );
    versions(
        &OffsetCommitRequest::default().with_topics(asked),
        &OffsetCommitResponse::default().with_topics(results),
    )
}

fn delete_topics() -> Vec<Call> {
    let response = DeleteTopicsResponse::default().with_responses(one(|_| {}));
    versions(&DeleteTopicsRequest::default(), &response)
}

fn alter_configs() -> Vec<Call> {
    let resources = one(
        |resource: &mut incremental_alter_configs_request::AlterConfigsResource| {
            resource.configs = one(|_| {});
        },
    );
    let request = IncrementalAlterConfigsRequest::default().with_resources(resources);
    versions(&request, &IncrementalAlterConfigsResponse::default())
}
