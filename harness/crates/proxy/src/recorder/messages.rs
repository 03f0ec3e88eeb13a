//! Reads the fields that the request log keeps from requests and responses.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::messages::{
    AlterConfigsRequest, ApiKey, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    DeleteTopicsResponse, EndTxnRequest, FetchRequest, FetchResponse, FindCoordinatorResponse,
    IncrementalAlterConfigsRequest, InitProducerIdResponse, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupResponse, ListOffsetsRequest, ListOffsetsResponse, MetadataResponse,
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse, ProduceRequest, ProduceResponse, SyncGroupResponse,
    TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use plimsoll_broker::record::batch::batches;
use plimsoll_checkers::history::request_log::{Api, Fields};
use plimsoll_engine::session::key;
use plimsoll_kafka_client::codec::read_batches;
use plimsoll_kafka_client::messages::TopicPartition;

use super::scope::Scope;
use super::topic_names::TopicNames;
use crate::frame::decode;
use crate::request::Request;
use crate::request_log::Records;
use crate::request_log::fingerprint::Batch;
use crate::response::Outcome;

/// The `resource_type` of a topic in a request that alters configurations.
const TOPIC_RESOURCE: i8 = 2;

/// A message, or its part for one partition.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Part {
    pub partition: Option<String>,
    /// The error code of a response.
    pub code: i16,
    pub fields: Fields,
}

/// A part of a request, with its records.
pub(crate) struct AskedPart {
    pub part: Part,
    pub records: Records,
}

impl Part {
    fn whole(code: i16, fields: Fields) -> Self {
        Self {
            partition: None,
            code,
            fields,
        }
    }

    fn result(partition: String, code: i16) -> Self {
        Self::at(partition, code, -1)
    }

    /// A negative `offset` means that there is none.
    fn at(partition: String, code: i16, offset: i64) -> Self {
        let fields = Fields {
            offset: (offset >= 0).then_some(offset),
            ..Fields::default()
        };
        Self {
            partition: Some(partition),
            code,
            fields,
        }
    }

    /// A negative `leader_epoch` means that there is none.
    pub fn in_epoch(partition: String, leader_epoch: i32) -> Self {
        let fields = Fields {
            leader_epoch: (leader_epoch >= 0).then_some(leader_epoch),
            ..Fields::default()
        };
        Self {
            partition: Some(partition),
            code: 0,
            fields,
        }
    }
}

/// Returns the API of `request`, unless its key is unknown.
pub(crate) fn api(request: &Request) -> Option<Api> {
    Some(match request.api()? {
        ApiKey::Produce => Api::Produce,
        ApiKey::Fetch => Api::Fetch,
        ApiKey::ListOffsets => Api::ListOffsets,
        ApiKey::Metadata => Api::Metadata,
        ApiKey::OffsetForLeaderEpoch => Api::OffsetForLeaderEpoch,
        ApiKey::OffsetCommit => Api::OffsetCommit,
        ApiKey::OffsetFetch => Api::OffsetFetch,
        ApiKey::JoinGroup => Api::JoinGroup,
        ApiKey::SyncGroup => Api::SyncGroup,
        ApiKey::Heartbeat => Api::Heartbeat,
        ApiKey::LeaveGroup => Api::LeaveGroup,
        ApiKey::ConsumerGroupHeartbeat => Api::ConsumerGroupHeartbeat,
        ApiKey::InitProducerId => Api::InitProducerId,
        ApiKey::AddPartitionsToTxn => Api::AddPartitionsToTxn,
        ApiKey::AddOffsetsToTxn => Api::AddOffsetsToTxn,
        ApiKey::TxnOffsetCommit => Api::TxnOffsetCommit,
        ApiKey::EndTxn => Api::EndTxn,
        ApiKey::DeleteTopics => Api::DeleteTopics,
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => Api::AlterConfigs,
        ApiKey::ApiVersions => Api::ApiVersions,
        ApiKey::FindCoordinator => Api::FindCoordinator,
        _ => Api::Other,
    })
}

/// Returns the parts of a request, unless it cannot be decoded.
pub(crate) fn request_parts(
    api: Api,
    request: &Request,
    frame: &Bytes,
    names: &TopicNames,
    scope: Scope,
) -> Option<Vec<AskedPart>> {
    if api == Api::Produce {
        return produce(request.body(frame)?, names, scope);
    }
    let without_records = |part| AskedPart {
        part,
        records: Records::None,
    };
    let parts = other_request_parts(api, request, frame, names)?;
    Some(parts.into_iter().map(without_records).collect())
}

