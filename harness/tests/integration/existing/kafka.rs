//! Watches Apache Kafka with SASL_SSL, ACLs and default timers, while the test plays the operator.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use nix::sys::signal::Signal;
use serde_json::Value;
use tempfile::TempDir;

use super::run::{Run, changes};
use crate::binary::{assert_exit_code, plimsoll_command};
use crate::fixtures::fixture_path;
use crate::prerequisites::{require_java, require_programs};

/// Brokers and a dedicated controller.
pub struct Kafka(TempDir);

impl Kafka {
    fn start() -> Kafka {
        Kafka::start_with(3, "default.replication.factor=3 min.insync.replicas=2")
    }

    pub fn start_with(brokers: usize, settings: &str) -> Kafka {
        let kafka = Kafka(TempDir::new().unwrap());
        kafka.control(&format!("start {brokers} {settings}"));
        kafka
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    pub fn script(&self) -> Command {
        let found = plimsoll_systems::Kafka::find(None, plimsoll_systems::DEFAULT_VERSION);
        let mut command = Command::new("bash");
        command
            .arg(fixture_path("scripts/secure_kafka.sh"))
            .arg(self.0.path());
        command
            .env("DEDICATED_CONTROLLER", "1")
            .env("KAFKA_LIBS", found.unwrap().libs);
        command
    }

    pub fn control(&self, line: &str) -> String {
        let output = self.script().args(line.split(' ')).output().unwrap();
        assert_exit_code(&output, 0);
        String::from_utf8(output.stdout).unwrap()
    }

    pub fn address(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file))
            .unwrap()
            .trim()
            .to_owned()
    }

    pub fn watch(&self, name: &str, options: &str) -> Run {
        let bootstrap = self.address("bootstrap");
        let login = "--command-config scram512.properties";
        self.watch_with(
            name,
            &format!("--bootstrap-server {bootstrap} {login} {options}"),
        )
    }

    pub fn watch_with(&self, name: &str, options: &str) -> Run {
        let line = format!("watch {options}");
        let run = Run::start(
            plimsoll_command(self.0.path(), &line),
            self.0.path().join(name),
        );
        run.wait_for_acks(200);
        run
    }

    fn kcat(&self, arguments: &str) -> String {
        let mut command = Command::new("kcat");
        command
            .args(["-b", &self.address("bootstrap-plaintext")])
            .args(arguments.split(' '));
        let output = command.current_dir(&self.0).output().unwrap();
        assert_exit_code(&output, 0);
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for Kafka {
    fn drop(&mut self) {
        let _ = self.script().arg("kill").status();
    }
}

fn acknowledged_values(run: &Run) -> BTreeSet<i64> {
    let file = fs::File::open(run.dir().join("history.jsonl.zst")).unwrap();
    let history = String::from_utf8(zstd::decode_all(file).unwrap()).unwrap();
    let ops = history
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let acks = ops.filter(|op| op["f"] == "send" && op["type"] == "ok");
    acks.map(|op| op["value"][0][2][1].as_i64().unwrap())
        .collect()
}

/// Restarts each of `nodes` during a watch of a cluster that has the topic `orders`.
fn rolling_restart_is_valid(kafka: &Kafka, nodes: &[u32]) {
    let mut run = kafka.watch("restart", "");
    for node in nodes {
        kafka.control(&format!("stop {node}"));
        run.wait_for_isr(3, 2);
        kafka.control(&format!("up {node}"));
        run.wait_for_isr(3, 3);
        run.wait_for_acks(100);
    }
    run.signal(Signal::SIGINT);
    let verdict = run.finish(0);
    assert_eq!(verdict["other_topics"]["hidden"]["names"][0], "orders");
    let changes = changes(&verdict);
    for change in nodes
        .iter()
        .flat_map(|n| [format!("n{n} left-isr"), format!("n{n} joined")])
    {
        assert!(changes.contains(&change), "{change}: {}", run.printed());
    }
    println!("{}", run.printed());
}

fn unclean_election_loses_what_kcat_misses(kafka: &Kafka) {
    let mut run = kafka.watch("unclean", "--set topic=plimsoll-kept --keep-topic");
    kafka.control("stop 3");
    run.wait_for_isr(3, 2);
    run.wait_for_acks(200);
    for step in [
        "stop 1",
        "stop 2",
        "up 3",
        "admin elect-unclean plimsoll-kept",
        "up 1",
        "up 2",
    ] {
        kafka.control(step);
    }
    run.wait_for_isr(3, 3);
    run.wait_for_acks(100);
    run.signal(Signal::SIGINT);
    let verdict = run.finish(1);
    println!("{}", run.printed());

    let stored = kafka.kcat("-C -t plimsoll-kept -e -q");
    let stored = BTreeSet::from_iter(stored.lines().map(|line| line.parse::<i64>().unwrap()));
    let missing = &acknowledged_values(&run) - &stored;
    let lost = verdict["lost"].as_array().unwrap().iter();
    assert_eq!(
        BTreeSet::from_iter(lost.map(|record| record["value"].as_i64().unwrap())),
        missing
    );
    assert!(missing.len() >= 200 && verdict["lost_acked"] == missing.len());
    assert!(changes(&verdict).contains(&"n3 became-leader-from-outside-isr".to_owned()));
    println!("kcat misses the same {} records", missing.len());
}

#[test]
#[ignore = "requires Java and Maven"]
fn job_on_kafka_a_watch_follows_the_restart_of_a_broker() {
    require_java();
    let kafka = Kafka::start();
    kafka.control("admin create orders 2 3");
    rolling_restart_is_valid(&kafka, &[1]);
}

#[test]
#[ignore = "requires Java, Maven and kcat"]
fn nightly_a_rolling_restart_is_valid_and_an_unclean_election_is_not() {
    require_java();
    require_programs(&["kcat"]);
    let kafka = Kafka::start();
    kafka.control("admin create orders 2 3 retention.ms=86400000");
    kafka.kcat("-P -t orders -l 1/server.properties");
    let before = kafka.control("admin snapshot");
    assert!(before.contains("end orders-0"));

    rolling_restart_is_valid(&kafka, &[1, 2, 3]);
    assert!(
        before == kafka.control("admin snapshot"),
        "the cluster changed"
    );
    unclean_election_loses_what_kcat_misses(&kafka);
    let after = kafka.control("admin snapshot");
    let others = after.lines().filter(|line| !line.contains("plimsoll-kept"));
    assert!(others.eq(before.lines()), "the cluster changed");
}
