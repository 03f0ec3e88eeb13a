//! Answers a write, or some of its partitions, without the broker.
//!
//! The broker always gets a substitute with the same correlation id. Its response takes the place of
//! the rejection, so that the client receives its responses in order.

use bytes::Bytes;
use kafka_protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use kafka_protocol::messages::produce_request::TopicProduceData;
use kafka_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use kafka_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    ApiVersionsRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    EndTxnResponse, HeartbeatRequest, HeartbeatResponse, InitProducerIdRequest,
    InitProducerIdResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    LeaveGroupResponse, OffsetCommitRequest, OffsetCommitResponse, ProduceRequest, ProduceResponse,
    SyncGroupRequest, SyncGroupResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use kafka_protocol::protocol::StrBytes;
use plimsoll_broker::record::batch::batches;
use plimsoll_checkers::history::error_code::OPERATION_NOT_ATTEMPTED;
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestFault};

use crate::frame::{decode, edit, encode};
use crate::recorder::TopicNames;
use crate::request::Request;

/// A write that a fault has rejected.
pub(crate) struct RejectedWrite {
    /// The request that the broker gets instead.
    pub substitute: Bytes,
    purpose: Purpose,
    /// The response for the rejected partitions, or for the whole request.
    pub errors: Bytes,
}

/// What a substitute does.
enum Purpose {
    /// It only keeps the place of the response.
    Placeholder,
    /// It is the write without the rejected partitions.
    Remainder,
    /// It removes the member that sent this request from its group, so that `UNKNOWN_MEMBER_ID` is true.
    Eviction(Bytes),
}

/// The parts of a request that get an error.
#[derive(Clone, Copy)]
struct Selection<'a> {
    /// Selects among the topics of a Produce request.
    topic: &'a dyn Fn(&TopicProduceData) -> bool,
    /// Selects among the numbers of the partitions.
    partition: &'a dyn Fn(i32) -> bool,
}

impl Selection<'_> {
    const ALL: Self = Self {
        topic: &|_| true,
        partition: &|_| true,
    };
}

impl RejectedWrite {
    /// Returns `None` if the request in `frame` has no partition of `fault`, or cannot get `error`.
    pub fn new(
        request: &Request,
        frame: &Bytes,
        fault: &RequestFault,
        error: ErrorCode,
        names: &TopicNames,
    ) -> Option<Self> {
        if !is_possible(request, frame, error)? {
            return None;
        }
        let rejected = Selection {
            topic: &|topic| {
                let name = names.resolve(&topic.name, topic.topic_id.as_bytes());
                fault.topics.selects(name.as_deref())
            },
            partition: &|partition| fault.selects_partition(partition),
        };
        let errors = error_response(request, frame, error as i16, rejected)?;
        let (purpose, substitute) = if error == ErrorCode::UnknownMemberId {
            (Purpose::Eviction(frame.clone()), eviction(request, frame)?)
        } else if let Some(rest) = remainder(request, frame, rejected) {
            (Purpose::Remainder, rest)
        } else {
            let placeholder = request.substitute(0, &ApiVersionsRequest::default())?;
            (Purpose::Placeholder, placeholder)
        };
        Some(Self {
            substitute,
            purpose,
            errors,
        })
    }

    /// Returns whether the broker gets some partitions of the write.
    pub fn is_partial(&self) -> bool {
        matches!(self.purpose, Purpose::Remainder)
    }

    /// Returns the response for the client, unless the broker's `reply` to the substitute is malformed.
    pub fn response(&self, request: &Request, reply: &Bytes) -> Option<Bytes> {
        match &self.purpose {
            Purpose::Placeholder => Some(self.errors.clone()),
            Purpose::Remainder => merge(request, reply, &self.errors),
            Purpose::Eviction(frame) => match decode::<LeaveGroupResponse>(reply, 0)?.error_code {
                0 => Some(self.errors.clone()),
                // The eviction failed, so the member may still exist. Respond with the eviction's
                // error, which the original request would have received too.
                code => error_response(request, frame, code, Selection::ALL),
            },
        }
    }
}

