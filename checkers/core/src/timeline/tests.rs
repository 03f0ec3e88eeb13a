//! Tests the parts of the timeline that are about clients. Events are 10 ns apart.

use serde_json::{Value as Json, json};

use super::*;
use crate::history::error_code::{DUPLICATE_SEQUENCE_NUMBER, NOT_ENOUGH_REPLICAS};
use crate::history::events::Settled;
use crate::history::pipeline::{GroupMember, GroupState};
use crate::history::request_log::{Fields, Request, RequestLog, Response};
use crate::history::{History, HistoryError, Moment, Observation, Op, OpType, Process};

fn history(mut ops: Vec<Op>) -> Result<History, HistoryError> {
    for (index, op) in (0..).zip(&mut ops) {
        (op.index, op.time) = (index, 10 * index);
    }
    let header =
        json!({"plimsoll": 1, "instances": ["app-1", "app-2"], "txn": {"timeout_ms": 5000}});
    History::new(Some(serde_json::from_value(header).unwrap()), ops)
}

fn timeline(ops: Vec<Op>) -> Timeline {
    Timeline::new(&history(ops).unwrap())
}

fn moment(index: u64) -> Moment {
    let time_ns = 10 * index;
    Moment { index, time_ns }
}

fn event(f: &str, value: Json) -> Op {
    Op::new(Process::Nemesis, OpType::Info, f, value.into())
}

fn start(instance: &str) -> Op {
    event("instance-start", json!({"instance": instance}))
}

fn exit(instance: &str, expected: bool) -> Op {
    let value = json!({"instance": instance, "expected": expected});
    event("instance-exit", value)
}

fn group(ids: &[&str]) -> Op {
    let member = |id: &&str| GroupMember {
        id: (*id).to_owned(),
        instance: None,
        partitions: vec![format!("input-{id}")],
    };
    let state = GroupState {
        members: ids.iter().map(member).collect(),
        ..GroupState::default()
    };
    state.to_op()
}

fn log(requests: Vec<Request>) -> Op {
    let has_gaps = false;
    RequestLog { requests, has_gaps }.to_op()
}

#[test]
fn the_stop_at_the_end_of_a_run_does_not_interrupt_a_process() {
    let timeline = timeline(vec![
        start("app-1"),
        exit("app-1", true),
        start("app-1"),
        Settled::new(true).to_op(),
        exit("app-1", false),
        start("app-1"),
        exit("app-1", true),
    ]);
    let instances = &timeline.instances;
    let ends_ns = Vec::from_iter(instances.processes().map(InstanceProcess::end_ns));
    assert_eq!(ends_ns, [10, 40, u64::MAX]);
    assert_eq!(instances.crashes().count(), 1);
    assert!(!instances.has_ended("app-1", 59) && instances.has_ended("app-1", 60));
}

#[test]
fn a_description_of_the_group_is_in_force_until_the_next_one() {
    let group = timeline(vec![group(&["0"]), group(&["0", "1"]), group(&["2"])]).group;
    assert!(group.owner("input-1", 9).is_none());
    assert_eq!(group.owner("input-1", 19).unwrap().id, "1");
    assert_eq!(group.state_before(moment(2)).unwrap().at, moment(1));
    assert_eq!(group.joined_ns("app-1", 0), Some(10));
    let departures = group.departures();
    let departures = Vec::from_iter(departures.map(|gone| (gone.member.id.as_str(), gone.at)));
    assert_eq!(departures, [("0", moment(2)), ("1", moment(2))]);
    assert!(!group.may_have_been_empty(0, 9) && group.may_have_been_empty(0, 10));
}

#[test]
fn a_malformed_description_of_the_group_is_rejected() {
    for f in ["group-state", "coordinator"] {
        assert!(history(vec![event(f, json!({"members": 1}))]).is_err());
    }
}

