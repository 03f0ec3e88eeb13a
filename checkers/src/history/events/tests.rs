//! The stored form of events, including that of older histories.

use serde_json::{Value as Json, json};

use super::*;
use crate::history::History;
use crate::history::observation::nemesis_op;

fn fault(value: Json) -> FaultPhase {
    FaultEvent::from_op(&nemesis_op("delay", &value))
        .unwrap()
        .phase
}

fn injection(value: Json) -> Injection {
    match fault(value) {
        FaultPhase::Installed { injection, .. } => *injection,
        other => panic!("{other:?}"),
    }
}

fn applied_late(value: Json) -> u64 {
    match fault(value) {
        FaultPhase::Healed { applied_late, .. } => applied_late,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_older_detail_gives_the_strength_scope_and_role() {
    for (detail, expected) in [
        (
            "150ms/40ms, one-way, target: leader",
            ["150ms/40ms", "one-way", "leader"],
        ),
        (
            "Produce, EndTxn, target: app",
            ["", "Produce, EndTxn", "app"],
        ),
        ("target: rack, 50 ms after an election", ["", "", "rack"]),
        ("log-0", ["", "", ""]),
    ] {
        let found = injection(json!({"phase": "installed", "detail": detail}));
        assert_eq!([found.strength, found.scope, found.role], expected);
    }
}

#[test]
fn older_descriptions_of_requests_give_the_late_ones() {
    let requests = [
        "held; released by the heal after 9 ms; the broker accepted it",
        "held; released as planned after 9 ms; the broker did not respond",
        "held; released as planned after 9 ms; the broker accepted it",
    ];
    assert_eq!(
        applied_late(json!({"phase": "healed", "requests": requests})),
        1
    );
}

#[test]
fn text_never_overrides_a_recorded_fact() {
    let phases = [
        FaultPhase::Started,
        FaultPhase::Skipped {
            reason: "no leader".to_owned(),
        },
        FaultPhase::Installed {
            description: None,
            injection: Box::default(),
        },
        FaultPhase::Healed {
            links: Vec::new(),
            requests: vec!["released as planned; the broker accepted it".to_owned()],
            applied_late: 0,
            rejections: Vec::new(),
        },
    ];
    for phase in phases {
        let event = FaultEvent {
            id: 3,
            targets: vec!["n1".to_owned()],
            detail: "5%, bridge, target: rack".to_owned(),
            phase,
        };
        assert_eq!(FaultEvent::from_op(&event.to_op("loss")), Some(event));
    }
}

#[test]
fn each_stored_step_is_read_as_its_own_kind() {
    let read = |mut value: Json| {
        value["step"] = "3.1".into();
        let done = StepDone::from_op(&nemesis_op("step", &value)).unwrap();
        assert_eq!(StepDone::from_op(&done.to_op()).as_ref(), Some(&done));
        done.outcome
    };
    use StepOutcome::*;
    assert!(
        matches!(read(json!({"inject": {"id": 2, "at_ms": 5}})), Injected { inject } if inject.id == 2)
    );
    assert!(matches!(
        read(json!({"operation": "upgrade", "fault": 1})),
        Operated { .. }
    ));
    assert!(matches!(
        read(json!({"operation": "upgrade", "skipped": "why"})),
        Skipped { .. }
    ));
    assert!(matches!(read(json!({"heal": [1]})), Healed { .. }));
    assert!(matches!(
        read(json!({"assign": {"old": "n1"}})),
        Assigned { .. }
    ));
    assert!(matches!(
        read(json!({"waited_for": "writes", "waited_ms": 5})),
        Waited { .. }
    ));
    assert!(matches!(read(json!({"slept_ms": 5})), Slept { .. }));
    assert!(matches!(read(json!({"for_each_broker": ["n1"]})), Other(_)));
}

#[test]
fn the_older_name_of_a_harness_failure_is_recognized() {
    let op = nemesis_op("test-bed-failed", &json!({"reason": "disk full"}));
    assert_eq!(HarnessFailed::from_op(&op).unwrap().reason, "disk full");
}

#[test]
fn a_start_by_jepsen_is_not_the_start_of_a_node() {
    for value in [json!(["n1"]), json!({"n1": ["n2"]}), Json::Null] {
        assert_eq!(NodeStart::from_op(&nemesis_op("start", &value)), None);
    }
}

#[test]
fn a_malformed_event_is_an_error_and_is_not_ignored() {
    for (f, value) in [
        ("wipe", json!({"phase": "installed", "targets": "n1"})),
        ("kill", json!({"phase": "healed", "id": "1"})),
        ("start", json!({"node": "n1", "incarnation": "2"})),
        (
            "node-exit",
            json!({"node": "n1", "next": "gave-up", "cause": null}),
        ),
        ("instance-exit", json!({"instance": "app-1"})),
        ("settled", json!({"settled": false, "unsettled": [0]})),
        ("observe", json!({"node": "n1", "took_ms": 1.5})),
    ] {
        let error = History::new(None, vec![nemesis_op(f, &value)]).unwrap_err();
        assert!(error.reason.contains(f), "{error}");
    }
}

#[test]
fn the_events_of_other_tools_are_accepted() {
    for (f, value) in [
        ("start", json!({"n1": ["n2"]})),
        ("upgrade", json!({"phase": "rolling", "id": "a"})),
        ("phase", json!({"phase": "faults"})),
    ] {
        assert!(History::new(None, vec![nemesis_op(f, &value)]).is_ok());
    }
}

#[test]
fn a_negative_size_is_unknown() {
    let value = json!({"node": "n1", "partitions": [{"key": "log-0", "bytes": -1}]});
    let poll = NodePoll::from_op(&nemesis_op("observe", &value)).unwrap();
    assert_eq!(poll.partitions[0].bytes, None);
}

#[test]
fn the_error_of_a_rejection_is_stored_under_its_name_in_kafka() {
    let other = RejectionError::Other("NOT_COORDINATOR".to_owned());
    for (name, error) in [
        ("FENCED_LEADER_EPOCH", RejectionError::FencedLeaderEpoch),
        ("LEADER_NOT_AVAILABLE", RejectionError::LeaderNotAvailable),
        ("NOT_COORDINATOR", other),
    ] {
        assert_eq!(json!(error), name);
        assert_eq!(RejectionError::deserialize(json!(name)).unwrap(), error);
    }
}

#[test]
fn a_stall_is_read_from_the_flags_of_an_older_history() {
    for (flags, stall) in [
        (&[][..], None),
        (&["is_unrecovered"], Some(Stall::Cluster)),
        (
            &["is_unrecovered", "is_consumer_stall"],
            Some(Stall::Consumers),
        ),
        (
            &["is_unrecovered", "is_producer_stall"],
            Some(Stall::Producer),
        ),
    ] {
        let mut stored = json!({"reason": ""});
        for flag in flags {
            stored[*flag] = true.into();
        }
        let end = ScenarioIncomplete::deserialize(stored).unwrap();
        assert_eq!(end.stall, stall);
        assert_eq!(ScenarioIncomplete::from_op(&end.to_op()), Some(end));
    }
}
