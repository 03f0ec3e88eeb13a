//! Maintenance operations on Apache Kafka.

use std::fs;

use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

/// Asserts that a bundled scenario is valid, and that its report has this evidence.
fn assert_valid(options: &str, evidence: &[&str]) -> Sandbox {
    require_java();
    let sandbox = Sandbox::new();
    let (code, verdict) = sandbox.verdict(&format!(
        "--rate 100 --set default-timers=false --scenario {options}"
    ));
    assert_eq!(code, 0, "{verdict:#}");
    let report = fs::read_to_string(sandbox.results().join("latest/report.md")).unwrap();
    for text in evidence {
        assert!(report.contains(text), "{text}: {report}");
    }
    sandbox
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_a_rolling_upgrade_ends_on_the_new_version() {
    let sandbox = assert_valid(
        "rolling-upgrade --set upgrade-to=4.4.0",
        &["upgrade n3", "raised metadata.version"],
    );
    let log = fs::read_to_string(sandbox.results().join("latest/nodes/n1/broker.log")).unwrap();
    assert!(log.contains("Kafka version: 3.9.2") && log.contains("Kafka version: 4.4.0"));
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_brokers_and_disks_can_be_replaced() {
    assert_valid(
        "replace-broker",
        &["registered as broker 4", "moved 4 replicas", "unregistered"],
    );
    assert_valid(
        "replace-disk",
        &["replace-disk n3", "formatted an empty disk"],
    );
}

#[test]
#[ignore = "requires Java, Maven and FUSE"]
fn nightly_a_rack_outage_loses_nothing() {
    assert_valid(
        "rack-cut-then-power-loss --system kafka",
        &["network partition n1", "power loss n2"],
    );
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_replacing_the_only_disk_loses_records_and_a_refused_operation_is_unknown() {
    require_java();
    let sandbox = Sandbox::new();
    let one_broker = "--system kafka --nodes 1 --replication-factor 1 --min-insync 1 --rate 200";
    // Kafka elects the returning broker only if it reports its new directory before it is unfenced.
    // If it loses that race, the partitions stay offline until the next periodic election.
    let elect = "--unclean-elections --broker-config unclean.leader.election.interval.ms=1000";
    let (code, verdict) = sandbox.verdict(&format!(
        "--scenario replace-disk --set default-timers=false {one_broker} {elect}"
    ));
    assert_eq!(code, 1, "{verdict:#}");

    let steps = "title='t'\nsteps=[{wait='acknowledged'}, {operation='decommission', target='n1'}]";
    fs::write(sandbox.path().join("steps.toml"), steps).unwrap();
    let (code, verdict) = sandbox.verdict(&format!(
        "--scenario steps.toml --set default-timers=false {one_broker}"
    ));
    assert_eq!(code, 2, "{verdict:#}");
    assert!(
        verdict["reason"]
            .as_str()
            .unwrap()
            .contains("add a broker first")
    );
}
