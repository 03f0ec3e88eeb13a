//! The ledger tells retries from equal records, and finds each in a log.

use std::sync::Arc;
use std::time::Instant;

use plimsoll_checkers::history::request_log::{Api, Request, Response};
use plimsoll_checkers::history::{Op, OpType};
use plimsoll_kafka_client::messages::TopicPartition;
use plimsoll_proxy::request_log::fingerprint::{Batch, Fingerprint};
use plimsoll_proxy::request_log::{Records, RequestEvent, RequestPart, Stage};

use super::*;

fn partition() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

/// The tens are the contents, and the units the timestamp.
fn fingerprint(code: u64) -> Fingerprint {
    Fingerprint {
        contents: code / 10,
        timestamp: (code % 10).try_into().ok(),
        ..Fingerprint::default()
    }
}

fn identify(ledger: &Ledger, log: &[(i64, u64)]) -> Vec<(i64, i64)> {
    let log = Vec::from_iter(
        log.iter()
            .map(|&(offset, code)| (offset, fingerprint(code))),
    );
    ledger.identify(&partition(), &log)
}

fn event(stage: Stage, request: Request, records: Records) -> RequestEvent {
    RequestEvent {
        id: 1,
        stage,
        sent: Instant::now(),
        parts: vec![RequestPart { request, records }],
    }
}

/// Sends records with these fingerprints, and returns the history entries. `result` has the error code
/// and the base offset of the response.
fn produce_with_acks(
    ledger: &mut Ledger,
    acks: i16,
    is_idempotent: bool,
    records: &[u64],
    result: Option<(i16, i64)>,
) -> Vec<Op> {
    let records = Records::Hashed(Arc::new(Batch {
        partition: partition(),
        is_idempotent,
        records: records.iter().copied().map(fingerprint).collect(),
    }));
    let mut request = Request::default();
    request.fields.acks = Some(acks);
    let mut ops = ledger.observe(&event(Stage::Sent, request.clone(), records.clone()), 0);
    if let Some((code, offset)) = result {
        let response = request.received.insert(Response::default());
        response.error = (code != 0).then_some(code);
        response.fields.offset = (offset >= 0).then_some(offset);
    }
    ops.extend(ledger.observe(&event(Stage::Ended, request, records), 0));
    ops
}

/// Like [`produce_with_acks`] with acks=1, and returns the types of the entries.
fn produce(
    ledger: &mut Ledger,
    is_idempotent: bool,
    records: &[u64],
    result: Option<(i16, i64)>,
) -> Vec<OpType> {
    let ops = produce_with_acks(ledger, 1, is_idempotent, records, result);
    ops.iter().map(|op| op.kind).collect()
}

/// Completes a request that deletes `topic`, or switches its unclean elections.
fn administer(ledger: &mut Ledger, api: Api, topic: Option<String>) {
    let mut request = Request {
        api,
        partition: topic,
        received: Some(Response::default()),
        ..Request::default()
    };
    if api == Api::AlterConfigs {
        request.fields.settings = vec!["unclean.leader.election.enable".to_owned()];
    }
    ledger.observe(&event(Stage::Ended, request, Records::None), 0);
}

#[test]
fn a_retry_is_the_same_record_and_its_first_copy_a_duplicate() {
    let mut ledger = Ledger::default();
    assert_eq!(produce(&mut ledger, false, &[70], None), [OpType::Invoke]);
    assert_eq!(
        produce(&mut ledger, false, &[70], Some((0, 1))),
        [OpType::Ok]
    );
    assert_eq!(identify(&ledger, &[(0, 70), (1, 70)]), [(0, 1), (1, 1)]);
}

#[test]
fn a_retry_with_a_new_timestamp_is_the_same_record() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70], None);
    produce(&mut ledger, false, &[71], Some((0, 1)));
    produce(&mut ledger, false, &[72], Some((0, 2)));
    assert_eq!(
        identify(&ledger, &[(0, 70), (1, 71), (2, 72)]),
        [(0, 1), (1, 1), (2, 2)]
    );
    assert_eq!(identify(&ledger, &[(1, 72), (2, 71)]), []);
}

#[test]
fn an_equal_record_does_not_hide_a_loss() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70, 70], Some((0, 0)));
    produce(&mut ledger, false, &[70], Some((0, 1)));
    assert_eq!(identify(&ledger, &[(0, 70), (1, 70)]), [(0, 1), (1, 3)]);
}

#[test]
fn an_idempotent_batch_that_is_acknowledged_twice_is_one_send() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, true, &[70], Some((0, 0)));
    assert_eq!(produce(&mut ledger, true, &[70], Some((0, 0))), []);
}

#[test]
fn other_contents_at_the_acknowledged_offset_are_not_the_record() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70], Some((0, 0)));
    assert_eq!(identify(&ledger, &[(0, 80)]), []);
}

#[test]
fn a_send_fails_only_if_every_attempt_did() {
    let (mut ledger, not_enough_replicas) = (Ledger::default(), Some((19, -1)));
    produce(&mut ledger, false, &[70], None);
    produce(&mut ledger, false, &[70, 80], not_enough_replicas);
    let kinds = Vec::from_iter(ledger.end_run().iter().map(|op| op.kind));
    assert_eq!(kinds, [OpType::Info, OpType::Fail]);
}

#[test]
fn an_equal_record_with_other_acks_is_no_retry() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70], None);
    let ops = produce_with_acks(&mut ledger, -1, false, &[70], None);
    assert_eq!(ops[0].acks, Some(-1));
}

#[test]
fn a_copy_that_no_client_sent_is_a_duplicate_only_with_a_sequence_number() {
    for (is_idempotent, copies) in [(true, 2), (false, 1)] {
        let mut ledger = Ledger::default();
        produce(&mut ledger, is_idempotent, &[70], Some((0, 0)));
        assert_eq!(identify(&ledger, &[(0, 70), (1, 70)]).len(), copies);
    }
}

#[test]
fn a_retry_after_the_deletion_of_its_topic_is_a_new_record() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, true, &[70], Some((0, 0)));
    administer(&mut ledger, Api::DeleteTopics, Some(partition().topic));
    assert!(ledger.begin_run().is_empty());
    produce(&mut ledger, true, &[70], Some((0, 0)));
    assert_eq!(identify(&ledger, &[(0, 70)]), [(0, 2)]);
}

#[test]
fn the_settings_of_a_topic_ignore_those_of_the_others() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70], Some((0, 0)));
    administer(&mut ledger, Api::AlterConfigs, Some(partition().topic));
    for (topic, is_affected) in [("orders", true), ("payments", false)] {
        let is_checked = |name: &str| name == topic;
        assert_eq!(ledger.producer_settings(&is_checked).is_some(), is_affected);
        assert_eq!(ledger.has_switched_elections(&is_checked), is_affected);
    }
    administer(&mut ledger, Api::AlterConfigs, None);
    assert!(ledger.has_switched_elections(&|name| name == "payments"));
}

#[test]
fn a_record_without_acks_has_arrived_once_a_log_has_it() {
    let mut ledger = Ledger::default();
    produce_with_acks(&mut ledger, 0, false, &[70], None);
    assert!(!ledger.has_arrived(&partition(), &[&[(0, fingerprint(80))]]));
    assert!(ledger.has_arrived(&partition(), &[&[(0, fingerprint(70))]]));
}
