//! Tests availability per side of a network partition, on runs small enough to verify by hand.

use std::collections::BTreeMap;

use plimsoll_checkers::Timeline;
use plimsoll_checkers::Validity;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::key_value::{
    Evidence, Side, StoreOptions, StoreWindow, WindowKind, check_store,
};
use serde_json::{Value as Json, json};

use super::recorder::{NODES, Recorder, Request};

const MS: u64 = 1_000_000;

/// Records one second each before, during and after a partition. A client on each side writes and
/// reads every 50 ms. During the partition, writes on n1 fail and its local reads are stale.
fn recorded() -> Recorder {
    let guarantees = json!({"level": "linearizable"});
    let mut recorder = Recorder::new("cas-register", "raft", guarantees);
    let mut value = 0;
    let mut last = 0;
    for tick in 0..60_u64 {
        let at = tick * 50 * MS;
        let is_partitioned = (20..40).contains(&tick);
        match tick {
            20 => recorder.isolate_n1("installed"),
            40 => recorder.isolate_n1("healed"),
            _ => {}
        }
        if tick == 20 || tick == 40 {
            recorder.lines.last_mut().unwrap().time = at;
        }
        for (client, node) in [(1, NODES[1]), (0, NODES[0])] {
            let request = |f, level| Request {
                client: format!("c{client}"),
                f,
                key: "k".to_owned(),
                node,
                level,
            };
            let fails = is_partitioned && client == 0;
            value += 1;
            let write = request("write", None);
            recorder
                .op(client, OpType::Invoke, &write, json!(value))
                .time = at + 1;
            let end = if fails { OpType::Fail } else { OpType::Ok };
            recorder.op(client, end, &write, json!(value)).time = at + 2 * MS;
            if !fails {
                last = value;
            }
            let read = request("read", Some("local"));
            // n1 still has the last value written before the partition.
            let observed = if fails { 40 } else { last };
            recorder.op(client, OpType::Invoke, &read, Json::Null).time = at + 3 * MS;
            recorder.op(client, OpType::Ok, &read, json!(observed)).time = at + 4 * MS;
        }
    }
    let stored = BTreeMap::from([("k".to_owned(), vec![last.to_string()])]);
    recorder.round(0, &[stored.clone(), stored.clone(), stored]);
    for op in recorder.lines.iter_mut().filter(|op| op.f == "replica") {
        op.time = 3200 * MS;
    }
    recorder
}

#[test]
fn each_side_is_measured_before_during_and_after_a_partition() {
    let verdict = recorded().check();
    let when: Vec<WindowKind> = verdict.windows.iter().map(|window| window.when).collect();
    assert_eq!(
        when,
        [WindowKind::Baseline, WindowKind::Fault, WindowKind::Healed]
    );
    for (window, [kept, cut_off]) in
        verdict
            .windows
            .iter()
            .zip([[1.0, 1.0], [1.0, 0.0], [1.0, 1.0]])
    {
        let [majority, minority] = window.sides.as_slice() else {
            panic!("{:?}", window.sides);
        };
        assert_eq!(
            (majority.side, minority.side),
            (Side::Majority, Side::Minority)
        );
        assert_eq!(
            (
                majority.locations[0].as_str(),
                minority.locations[0].as_str()
            ),
            ("n2", "n1")
        );
        assert_eq!(majority.writes.attempted, 20);
        assert_eq!(
            (majority.writes.yielded, minority.writes.yielded),
            (Some(kept), Some(cut_off))
        );
        assert_eq!(
            (majority.writes.availability, minority.writes.availability),
            (Some(kept), Some(cut_off))
        );
        assert_eq!(minority.reads.yielded, Some(1.0));
        let is_partitioned = window.when == WindowKind::Fault;
        // Every minority read during the partition follows a newer majority write.
        assert_eq!(minority.reads.stale, if is_partitioned { 20 } else { 0 });
        assert_eq!(majority.reads.stale, 0);
        assert_eq!(majority.reads.p50_ms, Some(1.0));
    }
    assert_eq!(verdict.convergence.took_ms, Some(1200));
}

#[test]
fn linearizability_is_unknown_with_only_local_reads() {
    let verdict = recorded().check();
    assert_eq!(verdict.valid(), Validity::Unknown);
    assert!(
        verdict
            .reason()
            .unwrap()
            .contains("guarantee of linearizable reads")
    );
}

#[test]
fn response_after_the_deadline_counts_as_unavailable() {
    let options = StoreOptions {
        deadline_ms: Some(1),
        ..StoreOptions::default()
    };
    let history = recorded().history();
    let verdict = check_store(&history, &Timeline::new(&history), &options).unwrap();
    let before = &verdict.windows[0].sides[0];
    assert_eq!(
        (before.writes.yielded, before.reads.yielded),
        (Some(0.0), Some(1.0))
    );
    assert_eq!(before.writes.p50_ms, Some(1.999));
}

#[test]
fn run_without_a_final_read_is_unknown() {
    let mut recorder = recorded();
    recorder.lines.retain(|op| op.f != "replica");
    let verdict = recorder.check();
    assert!(verdict.reason().unwrap().contains("replicas were not read"));
}