fn other_request_parts(
    api: Api,
    request: &Request,
    frame: &Bytes,
    names: &TopicNames,
) -> Option<Vec<Part>> {
    let mut parts = Vec::new();
    match api {
        Api::AlterConfigs => return altered(request, frame),
        // A request can name its topics by id. The response has their names.
        Api::DeleteTopics => {}
        Api::Fetch => {
            let fetch = request.body::<FetchRequest>(frame)?;
            for topic in fetch.topics {
                for partition in &topic.partitions {
                    let name = names.partition(
                        &topic.topic,
                        topic.topic_id.as_bytes(),
                        partition.partition,
                    )?;
                    let mut part = Part::in_epoch(name, partition.current_leader_epoch);
                    part.fields.offset =
                        (partition.fetch_offset >= 0).then_some(partition.fetch_offset);
                    part.fields.is_read_committed = fetch.isolation_level != 0;
                    parts.push(part);
                }
            }
        }
        Api::ListOffsets => {
            for topic in request.body::<ListOffsetsRequest>(frame)?.topics {
                for partition in &topic.partitions {
                    let name = key(&topic.name, partition.partition_index);
                    let mut part = Part::in_epoch(name, partition.current_leader_epoch);
                    part.fields.timestamp = Some(partition.timestamp);
                    parts.push(part);
                }
            }
        }
        Api::OffsetForLeaderEpoch => {
            for topic in request.body::<OffsetForLeaderEpochRequest>(frame)?.topics {
                for partition in &topic.partitions {
                    let name = key(&topic.topic, partition.partition);
                    parts.push(Part::in_epoch(name, partition.current_leader_epoch));
                }
            }
        }
        Api::OffsetCommit => {
            let body = request.body::<OffsetCommitRequest>(frame)?;
            for topic in &body.topics {
                for partition in &topic.partitions {
                    let id = topic.topic_id.as_bytes();
                    let name = names.partition(&topic.name, id, partition.partition_index)?;
                    let mut part = Part::at(name, 0, partition.committed_offset);
                    part.fields.generation = Some(body.generation_id_or_member_epoch);
                    parts.push(part);
                }
            }
        }
        Api::TxnOffsetCommit => {
            let body = request.body::<TxnOffsetCommitRequest>(frame)?;
            for topic in &body.topics {
                for partition in &topic.partitions {
                    let name = key(&topic.name, partition.partition_index);
                    let mut part = Part::at(name, 0, partition.committed_offset);
                    part.fields.producer = Some((body.producer_id.0, body.producer_epoch));
                    part.fields.generation = Some(body.generation_id_or_member_epoch);
                    parts.push(part);
                }
            }
        }
        // A negative timeout means that the request has none.
        Api::JoinGroup => {
            let body = request.body::<JoinGroupRequest>(frame)?;
            let fields = Fields {
                session_timeout_ms: body.session_timeout_ms.try_into().ok(),
                rebalance_timeout_ms: body.rebalance_timeout_ms.try_into().ok(),
                ..Fields::default()
            };
            parts.push(Part::whole(0, fields));
        }
        Api::ConsumerGroupHeartbeat => {
            let body = request.body::<ConsumerGroupHeartbeatRequest>(frame)?;
            let fields = Fields {
                rebalance_timeout_ms: body.rebalance_timeout_ms.try_into().ok(),
                ..Fields::default()
            };
            parts.push(Part::whole(0, fields));
        }
        Api::EndTxn => {
            let body = request.body::<EndTxnRequest>(frame)?;
            let fields = Fields {
                producer: Some((body.producer_id.0, body.producer_epoch)),
                is_commit: Some(body.committed),
                ..Fields::default()
            };
            parts.push(Part::whole(0, fields));
        }
        _ => parts.push(Part::default()),
    }
    Some(parts)
}

