//! An audit of a compose file finds the cluster's own weak settings, and its recommendations fix them.

use serde_json::json;

use super::fixture::{Fixture, run_valid, wait_until};
use crate::audit::{assert_stopped_without, incident};
use crate::binary::{assert_exit_code, plimsoll, stdout_json};
use crate::public_api::{client_ops, header};
use crate::site_incidents::{assert_destroyed, assert_only_one_side_writes};

const AUDIT: &str = "audit --system compose:compose.yml --replication-factor 3 --format json \
                     --set default-timers=false --incident coordinator-loss,lagging-followers";

#[test]
#[ignore = "requires Docker, Java and Maven"]
fn job_on_kafka_an_audit_of_a_compose_file_finds_a_loss_and_its_fix() {
    let fixture = Fixture::kafka("orders-cluster.yml");
    let before = fixture.inventory();
    let options = "--replication-factor 3 --min-insync 2 --acks 1 --incident isolated-leader";
    let audit = audit_once(&fixture, options, 1);
    let isolation = incident(&audit, "isolated-leader");
    assert_eq!(isolation["failures"][0]["kind"], "loss", "{audit:#}");
    let fix = &isolation["recommendation"]["changes"];
    assert_eq!(fix, &json!({ "acks": "all" }), "{audit:#}");
    assert_eq!(fixture.inventory(), before);
}

/// Docker gives a starting container the lowest free address. `placeholder` holds a low one until the
/// brokers are up, so a broker that restarts moves to it.
const SITES_THAT_MOVE: &str = r#"
x-late: &late
  depends_on: {placeholder: {condition: service_started}}
services:
  placeholder:
    image: ${IMAGE}
    entrypoint: [/busybox, sh, -c]
    command: ["for host in a b c; do until /busybox ping -c 1 $$host; do /busybox sleep 1; done; done"]
    depends_on: {init: {condition: service_completed_successfully}}
  a: {<<: *late, labels: {plimsoll.rack: east}}
  b: {<<: *late, labels: {plimsoll.rack: west}}
  c: {<<: *late, labels: {plimsoll.rack: north}}
"#;

