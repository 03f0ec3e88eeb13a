//! Watches Apache Kafka while other clients use it, and the test plays the operator.

use std::process::Child;
use std::time::Instant;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::kafka::Kafka;
use super::run::Run;
use crate::prerequisites::require_java;

pub const SETTINGS: &str = "default.replication.factor=3 min.insync.replicas=2 auto.create.topics.enable=false \
    offsets.topic.num.partitions=3 group.initial.rebalance.delay.ms=0 log.retention.check.interval.ms=1000 \
    log.initial.task.delay.ms=1000";

fn watch(kafka: &Kafka, name: &str) -> Run {
    let bootstrap = kafka.address("bootstrap-plaintext");
    kafka.watch_with(name, &format!("--bootstrap-server {bootstrap} --rate 20"))
}

pub fn admin(kafka: &Kafka, commands: &[&str]) {
    kafka.control(&format!("admin {}", commands.join(" then ")));
}

/// Starts a client that runs until its topic is deleted.
fn spawn(kafka: &Kafka, command: &str) -> Child {
    let mut script = kafka.script();
    script.arg("admin").args(command.split(' '));
    script.spawn().unwrap()
}

#[track_caller]
pub fn wait_for_warnings(run: &Run, warnings: &[&str]) {
    for warning in warnings {
        run.wait_for(warning, || run.printed().contains(warning));
    }
}

/// Ends the watch, and returns its verdict if that has the exit `code` and the report has all `parts`.
#[track_caller]
pub fn finish(mut run: Run, code: i32, parts: &[&str]) -> Value {
    run.signal(Signal::SIGINT);
    let stopped = Instant::now();
    let verdict = run.finish(code);
    println!(
        "{}\nThe report took {:.1?}.",
        run.printed(),
        stopped.elapsed()
    );
    let output = Vec::from_iter(run.printed().split_whitespace()).join(" ");
    for part in parts {
        assert!(output.contains(part), "{part}: {output}");
    }
    verdict
}

fn maintenance_raises_no_alarm(kafka: &Kafka) {
    admin(
        kafka,
        &[
            "create moving 1 2 min.insync.replicas=1",
            "reassign moving 1 2",
            "traffic moving 300",
            "create busy 6 3 cleanup.policy=compact,delete segment.ms=2000",
        ],
    );
    let run = watch(kafka, "maintenance");
    let mut traffic = spawn(kafka, "traffic busy");
    for node in 1..=3 {
        kafka.control(&format!("restart {node}"));
        run.wait_for_isr(3, 3);
        run.wait_for_acks(100);
    }
    admin(kafka, &["reassign moving 2 3"]);
    run.wait_for_acks(100);
    // Its group has read all of it. Deleting `busy` would be a loss, because that topic is compacted.
    admin(kafka, &["delete moving"]);
    run.wait_for_acks(100);
    let verdict = finish(run, 0, &["PASSED"]);
    admin(kafka, &["delete busy"]);
    assert!(traffic.wait().unwrap().success());
    let followed = &verdict["other_topics"];
    assert_eq!(verdict["anomaly_counts"], json!({}));
    assert!(followed["elections"].as_u64() > Some(3), "{followed}");
    assert_eq!(followed["groups"], 2, "{followed}");
    assert_eq!(followed["deleted"]["names"][0], "moving");
}

fn a_wipe_is_reported_with_its_cause(kafka: &Kafka) {
    let orders = [
        "create orders 1 1 min.insync.replicas=1",
        "reassign orders 3",
        "traffic orders 300",
    ];
    admin(kafka, &orders);
    let run = watch(kafka, "wipe");
    for step in ["stop 3", "wipe 3", "up 3"] {
        kafka.control(step);
    }
    wait_for_warnings(&run, &["found truncated"]);
    let parts = [
        "Committed records were lost in orders",
        "at least 300 records (offsets 0 to 299)",
        "n3, the only replica, returned with an empty log",
        "group orders had committed offset 300",
    ];
    let verdict = finish(run, 1, &parts);
    let expected = json!({"log-truncation": 1, "offset-out-of-log": 1, "write-outage": 1});
    assert_eq!(verdict["anomaly_counts"], expected);
    admin(kafka, &["delete orders"]);
}

