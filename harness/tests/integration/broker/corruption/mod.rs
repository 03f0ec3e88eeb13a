//! Corrupts the files of stopped brokers and compares the outcomes with the table in
//! `docs/reference/disk-corruption.md`.
//!
//! Each corruption of a replica gets a separate topic, so that one restart tests all of them. Other
//! files are corrupted one at a time.

mod empty_disks;
mod table;

use std::collections::BTreeMap;
use std::fs;

use super::cluster::Cluster;
use serde_json::Value;
use table::{Case, cases, copy};

/// An intact topic whose files replace those of other topics.
const INTACT_TOPIC: &str = "zz";
const RAFT_TOPIC: &str = "raft";
const BATCHES: usize = 6;
const RECORDS: usize = 25;

type Records = BTreeMap<String, Vec<(i64, String)>>;

/// Returns the topic name for a replica case.
fn topic_name(case: usize) -> String {
    format!("{case:02}")
}

/// Splits the cases into replica cases, with their topics, and all others.
fn split_cases() -> (Vec<(String, Case)>, Vec<Case>) {
    let (replica_cases, others): (Vec<Case>, Vec<Case>) =
        cases().into_iter().partition(Case::is_replica_file);
    let named = replica_cases.into_iter().enumerate();
    (
        named.map(|(n, case)| (topic_name(n), case)).collect(),
        others,
    )
}

/// Writes 150 records to each topic and kills all nodes. Returns the cluster and the records.
fn populate_and_kill(count: usize) -> (Cluster, Records) {
    // Clean shutdowns are recorded only with ELR enabled.
    let mut cluster = Cluster::with_nodes(count, &["--elr"]);
    let (replica_cases, _) = split_cases();
    let topics = replica_cases
        .iter()
        .map(|(topic, case)| (&**topic, &*case.file));
    let topics: Vec<_> = topics
        .chain([(INTACT_TOPIC, ""), (RAFT_TOPIC, "")])
        .collect();
    let mut producer = cluster.producer(1);
    for (topic, file) in &topics {
        let mut configs = vec![("segment.bytes", "900")];
        if count > 1 {
            configs.push(("min.insync.replicas", "2"));
        }
        if file.ends_with("log-start") {
            configs.push(("retention.bytes", "1500"));
        }
        if *topic == RAFT_TOPIC {
            configs = vec![("replication.mode", "raft")];
        }
        let replicas = i16::try_from(count).unwrap();
        cluster.wait_for("a topic", || producer.create(topic, replicas, &configs));
    }
    for batch in 0..BATCHES {
        if batch == BATCHES / 2 {
            // A rolling restart makes each node write a checkpoint.
            for node in cluster.ids() {
                cluster.stop(node);
                cluster.spawn(node, &[]);
                cluster.wait_until_up(node);
            }
        }
        send_to_all(&cluster, &topics, batch);
    }
    let names: Vec<&str> = topics.iter().map(|(topic, _)| *topic).collect();
    cluster.wait_for("retention", || {
        let with_retention = topics
            .iter()
            .filter(|(_, file)| file.ends_with("log-start"));
        let has_advanced = |(topic, _): &(&str, &str)| {
            cluster
                .ids()
                .all(|node| cluster.replica(node, topic)["log_start"].as_i64() > Some(0))
        };
        with_retention.into_iter().all(has_advanced)
    });
    cluster.wait_for("all replicas", || {
        let has_all = |topic: &&str| {
            let ends = cluster
                .ids()
                .map(|node| cluster.replica(node, topic)["leo"].as_i64());
            ends.into_iter().all(|end| end >= Some(150))
        };
        names.iter().all(has_all)
    });
    let records = names
        .iter()
        .map(|topic| ((*topic).to_owned(), cluster.records(1, topic)));
    let records: Records = records.collect();
    assert!(records.values().all(|records| records.len() > 20));
    cluster.ids().for_each(|node| cluster.kill(node));
    (cluster, records)
}

