//! Clusters that span sites: their layouts, the latency between sites, and reads from followers.

use serde_json::Value;

use crate::binary::{assert_exit_code, stdout_json};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

const TWO_SITES: &str = "east=n1+n2+c1+c2,west=n3+n4+c3";
const WITH_TIEBREAKER: &str = "east=n1+n2+c1,west=n3+n4+c2,third=c3";
const THREE_SITES: &str = "east=n1,west=n2,north=n3";

/// Runs a test that must be valid, and returns its verdict and its report.
fn run_valid(options: &str) -> (Value, String) {
    let sandbox = Sandbox::new();
    let (code, verdict) = sandbox.verdict(&format!("--seed 1 --rate 100 {options}"));
    assert_eq!(code, 0, "{verdict:#}");
    let report = std::fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap();
    (verdict, report)
}

fn median_latency_ms(verdict: &Value) -> f64 {
    verdict["latency_ms"]["p50"].as_f64().unwrap()
}

#[test]
fn a_write_waits_for_other_sites_only_if_it_is_replicated() {
    for sites in [TWO_SITES, WITH_TIEBREAKER, THREE_SITES] {
        let line =
            format!("--simulate --faults none --time-limit 3 --sites {sites} --site-latency 20ms");
        let (replicated, report) = run_valid(&line);
        assert!(median_latency_ms(&replicated) > 35.0, "{replicated:#}");
        assert_eq!(replicated["faults"], 0);
        assert!(report.contains("site latency"), "{report}");
        let (local, _) = run_valid(&format!("{line} --acks 1"));
        assert!(median_latency_ms(&local) < 10.0, "{local:#}");
    }
}

#[test]
fn only_a_controller_in_a_third_site_survives_the_loss_of_either_site() {
    for (sites, code) in [(TWO_SITES, 1), (WITH_TIEBREAKER, 0)] {
        // Two replicas survive only if they are in different sites.
        let output = Sandbox::new().run(&format!(
            "audit --simulate --seed 1 --rate 20 --incident rack-outage --no-reruns \
             --replication-factor 2 --min-insync 1 --sites {sites}"
        ));
        assert_exit_code(&output, code);
    }
}

#[test]
fn a_comparison_takes_each_list_of_sites_as_one_value() {
    let output = Sandbox::new().run(&format!(
        "compare --format json --simulate --seed 1 --rate 20 --incident broker-crash \
         --sites {WITH_TIEBREAKER} --sites {THREE_SITES}"
    ));
    assert_exit_code(&output, 0);
    let result = stdout_json(&output);
    let cells = result["cells"].as_array().unwrap().iter();
    let labels = Vec::from_iter(cells.map(|it| it["label"].as_str().unwrap()));
    let expected = [WITH_TIEBREAKER, THREE_SITES].map(|it| format!("sites={it}"));
    assert_eq!(labels, expected);
}

#[test]
fn the_latency_between_real_nodes_outlasts_a_packet_fault() {
    let dir = tempfile::tempdir().unwrap();
    let scenario = dir.path().join("delay.toml");
    // The fault is shorter than the latency, which its probes must therefore exclude.
    let steps = "title = 'delay'
        steps = [
          { inject = 'delay', target = 'n1', strength = '10ms' },
          { heal = 'all' },
          { wait = 'acknowledged', count = 200, timeout = '60s' },
        ]";
    std::fs::write(&scenario, steps).unwrap();
    let (verdict, _) = run_valid(&format!(
        "--sites {THREE_SITES} --site-latency 20ms --scenario {}",
        scenario.display()
    ));
    assert_eq!(verdict["faults"], 1);
    assert!(median_latency_ms(&verdict) > 35.0, "{verdict:#}");
}

/// Runs consumers in the site `west` on Kafka, and returns the report.
fn read_in_the_west(options: &str) -> String {
    require_java();
    let (_, report) = run_valid(&format!(
        "--system kafka --sites {THREE_SITES} --client-config client.rack=west {options}"
    ));
    report
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_consumers_with_a_rack_read_from_followers() {
    for options in [
        "--site-latency 10ms --faults kill,partition",
        "--workload group --faults none --time-limit 20",
    ] {
        let report = read_in_the_west(options);
        assert!(report.contains("Followers served"), "{report}");
    }
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_the_report_says_if_no_follower_served_a_read() {
    require_java();
    let (_, report) = run_valid(
        "--system kafka --sites 3 --client-config client.rack=elsewhere --faults none --time-limit 5",
    );
    assert!(report.contains("No follower was seen"), "{report}");
}