#[test]
#[ignore = "requires Docker"]
fn the_clients_of_a_site_reach_brokers_that_moved_in_an_earlier_incident() {
    let fixture = Fixture::built_in("built-in-cluster.yml");
    fixture.write("sites.yml", SITES_THAT_MOVE);
    // Clients ask only leaders, so each broker needs a partition to lead.
    let options = "--compose-override sites.yml --replication-factor 3 --min-insync 2 --rate 100 \
                   --partitions 3 --incident rack-outage,link-cut";
    audit_once(&fixture, options, 0);
    let run = fixture.path("results/latest/incidents/link-cut");
    let (header, ops) = (header(&run), client_ops(&run));
    // The final reads belong to no site, and take another path.
    let is_from_site = |client: &str| header["clients"][client]["site"].is_string();
    for node in ["n21", "n22", "n23"] {
        let mut answered = ops
            .iter()
            .filter(|op| op["type"] == "ok" && op["node"] == node);
        assert!(
            answered.any(|op| op["client"].as_str().is_some_and(is_from_site)),
            "{node}"
        );
    }
}

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java, Maven and confluent-kafka"]
fn nightly_the_recommendations_fix_a_new_kafka_cluster_and_one_that_has_data() {
    let fixture = Fixture::kafka("orders-cluster.yml");
    let before = (fixture.inventory(), fixture.shell("cat compose.yml"));
    let output = plimsoll(&fixture.path(""), &format!("{AUDIT} --out first"));
    assert_exit_code(&output, 1);
    let audit = stdout_json(&output);
    for (name, kind) in [
        ("coordinator-loss", "consumers-stopped"),
        ("lagging-followers", "loss"),
    ] {
        assert_eq!(incident(&audit, name)["failures"][0]["kind"], kind);
    }
    assert_eq!(
        audit["changes"],
        json!({
            "min.insync.replicas": "2",
            "default.replication.factor": "3",
            "offsets.topic.replication.factor": "3",
        })
    );
    for cluster_kind in ["new_cluster", "existing_cluster"] {
        assert_eq!(
            audit[cluster_kind]["verified"], true,
            "{}",
            audit[cluster_kind]
        );
    }
    let fixed = format!("{AUDIT} --compose-override first/latest/recommended.override.yml");
    assert_exit_code(&plimsoll(&fixture.path(""), &fixed), 0);
    assert_eq!(
        (fixture.inventory(), fixture.shell("cat compose.yml")),
        before
    );
    the_script_fixes_the_running_project(&fixture);
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_rack_outage_fails_unless_no_zone_has_a_majority() {
    // The last case moves a node of the larger zone to a third one.
    let third_zone = r#"sed -i '0,/"az-a"/s//"az-c"/' compose.yml"#;
    for (file, edit, replicas, failed_rack) in [
        ("two-zones.yml", "true", 3, Some("az-a")),
        ("two-data-centers.yml", "true", 4, Some("dc-a")),
        ("two-zones.yml", third_zone, 3, None),
    ] {
        let fixture = Fixture::kafka(file);
        fixture.shell(edit);
        let line = format!(
            "audit --system compose:compose.yml --replication-factor {replicas} \
             --incident rack-outage --no-reruns --format json"
        );
        let output = plimsoll(&fixture.path(""), &line);
        assert_exit_code(&output, i32::from(failed_rack.is_some()));
        if let Some(rack) = failed_rack {
            assert_stopped_without(&stdout_json(&output), rack);
        }
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_dedicated_controller_in_a_third_site_is_verified_and_in_no_recommended_file() {
    let fixture = Fixture::kafka("two-data-centers.yml");
    let line = "audit --system compose:compose.yml --incident rack-outage --format json";
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, 1);
    let audit = stdout_json(&output);
    let fix = &audit["incidents"][0]["recommendation"];
    assert_eq!(fix["verified"], true, "{fix:#}");
    let placement = fix["placement"].to_string();
    assert!(placement.contains("ctl-a2 from dc-a"), "{placement}");
    assert!(audit["changes"]["controllers"].is_null(), "{audit:#}");
}

fn audit_once(fixture: &Fixture, options: &str, code: i32) -> serde_json::Value {
    let line = format!("audit --system compose:compose.yml --no-reruns --format json {options}");
    let output = plimsoll(&fixture.path(""), &line);
    assert_exit_code(&output, code);
    stdout_json(&output)
}

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java and Maven"]
fn nightly_two_data_centers_survive_a_cut_and_lose_a_site_safely_only_with_three_in_sync() {
    let fixture = Fixture::kafka("two-data-centers.yml");
    for client in ["raw", "java"] {
        let options = format!("--incident link-cut --client {client}");
        assert_only_one_side_writes(&audit_once(&fixture, &options, 0), "dc-a", "dc-b");
    }
    for (min_insync, has_loss) in [(2, true), (3, false)] {
        let options = format!("--incident site-destroyed --min-insync {min_insync}");
        let audit = audit_once(&fixture, &options, has_loss.into());
        assert_destroyed(&audit, "dc-b", has_loss);
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_recreated_containers_lose_records_only_without_a_volume() {
    for (file, code) in [("two-zones.yml", 0), ("separate-controllers.yml", 1)] {
        let fixture = Fixture::kafka(file);
        let audit = audit_once(&fixture, "--incident recreated-containers", code);
        let fix = &incident(&audit, "recreated-containers")["recommendation"]["changes"];
        assert_eq!(fix["data"] == "on volumes", code == 1, "{audit:#}");
        let volatile = &audit["settings"]["volatile_data"];
        assert_eq!(volatile["quorum-0"].is_object(), code == 1, "{audit:#}");
    }
}

fn the_script_fixes_the_running_project(fixture: &Fixture) {
    let tools = plimsoll_systems::kafka_tools().unwrap();
    let shell = |script: &str| {
        fixture.shell(&format!(
            r#"PATH='{}':$PATH
            kafka() {{ tool=$1; shift; kafka-$tool.sh --bootstrap-server localhost:17011 "$@"; }}
            {script}"#,
            tools.display()
        ))
    };
    shell("compose up -d");
    wait_until("three brokers", || {
        shell("kafka broker-api-versions || true")
            .matches("-> (")
            .count()
            == 3
    });
    // The run leaves its topic, which overrides min.insync.replicas, and its group's offsets.
    run_valid(&mut fixture.test(
        "--set in-place=true --workload group --set topic=orders --faults none --time-limit 8",
    ));
    let offsets = || shell("kafka topics --describe --topic __consumer_offsets");
    assert!(offsets().contains("ReplicationFactor: 1"));

    // An audit leaves a running project alone.
    let line = "audit --system compose:compose.yml --replication-factor 3 --incident broker-crash";
    assert_exit_code(
        &plimsoll(&fixture.path(""), &format!("{line} --no-reruns")),
        0,
    );
    assert!(offsets().contains("ReplicationFactor: 1"));

    shell("sh first/latest/recommended.sh localhost:17011");
    assert!(offsets().contains("ReplicationFactor: 3"));
    for entity in ["brokers --entity-name 12", "topics --entity-name orders"] {
        let settings = shell(&format!(
            "kafka configs --describe --all --entity-type {entity}"
        ));
        assert!(settings.contains("  min.insync.replicas=2 "), "{settings}");
    }
}