fn produce(request: ProduceRequest, names: &TopicNames, scope: Scope) -> Option<Vec<AskedPart>> {
    let mut parts = Vec::new();
    for topic in request.topic_data {
        let name = names.resolve(&topic.name, topic.topic_id.as_bytes())?;
        for data in topic.partition_data {
            let encoded = data.records.unwrap_or_default();
            let mut part = Part::result(key(&name, data.index), 0);
            part.fields = producer_fields(&encoded);
            part.fields.acks = Some(request.acks);
            let records = match scope {
                Scope::Fixture => {
                    let batch = Batch::new(TopicPartition::new(&name, data.index), &encoded)?;
                    Records::Hashed(Arc::new(batch))
                }
                Scope::Application => Records::Encoded(encoded),
                Scope::Library { .. } => {
                    part.fields.values = numbers(&encoded)?;
                    Records::None
                }
            };
            parts.push(AskedPart { part, records });
        }
    }
    Some(parts)
}

/// A request has one batch per partition, so the first one tells the producer and the sequence number.
fn producer_fields(records: &Bytes) -> Fields {
    match batches(records).next() {
        Some(Ok((header, _))) if header.producer_id >= 0 => Fields {
            producer: Some((header.producer_id, header.producer_epoch)),
            sequence: Some(header.base_sequence),
            ..Fields::default()
        },
        _ => Fields::default(),
    }
}

/// Returns the number in each of the harness's own `records`.
fn numbers(records: &Bytes) -> Option<Vec<i64>> {
    let read = read_batches(records, i64::MIN).ok()?;
    let numbers = Vec::from_iter(read.records.iter().map(|(_, number)| *number));
    // `i64::MIN` marks an unreadable value. Return no numbers then, because the record with that
    // value would otherwise seem not to have been sent.
    if numbers.contains(&i64::MIN) {
        return None;
    }
    Some(numbers)
}

/// Returns a part for each resource whose settings change. Only a topic is named.
fn altered(request: &Request, frame: &Bytes) -> Option<Vec<Part>> {
    // The two request types have the same structure, but share no trait.
    macro_rules! parts {
        ($Request:ty) => {{
            let mut parts = Vec::new();
            for resource in request.body::<$Request>(frame)?.resources {
                let mut part = Part::default();
                if resource.resource_type == TOPIC_RESOURCE {
                    part.partition = Some(resource.resource_name.to_string());
                }
                let names = resource
                    .configs
                    .iter()
                    .map(|config| config.name.to_string());
                part.fields.settings = names.collect();
                parts.push(part);
            }
            Some(parts)
        }};
    }
    match request.api()? {
        ApiKey::AlterConfigs => parts!(AlterConfigsRequest),
        _ => parts!(IncrementalAlterConfigsRequest),
    }
}

/// Returns the parts of a response, unless it cannot be decoded.
pub(crate) fn response_parts(
    api: Api,
    request: &Request,
    frame: &Bytes,
    names: &TopicNames,
) -> Option<Vec<Part>> {
    let (version, mut parts) = (request.version, Vec::new());
    match api {
        Api::Produce => {
            for topic in decode::<ProduceResponse>(frame, version)?.responses {
                for partition in &topic.partition_responses {
                    let name =
                        names.partition(&topic.name, topic.topic_id.as_bytes(), partition.index)?;
                    parts.push(Part::at(name, partition.error_code, partition.base_offset));
                }
            }
        }
        Api::Fetch => return fetched(decode(frame, version)?, names),
        Api::OffsetFetch => return committed(&decode(frame, version)?, names),
        Api::ListOffsets => {
            for topic in decode::<ListOffsetsResponse>(frame, version)?.topics {
                for partition in &topic.partitions {
                    let name = key(&topic.name, partition.partition_index);
                    parts.push(Part::at(name, partition.error_code, partition.offset));
                }
            }
        }
        Api::OffsetForLeaderEpoch => {
            for topic in decode::<OffsetForLeaderEpochResponse>(frame, version)?.topics {
                for partition in &topic.partitions {
                    let name = key(&topic.topic, partition.partition);
                    parts.push(Part::at(name, partition.error_code, partition.end_offset));
                }
            }
        }
        Api::OffsetCommit => {
            for topic in decode::<OffsetCommitResponse>(frame, version)?.topics {
                for result in &topic.partitions {
                    let id = topic.topic_id.as_bytes();
                    let name = names.partition(&topic.name, id, result.partition_index)?;
                    parts.push(Part::result(name, result.error_code));
                }
            }
        }
        Api::TxnOffsetCommit => {
            for topic in decode::<TxnOffsetCommitResponse>(frame, version)?.topics {
                for result in &topic.partitions {
                    let name = key(&topic.name, result.partition_index);
                    parts.push(Part::result(name, result.error_code));
                }
            }
        }
        Api::DeleteTopics => {
            for result in decode::<DeleteTopicsResponse>(frame, version)?.responses {
                let name = result.name.map(|name| name.to_string());
                parts.extend(name.map(|name| Part::result(name, result.error_code)));
            }
        }
        Api::FindCoordinator => {
            let body = decode::<FindCoordinatorResponse>(frame, version)?;
            // From version 4, a response has one result per key (KIP-699).
            let codes = body.coordinators.iter().map(|found| found.error_code);
            parts.extend(codes.chain([body.error_code]).find_map(failure));
        }
        // An error from ApiVersions is a normal part of version negotiation, so it is not recorded.
        Api::ApiVersions => {}
        _ => parts.push(whole_response(api, request, frame)?),
    }
    Some(parts)
}

