//! Compose clusters, through the real binary and a real Docker engine.

mod app;
mod audit;
mod fixture;
mod images;
mod mirror;
mod projects;
mod safety;
mod security;
mod storage;

use std::fs;
use std::process::Command;

use fixture::{Fixture, run_valid, wait_until};

use crate::binary::{PLIMSOLL, printed};
use crate::prerequisites::require_java;

const UNMODIFIED: &str = "built-in-cluster.yml";

/// Containers that restart get new namespaces and often new addresses. Network faults must follow them.
const EVERY_KIND: &str = r#"
title = "every kind of fault"
test = { time-limit = "20s" }
steps = [
  { at = 1 },
  { inject = "kill", target = "n21", lasts = 4 },
  { inject = "kill", target = "n23", lasts = 2 },
  { at = 8 },
  { inject = "pause", target = "n22", lasts = 1 },
  { at = 10 },
  { inject = "delay", strength = "50ms", shape = "isolate-one", target = "n21", lasts = 1 },
  { at = 12 },
  { inject = "packet-loss", strength = "20%", shape = "isolate-one", target = "n23", lasts = 1 },
  { at = 14 },
  { inject = "partition", shape = "isolate-leader", target = "leader", lasts = 5 },
]
"#;

const ALL_NODES_FAULTY: &str = r#"
title = "faults that are active when the harness dies"
test = { time-limit = "300s" }
steps = [
  { at = 0 },
  { inject = "kill", how = "term", target = "n21", lasts = 290 },
  { at = 1 },
  { inject = "partition", shape = "isolate-one", target = "n22", lasts = 290 },
  { at = 2 },
  { inject = "pause", target = "n23", lasts = 290 },
]
"#;

#[test]
#[ignore = "requires Docker"]
fn unmodified_file_supports_every_fault_and_preserves_existing_data() {
    let fixture = Fixture::built_in(UNMODIFIED);
    // A container name, the volume and the data directory exist already.
    // The broker would refuse to start on a copy of another node's data.
    fixture.write("data/quorum.log", "precious");
    fixture.write("data/node-id", "99");
    fixture.shell("docker create --name $NAME-a $NAME");
    let in_volume = "docker run --rm --network none -v $NAME-orders:/v --entrypoint /busybox $NAME";
    fixture.shell(&format!("{in_volume} touch /v/precious"));
    let data = || {
        fixture.shell(&format!(
            "{in_volume} find /v; find data shared -printf '%p %s %C@\\n'"
        ))
    };
    let before = (fixture.inventory(), data());

    fixture.write("faults.toml", EVERY_KIND);
    let verdict = run_valid(&mut fixture.test("--scenario faults.toml --set default-timers=false"));
    assert_eq!(verdict["faults"], 6, "{verdict:#}");
    assert!(
        verdict["leader_changes"].as_u64().unwrap() > 0,
        "{verdict:#}"
    );
    assert_eq!((fixture.inventory(), data()), before);
    assert!(
        !fs::read(fixture.path("results/latest/nodes/n21/broker.log"))
            .unwrap()
            .is_empty()
    );
}

#[test]
#[ignore = "requires Docker, Java and Maven"]
fn running_cluster_is_healed_after_sigkill_and_can_be_tested_again() {
    require_java();
    let fixture = Fixture::built_in(UNMODIFIED);
    fixture.shell("compose up -d");
    let settings = || {
        fixture.shell(
        "docker inspect -f '{{.Name}} {{.HostConfig.RestartPolicy}}' $(docker ps -q -f name=$NAME) | sort
        docker exec $NAME-a /busybox ls /sys/class/net",
    )
    };
    let before = (fixture.inventory(), settings());

    fixture.write("faults.toml", ALL_NODES_FAULTY);
    let mut run = fixture.start_until(
        "--set in-place=true --scenario faults.toml --set default-timers=false",
        "docker ps -q -f name=$NAME -f status=paused",
    );
    let is_down = || fixture.shell("docker inspect -f {{.State.Status}} $NAME-a") == "exited\n";
    wait_until("n21 stays down despite its restart policy", is_down);
    run.kill().unwrap();
    run.wait().unwrap();

    // A client library follows the advertised names, which do not resolve on the host.
    run_valid(&mut fixture.test(
        "--set in-place=true --client java --faults delay --time-limit 3 --fault-interval 1",
    ));
    assert_eq!((fixture.inventory(), settings()), before);
}

#[test]
#[ignore = "requires Docker"]
fn bundled_file_is_cleaned_up_after_sigint_and_sigkill() {
    let fixture = Fixture::built_in("../../../docker-compose.yml");
    let before = fixture.inventory();
    let start = || {
        fixture.start_until(
            "--faults none --time-limit 300",
            "docker ps -aq -f ancestor=$NAME",
        )
    };

    let mut run = start();
    fixture.shell(&format!("kill -INT {}", run.id()));
    run.wait().unwrap();
    assert_eq!(fixture.inventory(), before);

    let mut run = start();
    run.kill().unwrap();
    run.wait().unwrap();
    run_valid(&mut fixture.test("--faults none --time-limit 2"));
    wait_until("the cleanup", || fixture.inventory() == before);
}

