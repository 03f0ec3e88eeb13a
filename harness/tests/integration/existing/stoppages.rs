//! Watches Apache Kafka while things stop working. Clients on librdkafka show what really happened.

use std::fs;

use serde_json::{Value, json};

use super::client::Client;
use super::kafka::Kafka;
use super::other_topics::{SETTINGS, admin, finish, wait_for_warnings};
use super::run::Run;
use crate::prerequisites::require_java;

/// The records that a producer sends in about 20 s, in which a watch sees that they come regularly.
const WARM_UP: usize = 200;

fn start_kafka(settings: &str) -> Kafka {
    require_java();
    let kafka = Kafka::start_with(3, format!("{SETTINGS} {settings}").trim_end());
    admin(
        &kafka,
        &[
            "allow alice:DESCRIBE:TOPIC:* alice:DESCRIBE_CONFIGS:TOPIC:* alice:DESCRIBE:GROUP:*",
            "allow nobody:ALL:TOPIC:* nobody:ALL:GROUP:*",
            "create orders 1 3 then create rare 1 3 then create seconds 1 3 then create payments 1 3",
        ],
    );
    kafka
}

fn watch(kafka: &Kafka, name: &str, options: &str) -> Run {
    kafka.watch(name, &format!("--rate 30 {options}"))
}

/// Returns the amount of the only impact of `anomaly`.
#[track_caller]
fn amount(verdict: &Value, anomaly: &str) -> u64 {
    let impacts = verdict["affected_topics"].as_array().unwrap().iter();
    let impacts = Vec::from_iter(impacts.filter(|impact| impact["anomaly"] == anomaly));
    assert_eq!(impacts.len(), 1, "{}", verdict["affected_topics"]);
    impacts[0]["amount"]["value"].as_u64().unwrap()
}

fn last(client: &Client) -> u64 {
    *client.offsets().last().unwrap()
}

#[test]
#[ignore = "requires Java, Maven and confluent-kafka"]
fn nightly_harmless_acts_raise_no_alarm() {
    let kafka = start_kafka("");
    let producer = Client::start(&kafka, "produce orders");
    let _rare = Client::start(&kafka, "produce rare pause=25");
    let mut first = Client::start(
        &kafka,
        "consume orders group.id=billing auto.offset.reset=earliest",
    );
    let other_watch = watch(&kafka, "other", "--faults none");
    let run = watch(&kafka, "harmless", "");
    producer.wait_for(WARM_UP, "acked");
    finish(other_watch, 0, &["PASSED", "deleted the topic"]);

    first.stop();
    producer.wait_for(100, "acked");
    let second = Client::start(&kafka, "consume orders group.id=billing");
    for node in 1..=4 {
        kafka.control(&format!("restart {node}"));
        run.wait_for_isr(3, 3);
        second.wait_for(50, "read");
    }
    second.wait_for(WARM_UP, "read");
    let verdict = finish(run, 0, &["PASSED", "The controllers had a majority"]);
    assert_eq!(verdict["anomaly_counts"], json!({}));
    assert_eq!(verdict["other_topics"]["deleted"]["count"], 0);
    assert_eq!(producer.events("failed"), [""; 0]);
    assert_eq!(second.offsets()[0], last(&first) + 1);
}

fn a_consumer_exits_during_a_restart(kafka: &Kafka, producer: &Client) {
    let mut consumer = Client::start(kafka, "consume orders group.id=dead");
    let strict = watch(kafka, "dead", "--strict");
    let lenient = watch(kafka, "may-stop", "--may-stop group:dead");
    consumer.wait_for(WARM_UP, "read");
    kafka.control("stop 3");
    strict.wait_for_acks(150);
    consumer.stop();
    kafka.control("up 3");
    wait_for_warnings(&strict, &["group dead had committed nothing in orders-0"]);
    wait_for_warnings(&lenient, &["which --may-stop allows"]);
    strict.wait_for_isr(3, 3);
    let waiting_before = last(producer) - last(&consumer);
    let parts = [
        "INCONCLUSIVE: A group has lost its consumers, and no longer reads orders",
        "n3 stopped responding. Fix: Start the group's consumers again",
        "--may-stop group:dead",
    ];
    let verdict = finish(strict, 2, &parts);
    finish(lenient, 0, &["PASSED"]);
    let waiting = waiting_before..=last(producer) - last(&consumer);
    assert!(
        waiting.contains(&amount(&verdict, "stopped-group")),
        "{waiting:?}"
    );
}