/// Sends one batch to each topic concurrently.
fn send_to_all(cluster: &Cluster, topics: &[(&str, &str)], batch: usize) {
    std::thread::scope(|scope| {
        for (topic, _) in topics {
            let value = |n: usize| format!("{topic}: {:03}", RECORDS * batch + n);
            let values: Vec<String> = (0..RECORDS).map(value).collect();
            scope.spawn(move || {
                cluster.wait_for("an acknowledgment", || {
                    let leader = cluster.leader(topic);
                    leader.is_some_and(|leader| cluster.producer(leader).send(topic, &values))
                });
            });
        }
    });
}

/// Returns whether a replica is online, has a full ISR and contains its original records.
fn is_recovered(cluster: &Cluster, node: usize, topic: &str, records: &Records) -> bool {
    let state = cluster.replica(node, topic);
    let in_sync = state["isr"].as_array().map(Vec::len);
    state["damage"].is_null()
        && state["leader"].as_i64() > Some(0)
        && in_sync == Some(cluster.ids().count())
        && cluster.records(node, topic) == records[topic]
}

fn is_offline(state: &Value) -> bool {
    state["leader"] == -1 && state["damage"].is_string()
}

/// Corrupts a file, starts the node, asserts `outcome`, and restores the file.
fn run_case(cluster: &mut Cluster, node: usize, case: &Case, outcome: &str, records: &Records) {
    let data_dir = cluster.data_dir(node);
    let path = case.path(&data_dir, RAFT_TOPIC);
    let original = fs::read(&path).unwrap();
    case.corruption
        .apply(&path, &case.replacement(&data_dir, INTACT_TOPIC));
    cluster.spawn(node, &[]);
    let came_up = cluster.starts_successfully(node);
    let log = cluster.log(node);
    let context = format!("{case:?}: {log}");
    let file = path.file_name().unwrap().to_string_lossy().into_owned();
    match outcome {
        "refused" => assert!(!came_up && log.contains(&file), "{context}"),
        "intact" => {
            assert!(came_up, "{context}");
            for topic in records.keys() {
                let description = format!("{topic} after {case:?}");
                cluster.wait_for(&description, || is_recovered(cluster, node, topic, records));
            }
        }
        other => panic!("unknown node outcome {other:?}: {case:?}"),
    }
    cluster.kill(node);
    assert!(!log.contains("panicked"), "{context}");
    // The node quarantines corrupt files that it does not need.
    if outcome == "refused" || !path.exists() {
        fs::write(&path, original).unwrap();
    }
}

/// Applies each replica case to its topic.
fn corrupt_replicas(cluster: &Cluster, node: usize) -> Vec<(String, Case)> {
    let (replica_cases, _) = split_cases();
    for (topic, case) in &replica_cases {
        let data_dir = cluster.data_dir(node);
        let path = case.path(&data_dir, topic);
        // The intact topic has no `log-start` file, because retention never ran on it.
        let replacement = if case.file.ends_with("log-start") {
            data_dir.join("hard-state")
        } else {
            case.replacement(&data_dir, INTACT_TOPIC)
        };
        case.corruption.apply(&path, &replacement);
    }
    replica_cases
}

#[test]
fn single_node_handles_corrupt_replicas_as_documented() {
    let (mut cluster, records) = populate_and_kill(1);
    let damaged = corrupt_replicas(&cluster, 1);
    cluster.spawn(1, &[]);
    cluster.wait_until_up(1);
    for (topic, case) in &damaged {
        let description = format!("{topic} {} after {case:?}", case.single_node);
        cluster.wait_for(&description, || match &*case.single_node {
            "intact" => is_recovered(&cluster, 1, topic, &records),
            "offline" => is_offline(&cluster.replica(1, topic)),
            other => panic!("unknown replica outcome {other:?}"),
        });
        let option = format!("--accept-loss {topic}-0");
        let is_logged = cluster.log(1).contains(&option);
        assert_eq!(
            is_logged,
            case.single_node == "offline",
            "{description}: {}",
            cluster.log(1)
        );
    }
    // A partition stays offline across restarts until its loss is accepted.
    cluster.kill(1);
    let lost = damaged
        .iter()
        .filter(|(_, case)| case.single_node == "offline");
    let (first, rest): (Vec<_>, Vec<_>) = lost.partition(|(topic, _)| topic.ends_with('1'));
    let named: Vec<String> = first
        .iter()
        .map(|(topic, _)| format!("{topic}-0"))
        .collect();
    cluster.spawn(1, &["--accept-loss", &named.join(",")]);
    cluster.wait_until_up(1);
    let leads = |cluster: &Cluster, topic: &str| {
        let state = cluster.replica(1, topic);
        state["role"] == "leader" && state["damage"].is_null()
    };
    for (topic, case) in first {
        cluster.wait_for(&format!("{topic} to come online after {case:?}"), || {
            leads(&cluster, topic)
        });
    }
    for (topic, _) in &rest {
        cluster.wait_for("the partition to stay offline", || {
            is_offline(&cluster.replica(1, topic))
        });
    }
    cluster.kill(1);
    cluster.spawn(1, &["--accept-loss", "all"]);
    cluster.wait_until_up(1);
    for (topic, case) in rest {
        cluster.wait_for(&format!("{topic} to come online after {case:?}"), || {
            leads(&cluster, topic)
        });
        let remaining = cluster.records(1, topic);
        let is_original = |record| records[topic].contains(record);
        assert!(
            remaining.len() < 150 && remaining.iter().all(is_original),
            "{case:?}: {remaining:?}"
        );
        assert!(cluster.producer(1).send(topic, &["new".to_owned()]));
    }
}

