//! Each history reaches its situation, and does not without its last event.

use plimsoll_checkers::history::{Op, OpType, Process, Value};
use serde_json::json;

use super::Situation::{self, *};
use super::Tracker;

fn event(name: &str, value: serde_json::Value) -> Op {
    Op::new(Process::Nemesis, OpType::Info, name, Value::Other(value))
}

fn report(node: i64, (leader, epoch): (i64, i64), isr: &[i64], leo: i64) -> Op {
    let role = if node == leader { "leader" } else { "follower" };
    let replica = json!({"key": "log-0", "role": role, "leader": leader, "leader_epoch": epoch, "isr": isr, "leo": leo});
    event(
        "observe",
        json!({"node": format!("n{node}"), "id": node, "partitions": [replica]}),
    )
}

fn fault(id: u64, node: &str, effect: &str, data_loss: &str) -> Op {
    let description = json!({"effect": effect, "data_loss": data_loss});
    event(
        "fault",
        json!({"id": id, "phase": "installed", "targets": [node], "description": description}),
    )
}

fn kill(id: u64, node: &str) -> Op {
    fault(id, node, "crash", "none")
}

fn heal(id: u64, applied_late: u64) -> Op {
    event(
        "fault",
        json!({"id": id, "phase": "healed", "applied_late": applied_late}),
    )
}

fn reaches(ops: &[Op], situation: Situation) -> bool {
    let mut tracker = Tracker::default();
    let healthy = [1, 2, 3].map(|node| report(node, (1, 0), &[1, 2, 3], 9));
    healthy.iter().chain(ops).for_each(|op| tracker.push(op));
    tracker.reached.contains(&situation)
}

#[test]
fn a_situation_needs_its_last_event() {
    let group = |state| {
        event(
            "group-state",
            json!({"group": "g", "state": state, "members": []}),
        )
    };
    let power = |id, node| fault(id, node, "crash", "unsynced");
    let second = || report(2, (2, 1), &[2, 3], 9);
    for (situation, ops) in [
        (Failover, vec![second()]),
        (RepeatedFailover, vec![second(), report(3, (3, 2), &[3], 9)]),
        (
            StaleLeader,
            vec![second(), report(1, (1, 0), &[1, 2, 3], 9)],
        ),
        (IsrShrank, vec![report(1, (1, 0), &[1, 2], 9)]),
        (
            LastReplicaCrashed,
            vec![report(1, (1, 0), &[1], 9), kill(1, "n2"), kill(2, "n1")],
        ),
        (
            LastReplicaLost,
            vec![report(1, (1, 0), &[1], 9), power(1, "n1")],
        ),
        (
            FailureDuringCatchUp,
            vec![report(1, (1, 0), &[1, 2], 9), kill(1, "n1")],
        ),
        (Truncation, vec![report(2, (1, 0), &[], 7)]),
        (
            RepeatedTruncation,
            vec![report(2, (1, 0), &[], 7), report(2, (1, 0), &[], 5)],
        ),
        (
            OverlappingFaults,
            vec![kill(1, "n1"), heal(1, 0), kill(2, "n2"), kill(3, "n3")],
        ),
        (
            AllNodesDown,
            vec![kill(1, "n1"), kill(2, "n2"), kill(3, "n3")],
        ),
        (SeveralNodesLostData, vec![power(1, "n1"), power(2, "n2")]),
        (MemberCrashed, vec![kill(1, "n1"), kill(2, "app-1")]),
        (
            MemberEvicted,
            vec![
                group("Stable"),
                fault(1, "app-1", "freeze", "none"),
                group("Stable"),
            ],
        ),
        (
            FaultDuringRebalance,
            vec![kill(1, "n1"), group("PreparingRebalance"), kill(2, "n2")],
        ),
        (AppliedLate, vec![heal(1, 0), heal(2, 1)]),
    ] {
        assert!(reaches(&ops, situation), "{situation:?}");
        assert!(!reaches(&ops[..ops.len() - 1], situation), "{situation:?}");
    }
}

#[test]
fn a_recovery_in_between_is_not_a_second_failure() {
    let [out, back] = [&[2, 3][..], &[1, 2, 3]].map(|isr| report(2, (2, 1), isr, 9));
    assert!(!reaches(
        &[out, back.clone(), report(3, (3, 2), &[3], 9)],
        RepeatedFailover
    ));
    let power = |id, node| fault(id, node, "crash", "unsynced");
    assert!(!reaches(
        &[power(1, "n1"), heal(1, 0), back, power(2, "n2")],
        SeveralNodesLostData
    ));
    assert!(!reaches(
        &[power(1, "n2"), report(2, (1, 0), &[], 0)],
        Truncation
    ));
}

#[test]
fn a_replica_without_a_leader_is_not_a_follower_that_truncates() {
    assert!(!reaches(&[report(2, (-1, 1), &[], 7)], Truncation));
}

#[test]
fn the_last_replicas_are_lost_only_if_the_isr_has_shrunk_to_them() {
    for (isr, targets, is_reached) in [
        (&[1, 2][..], &["n1", "n2"][..], true),
        (&[1, 3], &["n1", "n2"], false),
        (&[1, 2, 3], &["n1", "n2", "n3"], false),
    ] {
        let description = json!({"effect": "crash", "data_loss": "any"});
        let wipe =
            json!({"id": 1, "phase": "installed", "targets": targets, "description": description});
        let ops = [report(1, (1, 0), isr, 9), event("fault", wipe)];
        assert_eq!(reaches(&ops, LastReplicaLost), is_reached, "{isr:?}");
    }
}

#[test]
fn only_a_replica_that_has_left_the_isr_is_rebuilt_from_the_tier() {
    let follower = |local_start: i64, leo: i64| {
        let replica = json!({"key": "log-0", "role": "follower", "leader": 1, "leader_epoch": 0,
            "leo": leo, "local_start": local_start});
        event(
            "observe",
            json!({"node": "n2", "id": 2, "partitions": [replica]}),
        )
    };
    for (isr, is_rebuilt) in [(&[1, 3][..], true), (&[1, 2, 3], false)] {
        let ops = [follower(0, 9), report(1, (1, 0), isr, 50), follower(40, 50)];
        assert_eq!(reaches(&ops, RebuiltFromTier), is_rebuilt);
    }
}