fn an_acl_denies_a_producer(kafka: &Kafka) {
    let producer = Client::start(kafka, "produce payments");
    let run = watch(kafka, "acl", "--faults none");
    producer.wait_for(WARM_UP, "acked");
    admin(kafka, &["deny nobody:WRITE:TOPIC:payments"]);
    producer.wait_for(1, "failed TOPIC_AUTHORIZATION_FAILED");
    wait_for_warnings(&run, &["payments had got no records since"]);
    let parts = [
        "INCONCLUSIVE: Writes have stopped in payments.",
        "an ACL was added that denies User:nobody Write on the topic payments*. Fix: Undo that change",
    ];
    let verdict = finish(run, 2, &parts);
    assert_eq!(verdict["anomaly_counts"], json!({"stopped-writes": 1}));
}

fn offsets_expire_and_the_group_returns(kafka: &Kafka) {
    let arguments = "consume orders group.id=late auto.offset.reset=latest";
    let mut before = Client::start(kafka, arguments);
    let run = watch(kafka, "expiry", "--faults none");
    before.wait_for(WARM_UP, "read");
    before.stop();
    wait_for_warnings(&run, &["group late no longer had its offset"]);
    run.wait_for_acks(150);
    let after = Client::start(kafka, arguments);
    wait_for_warnings(
        &run,
        &["group late had returned to orders-0 without its offset"],
    );
    let parts = [
        "A group returned without its offsets, and skipped records of orders",
        "offsets.retention.minutes",
    ];
    let verdict = finish(run, 2, &parts);
    assert_eq!(
        verdict["anomaly_counts"],
        json!({"restart-without-offset": 1})
    );
    let skipped = after.offsets()[0] - last(&before) - 1;
    println!("the consumers skipped {skipped} records");
    assert!((skipped / 2..=skipped).contains(&amount(&verdict, "restart-without-offset")));
}

fn timestamps_are_in_seconds(kafka: &Kafka) {
    admin(kafka, &["reset nightly seconds 0"]);
    let run = watch(kafka, "timestamps", "--faults none");
    let mut producer = Client::start(kafka, "produce seconds timestamps=seconds");
    producer.wait_for(20, "acked");
    producer.stop();
    wait_for_warnings(&run, &["seconds-0 had lost"]);
    let parts = [
        "LOSS, PERMITTED: Records that a group had not read were removed from seconds",
        "although the topic has retention.ms=604800000",
        "set timestamps in milliseconds",
    ];
    let verdict = finish(run, 0, &parts);
    assert!((1..=last(&producer) + 1).contains(&amount(&verdict, "unread-records")));
}

#[test]
#[ignore = "requires Java, Maven and confluent-kafka"]
fn nightly_a_client_that_stops_or_misses_records_is_reported_with_its_cause() {
    let kafka = start_kafka("");
    let producer = Client::start(&kafka, "produce orders");
    timestamps_are_in_seconds(&kafka);
    an_acl_denies_a_producer(&kafka);
    a_consumer_exits_during_a_restart(&kafka, &producer);
}

#[test]
#[ignore = "requires Java, Maven and confluent-kafka"]
fn nightly_a_group_that_returns_after_its_offsets_expired_is_reported() {
    let kafka = start_kafka("offsets.retention.minutes=1 offsets.retention.check.interval.ms=1000");
    let _producer = Client::start(&kafka, "produce orders");
    offsets_expire_and_the_group_returns(&kafka);
}

fn the_only_controller_stays_down(kafka: &Kafka) {
    let run = watch(kafka, "controller", "");
    kafka.control("stop 4");
    wait_for_warnings(&run, &["the controllers had been without a majority"]);
    let parts = [
        "INCONCLUSIVE: The controllers no longer have a majority",
        "The brokers do not reach n4, the only controller.",
        "Fix: Start the controllers that are down",
    ];
    let verdict = finish(run, 2, &parts);
    assert_eq!(verdict["anomaly_counts"], json!({"lost-quorum": 1}));
    kafka.control("up 4");
}

/// Only the listener of the clients is wrong, so replication goes on.
fn a_broker_advertises_a_wrong_address(kafka: &Kafka) {
    let run = watch(kafka, "address", "");
    let file = kafka.path().join("3/server.properties");
    let settings = fs::read_to_string(&file).unwrap();
    let wrong = settings.replace("SASL://localhost:", "SASL://127.0.0.99:");
    fs::write(&file, wrong).unwrap();
    kafka.control("restart 3");
    run.wait_for_isr(3, 3);
    admin(kafka, &["elect-preferred"]);
    wait_for_warnings(&run, &["n3 changed its address from localhost:"]);
    let parts = [
        "INCONCLUSIVE: The watch can no longer reach broker n3.",
        "Cause: The cluster sends the clients of broker n3 to 127.0.0.99:",
        "correct its advertised.listeners",
    ];
    let verdict = finish(run, 2, &parts);
    assert_eq!(verdict["anomaly_counts"]["not-recovered"], Value::Null);
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_a_node_that_stays_out_of_reach_is_reported_with_its_cause() {
    let kafka = start_kafka("");
    the_only_controller_stays_down(&kafka);
    a_broker_advertises_a_wrong_address(&kafka);
}
