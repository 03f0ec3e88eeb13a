//! Compose projects as people have them, on images that behave like the published ones.

use std::process::{Command, Output};

use serde_json::{Value, json};

use super::fixture::{Fixture, wait_until};
use crate::audit::incident;
use crate::binary::{PLIMSOLL, assert_exit_code, plimsoll, printed, stdout_json};

fn run(fixture: &Fixture, line: &str, code: i32) -> Output {
    let output = plimsoll(&fixture.path(""), line);
    assert_exit_code(&output, code);
    output
}

fn audit(fixture: &Fixture, options: &str, code: i32) -> Value {
    stdout_json(&run(
        fixture,
        &format!("audit . --format json {options}"),
        code,
    ))
}

fn first_line(output: &Output) -> String {
    printed(output)
        .lines()
        .next()
        .unwrap_or_default()
        .to_owned()
}

fn cluster_facts(fixture: &Fixture) -> Value {
    let test: Value = serde_json::from_str(&fixture.shell("cat results/latest/test.json")).unwrap();
    test["resolved"]["cluster"].clone()
}

/// Applies the audit's override as a user would, so that `docker compose up` merges it.
fn apply_override(fixture: &Fixture) {
    fixture.shell("cp results/latest/recommended.override.yml compose.override.yaml");
}

