//! Rejections carry their error in every version, and only where a broker could return it.

use bytes::Bytes;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{self, Message, StrBytes};
use plimsoll_kafka_client::codec::encode_batch;
use plimsoll_kafka_client::messages::{RecordFormat, Sequence};
use plimsoll_nemesis::faults::{
    Api, ErrorCode, RequestAction, RequestFault, TargetSelector, TopicChoice,
};

use super::*;
use crate::frame::{decode, encode};
use crate::recorder::TopicNames;
use crate::request::Request;

fn sent<R: protocol::Request>(version: i16, body: &R) -> (Request, Bytes) {
    let frame = Request::parse(&[0; 8]).unwrap().substitute(version, body);
    let frame = frame.unwrap();
    let mut request = Request::parse(&frame).unwrap();
    request.inspect_body(&frame);
    (request, frame)
}

fn fault(partitions: &[i32]) -> RequestFault {
    RequestFault {
        partitions: partitions.into(),
        ..RequestFault::once(RequestAction::RejectRequest, TargetSelector::default())
    }
}

fn rejected(
    request: &Request,
    frame: &Bytes,
    fault: &RequestFault,
    error: ErrorCode,
) -> Option<RejectedWrite> {
    RejectedWrite::new(request, frame, fault, error, &TopicNames::default())
}

/// Returns a list of one element with default fields, after `change`.
fn one<T: Default>(change: impl FnOnce(&mut T)) -> Vec<T> {
    let mut element = T::default();
    change(&mut element);
    vec![element]
}

/// Asserts that `body` can get each error of its API in the newest version, and one in every version.
fn assert_rejectable<R>(newest: i16, messages: impl Fn(i16) -> (R, R::Response))
where
    R: protocol::Request,
    R::Response: std::fmt::Debug,
{
    for version in R::VERSIONS.min..=newest {
        let (body, success) = messages(version);
        let (request, frame) = sent(version, &body);
        let (api, success) = (
            request.fault_api().unwrap(),
            encode(0, version, &success).unwrap(),
        );
        // No Produce request allows for both this error and INVALID_PRODUCER_EPOCH.
        let errors = api.errors().rejections().into_iter();
        let errors = Vec::from_iter(errors.filter(|code| *code != ErrorCode::UnknownProducerId));
        for error in &errors[..if version == newest { errors.len() } else { 1 }] {
            let response = if api.is_read() {
                reject_read(&request, &frame, &success, &fault(&[]), *error)
            } else {
                rejected(&request, &frame, &fault(&[]), *error)
                    .and_then(|write| write.response(&request, &Bytes::from_static(&[0; 6])))
            };
            let response = response.and_then(|response| decode::<R::Response>(&response, version));
            let field = format!("error_code: {},", *error as i16);
            assert!(
                format!("{response:?}").contains(&field),
                "{api} v{version} {error}: {response:?}"
            );
        }
    }
}

fn assert_write_is_rejectable<R>(body: &R)
where
    R: protocol::Request + Clone,
    R::Response: Default + std::fmt::Debug,
{
    let newest = if R::KEY == Api::AddPartitionsToTxn as i16 {
        3
    } else {
        R::VERSIONS.max
    };
    assert_rejectable(newest, |_| (body.clone(), R::Response::default()));
}

fn produce(partitions: &[i32]) -> ProduceRequest {
    let mut request = ProduceRequest::default()
        .with_acks(-1)
        .with_topic_data(one(|_| {}));
    let data = |index: &i32| produce_request::PartitionProduceData::default().with_index(*index);
    request.topic_data[0].partition_data = partitions.iter().map(data).collect();
    request
}

/// Returns a request of an idempotent producer.
fn numbered(sequence: i32) -> ProduceRequest {
    let sequence = Sequence {
        producer_id: 7,
        producer_epoch: 0,
        sequence,
    };
    let batch = encode_batch(1, 0, Some(sequence), RecordFormat::default());
    let mut request = produce(&[0]);
    request.topic_data[0].partition_data[0].records = Some(batch);
    request
}