fn whole_response(api: Api, request: &Request, frame: &Bytes) -> Option<Part> {
    let (version, mut fields) = (request.version, Fields::default());
    let code = match api {
        Api::InitProducerId => {
            let body = decode::<InitProducerIdResponse>(frame, version)?;
            fields.producer = Some((body.producer_id.0, body.producer_epoch));
            body.error_code
        }
        Api::JoinGroup => {
            let body = decode::<JoinGroupResponse>(frame, version)?;
            fields.generation = Some(body.generation_id);
            body.error_code
        }
        Api::ConsumerGroupHeartbeat => {
            let body = decode::<ConsumerGroupHeartbeatResponse>(frame, version)?;
            fields.generation = Some(body.member_epoch);
            body.error_code
        }
        Api::Metadata => decode::<MetadataResponse>(frame, version)?.error_code,
        Api::SyncGroup => decode::<SyncGroupResponse>(frame, version)?.error_code,
        Api::LeaveGroup => decode::<LeaveGroupResponse>(frame, version)?.error_code,
        _ => match Outcome::read(request, frame) {
            outcome if outcome.is_accepted() => 0,
            outcome => outcome.error()?,
        },
    };
    Some(Part::whole(
        code,
        if code == 0 { fields } else { Fields::default() },
    ))
}

/// Leaves out the partitions that have neither records nor an error, which most responses do.
fn fetched(response: FetchResponse, names: &TopicNames) -> Option<Vec<Part>> {
    let mut parts = Vec::from_iter(failure(response.error_code));
    for topic in response.responses {
        for data in topic.partitions {
            let range = offset_range(&data.records.unwrap_or_default());
            if range.is_some() || data.error_code != 0 {
                let id = topic.topic_id.as_bytes();
                let name = names.partition(&topic.topic, id, data.partition_index)?;
                let mut part = Part::at(
                    name,
                    data.error_code,
                    range.as_ref().map_or(-1, |range| range.start),
                );
                part.fields.end_offset = range.map(|range| range.end);
                parts.push(part);
            }
        }
    }
    Some(parts)
}

/// From version 8, a response has one entry per group (KIP-709).
fn committed(response: &OffsetFetchResponse, names: &TopicNames) -> Option<Vec<Part>> {
    let mut parts = Vec::from_iter(failure(response.error_code));
    for topic in &response.topics {
        for partition in &topic.partitions {
            let name = key(&topic.name, partition.partition_index);
            parts.push(Part::at(
                name,
                partition.error_code,
                partition.committed_offset,
            ));
        }
    }
    for group in &response.groups {
        parts.extend(failure(group.error_code));
        for topic in &group.topics {
            for partition in &topic.partitions {
                let id = topic.topic_id.as_bytes();
                let name = names.partition(&topic.name, id, partition.partition_index)?;
                parts.push(Part::at(
                    name,
                    partition.error_code,
                    partition.committed_offset,
                ));
            }
        }
    }
    Some(parts)
}

fn failure(code: i16) -> Option<Part> {
    (code != 0).then(|| Part::whole(code, Fields::default()))
}

/// Returns the offsets of the complete batches in `records`.
fn offset_range(records: &Bytes) -> Option<Range<i64>> {
    let mut headers = batches(records)
        .map_while(Result::ok)
        .map(|(header, _)| header);
    let first = headers.next()?;
    let last = headers
        .last()
        .map_or(first.last_offset(), |header| header.last_offset());
    Some(first.base_offset..last.saturating_add(1))
}