#[test]
#[ignore = "requires Docker"]
fn single_broker_needs_no_options_and_errors_are_explained() {
    let fixture = Fixture::built_in(UNMODIFIED);
    let write = |extra: &str| {
        let command = format!(
            "broker --node-id=0 --listen=127.0.0.1:9092 --controllers=0@127.0.0.1:9094 --data-dir=/data {extra}"
        );
        fixture.write(
            "compose.yml",
            &format!("services: {{only: {{image: $IMAGE, tmpfs: /data, command: '{command}'}}}}"),
        );
    };
    // Only the tunnel through the helper container can reach a loopback listener.
    write("");
    run_valid(&mut fixture.test("--faults none --time-limit 2"));

    let before = fixture.inventory();
    for (option, code, explanation) in [
        ("", 64, "would erase its data"),
        ("--no-such-option", 3, "--no-such-option"),
    ] {
        write(option);
        let output = fixture.test("--faults kill").output().unwrap();
        let message = printed(&output);
        assert_eq!(output.status.code(), Some(code), "{message}");
        assert!(message.contains(explanation), "{message}");
    }
    // A named volume in memory is no safer in the copy than in the project.
    write("");
    fixture.shell("sed -i 's|tmpfs: /data|volumes: [\"data:/data\"]|' compose.yml");
    let volume = "volumes: {data: {driver_opts: {type: tmpfs, device: tmpfs}}}";
    fixture.shell(&format!("printf '\\n{volume}' >>compose.yml"));
    let output = fixture.test("--faults kill").output().unwrap();
    assert!(
        printed(&output).contains("would erase its data"),
        "{}",
        printed(&output)
    );
    assert_eq!(fixture.inventory(), before);
}

#[test]
#[ignore = "requires Docker"]
fn says_which_health_check_compose_is_waiting_for() {
    let fixture = Fixture::built_in(UNMODIFIED);
    fixture.write(
        "compose.yml",
        "services:
  slow:
    image: $IMAGE
    entrypoint: [/busybox, sleep, '600']
    healthcheck: {test: [CMD, /busybox, cat, /ready], interval: 1s, retries: 600}
  blocked:
    image: $IMAGE
    labels: {plimsoll.client-port: '9092'}
    depends_on: {slow: {condition: service_healthy}}",
    );
    let log = fixture.path("stderr");
    let mut command = fixture.test("");
    let mut run = command
        .stderr(fs::File::create(&log).unwrap())
        .spawn()
        .unwrap();
    let has = |text| fs::read_to_string(&log).unwrap().contains(text);
    wait_until("a report with the probe's output", || {
        has("can't open '/ready'")
    });
    fixture.shell(&format!("kill -INT {}", run.id()));
    run.wait().unwrap();
    assert!(has("Compose is waiting for service slow to be healthy"));
}

#[test]
fn missing_compose_file_is_named_in_the_error() {
    let output = Command::new(PLIMSOLL)
        .args(["test", "--system", "compose:/nowhere/compose.yml"])
        .output()
        .unwrap();
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(64), "{message}");
    assert!(message.contains("/nowhere/compose.yml"), "{message}");
}

/// With Kafka's default timers, isolating a leader loses records at acks=1 and none at acks=all.
fn kafka_fails_over(fixture: &Fixture, extra: &str) {
    for (options, loses) in [("--acks 1", true), ("--acks all --client java", false)] {
        let options = format!("--scenario isolated-leader --seed 1 {options} {extra}");
        let verdict = run_valid(&mut fixture.test(&options));
        assert!(
            verdict["leader_changes"].as_u64().unwrap() > 0,
            "{verdict:#}"
        );
        assert_eq!(
            verdict["lost_acked"].as_u64().unwrap() > 0,
            loses,
            "{verdict:#}"
        );
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_only_acks_1_loses_records_when_a_container_crashes() {
    let fixture = Fixture::kafka("orders-cluster.yml");
    for (acks, result) in [("1", "loss-permitted"), ("all", "passed")] {
        let options = format!("--scenario broker-crash --min-insync 2 --acks {acks}");
        let verdict = run_valid(&mut fixture.test(&options));
        assert_eq!(verdict["result"], result, "{verdict:#}");
    }
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_kafka_with_separate_controllers_fails_over() {
    kafka_fails_over(&Fixture::kafka("separate-controllers.yml"), "");
}

#[test]
#[ignore = "nightly: requires Docker, Java and Maven"]
fn nightly_kafka_with_zookeeper_fails_over() {
    kafka_fails_over(&Fixture::kafka("zookeeper-cluster.yml"), "");
}