#[test]
fn a_member_is_subscribed_from_its_connection_until_it_begins_to_close() {
    let call = |f| {
        [OpType::Invoke, OpType::Ok].map(|kind| Op {
            client: Some("app-1".to_owned()),
            ..Op::new(
                Process::Client(0),
                kind,
                f,
                json!({"patience_ms": 1}).into(),
            )
        })
    };
    let members = timeline([call("connect"), call("close")].concat()).members;
    let subscribed = [0, 2, 3].map(|index| members.is_subscribed("app-1", moment(index)));
    assert_eq!(subscribed, [false, true, false]);
    assert!(!members.is_subscribed("app-2", moment(2)));
    let closed = members.closed_at("app-1", moment(0)..moment(9));
    assert_eq!(closed, Some(moment(2)));
    assert_eq!(members.patience_ns(), Some(1_000_000));
}

#[test]
fn an_incarnation_is_the_latest_until_the_next_one_connects() {
    let call = |f, value: serde_json::Value| {
        [OpType::Invoke, OpType::Ok].map(|kind| Op {
            client: Some("app-1".to_owned()),
            ..Op::new(Process::Client(0), kind, f, value.clone().into())
        })
    };
    let calls = [
        call("connect", json!({"incarnation": 1})),
        call("close", json!(null)),
        call("disconnect", json!({"error": "broken", "is_fatal": true})),
        call("connect", json!({"incarnation": 2})),
        call("disconnect", json!(null)),
        // It has ended already, so this is not its close.
        call("close", json!(null)),
    ];
    let members = timeline(calls.concat()).members;
    let at = |index| members.incarnation("app-1", moment(index));
    let numbers = [1, 2, 7, 8].map(|index| at(index).map(|incarnation| incarnation.number));
    assert_eq!(numbers, [None, Some(1), Some(1), Some(2)]);
    let (first, second) = (at(2).unwrap(), at(8).unwrap());
    assert_eq!((first.close, second.close), (Some(moment(2)), None));
    assert_eq!(
        (first.created_ns, second.created_ns),
        (0, moment(5).time_ns)
    );
    let has_error = members.disconnections().map(|end| end.value.is_some());
    assert_eq!(Vec::from_iter(has_error), [true, false]);
}

#[test]
fn a_request_without_the_name_of_an_instance_has_a_sender_only_if_there_is_one_instance() {
    for (client, second, expected) in [
        ("app-1", "app-2", "app-1"),
        ("clients", "app-1", "app-1"),
        ("clients", "app-2", ""),
    ] {
        let request = Request {
            client: client.to_owned(),
            ..Request::default()
        };
        let timeline = timeline(vec![start("app-1"), start(second), log(vec![request])]);
        let sender = timeline.instances.process(timeline.requests[0].process);
        assert_eq!(sender.instance, expected);
    }
}

#[test]
fn a_later_batch_confirms_an_earlier_one_but_does_not_acknowledge_it() {
    let batch = |sequence: u8, error: Option<Option<i16>>| {
        let response = error.map(|error| Response {
            error,
            ..Response::default()
        });
        Request {
            sent_ns: sequence.into(),
            ended_ns: 100 + u64::from(sequence),
            partition: Some("log-0".to_owned()),
            fields: Fields {
                producer: Some((1, 0)),
                sequence: Some(sequence.into()),
                ..Fields::default()
            },
            is_forwarded: true,
            received: response.clone(),
            response,
            ..Request::default()
        }
    };
    let timeline = timeline(vec![log(vec![
        batch(0, Some(Some(NOT_ENOUGH_REPLICAS))),
        batch(1, None),
        batch(2, Some(None)),
        batch(3, Some(Some(DUPLICATE_SEQUENCE_NUMBER))),
        batch(4, None),
    ])]);
    let requests = || timeline.requests.iter();
    let acknowledged = Vec::from_iter(requests().map(|request| request.is_acknowledged()));
    assert_eq!(acknowledged, [false, false, true, true, false]);
    let confirmed_ns = Vec::from_iter(requests().map(|request| request.confirmed_ns));
    assert_eq!(confirmed_ns, [None, Some(102), Some(102), Some(103), None]);
}

#[test]
fn a_bounded_timeline_keeps_nothing_about_clients() {
    let mut builder = TimelineBuilder::bounded();
    for op in [start("app-1"), exit("app-1", false), group(&["0"])] {
        builder.observe(&op);
    }
    let timeline = builder.finish(None);
    assert_eq!(timeline.instances.processes().count(), 0);
    assert_eq!(timeline.instances.exits().count(), 0);
    assert_eq!(timeline.group.states().count(), 0);
}