#[test]
#[ignore = "requires Docker, Java and Maven"]
fn the_override_file_applies_and_the_application_does_not_start() {
    let fixture = Fixture::project("override");
    // The image of `shop` does not exist, so the run would fail if it were started.
    let output = run(
        &fixture,
        "test compose.yaml --faults none --time-limit 2",
        0,
    );
    assert_eq!(
        first_line(&output),
        "Testing a disposable copy of compose.yaml and compose.override.yaml, with kafka, and without shop."
    );
    let facts = cluster_facts(&fixture);
    assert!(
        facts["brokers"] == 1 && facts["volatile_data"].is_null(),
        "{facts:#}"
    );
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_sidecars_are_neither_pulled_nor_started_and_a_broker_without_variables_gets_a_volume() {
    let fixture = Fixture::project("sidecars");
    let result = audit(&fixture, "--incident recreated-containers", 1);
    assert_eq!(result["new_cluster"]["verified"], true, "{result:#}");
    apply_override(&fixture);
    audit(&fixture, "--incident recreated-containers", 0);
}

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java and Maven"]
fn nightly_one_broker_is_not_awaited_and_its_unused_volume_is_put_to_use() {
    let fixture = Fixture::project("wrong-volume");
    let result = audit(&fixture, "", 1);
    assert_eq!(result["settings"]["like_topic"]["name"], "orders");
    for name in ["long-pause", "isolated-leader", "controller-loss"] {
        assert_eq!(incident(&result, name)["result"], "not-applicable");
    }
    let incidents = result["incidents"].as_array().unwrap();
    assert!(
        incidents.iter().all(|it| it["valid"] != "unknown"),
        "{result:#}"
    );
    let crash = incident(&result, "broker-crash");
    assert!(
        crash["result"] == "outage-permitted" && crash["fails_audit"] == false,
        "{crash:#}"
    );
    let steps = fixture.shell("cat results/latest/incidents/broker-crash/report.md");
    assert!(steps.contains("skipped, because no replica of"), "{steps}");

    apply_override(&fixture);
    let fix = fixture.shell("grep -v '^#' compose.override.yaml");
    assert_eq!(
        fix,
        "services:\n  kafka:\n    environment:\n      KAFKA_LOG_DIRS: \"/var/lib/kafka/data\"\n"
    );
    audit(&fixture, "--incident recreated-containers", 0);
}

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java and Maven"]
fn nightly_zookeeper_has_storage_incidents_with_any_restart_policy() {
    let fixture = Fixture::project("zookeeper");
    for policy in ["no", "always"] {
        let restart = format!("{{restart: '{policy}'}}");
        let services = format!("services: {{kafka: {restart}, zookeeper: {restart}}}");
        fixture.write("compose.override.yaml", &services);
        let result = audit(&fixture, "--incident full-disk,power-outage --no-reruns", 1);
        assert_eq!(incident(&result, "full-disk")["valid"], true, "{result:#}");
        assert_eq!(
            incident(&result, "power-outage")["result"],
            "loss-permitted",
            "{result:#}"
        );
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_broker_with_a_volume_still_needs_one_for_zookeeper() {
    let fixture = Fixture::project("zookeeper");
    fixture.write(
        "compose.override.yaml",
        "{services: {kafka: {volumes: ['data:/var/lib/kafka/data']}}, volumes: {data: {}}}",
    );
    let result = audit(&fixture, "--incident recreated-containers", 1);
    let volatile = result["settings"]["volatile_data"].as_object().unwrap();
    assert_eq!(Vec::from_iter(volatile.keys()), ["zookeeper"]);
    assert_eq!(result["new_cluster"]["verified"], true, "{result:#}");
}

#[test]
#[ignore = "nightly: requires Docker, FUSE, Java and Maven"]
fn nightly_followers_lag_behind_a_leader_that_reaches_its_controller_on_the_replication_port() {
    let fixture = Fixture::kafka("zookeeper-cluster.yml");
    let incidents = "--incident lagging-followers,forced-election";
    let result = audit(
        &fixture,
        &format!("{incidents} --replication-factor 3 --no-reruns"),
        1,
    );
    for name in ["lagging-followers", "forced-election"] {
        let found = &incident(&result, name)["result"];
        assert_eq!(found, "loss-permitted", "{result:#}");
    }
}

/// Beside other clusters on two cores, the same restart took more than twice as long.
#[test]
#[ignore = "nightly: requires Docker, FUSE, Java, Maven and taskset"]
fn nightly_a_restart_of_all_nodes_is_measured_alone_and_with_the_usual_priority() {
    let fixture = Fixture::project("three-brokers");
    let line = "audit . --no-reruns --incident broker-crash,power-outage";
    let mut command = Command::new("taskset");
    command.args(["-c", "0,1", PLIMSOLL]).args(line.split(' '));
    let mut audit = command.current_dir(fixture.path("")).spawn().unwrap();
    let history = "results/*-audit/runs/*/history.jsonl";
    wait_until("the first run", || {
        let has_writes = format!("grep -l '\"ok\"' {history} 2>/dev/null || true");
        !fixture.shell(&has_writes).is_empty()
    });
    let brokers = "$(docker ps -aq -f label=com.docker.compose.service=kafka-1)";
    let shares = format!("docker inspect -f '{{{{.HostConfig.CpuShares}}}}' {brokers}");
    assert_eq!(fixture.shell(&shares), "1024\n");
    assert_eq!(audit.wait().unwrap().code(), Some(1));
    fixture.shell(
        "cd results/latest/incidents; [ power-outage/verdict.json -ot broker-crash/containers.json ]",
    );
}

const TOPICS: &str = r#"
services:
  topics:
    image: confluentinc/cp-kafka:7.8.0
    depends_on: [kafka-1]
    entrypoint: [bash, -c]
    command:
      - |
        create() { kafka-topics --bootstrap-server kafka-1:19092 --create --topic "$$@"; }
        create audited --replication-factor 3 --config min.insync.replicas=2
        sleep 3
        create clicks --replication-factor 1 --partitions 6 --config segment.bytes=10000000
        tail -f /dev/null
"#;

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_the_least_protected_topic_of_the_project_is_tested_and_fixed_where_it_is_created() {
    let fixture = Fixture::project("three-brokers");
    fixture.write("compose.override.yaml", TOPICS);
    let result = audit(&fixture, "--incident broker-crash", 1);
    let facts = &result["settings"];
    assert!(
        facts["like_topic"]["name"] == "clicks" && facts["replication_factor"] == 1,
        "{facts:#}"
    );
    assert_eq!(result["changes"], json!({ "replication.factor": "3" }));
    let properties = fixture.shell("cat results/latest/recommended.properties");
    assert!(
        properties.contains("where the project creates its topics"),
        "{properties}"
    );

    let result = audit(&fixture, "--incident broker-crash --like-topic audited", 0);
    assert_eq!(result["settings"]["min_insync"], 2);
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_a_broker_that_cannot_write_its_volume_is_quoted() {
    let fixture = Fixture::project("override");
    fixture.write(
        "compose.override.yaml",
        "{services: {kafka: {restart: always, volumes: ['data:/tmp/kafka-logs']}}, volumes: {data: {}}}",
    );
    let error = printed(&run(&fixture, "test .", 3));
    assert!(
        error.contains("service kafka exited") && error.contains("/tmp/kafka-logs"),
        "{error}"
    );
}

/// This checks, without plimsoll, the fact that the audit's warning about erased data rests on.
#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_an_anonymous_volume_survives_a_new_setting_but_not_down_and_up() {
    let fixture = Fixture::project("zookeeper");
    let in_broker =
        |command: &str| fixture.shell(&format!("compose exec -T kafka {command} || true"));
    let has_file = || in_broker("ls /var/lib/kafka/data").contains("precious");
    fixture.shell("compose up -d");
    wait_until("the file", || {
        in_broker("mkdir /var/lib/kafka/data/precious-0");
        has_file()
    });
    let setting = "services: {kafka: {environment: {KAFKA_MIN_INSYNC_REPLICAS: 1}}}";
    fixture.write("compose.override.yaml", setting);
    fixture.shell("compose up -d");
    assert!(has_file());
    fixture.shell("compose down -v -t 0; compose up -d");
    assert!(!has_file());
}
