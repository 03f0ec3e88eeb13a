//! `plimsoll audit` finds what a setup does not survive, verifies a fix, and gates a CI job.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::Signal;
use plimsoll_audit::incident_names;
use serde_json::{Value, json};

use crate::binary::{assert_exit_code, printed, send_signal, stdout_json};
use crate::sandbox::Sandbox;
use crate::wait::poll;

const SIMULATED: &str = "--simulate --seed 1 --rate 100 --partitions 2";

pub fn audit(sandbox: &Sandbox, options: &str, code: i32) -> Value {
    let output = sandbox.run(&format!("audit --format json {options}"));
    assert_exit_code(&output, code);
    stdout_json(&output)
}

pub fn incident<'a>(audit: &'a Value, name: &str) -> &'a Value {
    let incidents = audit["incidents"].as_array().unwrap();
    incidents
        .iter()
        .find(|incident| incident["name"] == name)
        .unwrap()
}

/// Asserts that `rack-outage` failed because writes stopped while `rack` was down.
pub fn assert_stopped_without(audit: &Value, rack: &str) {
    let failure = &incident(audit, "rack-outage")["failures"][0];
    assert_eq!(failure["kind"], "writes-stopped", "{audit:#}");
    let message = failure["message"].as_str().unwrap();
    assert!(message.contains(&format!("site {rack} ")), "{message}");
}

fn with_validity(audit: &Value, valid: impl Into<Value>) -> Vec<&str> {
    let valid = valid.into();
    let incidents = audit["incidents"].as_array().unwrap().iter();
    let matching = incidents.filter(|incident| incident["valid"] == valid);
    matching
        .map(|incident| incident["name"].as_str().unwrap())
        .collect()
}

#[test]
fn nothing_waits_for_a_failover_that_one_broker_cannot_have() {
    let options = format!("{SIMULATED} --nodes 1 --replication-factor 1 --no-reruns");
    let sandbox = Sandbox::new();
    let result = audit(&sandbox, &format!("{options} --out alone"), 1);
    for name in ["isolated-leader", "lagging-followers"] {
        assert_eq!(incident(&result, name)["result"], "not-applicable");
    }
    assert_eq!(
        incident(&result, "broker-crash")["result"],
        "outage-permitted"
    );
    let report = "alone/latest/incidents/broker-crash/report.md";
    let steps = fs::read_to_string(sandbox.path().join(report)).unwrap();
    assert!(steps.contains("skipped, because no replica of"), "{steps}");
}

#[test]
fn the_verified_changes_make_the_whole_audit_pass() {
    let sandbox = Sandbox::new();
    let first = audit(&sandbox, &format!("{SIMULATED} --seed 2 --out first"), 1);
    assert_eq!(
        with_validity(&first, false),
        ["lagging-followers", "power-outage"]
    );
    assert_eq!(with_validity(&first, "unknown"), ["coordinator-loss"]);
    assert_eq!(
        first["changes"],
        json!({"eligible.leader.replicas.version": "1"})
    );
    assert_eq!(first["costly_changes"], json!({"flush.messages": "1"}));
    let read =
        |name: &str| fs::read_to_string(sandbox.path().join("first/latest").join(name)).unwrap();
    assert_eq!(first["result"], "loss-permitted");
    for part in [
        "Loss, permitted: 2 of 14 tested incidents lost acknowledged records.",
        "For power-outage, set flush.messages=1 (verified)",
        "power-outage: needs flush.messages=1 (verified)",
    ] {
        assert!(read("audit.md").contains(part), "{}", read("audit.md"));
    }
    let properties = read("recommended.properties");
    assert!(properties.contains("eligible") && !properties.contains("flush"));
    let junit = read("junit.xml");
    assert_eq!(
        (
            junit.matches("<failure").count(),
            junit.matches("<error").count()
        ),
        (2, 1)
    );
    let evidence = incident(&first, "power-outage")["evidence"]
        .as_str()
        .unwrap();
    assert!(read("audit.html").contains(&format!("href=\"{evidence}\"")));
    assert_eq!(read(evidence), read("incidents/power-outage/report.html"));

    let outage = incident(&first, "power-outage");
    let replay = outage["replay"].as_str().unwrap();
    assert!(read("audit.md").contains(replay) && junit.contains(replay));
    let line = replay.strip_prefix("plimsoll ").unwrap();
    let again = stdout_json(&sandbox.run(&format!("{line} --format json")));
    assert_eq!(
        (&again["result"], &again["lost_acked"]),
        (&outage["result"], &outage["lost_acked"])
    );

    let fixed = audit(
        &sandbox,
        &format!("{SIMULATED} --seed 2 --elr --flush batch --skip coordinator-loss"),
        0,
    );
    assert_eq!(with_validity(&fixed, true).len(), 14);
}

