//! Watches Apache Kafka while other clients use it, and the test plays the operator.

use nix::sys::signal::Signal;

use super::kafka::Kafka;
use super::run::Run;
use crate::prerequisites::require_java;

const SETTINGS: &str = "default.replication.factor=3 min.insync.replicas=2 auto.create.topics.enable=false offsets.topic.num.partitions=3";

fn watch(kafka: &Kafka, name: &str) -> Run {
    let bootstrap = kafka.address("bootstrap-plaintext");
    kafka.watch_with(name, &format!("--bootstrap-server {bootstrap} --rate 20"))
}

fn maintenance_raises_no_alarm(kafka: &Kafka) {
    let mut run = watch(kafka, "maintenance");
    let mut command = kafka.script();
    let mut traffic = command.args(["admin", "traffic", "busy"]).spawn().unwrap();
    for node in 1..=3 {
        kafka.control(&format!("restart {node}"));
        run.wait_for_isr(3, 3);
    }
    kafka.control("admin reassign orders 3");
    kafka.control("admin delete busy");
    assert!(traffic.wait().unwrap().success());
    run.signal(Signal::SIGINT);
    let verdict = run.finish(0);
    println!("{}", run.stderr());
    let followed = &verdict["other_topics"];
    assert_eq!(verdict["anomaly_counts"], serde_json::json!({}));
    assert!(followed["elections"].as_u64() > Some(3), "{followed}");
    assert_eq!(followed["groups"], 2, "{followed}");
    assert_eq!(followed["deleted"]["names"][0], "busy");
}

fn a_wipe_is_reported_with_its_cause(kafka: &Kafka) {
    let mut run = watch(kafka, "wipe");
    for step in ["stop 3", "wipe 3", "up 3"] {
        kafka.control(step);
    }
    run.wait_for("the warning", || run.stderr().contains("found truncated"));
    run.signal(Signal::SIGINT);
    let verdict = run.finish(1);
    println!("{}", run.stderr());
    let expected = serde_json::json!({"log-truncation": 1, "offset-out-of-log": 1});
    assert_eq!(verdict["anomaly_counts"], expected);
    let output = Vec::from_iter(run.stderr().split_whitespace()).join(" ");
    for part in [
        "The topic orders lost committed records",
        "the records at 300 offsets are lost (0 to 299)",
        "n3, the only replica, returned with an empty log",
        "group orders had committed offset 300",
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_maintenance_raises_no_alarm_and_a_wiped_topic_is_reported() {
    require_java();
    let kafka = Kafka::start_with(3, SETTINGS);
    kafka.control("admin create orders 1 1");
    kafka.control("admin reassign orders 1");
    kafka.control("admin traffic orders 300");
    kafka.control("admin create busy 6 3 cleanup.policy=compact,delete segment.ms=2000");
    maintenance_raises_no_alarm(&kafka);
    a_wipe_is_reported_with_its_cause(&kafka);
}
