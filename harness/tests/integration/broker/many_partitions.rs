//! Creation, failover and recovery with the maximum number of partitions.

use std::time::Instant;

use super::cluster::{Cluster, Port};
use super::wire::{call, request};

const PARTITIONS: i32 = 10_000;
const NODES: u64 = 3;

/// Creates a topic with three replicas, using CreateTopics v2.
fn create(cluster: &Cluster, name: &str) {
    let mut body = vec![0, 0, 0, 1, 0, u8::try_from(name.len()).unwrap()];
    body.extend_from_slice(name.as_bytes());
    body.extend_from_slice(&PARTITIONS.to_be_bytes());
    // Replication factor 3, no assignments, no configs, a 60 s timeout, validate_only = false.
    body.extend_from_slice(&[0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xea, 0x60, 0]);
    let response = call(
        &mut cluster.connect(1, Port::Client),
        &request(19, 2, &body),
    )
    .unwrap();
    // Skip the correlation ID, throttle time, topic count and topic name.
    let error = &response[14 + name.len()..][..2];
    assert_eq!(error, [0, 0], "{response:?}");
}

/// Returns the number of partitions that `nodes` lead and the total size of their ISRs.
fn leadership(cluster: &Cluster, nodes: &[usize]) -> (u64, u64) {
    let mut sum = (0, 0);
    for node in nodes {
        let state = cluster.admin(*node, "/replicas");
        let partitions = state["partitions"].as_array().cloned().unwrap_or_default();
        let leads = partitions
            .iter()
            .filter(|replica| replica["role"] == "leader");
        for partition in leads {
            sum.0 += 1;
            sum.1 += partition["isr"].as_array().map_or(0, Vec::len) as u64;
        }
    }
    sum
}

#[test]
#[ignore = "nightly: 30,000 replicas need the CPU to themselves"]
fn nightly_ten_thousand_partitions_survive_a_node_restart() {
    let mut cluster = Cluster::start();
    let all = u64::try_from(PARTITIONS).unwrap();
    let start = Instant::now();
    create(&cluster, "wide");
    cluster.wait_for("a leader for every partition", || {
        leadership(&cluster, &[1, 2, 3]) == (all, NODES * all)
    });
    println!("created after {:?}", start.elapsed());
    cluster.kill(2);
    let killed = Instant::now();
    cluster.wait_for("failover of every partition", || {
        leadership(&cluster, &[1, 3]).0 == all
    });
    println!("failed over after {:?}", killed.elapsed());
    cluster.spawn(2, &[]);
    let started = Instant::now();
    cluster.wait_until_up(2);
    println!("up again after {:?}", started.elapsed());
    cluster.wait_for("full ISRs", || {
        leadership(&cluster, &[1, 2, 3]) == (all, NODES * all)
    });
    println!("in sync after {:?}", started.elapsed());
}
