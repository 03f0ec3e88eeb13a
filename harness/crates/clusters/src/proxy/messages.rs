//! Reads the fields that a transcript keeps from requests and responses. A trace uses some of them.

use bytes::Bytes;
use kafka_protocol::messages::{
    ApiKey, ConsumerGroupHeartbeatResponse, EndTxnRequest, FetchRequest, FetchResponse,
    InitProducerIdResponse, JoinGroupResponse, LeaveGroupResponse, ListOffsetsRequest,
    ListOffsetsResponse, MetadataResponse, OffsetCommitRequest, OffsetFetchResponse,
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, ProduceRequest, ProduceResponse,
    SyncGroupResponse, TxnOffsetCommitRequest,
};
use plimsoll_broker::record::batch::batches;
use plimsoll_checkers::explanation::{Api, Fields};
use plimsoll_engine::session::key;
use plimsoll_workloads::clients::kafka::read_batches;

use super::frame::decode;
use super::request::Request;
use super::response::Outcome;
use super::topic_names::TopicNames;

/// A message, or its part for one partition.
#[derive(Clone, Default, PartialEq)]
pub struct Part {
    pub partition: Option<String>,
    /// The error code of a response.
    pub code: i16,
    pub fields: Fields,
}

impl Part {
    fn whole(code: i16, fields: Fields) -> Self {
        Self {
            partition: None,
            code,
            fields,
        }
    }

    fn at(partition: String, code: i16, offset: i64) -> Self {
        let fields = Fields {
            offset: Some(offset),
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

/// Returns the API of `request`, if a transcript has it.
pub fn api(request: &Request) -> Option<Api> {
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
        _ => return None,
    })
}

/// Returns the parts of a request, unless it cannot be decoded.
pub fn request_parts(
    api: Api,
    request: &Request,
    frame: &Bytes,
    names: &TopicNames,
) -> Option<Vec<Part>> {
    let mut parts = Vec::new();
    match api {
        Api::Produce => return produce(request.body(frame)?, names),
        Api::Fetch => {
            for topic in request.body::<FetchRequest>(frame)?.topics {
                for it in &topic.partitions {
                    let name =
                        names.partition(&topic.topic, topic.topic_id.as_bytes(), it.partition)?;
                    let mut part = Part::in_epoch(name, it.current_leader_epoch);
                    part.fields.offset = Some(it.fetch_offset);
                    parts.push(part);
                }
            }
        }
        Api::ListOffsets => {
            for topic in request.body::<ListOffsetsRequest>(frame)?.topics {
                for it in &topic.partitions {
                    let name = key(&topic.name, it.partition_index);
                    parts.push(Part::in_epoch(name, it.current_leader_epoch));
                }
            }
        }
        Api::OffsetForLeaderEpoch => {
            for topic in request.body::<OffsetForLeaderEpochRequest>(frame)?.topics {
                for it in &topic.partitions {
                    let name = key(&topic.topic, it.partition);
                    parts.push(Part::in_epoch(name, it.current_leader_epoch));
                }
            }
        }
        Api::OffsetCommit => {
            let body = request.body::<OffsetCommitRequest>(frame)?;
            for topic in &body.topics {
                for it in &topic.partitions {
                    let id = topic.topic_id.as_bytes();
                    let name = names.partition(&topic.name, id, it.partition_index)?;
                    let mut part = Part::at(name, 0, it.committed_offset);
                    part.fields.generation = Some(body.generation_id_or_member_epoch);
                    parts.push(part);
                }
            }
        }
        Api::TxnOffsetCommit => {
            let body = request.body::<TxnOffsetCommitRequest>(frame)?;
            for topic in &body.topics {
                for it in &topic.partitions {
                    let name = key(&topic.name, it.partition_index);
                    let mut part = Part::at(name, 0, it.committed_offset);
                    part.fields.producer = Some((body.producer_id.0, body.producer_epoch));
                    part.fields.generation = Some(body.generation_id_or_member_epoch);
                    parts.push(part);
                }
            }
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

fn produce(request: ProduceRequest, names: &TopicNames) -> Option<Vec<Part>> {
    let mut parts = Vec::new();
    for topic in request.topic_data {
        for data in topic.partition_data {
            let name = names.partition(&topic.name, topic.topic_id.as_bytes(), data.index)?;
            let read = read_batches(&data.records?, i64::MIN).ok()?;
            // A request has one batch per partition.
            let numbered = read.batches.first().filter(|it| it.producer_id >= 0);
            let fields = Fields {
                producer: numbered.map(|it| (it.producer_id, it.producer_epoch)),
                sequence: numbered.map(|it| it.base_sequence),
                values: read.records.iter().map(|(_, value)| *value).collect(),
                acks: Some(request.acks),
                ..Fields::default()
            };
            // The record that an unreadable value stands for would seem not to have been sent.
            (!fields.values.contains(&i64::MIN)).then_some(())?;
            parts.push(Part {
                partition: Some(name),
                code: 0,
                fields,
            });
        }
    }
    Some(parts)
}

/// Returns the parts of a response, unless it cannot be decoded.
pub fn response_parts(
    api: Api,
    request: &Request,
    frame: &Bytes,
    names: &TopicNames,
) -> Option<Vec<Part>> {
    let (version, mut parts) = (request.version, Vec::new());
    match api {
        Api::Produce => {
            for topic in decode::<ProduceResponse>(frame, version)?.responses {
                for it in &topic.partition_responses {
                    let name = names.partition(&topic.name, topic.topic_id.as_bytes(), it.index)?;
                    parts.push(Part::at(name, it.error_code, it.base_offset));
                }
            }
        }
        Api::Fetch => return fetched(decode(frame, version)?, names),
        Api::OffsetFetch => return committed(&decode(frame, version)?, names),
        Api::ListOffsets => {
            for topic in decode::<ListOffsetsResponse>(frame, version)?.topics {
                for it in &topic.partitions {
                    let name = key(&topic.name, it.partition_index);
                    parts.push(Part::at(name, it.error_code, it.offset));
                }
            }
        }
        Api::OffsetForLeaderEpoch => {
            for topic in decode::<OffsetForLeaderEpochResponse>(frame, version)?.topics {
                for it in &topic.partitions {
                    let name = key(&topic.topic, it.partition);
                    parts.push(Part::at(name, it.error_code, it.end_offset));
                }
            }
        }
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
            outcome => outcome.error()?.code(),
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
                let mut part = Part::at(name, data.error_code, range.map_or(-1, |it| it.0));
                part.fields.end_offset = range.map(|it| it.1);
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
        for it in &topic.partitions {
            let name = key(&topic.name, it.partition_index);
            parts.push(Part::at(name, it.error_code, it.committed_offset));
        }
    }
    for group in &response.groups {
        parts.extend(failure(group.error_code));
        for topic in &group.topics {
            for it in &topic.partitions {
                let id = topic.topic_id.as_bytes();
                let name = names.partition(&topic.name, id, it.partition_index)?;
                parts.push(Part::at(name, it.error_code, it.committed_offset));
            }
        }
    }
    Some(parts)
}

fn failure(code: i16) -> Option<Part> {
    (code != 0).then(|| Part::whole(code, Fields::default()))
}

/// Returns the first offset of the complete batches in `records`, and the offset after the last.
pub fn offset_range(records: &Bytes) -> Option<(i64, i64)> {
    let mut headers = batches(records).map_while(|it| Some(it.ok()?.0));
    let first = headers.next()?;
    let last = headers
        .last()
        .map_or(first.last_offset(), |it| it.last_offset());
    Some((first.base_offset, last.saturating_add(1)))
}