#[test]
fn every_write_can_get_every_error_of_its_row() {
    let id = Some(TransactionalId(StrBytes::from_static_str("id")));
    assert_write_is_rejectable(&numbered(1).with_transactional_id(id.clone()));
    let mut commit = OffsetCommitRequest::default().with_topics(one(|_| {}));
    commit.topics[0].partitions = one(|_| {});
    assert_write_is_rejectable(&commit.with_generation_id_or_member_epoch(1));
    let mut commit = TxnOffsetCommitRequest::default().with_topics(one(|_| {}));
    commit.topics[0].partitions = one(|_| {});
    assert_write_is_rejectable(&commit);
    let mut addition = AddPartitionsToTxnRequest::default().with_v3_and_below_topics(one(|_| {}));
    addition.v3_and_below_topics[0].partitions = vec![0];
    assert_write_is_rejectable(&addition);
    assert_write_is_rejectable(&JoinGroupRequest::default());
    assert_write_is_rejectable(&SyncGroupRequest::default().with_generation_id(1));
    assert_write_is_rejectable(&HeartbeatRequest::default().with_generation_id(1));
    assert_write_is_rejectable(&LeaveGroupRequest::default());
    assert_write_is_rejectable(&ConsumerGroupHeartbeatRequest::default().with_member_epoch(1));
    assert_write_is_rejectable(&InitProducerIdRequest::default().with_transactional_id(id));
    assert_write_is_rejectable(&AddOffsetsToTxnRequest::default());
    assert_write_is_rejectable(&EndTxnRequest::default());
}

#[test]
fn every_read_can_get_every_error_of_its_row() {
    macro_rules! with_partition {
        ($Request:ty, $Response:ty, $results:ident $(, $field:ident = $value:expr)?) => {
            assert_rejectable(<$Request>::VERSIONS.max, |version| {
                let (mut request, mut response) = (<$Request>::default(), <$Response>::default());
                (request.topics, response.$results) = (one(|_| {}), one(|_| {}));
                request.topics[0].partitions = one(|_| {});
                response.$results[0].partitions = one(|_| {});
                if version == <$Request>::VERSIONS.max {
                    request.topics[0].partitions[0].current_leader_epoch = 0;
                    $(request.$field = $value;)?
                }
                (request, response)
            })
        };
    }
    with_partition!(FetchRequest, FetchResponse, responses, session_epoch = 1);
    with_partition!(ListOffsetsRequest, ListOffsetsResponse, topics);
    with_partition!(
        OffsetForLeaderEpochRequest,
        OffsetForLeaderEpochResponse,
        topics
    );
    assert_rejectable(MetadataRequest::VERSIONS.max, |_| {
        let mut response = MetadataResponse::default().with_topics(one(|_| {}));
        response.topics[0].partitions = one(|_| {});
        (MetadataRequest::default(), response)
    });
    assert_rejectable(FindCoordinatorRequest::VERSIONS.max, |version| {
        let mut response = FindCoordinatorResponse::default();
        response
            .coordinators
            .extend((version >= 4).then(Default::default));
        (FindCoordinatorRequest::default(), response)
    });
    assert_rejectable(OffsetFetchRequest::VERSIONS.max, |version| {
        let mut response = OffsetFetchResponse::default();
        if version < 8 {
            response.topics = one(|_| {});
            response.topics[0].partitions = one(|_| {});
        } else {
            response.groups = one(|_| {});
            response.groups[0].topics = one(|_| {});
            response.groups[0].topics[0].partitions = one(|_| {});
        }
        let request = OffsetFetchRequest::default();
        (request.with_require_stable(version >= 7), response)
    });
}

#[test]
fn the_broker_gets_the_other_partitions_and_the_client_gets_both_results() {
    let (request, frame) = sent(9, &produce(&[0, 1]));
    let reject = |partition| {
        rejected(
            &request,
            &frame,
            &fault(&[partition]),
            ErrorCode::NotEnoughReplicas,
        )
    };
    assert!(reject(2).is_none());
    let rejection = reject(1).unwrap();
    assert_eq!(rejection.substitute, sent(9, &produce(&[0])).1);

    let mut reply = ProduceResponse::default().with_responses(one(|_| {}));
    reply.responses[0].partition_responses = one(|_| {});
    let response = rejection.response(&request, &encode(0, 9, &reply).unwrap());
    let topics = decode::<ProduceResponse>(&response.unwrap(), 9)
        .unwrap()
        .responses;
    let results = topics[0].partition_responses.iter();
    let results = Vec::from_iter(results.map(|result| (result.index, result.error_code)));
    assert_eq!((topics.len(), results), (1, vec![(0, 0), (1, 19)]));
}

