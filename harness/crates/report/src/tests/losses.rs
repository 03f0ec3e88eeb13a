//! Tests the loss analysis on small failovers.

use plimsoll_checkers::{Anomaly, CauseKind, Component, LostRecord};
use serde_json::{Value, json};

use super::script::Script;
use super::*;
use crate::events::RunEvents;
use crate::losses::{DurationSummary, LossReport};
use plimsoll_console::numbers::{after_ms, outage_ms};

fn with_disks(history: &History, nodes: Value) -> RunReport<'_> {
    let disks = Some(serde_json::from_value(json!({"nodes": nodes})).unwrap());
    RunReport::new(
        history,
        log_verdict(history).into(),
        RunMeta {
            disks,
            ..RunMeta::default()
        },
    )
}

fn loss_json(report: &RunReport<'_>) -> Value {
    serde_json::from_str::<Value>(&report.json()).unwrap()["loss_report"].take()
}

fn analyze(script: Script) -> Value {
    loss_json(&log_report(&script.history()))
}

fn narrative(script: Script) -> String {
    analyze(script)["narrative"].as_str().unwrap().to_owned()
}

#[test]
fn the_cause_of_a_loss_names_the_fault_that_stopped_its_leader() {
    let history = Script::leader_killed()
        .observe(1200, 2, 1, 1, 1, &[1, 2])
        .fail_over()
        .history();
    let mut report = log_report(&history);
    assert_eq!(loss_json(&report)["causes"], json!({"leader-change": 1}));
    assert_contains(&files(&mut report)["lost.csv"], &["leader-change,kill n1,"]);
}

#[test]
fn measures_recovery_times() {
    let report = analyze(Script::leader_killed().fail_over());
    for (field, value) in [
        ("led", 1),
        ("changed_leader", 1),
        ("to_new_leader_ms", 1500),
        ("to_first_ack_ms", 1602),
        ("heal_to_full_isr_ms", 400),
    ] {
        assert_eq!(report["recoveries"][0][field], value, "{field}");
    }
    assert_eq!(report["by_kind"][0]["faults"], 1);
    assert_eq!(report["smallest_isr"], 1);
}

#[test]
fn time_to_full_isr_starts_at_the_restart() {
    // One poll sees both that n1 serves again, which ends the fault, and that the ISR is full.
    let script = Script::two_acks().fault("kill", "n1", 1000, 3400).nemesis(
        3100,
        "start",
        json!({"node": "n1"}),
    );
    assert_eq!(
        analyze(script.fail_over())["recoveries"][0]["heal_to_full_isr_ms"],
        300
    );
}

#[test]
fn time_to_full_isr_includes_the_restart_that_heals_a_disk() {
    let installed = json!({"id": 1, "phase": "installed", "targets": ["n1"]});
    let healed = json!({"id": 1, "phase": "healed", "began_ns": 3_000_000_000_u64});
    let script = Script::two_acks()
        .nemesis(1000, "io-error", installed)
        .nemesis(3100, "start", json!({"node": "n1"}))
        .nemesis(3400, "io-error", healed);
    assert_eq!(
        analyze(script.fail_over())["recoveries"][0]["heal_to_full_isr_ms"],
        300
    );
}

#[test]
fn time_to_full_isr_includes_a_shrink_after_the_heal() {
    let script =
        Script::two_acks()
            .fault("pause", "n1", 1000, 2000)
            .observe(2100, 1, 1, 1, 2, &[1, 2]);
    assert_eq!(
        analyze(script.fail_over())["recoveries"][0]["heal_to_full_isr_ms"],
        1400
    );
}

