//! The stored form of events.

use serde_json::{Value as Json, json};

use super::*;
use crate::history::History;
use crate::history::observation::nemesis_op;

#[test]
fn each_phase_of_a_fault_is_read_back() {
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
            began_ns: Some(7),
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
