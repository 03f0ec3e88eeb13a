//! Tests the extraction and labeling of faults.

use plimsoll_checkers::history::{Op, OpType, Process};
use plimsoll_checkers::{check, check_full};
use serde_json::json;

use super::script::Script;
use super::*;
use crate::events::{RunEvents, fault_label};

fn windows(history: &History) -> Vec<String> {
    let faults = RunEvents::new(history).faults.into_iter();
    faults
        .map(|fault| format!("{} {} {:?}", fault.fault, fault.from_ns, fault.to_ns))
        .collect()
}

#[test]
fn jepsen_faults_are_paired_by_name() {
    let names = "start-partition start-partition kill kill stop-partition start start pause";
    let line = |(f, time)| format!("{{:process :nemesis, :type :info, :f :{f}, :time {time}}}\n");
    let history = parse(&String::from_iter(names.split(' ').zip(5..).map(line)));
    assert_eq!(
        windows(&history),
        ["partition 5 Some(9)", "kill 7 Some(10)", "pause 12 None"]
    );
}

#[test]
fn recorded_faults_are_paired_by_id() {
    let history = Script::new()
        .fault("kill", "n1", 1, 4)
        .nemesis(
            2,
            "kill",
            json!({"id": 2, "phase": "skipped", "reason": ""}),
        )
        .nemesis(3, "kill", json!({"id": 3, "phase": "installed"}))
        .history();
    assert_eq!(
        windows(&history),
        ["kill 1000000 Some(4000000)", "kill 3000000 None"]
    );
}

#[test]
fn a_label_has_the_first_value_of_a_strength() {
    for (f, strength, label) in [
        ("delay", "150ms/40ms", "delay n1 150ms"),
        ("packet-loss", "1%", "packet loss n1 1%"),
        ("kill", "", "kill n1"),
    ] {
        let value = json!({"id": 1, "phase": "installed", "targets": ["n1"], "strength": strength});
        let history = Script::new().nemesis(1, f, value).history();
        assert_eq!(fault_label(&RunEvents::new(&history).faults[0]), label);
    }
}

#[test]
fn requested_faults_that_were_never_injected_are_listed() {
    let formats = |mut script: Script| {
        script.header["fault_kinds"] = json!(["kill", "pause", "partition"]);
        let skipped =
            json!({"id": 2, "phase": "skipped", "detail": "target: leader", "reason": "no leader"});
        readable_formats(&log_report(
            &script.nemesis(1300, "partition", skipped).history(),
        ))
    };
    for kind in ["kill", "shutdown"] {
        for text in formats(Script::two_acks().fault(kind, "n1", 1000, 2000)) {
            assert_contains(
                &text,
                &[
                    "pause: never scheduled",
                    "partition: scheduled but never injected: no leader",
                ],
            );
            assert!(!text.contains("kill: never"), "{text}");
        }
    }
    assert_contains(&formats(Script::two_acks())[0], &["kill: never scheduled"]);
}

#[test]
fn a_requested_fault_that_always_failed_prevents_a_pass_and_one_without_a_turn_is_named() {
    let report = |needs_each_kind: bool, later_kind: &str| {
        let skipped = json!({"id": 90, "phase": "skipped", "reason": "no leader"});
        let installed = json!({"id": 91, "phase": "installed", "targets": ["n1"]});
        let golden = golden("lost-write-valid");
        let mut header = golden.header().unwrap().clone();
        header.fault_kinds = ["kill", "pause", "delay"].map(String::from).into();
        let goal = json!({"requires": "fault", "detection_ms": 1, "suggested_time_limit_ms": 1,
            "needs_each_kind": needs_each_kind});
        header.fault_goal = serde_json::from_value(goal).unwrap();
        let mut ops = golden.ops().to_vec();
        for (kind, value) in [("pause", skipped), (later_kind, installed)] {
            let (index, time) = ops.last().map(|op| (op.index + 1, op.time)).unwrap();
            let op = Op::new(Process::Nemesis, OpType::Info, kind, value.into());
            ops.push(Op { index, time, ..op });
        }
        let history = History::new(Some(header), ops).unwrap();
        assert_eq!(check(&history).not_tested, check_full(&history).not_tested);
        unwrapped(&log_report(&history))
    };
    let reason = "could not be injected: pause (no leader).";
    assert_contains(&report(true, "kill"), &["INCONCLUSIVE", reason]);
    assert_contains(
        &report(true, "pause"),
        &["PASSED", "did not run: kill, delay."],
    );
    assert_contains(
        &report(false, "kill"),
        &["PASSED", "did not run: pause, delay."],
    );
}

#[test]
fn steps_are_listed_by_their_start_although_they_are_recorded_at_their_end() {
    let operation = json!({"step": "1", "operation": "kill", "fault": 1000});
    let history = Script::two_acks()
        .fault("kill", "n1", 1000, 3000)
        .nemesis(2000, "step", json!({"step": "3", "assign": {"A": "n2"}}))
        .nemesis(2500, "step", json!({"step": "2", "slept_ms": 1000}))
        .nemesis(3000, "step", operation)
        .history();
    let markdown = log_report(&history).markdown();
    let (_, steps) = markdown.split_once("### Scenario steps").unwrap();
    let positions = ["kill n1", "sleep", "assign A"].map(|action| steps.find(action).unwrap());
    assert!(positions.is_sorted(), "{steps}");
}

#[test]
fn a_fault_has_the_same_name_in_every_section() {
    let script = Script::two_acks().fault("wipe", "n1", 1000, 3000);
    let text = unwrapped(&log_report(&script.fail_over().history()));
    assert_contains(&text, &["│ disk loss │ 1 │"]);
    assert!(!text.contains("wipe"), "{text}");
}

#[test]
fn an_outage_from_which_the_cluster_does_not_recover_has_no_measured_end() {
    let stalled = json!({"reason": "step 3 timed out", "stall": "cluster"});
    let outage = || {
        Script::leader_killed()
            .send(1100, "invoke", 3, 1)
            .send(6100, "info", 3, 1)
            .nemesis(7000, "scenario-incomplete", stalled.clone())
    };
    for (script, expected) in [
        (
            outage(),
            "write downtime │ until the run ended │ after 5.0 s",
        ),
        (outage().ack(6100, 4, 2, "n1"), "write downtime │ 5.0 s"),
    ] {
        let text = unwrapped(&log_report(&script.history()));
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_heal_does_not_end_an_outage_that_a_failover_ends_before_the_node_is_back() {
    for (back_ms, expected) in [
        (8000, "Write downtime was 2.0 s"),
        (3200, "Writes stopped until healed"),
    ] {
        let installed = json!({"id": 1, "phase": "installed", "targets": ["n1"]});
        let healed = json!({"id": 1, "phase": "healed", "began_ns": 3_000_000_000_u64});
        let script = Script::two_acks()
            .nemesis(1000, "kill", installed)
            .send(1102, "invoke", 3, 1)
            .send(3000, "fail", 3, 1)
            .observe(2900, 2, 2, 2, 2, &[2])
            .ack(3100, 4, 2, "n2")
            .nemesis(back_ms, "kill", healed);
        let text = unwrapped(&log_report(&script.final_log(&[1, 2, 4]).history()));
        assert!(text.contains(expected), "{text}");
    }
}