#[test]
fn duration_summary_omits_redundant_parts() {
    let summary = |times: &[u64]| DurationSummary::new(times.to_vec()).unwrap();
    assert_eq!(
        summary(&[4000, 1000]).describe(3, after_ms),
        "2.5 s (max 4.0 s; 2 of 3 faults)"
    );
    assert_eq!(
        summary(&[1000, 2000, 9000]).describe(3, after_ms),
        "2.0 s (max 9.0 s)"
    );
    assert_eq!(
        summary(&[2400]).describe(2, after_ms),
        "2.4 s (1 of 2 faults)"
    );
    assert_eq!(summary(&[0, 0]).describe(2, outage_ms), "none");
    assert!(DurationSummary::new(Vec::new()).is_none());
}

#[test]
fn disks_resolve_indeterminate_sends_and_locate_lost_records() {
    let pending = |script: Script, value| script.send(1100, "invoke", value, 1);
    let history = (7..10)
        .fold(Script::leader_killed(), pending)
        .fail_over()
        .history();
    let disks = json!({
        "n1": {"partitions": {"log-0": [[0, 1, 1], [1, 2, 1], [2, 7, 1], [3, 8, 1]]}},
        "n2": {"partitions": {"log-0": [[0, 1, 1], [1, 3, 2], [3, 8, 1]]}}});
    let files = files(&mut with_disks(&history, disks));
    assert_contains(
        &files["report.md"],
        &[
            "1 on every replica, 1 on some replicas, 1 on no replica.",
            "disks differ: 1.",
        ],
    );
    for name in ["report.html", "lost.csv"] {
        assert_contains(&files[name], &["n1 at offset 1 in epoch 1"]);
    }
}

#[test]
fn unreadable_disk_does_not_prove_absence() {
    let history = Script::leader_killed()
        .send(1100, "invoke", 7, 1)
        .fail_over()
        .history();
    let disks = json!({"n1": {"partitions": {"log-0": []}, "unreadable": ["bad CRC"]},
        "n2": {"partitions": {"log-0": []}}});
    let resolved = &loss_json(&with_disks(&history, disks))["disks"];
    assert_eq!(resolved["indeterminate"]["unknown"], 1);
    assert_eq!(resolved["unreadable"], json!(["n1: bad CRC"]));
}

#[test]
fn acknowledging_broker_is_inferred_only_if_one_leader_fits() {
    let is_inferred = |log_end| {
        let text = Script::two_acks()
            .observe(950, 2, 2, 2, log_end, &[2])
            .observe(2000, 2, 2, 3, 1, &[2])
            .overwrite()
            .text();
        let without_node = |line: &str| {
            let mut op: Value = serde_json::from_str(line).unwrap();
            if op["f"] == "send" && op["node"] == "n1" {
                op.as_object_mut().unwrap().remove("node");
            }
            format!("{op}\n")
        };
        let history = parse(&String::from_iter(text.lines().map(without_node)));
        let node = log_verdict(&history).measures.lost[0].node.clone();
        (
            node,
            unwrapped(&log_report(&history)).contains("is inferred"),
        )
    };
    assert_eq!(is_inferred(1), (Some("n1".to_owned()), true));
    assert_eq!(is_inferred(2), (None, false));
}

#[test]
fn overlapping_shutdowns_are_not_a_rolling_restart() {
    for (second_start, answer) in [
        (1200, "2 controlled shutdowns"),
        (1050, "n1 was down during the shutdown of n2"),
    ] {
        let script = Script::two_acks()
            .fault("shutdown", "n1", 1000, 1100)
            .fault("shutdown", "n2", second_start, 1300);
        assert_contains(
            &analyze(script.fail_over())["questions"].to_string(),
            &[answer],
        );
    }
}

#[test]
fn offsets_lost_twice_form_separate_ranges() {
    let history = golden("lost-write-invalid");
    let mut verdict = log_verdict(&history);
    let template = verdict.measures.lost[0].clone();
    verdict.measures.causes.extend_from_within(..);
    let record = |node: &str, cause, offset| LostRecord {
        offset: Some(offset),
        node: Some(node.to_owned()),
        cause,
        ..template.clone()
    };
    for (node, cause) in [("n2", 0), ("n1", 1)] {
        let first = (20..30).map(|offset| record("n1", 0, offset));
        verdict.measures.lost = first
            .chain((10..25).map(|offset| record(node, cause, offset)))
            .collect();
        let report = LossReport::new(&history, &RunEvents::new(&history), &verdict, None);
        let ranges = Vec::from_iter(report.ranges.into_iter().map(|range| range.indices));
        assert_eq!(ranges, [Vec::from_iter(10..25), Vec::from_iter(0..10)]);
    }
}

