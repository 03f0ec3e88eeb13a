//! The ledger tells retries from equal records, and finds each in a log.

use plimsoll_checkers::history::OpType;

use super::traffic::Fingerprint;
use super::*;

fn partition() -> Partition {
    ("orders".to_owned(), 0)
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
    let log = Vec::from_iter(log.iter().map(|it| (it.0, fingerprint(it.1))));
    ledger.identify(&partition(), &log)
}

/// Sends records with these fingerprints, and returns the types of the history entries.
fn produce(
    ledger: &mut Ledger,
    is_idempotent: bool,
    records: &[u64],
    result: Option<(i16, i64)>,
) -> Vec<OpType> {
    let batches = vec![Batch {
        partition: partition(),
        is_idempotent,
        records: records.iter().copied().map(fingerprint).collect(),
    }];
    let mut ops = ledger.observe(
        Traffic::Request {
            id: 1,
            node: "n1".into(),
            acks: 1,
            batches,
        },
        0,
    );
    let results = result.map(|it| (partition(), it)).into_iter().collect();
    ops.extend(ledger.observe(Traffic::Response { id: 1, results }, 0));
    ops.iter().map(|op| op.kind).collect()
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
    let batches = vec![Batch {
        partition: partition(),
        is_idempotent: false,
        records: vec![fingerprint(70)],
    }];
    let ops = ledger.observe(
        Traffic::Request {
            id: 2,
            node: "n1".into(),
            acks: -1,
            batches,
        },
        0,
    );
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
    ledger.observe(Traffic::Deletion(partition().0), 0);
    assert!(ledger.begin_run().is_empty());
    produce(&mut ledger, true, &[70], Some((0, 0)));
    assert_eq!(identify(&ledger, &[(0, 70)]), [(0, 2)]);
}

#[test]
fn the_settings_of_a_topic_ignore_those_of_the_others() {
    let mut ledger = Ledger::default();
    produce(&mut ledger, false, &[70], Some((0, 0)));
    ledger.observe(Traffic::ElectionSwitch(Some(partition().0)), 0);
    for (topic, is_affected) in [("orders", true), ("payments", false)] {
        let is_checked = |it: &str| it == topic;
        assert_eq!(ledger.producer_settings(&is_checked).is_some(), is_affected);
        assert_eq!(ledger.has_switched_elections(&is_checked), is_affected);
    }
    ledger.observe(Traffic::ElectionSwitch(None), 0);
    assert!(ledger.has_switched_elections(&|it| it == "payments"));
}

#[test]
fn a_record_without_acks_has_arrived_once_a_log_has_it() {
    let mut ledger = Ledger::default();
    let batches = vec![Batch {
        partition: partition(),
        is_idempotent: false,
        records: vec![fingerprint(70)],
    }];
    let (id, node, results) = (1, "n1".into(), Default::default());
    ledger.observe(
        Traffic::Request {
            id,
            node,
            acks: 0,
            batches,
        },
        0,
    );
    ledger.observe(Traffic::Response { id, results }, 0);
    assert!(!ledger.has_arrived(&partition(), &[&[(0, fingerprint(80))]]));
    assert!(ledger.has_arrived(&partition(), &[&[(0, fingerprint(70))]]));
}