/// Returns whether the request's version and fields allow for `error`, unless it cannot be decoded.
fn is_possible(request: &Request, frame: &Bytes, error: ErrorCode) -> Option<bool> {
    Some(match (request.fault_api()?, error) {
        (Api::Produce, ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut) => {
            request.acks == Some(-1)
        }
        (Api::Produce, ErrorCode::KafkaStorageError) => request.version >= 4,
        // Inject this error only for a producer without transactions, which reacts by bumping its
        // epoch (KIP-360). A transactional producer may restart at sequence 0 in the same epoch.
        // The broker still knows that producer, and would reject or deduplicate its batches.
        (Api::Produce, ErrorCode::UnknownProducerId) => {
            let body = request.body::<ProduceRequest>(frame)?;
            body.transactional_id.is_none() && continues_sequences(&body)
        }
        (Api::Produce, ErrorCode::OutOfOrderSequenceNumber) => {
            continues_sequences(&request.body::<ProduceRequest>(frame)?)
        }
        // Only a coordinator raises an epoch without the producer's knowledge.
        (Api::Produce, ErrorCode::InvalidProducerEpoch) => {
            let body = request.body::<ProduceRequest>(frame)?;
            body.transactional_id.is_some()
        }
        // Older versions get INVALID_PRODUCER_EPOCH instead (KIP-588).
        (Api::InitProducerId, ErrorCode::ProducerFenced) if request.version < 4 => false,
        (
            Api::AddPartitionsToTxn | Api::AddOffsetsToTxn | Api::EndTxn,
            ErrorCode::ProducerFenced,
        ) => request.version >= 2,
        (Api::TxnOffsetCommit, ErrorCode::IllegalGeneration) => request.version >= 3,
        // A consumer with a manual assignment has neither a generation nor an epoch.
        (Api::OffsetCommit, ErrorCode::IllegalGeneration | ErrorCode::StaleMemberEpoch) => {
            let body = request.body::<OffsetCommitRequest>(frame)?;
            body.generation_id_or_member_epoch > 0
                && (error == ErrorCode::IllegalGeneration || request.version >= 9)
        }
        (Api::ConsumerGroupHeartbeat, ErrorCode::FencedMemberEpoch) => {
            request
                .body::<ConsumerGroupHeartbeatRequest>(frame)?
                .member_epoch
                > 0
        }
        // A producer without transactions has no coordinator, but can wait for a block of ids.
        (Api::InitProducerId, _) if error != ErrorCode::CoordinatorLoadInProgress => {
            let body = request.body::<InitProducerIdRequest>(frame)?;
            body.transactional_id.is_some()
        }
        _ => true,
    })
}

/// Returns whether every batch follows an earlier one of its producer, which a broker could have forgotten.
fn continues_sequences(request: &ProduceRequest) -> bool {
    let mut partitions = request
        .topic_data
        .iter()
        .flat_map(|topic| &topic.partition_data);
    partitions.all(|data| {
        let first = data
            .records
            .as_ref()
            .and_then(|records| batches(records).next()?.ok());
        first.is_some_and(|(header, _)| header.producer_id >= 0 && header.base_sequence > 0)
    })
}

