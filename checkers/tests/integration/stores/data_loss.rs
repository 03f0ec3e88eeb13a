//! A fault permits only the anomalies that follow it, and only if it destroyed the data of a quorum.

use std::collections::BTreeMap;

use plimsoll_checkers::key_value::StoreVerdict;
use plimsoll_checkers::{Recommendation, Validity};
use serde_json::{Value as Json, json};

use super::recorder::{Recorder, Request};

#[derive(Clone, Copy)]
enum Event {
    StaleRead,
    PowerLoss(&'static [&'static str]),
    /// A stale read right after the previous event.
    StaleReadAtOnce,
    /// A power loss of a quorum right after the previous event.
    PowerLossAtOnce,
}

fn request(f: &'static str) -> Request {
    Request {
        client: "c0".to_owned(),
        f,
        key: "k".to_owned(),
        node: "n1",
        level: (f == "read").then_some("newest"),
    }
}

fn lose_power(recorder: &mut Recorder, nodes: &[&str]) {
    for phase in ["installed", "healed"] {
        recorder.nemesis("power", json!({"id": 1, "phase": phase, "targets": nodes}));
    }
}

fn check(vulnerable_to: &[&str], events: &[Event]) -> Validity {
    verdict(vulnerable_to, events).valid()
}

/// Checks a linearizable register to which `events` happen a few seconds apart.
fn verdict(vulnerable_to: &[&str], events: &[Event]) -> StoreVerdict {
    let mut recorder = Recorder::new("cas-register", "raft", json!({"level": "linearizable"}));
    recorder.header["store"]["vulnerable_to"] = json!(vulnerable_to);
    let mut value = 0;
    for event in events {
        let writes = if matches!(event, Event::StaleReadAtOnce | Event::PowerLossAtOnce) {
            0
        } else {
            1_000
        };
        for _ in 0..writes {
            value += 1;
            recorder.ok_op(0, &request("write"), json!(value), json!(value));
        }
        match event {
            Event::StaleRead | Event::StaleReadAtOnce => {
                recorder.ok_op(0, &request("read"), Json::Null, json!(value - 1))
            }

            Event::PowerLoss(nodes) => lose_power(&mut recorder, nodes),
            Event::PowerLossAtOnce => lose_power(&mut recorder, &["n1", "n2"]),
        }
    }
    let stored = BTreeMap::from([("k".to_owned(), vec![value.to_string()])]);
    recorder.round(0, &[stored.clone(), stored.clone(), stored]);
    recorder.check()
}

#[test]
fn only_a_store_that_does_not_sync_is_told_to() {
    let events = [Event::PowerLoss(&["n1", "n2"]), Event::StaleReadAtOnce];
    for (vulnerable_to, expected) in [
        (&["any", "unsynced"][..], Recommendation::SyncWrites),
        (&["any"], Recommendation::ReportServerBug),
    ] {
        let verdict = verdict(vulnerable_to, &events);
        assert_eq!(verdict.findings[0].recommendation, Some(expected));
    }
}

#[test]
fn a_power_loss_permits_a_later_stale_read_unless_the_store_syncs() {
    let events = [Event::PowerLoss(&["n1", "n2"]), Event::StaleReadAtOnce];
    assert_eq!(check(&["any", "unsynced"], &events), Validity::Valid);
    assert_eq!(check(&["any"], &events), Validity::Invalid);
}

#[test]
fn a_stale_read_is_a_violation_unless_a_quorum_lost_power_before_it() {
    for events in [
        &[Event::StaleRead, Event::PowerLoss(&["n1", "n2"])][..],
        &[Event::PowerLoss(&["n2"]), Event::StaleRead],
        &[Event::StaleRead, Event::PowerLossAtOnce],
        &[Event::StaleRead],
    ] {
        assert_eq!(check(&["any", "unsynced"], events), Validity::Invalid);
    }
}