/// Runs the cases for non-replica files, in parallel on several copies of the cluster.
fn run_metadata_cases(
    cluster: &Cluster,
    node: usize,
    records: &Records,
    outcome: fn(&Case) -> &str,
) {
    const COPIES: usize = 4;
    let (_, cases) = split_cases();
    std::thread::scope(|scope| {
        for cases in cases.chunks(cases.len().div_ceil(COPIES)) {
            let mut copied = Cluster::stopped(cluster.ids().count());
            for id in cluster.ids() {
                copy(&cluster.data_dir(id), &copied.data_dir(id));
            }
            scope.spawn(move || {
                let others = copied.ids().filter(|other| *other != node);
                others.for_each(|other| copied.spawn(other, &[]));
                for case in cases {
                    run_case(&mut copied, node, case, outcome(case), records);
                }
            });
        }
    });
}

#[test]
#[ignore = "slow: restarts a broker for each case"]
fn nightly_single_node_handles_corrupt_metadata_as_documented() {
    let (cluster, records) = populate_and_kill(1);
    run_metadata_cases(&cluster, 1, &records, |case| &case.single_node);
}

#[test]
fn accepting_metadata_loss_quarantines_the_logs() {
    let (mut cluster, _) = populate_and_kill(1);
    fs::remove_file(cluster.data_dir(1).join("quorum.log")).unwrap();
    cluster.spawn(1, &[]);
    assert!(!cluster.starts_successfully(1));
    assert!(
        cluster.log(1).contains("--accept-loss quorum.log"),
        "{}",
        cluster.log(1)
    );
    cluster.spawn(1, &["--accept-loss", "quorum.log"]);
    cluster.wait_until_up(1);
    let quarantined = cluster
        .data_dir(1)
        .join("set-aside")
        .join(format!("{INTACT_TOPIC}-0.damaged-1"));
    cluster.wait_for("the logs to be quarantined", || quarantined.exists());
}

#[test]
#[ignore = "nightly: restarts a broker for each case; the simulation covers this too"]
fn nightly_one_corrupt_node_of_three_loses_nothing() {
    let (mut cluster, records) = populate_and_kill(3);
    let damaged = corrupt_replicas(&cluster, 2);
    cluster.ids().for_each(|node| cluster.spawn(node, &[]));
    assert!(cluster.ids().all(|node| cluster.starts_successfully(node)));
    for (topic, case) in &damaged {
        let description = format!("{topic} {} after {case:?}", case.replicated);
        cluster.wait_for(&description, || {
            cluster
                .ids()
                .all(|node| is_recovered(&cluster, node, topic, &records))
        });
        let is_logged = cluster.log(2).contains(&format!("--accept-loss {topic}-0"));
        assert_eq!(is_logged, case.replicated == "resynced", "{description}");
    }
    cluster.ids().for_each(|node| cluster.kill(node));
    run_metadata_cases(&cluster, 2, &records, |case| &case.replicated);
}