/// Returns the response with `code`. If the request lists partitions, one of them must be rejected.
fn error_response(
    request: &Request,
    frame: &Bytes,
    code: i16,
    rejected: Selection<'_>,
) -> Option<Bytes> {
    let is_rejected = rejected.partition;
    let (correlation, version) = (request.correlation, request.version);
    // The response types have the same structure, but share no trait.
    macro_rules! whole {
        ($response:expr) => {
            encode(correlation, version, &$response.with_error_code(code))
        };
    }
    macro_rules! commit {
        ($Request:ty, $Response:ty, $Topic:ty, $Partition:ty) => {{
            let mut response = <$Response>::default();
            for topic in request.body::<$Request>(frame)?.topics {
                let indexes = topic
                    .partitions
                    .iter()
                    .map(|partition| partition.partition_index);
                let failed = indexes.filter(|index| is_rejected(*index)).map(|index| {
                    let result = <$Partition>::default().with_partition_index(index);
                    result.with_error_code(code)
                });
                let results = <$Topic>::default().with_partitions(failed.collect());
                response.topics.push(results.with_name(topic.name));
            }
            response.topics.retain(|topic| !topic.partitions.is_empty());
            if response.topics.is_empty() {
                return None;
            }
            encode(correlation, version, &response)
        }};
    }
    match request.fault_api()? {
        Api::Produce => {
            let response = failed_produce(request.body(frame)?, code, rejected)?;
            encode(correlation, version, &response)
        }
        Api::AddPartitionsToTxn => {
            let response = failed_addition(request.body(frame)?, code, is_rejected)?;
            encode(correlation, version, &response)
        }
        Api::OffsetCommit => commit!(
            OffsetCommitRequest,
            OffsetCommitResponse,
            OffsetCommitResponseTopic,
            OffsetCommitResponsePartition
        ),
        Api::TxnOffsetCommit => commit!(
            TxnOffsetCommitRequest,
            TxnOffsetCommitResponse,
            TxnOffsetCommitResponseTopic,
            TxnOffsetCommitResponsePartition
        ),
        Api::JoinGroup => whole!(
            JoinGroupResponse::default()
                .with_member_id(request.body::<JoinGroupRequest>(frame)?.member_id)
                .with_protocol_name((version < 7).then(StrBytes::default))
        ),
        Api::SyncGroup => whole!(SyncGroupResponse::default()),
        Api::Heartbeat => whole!(HeartbeatResponse::default()),
        Api::LeaveGroup => whole!(LeaveGroupResponse::default()),
        Api::ConsumerGroupHeartbeat => whole!(ConsumerGroupHeartbeatResponse::default()),
        Api::InitProducerId => whole!(InitProducerIdResponse::default().with_producer_epoch(-1)),
        Api::AddOffsetsToTxn => whole!(AddOffsetsToTxnResponse::default()),
        Api::EndTxn => whole!(EndTxnResponse::default()),
        _ => None,
    }
}

fn failed_produce(
    mut request: ProduceRequest,
    code: i16,
    rejected: Selection<'_>,
) -> Option<ProduceResponse> {
    let is_rejected = rejected.partition;
    request.topic_data.retain(rejected.topic);
    // A log start offset of 0 tells the producer that its state expired although its records are
    // still in the log (KIP-360).
    let log_start = if code == ErrorCode::UnknownProducerId as i16 {
        0
    } else {
        -1
    };
    let topics = request.topic_data.into_iter().map(|topic| {
        let indexes = topic.partition_data.iter().map(|partition| partition.index);
        let partitions = indexes.filter(|index| is_rejected(*index)).map(|index| {
            PartitionProduceResponse::default()
                .with_index(index)
                .with_error_code(code)
                .with_base_offset(-1)
                .with_log_start_offset(log_start)
        });
        TopicProduceResponse::default()
            .with_partition_responses(partitions.collect())
            .with_name(topic.name)
            .with_topic_id(topic.topic_id)
    });
    let topics = Vec::from_iter(topics.filter(|topic| !topic.partition_responses.is_empty()));
    (!topics.is_empty()).then(|| ProduceResponse::default().with_responses(topics))
}

