//! `plimsoll compare` shows what `acks` and `min.insync.replicas` do, and claims nothing that its runs
//! did not exercise.

use serde_json::{Value, json};

use crate::binary::{assert_exit_code, stdout_json};
use crate::sandbox::Sandbox;

const SIMULATED: &str = "--simulate --seed 5 --rate 100 --partitions 2";

fn compare(options: &str) -> Value {
    let output = Sandbox::new().run(&format!("compare --format json {options}"));
    assert_exit_code(&output, 0);
    stdout_json(&output)
}

#[track_caller]
fn assert_separates_the_settings(result: &Value) {
    let entry = |label: &str, incident: &str| {
        let mut entries = result["results"].as_array().unwrap().iter();
        entries
            .find(|entry| entry["label"] == label && entry["incident"] == incident)
            .unwrap()
    };
    let lost = |label, incident| entry(label, incident)["lost"].as_u64().unwrap();
    assert!(lost("acks=1", "isolated-leader") > 0, "{result:#}");
    assert_eq!(lost("acks=all min-insync=1", "isolated-leader"), 0);
    assert!(lost("acks=all min-insync=1", "forced-election") > 0);
    assert_eq!(lost("acks=all min-insync=2", "forced-election"), 0);
    let strict = entry("acks=all min-insync=3", "broker-crash");
    assert_eq!(strict["failures"][0]["kind"], "writes-stopped");
    let unacknowledged = entry("acks=0", "forced-election");
    assert!(unacknowledged["missing"].as_u64() > Some(0));
    assert!(unacknowledged["lost"].is_null() && unacknowledged["producer_downtime_ms"].is_null());
    let headline = result["headline"].as_str().unwrap();
    let expected = "Only acks=all min-insync=2 survived the 3 incidents tested (";
    assert!(headline.starts_with(expected), "{headline}");
}

#[test]
fn a_plain_comparison_separates_acks_and_min_insync() {
    assert_separates_the_settings(&compare(SIMULATED));
}

#[test]
#[ignore = "nightly: takes two minutes"]
fn nightly_a_plain_comparison_separates_the_settings_on_the_built_in_broker() {
    assert_separates_the_settings(&compare(""));
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_a_plain_comparison_separates_the_settings_on_kafka() {
    assert_separates_the_settings(&compare("--system kafka"));
}

#[test]
fn random_kills_support_no_conclusion_about_min_insync() {
    let result = compare(&format!(
        "{SIMULATED} --min-insync 1 --min-insync 2 --faults kill --time-limit 10 --fault-interval 3 --runs 1"
    ));
    assert_eq!(result["unexercised"], json!(["min-insync"]));
    let headline = result["headline"].as_str().unwrap();
    assert!(headline.starts_with("The runs did not exercise min-insync (built-in broker"));
    assert!(!result["summary"].to_string().contains("lost nothing"));
}

#[test]
fn an_election_is_forced_only_if_a_partition_has_no_leader() {
    for (elr, is_forced) in [(false, true), (true, false)] {
        let sandbox = Sandbox::new();
        let output = sandbox.run(&format!("scenario forced-election {SIMULATED} --elr={elr}"));
        assert_exit_code(&output, 0);
        let report = std::fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap();
        assert_eq!(
            report.contains("the controller confirmed a leader for log-0"),
            is_forced,
            "{report}"
        );
        assert_eq!(
            report.contains("every partition has a leader"),
            !is_forced,
            "{report}"
        );
    }
}
