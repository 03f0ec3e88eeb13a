//! Clusters that span sites: their layouts, the latency between sites, and reads from followers.

use serde_json::Value;

use crate::audit::audit;
use crate::binary::{assert_exit_code, printed, stdout_json};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

pub const TWO_SITES: &str = "east=n1+n2+c1+c2,west=n3+n4+c3";
const WITH_TIEBREAKER: &str = "east=n1+n2+c1,west=n3+n4+c2,third=c3";
pub const THREE_SITES: &str = "east=n1,west=n2,north=n3";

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
        let line = format!(
            "--simulate --faults none --time-limit 3 --set sites={sites} --set site-latency=20ms"
        );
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
             --replication-factor 2 --min-insync 1 --set sites={sites}"
        ));
        assert_exit_code(&output, code);
    }
}

#[test]
fn a_comparison_takes_each_list_of_sites_as_one_value() {
    let output = Sandbox::new().run(&format!(
        "compare --format json --simulate --seed 1 --rate 20 --incident broker-crash \
         --set sites={WITH_TIEBREAKER} --set sites={THREE_SITES}"
    ));
    assert_exit_code(&output, 0);
    let result = stdout_json(&output);
    let entries = result["results"].as_array().unwrap().iter();
    let labels = Vec::from_iter(entries.map(|entry| entry["label"].as_str().unwrap()));
    assert_eq!(labels, ["east + west + third", "east + west + north"]);
}

pub fn read(sandbox: &Sandbox, file: &str) -> String {
    std::fs::read_to_string(sandbox.path().join(file)).unwrap()
}

#[track_caller]
pub fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "missing {part:?} in:\n{text}");
    }
}

#[test]
fn an_audit_leads_with_the_sites_and_what_their_incidents_cost() {
    let sandbox = Sandbox::new();
    let options = format!(
        "--simulate --seed 2 --rate 100 --no-reruns --set site-latency=20ms --set sites={TWO_SITES} \
         --incident rack-outage,link-cut,site-destroyed --out audit"
    );
    let map = audit(&sandbox, &options, 1)["site_map"].clone();
    let west = &map["sites"][1];
    assert_eq!(west["name"], "west");
    assert_eq!(west["nodes"][2]["role"], "controller");
    let page = read(&sandbox, "audit/latest/audit.html");
    assert_eq!(page.matches("leader of partition").count(), 4, "{map:#}");
    assert_eq!(page.matches("follower of partition").count(), 12, "{map:#}");
    assert!(page.find("<figure").unwrap() < page.find("<table").unwrap());
    let report = read(&sandbox, "audit/latest/audit.md");
    for name in ["rack-outage", "site-destroyed"] {
        let mut rows = report.lines().filter(|line| line.starts_with('|'));
        let row = rows.find(|row| row.contains(name)).expect(&report);
        let (_, recovery) = row.split_once("without west: ").expect(row);
        assert!(!recovery.starts_with("no"), "{row}");
    }
    assert_contains(
        &report,
        &[
            "| west | n3 | broker |",
            "20 ms one way",
            "without east: no",
            "in west: no",
            "Site east has half or more of the controllers",
        ],
    );
    let (_, recovery) = report.split_once("in east: ").expect(&report);
    assert!(!recovery.starts_with("no"), "{report}");
}

#[test]
fn an_audit_does_not_draw_the_racks_that_it_adds_by_default() {
    for (sites, is_drawn) in [("", false), ("--set sites=3", true)] {
        let sandbox = Sandbox::new();
        let options = "--simulate --seed 1 --rate 20 --incident rack-outage --out audit";
        audit(&sandbox, &format!("{options} {sites}"), 0);
        let page = read(&sandbox, "audit/latest/audit.html");
        assert_eq!(page.contains("<figure"), is_drawn);
    }
}

#[test]
fn a_comparison_sets_layouts_side_by_side() {
    let sandbox = Sandbox::new();
    let mut command = sandbox.command(&format!(
        "compare --simulate --seed 2 --rate 100 --set site-latency=20ms --set sites={TWO_SITES} \
         --set sites={THREE_SITES} --out layouts --format full"
    ));
    let output = command.env("COLUMNS", "100").output().unwrap();
    assert_exit_code(&output, 0);
    assert_contains(
        &printed(&output),
        &[
            "1 of 2 layouts lost records, and 1 stopped taking writes",
            "replication factor 4",
            "replication factor 3",
            "without east: no",
            "in west: no",
        ],
    );
    let page = read(&sandbox, "layouts/latest/compare.html");
    assert_eq!(page.matches("<figure class=\"sites").count(), 2);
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
        "--set sites={THREE_SITES} --set site-latency=20ms --scenario {}",
        scenario.display()
    ));
    assert_eq!(verdict["faults"], 1);
    assert!(median_latency_ms(&verdict) > 35.0, "{verdict:#}");
}

/// Runs consumers in the site `west` on Kafka, and returns the report.
fn read_in_the_west(options: &str) -> String {
    require_java();
    let (_, report) = run_valid(&format!(
        "--system kafka --set sites={THREE_SITES} --client-config client.rack=west {options}"
    ));
    report
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_consumers_with_a_rack_read_from_followers() {
    for options in [
        "--set site-latency=10ms --faults kill,partition",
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
        "--system kafka --set sites=3 --client-config client.rack=elsewhere --faults none --time-limit 5",
    );
    assert!(report.contains("No follower was seen"), "{report}");
}