#[test]
fn a_member_is_told_that_it_is_unknown_only_once_it_has_been_removed() {
    let member = StrBytes::from_static_str("m-1");
    let heartbeat = HeartbeatRequest::default().with_member_id(member.clone());
    let (request, frame) = sent(3, &heartbeat.with_generation_id(4));
    let rejection = rejected(&request, &frame, &fault(&[]), ErrorCode::UnknownMemberId);
    let rejection = rejection.unwrap();
    let leave = LeaveGroupRequest::default().with_member_id(member);
    assert_eq!(rejection.substitute, sent(0, &leave).1);
    for (left, told) in [(0, 25), (16, 16)] {
        let reply = encode(0, 0, &LeaveGroupResponse::default().with_error_code(left));
        assert_eq!(
            rejection.response(&request, &reply.unwrap()),
            encode(0, 3, &HeartbeatResponse::default().with_error_code(told))
        );
    }
}

#[test]
fn only_a_producer_without_transactions_is_told_that_it_is_unknown() {
    let id = TransactionalId(StrBytes::from_static_str("id"));
    for (id, is_rejected) in [(None, true), (Some(id), false)] {
        let (request, frame) = sent(9, &numbered(1).with_transactional_id(id));
        let error = ErrorCode::UnknownProducerId;
        let rejection = rejected(&request, &frame, &fault(&[]), error);
        assert_eq!(rejection.is_some(), is_rejected);
    }
}

#[test]
fn an_error_that_the_request_rules_out_is_not_injected() {
    let is_rejected = |(request, frame): (Request, Bytes), error| {
        rejected(&request, &frame, &fault(&[]), error).is_some()
    };
    let unreplicated = sent(9, &produce(&[0]).with_acks(1));
    assert!(!is_rejected(unreplicated, ErrorCode::NotEnoughReplicas));
    for (body, error) in [
        (
            produce(&[0]).with_transactional_id(None),
            ErrorCode::UnknownProducerId,
        ),
        (numbered(0), ErrorCode::OutOfOrderSequenceNumber),
        (
            numbered(1).with_transactional_id(None),
            ErrorCode::InvalidProducerEpoch,
        ),
    ] {
        assert!(!is_rejected(sent(9, &body), error), "{error}");
    }
    let idempotent = sent(
        4,
        &InitProducerIdRequest::default().with_transactional_id(None),
    );
    assert!(!is_rejected(idempotent, ErrorCode::NotCoordinator));
    let joining = sent(1, &ConsumerGroupHeartbeatRequest::default());
    assert!(!is_rejected(joining.clone(), ErrorCode::UnknownMemberId));
    assert!(!is_rejected(joining, ErrorCode::FencedMemberEpoch));
    let old = sent(1, &EndTxnRequest::default());
    assert!(!is_rejected(old, ErrorCode::ProducerFenced));

    let (full, frame) = sent(12, &FetchRequest::default());
    let response = encode(0, 12, &FetchResponse::default()).unwrap();
    let error = ErrorCode::FetchSessionIdNotFound;
    assert_eq!(
        reject_read(&full, &frame, &response, &fault(&[]), error),
        None
    );
}

#[test]
fn a_rejection_of_one_topic_lets_the_other_topics_of_the_request_pass() {
    let to_topics = |names: &[&'static str]| {
        let data = produce(&[0]).topic_data.remove(0);
        let named = |name: &&'static str| {
            data.clone()
                .with_name(StrBytes::from_static_str(name).into())
        };
        sent(
            9,
            &produce(&[0]).with_topic_data(names.iter().map(named).collect()),
        )
    };
    let usual = ["invoices".to_owned()].into();
    for topics in [
        TopicChoice::Named("dead".to_owned()),
        TopicChoice::New { usual },
    ] {
        let fault = RequestFault {
            topics,
            ..fault(&[])
        };
        let reject = |(request, frame)| {
            rejected(
                &request,
                &frame,
                &fault,
                ErrorCode::TopicAuthorizationFailed,
            )
        };
        assert!(reject(to_topics(&["invoices"])).is_none());
        let rejection = reject(to_topics(&["invoices", "dead"])).unwrap();
        assert_eq!(rejection.substitute, to_topics(&["invoices"]).1);
        let errors = decode::<ProduceResponse>(&rejection.errors, 9).unwrap();
        let names = Vec::from_iter(errors.responses.iter().map(|topic| topic.name.as_str()));
        assert_eq!(names, ["dead"]);
    }
}
