//! Tests of the component that is responsible for each finding.

use plimsoll_checkers::Component::{self, Broker, Client, Configuration, Unknown};
use plimsoll_checkers::guarantees::{Acks, Guarantees};
use plimsoll_checkers::history::{History, OpType};
use plimsoll_checkers::{Anomaly, LogVerdict, check, evaluate};

use super::library_run::LibraryRun;
use super::model::Model;
use super::producer_order::SWAPPED;

const NO_ID: (i64, i16, i32) = (-1, -1, -1);
const TWICE: &[(i64, i64)] = &[(0, 1), (1, 1)];

fn component(verdict: &LogVerdict, anomaly: Anomaly) -> Component {
    let found = verdict
        .findings
        .iter()
        .find(|finding| finding.anomaly == anomaly);
    found.unwrap().cause.component
}

#[test]
fn the_component_of_a_duplicate_follows_from_producer_id_epoch_and_sequence() {
    for (fields, expected) in [
        (&[(7, 0, 4), (7, 0, 4)][..], Broker),
        // No send failed, so the broker may have forced the epoch bump.
        (&[(7, 0, 0), (7, 1, 0)], Unknown),
        (&[(7, 0, 0), (8, 0, 0)], Client),
        (&[(7, 0, 4), (7, 0, 5)], Client),
        (&[NO_ID, NO_ID], Unknown),
        (&[(7, 0, 4)], Unknown),
        (&[], Unknown),
    ] {
        let verdict = LibraryRun::new(&[1])
            .number(fields)
            .ack(&[(1, 1)])
            .verdict(TWICE);
        assert_eq!(
            component(&verdict, Anomaly::Duplicate),
            expected,
            "{fields:?}"
        );
    }
}

#[test]
fn an_epoch_bump_after_a_timeout_is_due_to_the_client_with_evidence() {
    let mut run = LibraryRun::new(&[1, 2]);
    run.batches = vec![(0, 1, 7, 0, 40).into(), (2, 2, 7, 1, 0).into()];
    let verdict = run
        .send(OpType::Info, None, 1)
        .ack(&[(2, 2)])
        .verdict(&[(0, 1), (1, 2), (2, 2)]);
    let json = serde_json::to_value(&verdict.findings[0]).unwrap();
    assert_eq!(json["cause"]["component"], "client");
    let copies = "offset 1 has producer id 7, epoch 0, sequence 41; offset 2 has producer id 7, epoch 1, sequence 0.";
    assert!(
        json["cause"]["evidence"]
            .as_str()
            .unwrap()
            .ends_with(copies),
        "{json}"
    );
}

#[test]
fn the_component_of_a_reordering_follows_from_producer_id_epoch_and_sequence() {
    for (fields, expected) in [
        (&[(7, 0, 0), (7, 0, 1)][..], Client),
        (&[(7, 0, i32::MAX), (7, 0, 0)], Client),
        (&[(7, 0, 1), (7, 0, 0)], Broker),
        (&[(7, 1, 0), (7, 0, 9)], Broker),
        (&[(7, 0, 1), (7, 1, 0)], Unknown),
        (&[(8, 0, 0), (7, 0, 1)], Unknown),
        (&[NO_ID, NO_ID], Unknown),
        (&[], Unknown),
    ] {
        let verdict = LibraryRun::new(&[1, 2])
            .number(fields)
            .ack(SWAPPED)
            .verdict(SWAPPED);
        assert_eq!(
            component(&verdict, Anomaly::ProducerOrder),
            expected,
            "{fields:?}"
        );
    }
}

#[test]
fn reordering_within_a_batch_is_due_to_the_client_even_if_the_settings_permit_it() {
    let (one_batch, two_batches) = (&[(0, 1)][..], &[(0, 0), (1, 1)][..]);
    for (max_in_flight, batches, expected) in [
        (1, one_batch, Client),
        (5, one_batch, Client),
        (5, two_batches, Configuration),
    ] {
        let mut run = LibraryRun::new(&[1, 2]);
        run.settings.idempotent = false;
        run.settings.max_in_flight = Some(max_in_flight);
        run.batches = batches
            .iter()
            .map(|&(first, last)| (first, last, -1, -1, -1).into())
            .collect();
        assert_eq!(
            component(&run.ack(SWAPPED).verdict(SWAPPED), Anomaly::ProducerOrder),
            expected
        );
    }
}

#[test]
fn a_delivery_report_alone_is_no_evidence_against_the_broker() {
    let acked = [(0, 1), (1, 2)];
    let unread = LibraryRun::new(&[1, 2]).ack(&acked).verdict(&acked[..1]);
    assert_eq!(component(&unread, Anomaly::LostWrite), Unknown);
    let read = LibraryRun::new(&[1, 2])
        .ack(&acked)
        .consume(&acked)
        .verdict(&acked[..1]);
    assert_eq!(component(&read, Anomaly::LostWrite), Broker);
    let failed = LibraryRun::new(&[1])
        .send(OpType::Fail, None, 1)
        .verdict(&acked[..1]);
    assert_eq!(component(&failed, Anomaly::G1a), Unknown);
}

#[test]
fn the_component_of_a_loss_with_the_raw_client_follows_the_settings_even_under_strict() {
    for (acks, bug, expected) in [
        (Acks::All, true, Broker),
        (Acks::Leader, false, Configuration),
    ] {
        let mut histories = (0..100).map(|seed| Model::new(seed, acks, bug).run(400));
        let history = histories
            .find(|history| check(history).measures.lost_acked > 0)
            .unwrap();
        let mut guarantees = history.header().unwrap().guarantees.clone();
        guarantees.make_strict();
        assert_eq!(
            component(&evaluate(check(&history), &guarantees), Anomaly::LostWrite),
            expected
        );
        let headerless = History::new(None, history.ops().to_vec()).unwrap();
        for history in [history, headerless] {
            assert_eq!(
                component(
                    &evaluate(check(&history), &Guarantees::unspecified()),
                    Anomaly::LostWrite
                ),
                Unknown
            );
        }
    }
}