/// A coordinator adds all partitions or none. Only brokers send versions after 3 (KIP-890).
fn failed_addition(
    request: AddPartitionsToTxnRequest,
    code: i16,
    is_rejected: &dyn Fn(i32) -> bool,
) -> Option<AddPartitionsToTxnResponse> {
    let topics = request.v3_and_below_topics;
    let mut indexes = topics.iter().flat_map(|topic| &topic.partitions);
    if !indexes.any(|index| is_rejected(*index)) {
        return None;
    }
    let result = |index: &i32| {
        AddPartitionsToTxnPartitionResult::default()
            .with_partition_index(*index)
            .with_partition_error_code(if is_rejected(*index) {
                code
            } else {
                OPERATION_NOT_ATTEMPTED
            })
    };
    let results = topics.iter().map(|topic| {
        AddPartitionsToTxnTopicResult::default()
            .with_name(topic.name.clone())
            .with_results_by_partition(topic.partitions.iter().map(result).collect())
    });
    let response = AddPartitionsToTxnResponse::default();
    Some(response.with_results_by_topic_v3_and_below(results.collect()))
}

/// Returns the request without its rejected partitions, if any other is left.
fn remainder(request: &Request, frame: &Bytes, rejected: Selection<'_>) -> Option<Bytes> {
    macro_rules! without {
        ($Request:ty, $topics:ident, $is_selected:expr, $partitions:ident, $index:ident) => {{
            let mut body = request.body::<$Request>(frame)?;
            for topic in body
                .$topics
                .iter_mut()
                .filter(|topic| ($is_selected)(&**topic))
            {
                topic
                    .$partitions
                    .retain(|partition| !(rejected.partition)(partition.$index));
            }
            body.$topics.retain(|topic| !topic.$partitions.is_empty());
            if body.$topics.is_empty() {
                return None;
            }
            request.substitute(request.version, &body)
        }};
    }
    match request.fault_api()? {
        Api::Produce => without!(
            ProduceRequest,
            topic_data,
            rejected.topic,
            partition_data,
            index
        ),
        Api::OffsetCommit => without!(
            OffsetCommitRequest,
            topics,
            |_| true,
            partitions,
            partition_index
        ),
        Api::TxnOffsetCommit => {
            without!(
                TxnOffsetCommitRequest,
                topics,
                |_| true,
                partitions,
                partition_index
            )
        }
        _ => None,
    }
}

/// Adds the partitions of the response `errors` to the broker's `reply`.
fn merge(request: &Request, reply: &Bytes, errors: &Bytes) -> Option<Bytes> {
    macro_rules! merged {
        ($Response:ty, $topics:ident, $partitions:ident, $($key:ident),+) => {{
            let failed = decode::<$Response>(errors, request.version)?.$topics;
            edit(reply, request.version, |response: &mut $Response| {
                for topic in failed {
                    match response.$topics.iter_mut().find(|existing| $(existing.$key == topic.$key)&&+) {
                        Some(same) => same.$partitions.extend(topic.$partitions),
                        None => response.$topics.push(topic),
                    }
                }
                true
            })
        }};
    }
    match request.fault_api()? {
        Api::Produce => merged!(
            ProduceResponse,
            responses,
            partition_responses,
            name,
            topic_id
        ),
        Api::OffsetCommit => merged!(OffsetCommitResponse, topics, partitions, name),
        Api::TxnOffsetCommit => merged!(TxnOffsetCommitResponse, topics, partitions, name),
        _ => None,
    }
}

/// Returns the LeaveGroup request for the sender of `frame`, if that is a member of a group.
fn eviction(request: &Request, frame: &Bytes) -> Option<Bytes> {
    macro_rules! sender {
        ($Request:ty, $generation:ident) => {{
            let body = request.body::<$Request>(frame)?;
            if body.$generation <= 0 {
                return None;
            }
            (body.group_id, body.member_id)
        }};
    }
    let (group, member) = match request.fault_api()? {
        Api::Heartbeat => sender!(HeartbeatRequest, generation_id),
        Api::SyncGroup => sender!(SyncGroupRequest, generation_id),
        Api::OffsetCommit => sender!(OffsetCommitRequest, generation_id_or_member_epoch),
        Api::ConsumerGroupHeartbeat => sender!(ConsumerGroupHeartbeatRequest, member_epoch),
        _ => return None,
    };
    let leave = LeaveGroupRequest::default().with_group_id(group);
    request.substitute(0, &leave.with_member_id(member))
}