#[test]
fn the_command_that_repeats_an_incident_keeps_the_choice_of_short_timers() {
    let options = "--acks 1 --incident broker-crash --no-reruns --set default-timers=false";
    let result = audit(&Sandbox::new(), &format!("{SIMULATED} {options}"), 1);
    let replay = incident(&result, "broker-crash")["replay"].to_string();
    assert!(replay.contains("default-timers=false"), "{replay}");
}

#[test]
fn the_screen_of_one_broker_says_how_long_it_takes_to_restart() {
    let layout = "--nodes 1 --replication-factor 1 --incident rolling-restart";
    let output = Sandbox::new().run(&format!("audit {SIMULATED} {layout}"));
    assert_exit_code(&output, 0);
    let screen = Vec::from_iter(printed(&output).split_whitespace().map(str::to_owned)).join(" ");
    assert!(screen.contains("They resumed up to "), "{screen}");
}

#[test]
fn an_incident_that_could_not_be_tested_prevents_a_pass_unless_it_is_skipped() {
    let sandbox = Sandbox::new();
    let kept = ["long-pause", "rack-outage", "coordinator-loss"];
    let others = incident_names().filter(|name| !kept.contains(name));
    // Four nodes have no racks, so `rack-outage` does not apply.
    let line = format!(
        "audit {SIMULATED} --nodes 4 --skip {}",
        Vec::from_iter(others).join(",")
    );
    let output = sandbox.run(&format!("{line} --out gap"));
    assert_exit_code(&output, 2);
    let report = fs::read_to_string(sandbox.path().join("gap/latest/audit.md")).unwrap();
    let (opening, _) = report.split_once("| incident |").unwrap();
    for part in [
        "Inconclusive: 1 of 2 incidents could not be tested.",
        "1 more incident does not apply",
        "remove --simulate",
        "--skip coordinator-loss",
    ] {
        assert!(opening.contains(part), "{report}");
    }
    assert_exit_code(&sandbox.run(&format!("{line},coordinator-loss")), 0);
}

#[test]
fn the_result_of_a_rack_outage_does_not_depend_on_the_seed() {
    let sandbox = Sandbox::new();
    // The brokers of the second layout are spread evenly, and its controllers are not.
    let two_data_centers = "--nodes 4 --controllers 3 --replication-factor 4 --min-insync 2";
    for seed in 1..=3 {
        let options = format!(
            "--simulate --seed {seed} --rate 20 --partitions 1 --incident rack-outage --no-reruns"
        );
        for layout in ["", two_data_centers] {
            let result = audit(&sandbox, &format!("{options} {layout} --set sites=2"), 1);
            assert_stopped_without(&result, "r1");
        }
        audit(&sandbox, &format!("{options} --set sites=3"), 0);
    }
}

#[test]
fn each_weak_setting_fails_its_incident_and_gets_its_own_fix() {
    let sandbox = Sandbox::new();
    for (options, name, kind, changes) in [
        ("--acks 1", "broker-crash", "loss", json!({"acks": "all"})),
        (
            "--acks 1",
            "isolated-leader",
            "loss",
            json!({"acks": "all"}),
        ),
        (
            "--min-insync 1 --elr",
            "lagging-followers",
            "loss",
            json!({"min.insync.replicas": "2"}),
        ),
        (
            "--acks 1",
            "power-outage",
            "loss",
            json!({"acks": "all", "flush.messages": "1"}),
        ),
        (
            "--replication-factor 1",
            "rack-outage",
            "writes-stopped",
            json!({"replication.factor": "3"}),
        ),
        (
            "--acks 1 --elr --replication-factor 2 --max-lost 999",
            "broker-crash",
            "consumers-stopped",
            json!({"replication.factor": "3"}),
        ),
        (
            "--min-insync 3",
            "broker-crash",
            "writes-stopped",
            json!({"min.insync.replicas": "2"}),
        ),
        (
            "--replication-factor 1",
            "long-pause",
            "writes-stopped",
            json!({"replication.factor": "3"}),
        ),
        (
            "--set broker-session-timeout=9s --max-downtime 7s",
            "long-pause",
            "downtime",
            json!({"broker.session.timeout.ms": "3500", "request.timeout.ms": "1750"}),
        ),
    ] {
        let result = audit(
            &sandbox,
            &format!("{SIMULATED} --incident {name} {options}"),
            1,
        );
        assert_eq!(
            incident(&result, name)["failures"][0]["kind"],
            kind,
            "{options}"
        );
        let recommendation = &incident(&result, name)["recommendation"];
        assert_eq!(recommendation["verified"], true, "{options}");
        assert_eq!(recommendation["changes"], changes, "{options}");
    }
}

