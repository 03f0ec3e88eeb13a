//! Tiered storage, several log directories, a dynamic quorum and damaged files on Apache Kafka.

use std::fs;

use serde_json::Value;

use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

/// Runs `steps` once the cluster has some records, and then waits for it to recover.
fn run(options: &str, steps: &str) -> (Sandbox, i32, Value) {
    require_java();
    let sandbox = Sandbox::new();
    let file = sandbox.path().join("steps.toml");
    let scenario = format!(
        r#"title = "test"
steps = [
  {{ wait = "isr-full" }},
  {{ wait = "acknowledged", count = 200 }},
  {{ assign = {{ A = "leader", B = "follower-1" }} }},
  {steps}
  {{ heal = "all" }},
  {{ wait = "serving", target = "all" }},
  {{ wait = "isr-full" }},
  {{ wait = "writes" }},
]

[test]
system = "kafka""#
    );
    fs::write(&file, scenario).unwrap();
    let (code, verdict) = sandbox.verdict(&format!(
        "--rate 100 --partitions 1 --set default-timers=false {options} --scenario {}",
        file.display()
    ));
    (sandbox, code, verdict)
}

fn assert_valid(options: &str, steps: &str) -> Sandbox {
    let (sandbox, code, verdict) = run(options, steps);
    assert_eq!(code, 0, "{verdict:#}");
    sandbox
}

#[track_caller]
fn assert_has(sandbox: &Sandbox, file: &str, parts: &[&str]) {
    let text = fs::read_to_string(sandbox.results().join("latest").join(file)).unwrap();
    for part in parts {
        assert!(text.contains(part), "{file} lacks {part}");
    }
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_wiped_follower_is_rebuilt_from_a_tier_that_has_failed() {
    let sandbox = assert_valid(
        "--set tiered-storage",
        r#"{ wait = "offloaded" },
        { inject = "io-error", target = "tier" },
        { inject = "wipe", target = "B" },
        { wait = "acknowledged", count = 300 },"#,
    );
    assert_has(&sandbox, "nodes/n1/broker.log", &["LocalTieredStorage"]);
    assert_has(&sandbox, "report.md", &["io-error tier"]);
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_an_upgraded_broker_gets_the_tier_plugin_of_its_new_version() {
    let sandbox = assert_valid(
        "--system kafka:3.9.2 --set upgrade-to=4.4.0 --set tiered-storage",
        r#"{ wait = "offloaded" },
        { operation = "upgrade", target = "n1" },"#,
    );
    assert_has(&sandbox, "nodes/n1/broker.log", &["Kafka version: 4.4.0"]);
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_broker_outlives_one_of_its_disks_and_moves_replicas_between_them() {
    let sandbox = assert_valid(
        "--set log-dirs=2",
        r#"{ operation = "move-replicas", target = "B" },
        { inject = "io-error", target = "A", name = "failure" },
        { wait = "not-leader", target = "A" },
        { wait = "writes" },
        { heal = "failure" },
        { wait = "isr-full" },
        { operation = "replace-disk", target = "B" },"#,
    );
    let evidence = [
        "moved 1 replica to another log directory",
        "formatted an empty disk",
    ];
    assert_has(&sandbox, "report.md", &evidence);
    let report = fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap();
    assert!(!report.contains("exited"), "{report}");
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_a_controller_is_replaced_added_and_removed() {
    let sandbox = assert_valid(
        "--set dynamic-quorum",
        r#"{ operation = "replace-controller", target = "n2" },
        { operation = "add-controller" },
        { operation = "remove-controller", target = "n1" },
        { operation = "remove-controller", target = "c1" },"#,
    );
    let report = fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap();
    let report = report.replace('\\', "");
    for voters in ["[1, 2, 3]", "[1, 2, 3, 4]", "[2, 3, 4]", "[2, 3]"] {
        assert!(
            report.contains(&format!("the voters are {voters}")),
            "{report}"
        );
    }
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_truncated_index_is_survived() {
    let sandbox = assert_valid(
        "--set record-size=1KiB --topic-config segment.ms=1000",
        r#"{ inject = "kill", how = "term", target = "B" },
        { wait = "out-of-isr", target = "B" },
        { inject = "truncate", file = "index", target = "B" },"#,
    );
    assert_has(&sandbox, "report.md", &["index lost"]);
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_broker_that_refuses_its_damaged_metadata_is_an_outage() {
    // With the default salt, the fault hits `quorum-state`.
    let (_sandbox, code, verdict) = run(
        "",
        r#"{ inject = "kill", how = "term", target = "B" },
        { wait = "out-of-isr", target = "B" },
        { inject = "truncate", file = "metadata", target = "B" },"#,
    );
    assert_eq!(code, 0, "{verdict:#}");
    assert_eq!(verdict["result"], "outage-permitted", "{verdict:#}");
    assert_eq!(verdict["anomaly_counts"]["failed-restart"], 1);
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_disk_that_is_refused_for_its_damaged_checkpoint_is_an_outage() {
    // With this salt, the fault hits the high watermarks on the disk with the replica.
    let (sandbox, code, verdict) = run(
        "--set log-dirs=2",
        r#"{ inject = "kill", how = "term", target = "B" },
        { wait = "out-of-isr", target = "B" },
        { inject = "truncate", file = "checkpoint", target = "B", salt = 1 },"#,
    );
    assert_eq!(code, 0, "{verdict:#}");
    assert_eq!(verdict["result"], "outage-permitted", "{verdict:#}");
    assert_has(&sandbox, "report.md", &["took a log directory offline"]);
}
