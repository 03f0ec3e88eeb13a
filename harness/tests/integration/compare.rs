//! `plimsoll compare` shows what `acks` and `min.insync.replicas` do, and claims nothing that its runs
//! did not exercise.

use serde_json::{Value, json};

use crate::binary::{assert_exit_code, stdout_json};
use crate::prerequisites::require_java;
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
    let lost = |label, incident| entry(label, incident)["lost_acked"].as_u64().unwrap();
    assert!(lost("acks=1", "broker-crash") > 0, "{result:#}");
    assert_eq!(lost("acks=all min-insync=2", "broker-crash"), 0);
    assert!(lost("acks=1", "isolated-leader") > 0, "{result:#}");
    assert_eq!(lost("acks=all min-insync=1", "isolated-leader"), 0);
    assert!(lost("acks=all min-insync=1", "forced-election") > 0);
    assert_eq!(lost("acks=all min-insync=2", "forced-election"), 0);
    let strict = entry("acks=all min-insync=3", "broker-crash");
    assert_eq!(strict["failures"][0]["kind"], "writes-stopped");
    let unacknowledged = entry("acks=0", "forced-election");
    assert!(unacknowledged["missing_unacknowledged"].as_u64() > Some(0));
    assert!(
        unacknowledged["lost_acked"].is_null() && unacknowledged["write_downtime"]["ms"].is_null()
    );
    assert_eq!(result["result"], "loss-permitted");
    assert_eq!(result["best"], json!(["acks=all min-insync=2"]));
    let headline = result["headline"].as_str().unwrap();
    assert!(
        headline.ends_with("acks=all min-insync=2 did best."),
        "{headline}"
    );
    let configurations = result["configurations"].as_array().unwrap();
    assert!(configurations[0]["records_per_s"].is_null(), "acks=0");
    for configuration in &configurations[1..] {
        for measure in ["median_latency_ms", "p99_latency_ms", "records_per_s"] {
            let samples = configuration[measure]["samples"].as_array();
            assert!(samples.map(Vec::len) >= Some(5), "{configuration:#}");
        }
    }
}

#[test]
fn a_plain_comparison_separates_acks_and_min_insync() {
    let result = compare(SIMULATED);
    assert_separates_the_settings(&result);
    // Virtual time makes the speed reproducible.
    let median = |index: usize| &result["configurations"][index]["median_latency_ms"];
    assert!(median(1)["value"].as_f64() < median(3)["value"].as_f64());
    let ends = |index: usize| [0, 1].map(|end| median(index)["range"][end].as_f64().unwrap());
    let [low, high] = ends(3);
    assert!(ends(1)[1] < low, "{result:#}");
    for [other_low, other_high] in [ends(2), ends(4)] {
        assert!(other_low <= high && low <= other_high, "{result:#}");
    }
    let cost = result["cost"].as_str().unwrap();
    assert!(cost.starts_with("Compared with acks=1: median"), "{cost}");
}

#[test]
fn the_page_has_a_chart_and_a_timeline_for_each_run_with_faults() {
    let sandbox = Sandbox::new();
    let line = format!("compare {SIMULATED} --acks 1,all --incident isolated-leader --out c");
    assert_exit_code(&sandbox.run(&line), 0);
    let page = std::fs::read_to_string(sandbox.path().join("c/latest/compare.html")).unwrap();
    assert!(page.find("class=\"trade\"").unwrap() < page.find("<table").unwrap());
    let timelines = Vec::from_iter(page.split("class=\"run-plot\"").skip(1));
    let [lossy, safe] = timelines[..] else {
        panic!("{page}");
    };
    let has_loss = |timeline: &str| timeline.contains("class=\"lost\" d=\"M");
    assert!(has_loss(lossy) && !has_loss(safe), "{page}");
    assert!(safe.contains("class=\"outage\""), "{safe}");
    let status = sandbox.run("status c/latest");
    let status = String::from_utf8_lossy(&status.stdout);
    assert!(status.contains("4 of 4 runs done"), "{status}");
}

#[test]
#[ignore = "requires Java and Maven"]
fn job_on_kafka_a_comparison_shows_that_only_acks_1_loses_records() {
    require_java();
    let result = compare(
        "--system kafka --acks 1,all --min-insync 2 --incident isolated-leader --rate 100 --partitions 2 --seed 1",
    );
    let lost = |index: usize| result["results"][index]["lost_acked"].as_u64();
    assert!(lost(0) > Some(0), "{result:#}");
    assert_eq!(lost(1), Some(0), "{result:#}");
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
    assert!(headline.ends_with("The runs did not exercise min-insync."));
    assert_eq!(result["best"], json!([]));
    let system = result["system"].as_str().unwrap();
    assert!(system.starts_with("built-in broker"), "{system}");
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