#[test]
fn narrative_names_the_cause() {
    let partitioned = |peers: [&str; 2]| {
        let cuts = peers.map(|peer| ["n1", peer]);
        let value = |phase| json!({"id": 7, "phase": phase, "targets": ["n1"], "cuts": cuts});
        Script::two_acks()
            .observe(10, 3, 1, 1, 0, &[1, 2])
            .nemesis(800, "partition", value("installed"))
            .nemesis(3000, "partition", value("healed"))
    };
    let isolated = || partitioned(["n2", "n3"]);
    let killed_twice = Script::two_acks()
        .fault("kill", "n1", 1000, 1100)
        .ack(2200, 4, 2, "n1")
        .fault("kill", "n1", 2300, 3000);
    let cases = [
        ("isolated", isolated().fail_over()),
        (
            "then killed",
            isolated().fault("kill", "n1", 2000, 2300).fail_over(),
        ),
        (
            "ack after heal",
            isolated().ack(3100, 4, 2, "n1").fail_over(),
        ),
        ("one link", partitioned(["n2", "n2"]).fail_over()),
        ("killed", Script::leader_killed().fail_over()),
        ("killed twice", killed_twice.fail_over()),
        ("no fault", Script::two_acks().final_log(&[1, 2])),
        ("no failover", Script::leader_killed().final_log(&[1, 2])),
    ];
    let lines = cases.map(|(name, script)| format!("{name}: {}", narrative(script)));
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn narrative_of_a_jepsen_history_names_no_cause() {
    let text = r#"{"time":1,"process":"nemesis","type":"info","f":"kill","value":["n1"]}
{"time":2,"process":1,"type":"invoke","f":"send","value":[["send","a",7]]}
{"time":3,"process":1,"type":"ok","f":"send","value":[["send","a",[0,7]]]}
{"time":4,"process":1,"type":"invoke","f":"send","value":[["send","a",8]]}
{"time":5,"process":1,"type":"ok","f":"send","value":[["send","a",[1,8]]]}
{"time":6,"process":2,"type":"invoke","f":"poll","value":[["poll"]]}
{"time":7,"process":2,"type":"ok","f":"poll","value":[["poll",{"a":[[1,8]]}]]}"#;
    assert_eq!(
        loss_json(&log_report(&parse(text)))["narrative"],
        "The cause is unknown. The leader and ISR at that time were not observed."
    );
}

#[test]
fn narrative_names_a_cause_in_the_client_if_the_cluster_shows_none() {
    let history = Script::leader_killed().fail_over().history();
    let mut verdict = log_verdict(&history);
    for event in &mut verdict.detail.measures.causes {
        event.kind = CauseKind::Unknown;
    }
    let evidence = "The client never sent the record.";
    for finding in &mut verdict.findings {
        finding.cause = Component::Client
            .because(evidence)
            .through(CauseKind::NeverSent);
    }
    let report = LossReport::new(&history, &RunEvents::new(&history), &verdict, None);
    assert_eq!(report.narrative, evidence);
}

#[test]
fn event_sequence_is_chronological() {
    let history = Script::leader_killed().fail_over().history();
    assert_eq!(
        crate::event_sequence(&history, &log_verdict(&history), Anomaly::LostWrite),
        "n1 led log-0; n1 acknowledged record 2 at 0.9 s; n1 was killed at 1.0 s; \
         n2 became leader at 2.5 s: record 2 was lost, and offset 1 now holds record 3."
    );
}