#[test]
fn incomplete_final_read_reports_no_violation() {
    let mut recorder = recorded();
    for node in ["n1", "n2", "n3"] {
        let value = json!({"node": node, "round": 1, "values": {}, "incomplete": true});
        recorder.nemesis("replica", value);
    }
    let verdict = recorder.check();
    assert_eq!(verdict.violations, []);
    assert_eq!(verdict.convergence.agreed, None);
    assert!(verdict.reason().unwrap().contains("did not finish"));
}

/// Returns the windows of a run with these nemesis events and writes to n1. Times are in
/// milliseconds.
fn windows_of(events: &[(u64, &str, Json)], writes: &[(u64, u64, OpType)]) -> Vec<StoreWindow> {
    let mut recorder = Recorder::new("cas-register", "raft", json!({}));
    for (at, f, value) in events {
        recorder.nemesis(f, value.clone());
        recorder.lines.last_mut().unwrap().time = at * MS;
    }
    let write = |node| Request {
        client: "c0".to_owned(),
        f: "write",
        key: "k".to_owned(),
        node,
        level: None,
    };
    let first_and_last = [(0, 1, OpType::Ok), (9999, 10_000, OpType::Ok)].map(|item| ("n2", item));
    let all = writes
        .iter()
        .map(|item| ("n1", *item))
        .chain(first_and_last);
    for (process, (node, (from, to, outcome))) in (0..).zip(all) {
        for (kind, at) in [(OpType::Invoke, from), (outcome, to)] {
            recorder
                .op(process, kind, &write(node), json!(process))
                .time = at * MS;
        }
    }
    recorder.lines.sort_by_key(|op| op.time);
    (0..)
        .zip(&mut recorder.lines)
        .for_each(|(index, op)| op.index = index);
    recorder.check().detail.windows
}

/// n1 is isolated at 1 s. Verifying the heal takes 50 ms.
fn partition(lasts_ms: u64, plane: &str, writes: &[(u64, u64, OpType)]) -> StoreWindow {
    let installed = json!({"id": 1, "phase": "installed", "lasts_ms": lasts_ms, "plane": plane,
        "cuts": [["n1", "n2"], ["n1", "n3"]]});
    let healed = json!({"id": 1, "phase": "healed"});
    let events = [
        (1000, "partition", installed),
        (1050 + lasts_ms, "partition", healed),
    ];
    windows_of(&events, writes).remove(1)
}

#[test]
fn a_fault_shorter_than_the_deadline_measures_no_availability() {
    let window = partition(
        468,
        "all",
        &[(1001, 1002, OpType::Ok), (1010, 1700, OpType::Ok)],
    );
    assert_eq!(window.evidence, Some(Evidence::TooShort));
    let writes = &window.sides[0].writes;
    assert_eq!((writes.yielded, writes.availability), (None, None));
}

#[test]
fn a_response_after_healing_began_is_not_service_during_the_fault() {
    let writes = [(2900, 4100), (3500, 4100), (3600, 4020), (4010, 4011)];
    let window = partition(
        3000,
        "all",
        &writes.map(|(from, to)| (from, to, OpType::Ok)),
    );
    assert_eq!(window.evidence, Some(Evidence::Conclusive));
    let writes = &window.sides[0].writes;
    assert_eq!((writes.attempted, writes.undecided), (1, 2));
    assert_eq!(
        (writes.yielded, writes.availability),
        (Some(0.0), Some(0.0))
    );
}

#[test]
fn a_write_in_flight_at_the_heal_leaves_only_a_small_sample_undecided() {
    for (served, expected) in [(20, Some(1.0)), (3, None)] {
        let mut writes = vec![(2000, 2002, OpType::Ok); served];
        writes.push((3999, 4001, OpType::Ok));
        assert_eq!(
            partition(3000, "all", &writes).sides[0].writes.yielded,
            expected
        );
    }
}

#[test]
fn a_partition_of_one_port_cannot_show_availability() {
    assert_eq!(
        partition(3000, "controller", &[]).evidence,
        Some(Evidence::Partial)
    );
}

#[test]
fn a_restarted_node_is_not_healed_until_it_serves() {
    let healed_from = |monitor_up: u64, writes: &[(u64, u64, OpType)]| {
        let events = [
            (
                1000,
                "kill",
                json!({"id": 1, "phase": "installed", "targets": ["n1"]}),
            ),
            (1100, "observe", json!({"node": "n1", "up": false})),
            (1500, "kill", json!({"id": 1, "phase": "healed"})),
            (1500, "start", json!({"node": "n1", "incarnation": 2})),
            (monitor_up, "observe", json!({"node": "n1", "up": true})),
        ];
        let windows = windows_of(&events, writes);
        assert_eq!(windows[2].when, WindowKind::Recovering);
        let healed = windows
            .iter()
            .find(|window| window.when == WindowKind::Healed);
        healed.map(|window| window.from_ns / MS)
    };
    let (refused, served) = ((2000, 2001, OpType::Fail), (5000, 5001, OpType::Ok));
    assert_eq!(healed_from(3000, &[refused, served]), Some(5001));
    assert_eq!(healed_from(3000, &[refused]), Some(3000), "a standby");
    assert_eq!(healed_from(20_000, &[refused]), None);
    assert_eq!(healed_from(3000, &[(9900, 9901, OpType::Fail)]), None);
}
