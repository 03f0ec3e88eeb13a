//! Every report of downtime names the timers that did not have their defaults.

use std::fs;

use crate::binary::{printed, stdout_json};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

const SHORT: &str = "--time-limit 2 --rate 20 --faults none";

/// This also checks that `results/latest` follows every command.
#[test]
fn every_report_of_downtime_names_the_changed_timers() {
    let sandbox = Sandbox::new();
    for (line, page, json) in [
        (format!("test {SHORT}"), "report", "verdict"),
        (
            format!("test {SHORT} --workload register"),
            "report",
            "verdict",
        ),
        (
            "audit --incident long-pause --rate 50".to_owned(),
            "audit",
            "audit",
        ),
        (format!("compare {SHORT} --runs 1"), "compare", "compare"),
        (format!("soak {SHORT} --runs 1"), "summary", "summary"),
        ("cap --mode raft".to_owned(), "cap", "cap"),
    ] {
        let mut texts = vec![printed(
            &sandbox.run(&format!("{line} --simulate --seed 1 --format full")),
        )];
        for name in [
            format!("{page}.md"),
            format!("{page}.html"),
            format!("{json}.json"),
        ] {
            texts.push(
                fs::read_to_string(sandbox.results().join("latest").join(&name)).expect(&name),
            );
        }
        for text in texts {
            assert!(text.contains("broker.session.timeout.ms"), "{line}: {text}");
        }
    }
}

#[test]
#[ignore = "nightly: requires Java and Maven"]
fn nightly_an_audit_waits_for_the_default_request_timeout_of_java() {
    require_java();
    let line = "audit --client java --system kafka --incident isolated-leader --format json";
    let audit = stdout_json(&Sandbox::new().run(line));
    let incident = &audit["incidents"][0];
    assert_eq!(incident["valid"], true, "{audit}");
    assert!(
        incident["write_downtime"]["ms"].as_u64() > Some(25_000),
        "{audit}"
    );
    assert_eq!(audit["changed_timers"], serde_json::json!([]));
}