fn each_mistake_is_reported_when_it_happens(kafka: &Kafka) {
    admin(
        kafka,
        &[
            "allow alice:DESCRIBE:TOPIC:* alice:DESCRIBE_CONFIGS:TOPIC:* alice:DESCRIBE:GROUP:*",
            "create recreated 1 3 then fill recreated 3000 then read reader recreated 300",
            "create table 1 3 cleanup.policy=compact retention.ms=1000 then fill table 1500",
            "create moved 1 3 then fill moved 5000 then read mover moved 100 then read dropped moved 100",
            "create expiring 1 3 then fill expiring 2000 then read late expiring 200",
            "create purged 1 3 then fill purged 1000 then read slow purged 200",
            "create growing 1 3 then fill growing 1 then read follower growing 1",
            "create salaries 1 3",
        ],
    );
    // The consumer never learns of the new partition.
    let mut consumer = spawn(kafka, "consume follower growing metadata.max.age.ms=900000");
    let run = kafka.watch("mistakes", "--rate 10");
    admin(
        kafka,
        &[
            "recreate recreated 1 3",
            "alter table cleanup.policy=delete",
            "reset mover moved 5000 then delete-group dropped",
            "alter expiring retention.ms=1000",
            "delete-records purged 1000",
            "add-partitions growing 2 then fill growing 175 1",
            "deny alice:DESCRIBE:TOPIC:salaries",
        ],
    );
    wait_for_warnings(
        &run,
        &[
            "recreated had been deleted with at least 2,700 records that group reader",
            "table-0 had lost up to 1,500 records",
            "group mover had been moved from offset 100 to 5000",
            "group dropped no longer had its offset 100",
            "expiring-0 had lost 1,800 records that group late",
            "purged-0 had lost 800 records that group slow",
            "growing had changed partitions from 1 to 2",
            "before group follower was assigned it",
            "an ACL no longer let the watch describe salaries",
        ],
    );
    run.wait_for_acks(50);
    let parts = [
        "recreated (at least 2,700 records, group reader), expiring (1,800 records, group late) and purged (800 records, group slow)",
        "growing (at least 175 records, group follower)",
        "ould not check salaries",
    ];
    let verdict = finish(run, 2, &parts);
    let expected = json!({"unread-records": 3, "removed-records": 1, "forward-reset": 1,
        "removed-offset": 1, "late-assignment": 1});
    assert_eq!(verdict["anomaly_counts"], expected);
    assert_eq!(verdict["other_topics"]["deleted"]["count"], 1);
    admin(kafka, &["delete growing"]);
    assert!(consumer.wait().unwrap().success());
}

fn outages_and_an_unclean_election_are_permitted(kafka: &Kafka) {
    admin(
        kafka,
        &[
            "create single 1 1 min.insync.replicas=1 then reassign single 3",
            "create pair 1 2 then reassign pair 2 3",
            "create unclean 1 2 min.insync.replicas=1 unclean.leader.election.enable=true",
            "reassign unclean 2 3",
        ],
    );
    let run = watch(kafka, "outages");
    kafka.control("stop 3");
    let warnings = [
        "One restart can stop writes to single, because a partition has only one replica",
        "One restart can stop writes to pair, because min.insync.replicas",
        "single-0 could not take writes",
        "pair-0 could not take writes",
    ];
    wait_for_warnings(&run, &warnings);
    admin(kafka, &["fill unclean 300"]);
    // The watch polls at least once during these acknowledgments.
    run.wait_for_acks(100);
    for step in ["stop 2", "up 3", "admin elect-unclean unclean", "up 2"] {
        kafka.control(step);
    }
    let warnings = [
        "unclean-0 was found truncated",
        "pair-0 could take writes again",
    ];
    wait_for_warnings(&run, &warnings);
    run.wait_for_isr(3, 3);
    let parts = [
        "LOSS, PERMITTED: Committed records were lost in unclean (at least 300 records).",
        "No writes were possible to",
        "Set unclean.leader.election.enable=false.",
    ];
    finish(run, 0, &parts);
}

fn topics_that_the_controller_forgets_are_a_violation(kafka: &Kafka) {
    let run = watch(kafka, "metadata");
    for step in ["kill", "wipe 4", "up 4"] {
        kafka.control(step);
    }
    for node in 1..=3 {
        kafka.control(&format!("forget {node}"));
        kafka.control(&format!("up {node}"));
    }
    wait_for_warnings(&run, &["the controllers lost the cluster's metadata"]);
    finish(run, 1, &["LOSS, FORBIDDEN: Every topic is gone: moved"]);
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_maintenance_raises_no_alarm_and_each_mistake_in_another_topic_is_reported() {
    require_java();
    let kafka = Kafka::start_with(3, SETTINGS);
    maintenance_raises_no_alarm(&kafka);
    a_wipe_is_reported_with_its_cause(&kafka);
    each_mistake_is_reported_when_it_happens(&kafka);
    outages_and_an_unclean_election_are_permitted(&kafka);
    topics_that_the_controller_forgets_are_a_violation(&kafka);
}