#[test]
fn a_downtime_limit_can_be_met_with_the_default_timers_of_kafka() {
    let options = format!(
        "{SIMULATED} --elr --no-reruns --incident forced-election,lagging-followers \
         --set broker-session-timeout=9s --set replica-lag-time-max=30s --max-downtime 20s"
    );
    let result = audit(&Sandbox::new(), &options, 0);
    for name in ["forced-election", "lagging-followers"] {
        let figures = incident(&result, name);
        let writes = &figures["write_downtime"];
        let ms = writes["ms"].as_u64().or(writes["recovery_ms"].as_u64());
        assert_eq!(figures["waits_for_lag"], true, "{result:#}");
        assert!(ms.is_some_and(|ms| (1..20_000).contains(&ms)), "{result:#}");
    }
}

#[test]
fn a_broker_bug_fails_its_incident_and_no_change_is_claimed_to_fix_it() {
    let options = format!("{SIMULATED} --incident isolated-leader --bug ack-all-on-local-append");
    let result = audit(&Sandbox::new(), &options, 1);
    let recommendation = &incident(&result, "isolated-leader")["recommendation"];
    assert_eq!(
        (&recommendation["verified"], &result["changes"]),
        (&json!(false), &json!({}))
    );
}

#[test]
fn a_baseline_accepts_known_failures_but_not_new_ones() {
    let sandbox = Sandbox::new();
    let options = format!("{SIMULATED} --no-reruns --incident isolated-leader,power-outage");
    audit(&sandbox, &format!("{options} --out before"), 1);
    audit(&sandbox, &format!("{options} --baseline before/latest"), 0);
    let worse = audit(
        &sandbox,
        &format!("{options} --baseline before/latest/audit.json --acks 1"),
        1,
    );
    assert!(incident(&worse, "isolated-leader")["regression"].is_string());
    assert!(incident(&worse, "power-outage")["regression"].is_null());
}

#[test]
fn a_system_without_leaders_is_audited_too() {
    let options = format!("{SIMULATED} --workload set --mode quorum --incident long-pause");
    assert_eq!(
        with_validity(&audit(&Sandbox::new(), &options, 0), true),
        ["long-pause"]
    );
}

#[test]
fn options_that_an_audit_cannot_use_are_refused() {
    let sandbox = Sandbox::new();
    fs::write(sandbox.path().join("a.yml"), "services: {}").unwrap();
    for (options, hint) in [
        ("--faults kill", "plimsoll test"),
        ("--acks 0", "acknowledges none"),
        ("--incident broker-crush", "broker-crash"),
        ("--baseline nowhere", "audit.json"),
        ("--resume nowhere", "does not exist"),
        (
            "--resume nowhere --acks 1",
            "--acks cannot be used with --resume",
        ),
        ("--compose-override a.yml", "Compose project"),
    ] {
        let output = sandbox.run(&format!("audit {options}"));
        assert_exit_code(&output, 64);
        assert!(
            printed(&output).contains(hint),
            "{options}: {}",
            printed(&output)
        );
    }
    audit(
        &sandbox,
        &format!("{SIMULATED} --incident coordinator-loss"),
        2,
    );
}

#[test]
fn an_interrupted_audit_is_incomplete_and_resumes_on_a_shared_cluster() {
    let sandbox = Sandbox::new();
    let line = "audit --out audit --rate 100 --incident long-pause,isolated-leader,rack-outage";
    let child = sandbox
        .command(line)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let log =
        || fs::read_to_string(sandbox.path().join("audit/latest/runs.jsonl")).unwrap_or_default();
    let (timeout, interval) = (Duration::from_secs(120), Duration::from_millis(20));
    assert!(poll(timeout, interval, || log().ends_with('\n')));
    send_signal(&child, Signal::SIGTERM);
    let output = child.wait_with_output().unwrap();
    assert_exit_code(&output, 2);
    assert!(printed(&output).contains("plimsoll audit --resume audit/"));
    assert!(printed(&output).contains("INCOMPLETE: "));

    let first_line = log();
    let result = audit(&sandbox, "--resume audit/latest", 0);
    assert_eq!(with_validity(&result, true).len(), 3);
    assert!(log().starts_with(&first_line) && log().lines().count() == 3);
    let report = incident(&result, "rack-outage")["evidence"]
        .as_str()
        .unwrap();
    let report = sandbox.path().join("audit/latest").join(report);
    let verdict = fs::read_to_string(report.with_file_name("verdict.json")).unwrap();
    assert!(
        verdict.contains("log2-0"),
        "the second test of a series has its own topic"
    );
    let broker_log = fs::read_to_string(report.with_file_name("nodes/n1/broker.log")).unwrap();
    assert!(!broker_log.is_empty());
}
