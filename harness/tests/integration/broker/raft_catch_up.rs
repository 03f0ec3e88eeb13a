//! A Raft voter catches up on more data than fits in memory or in one message.

use serde_json::Value;

use super::cluster::Cluster;

const TOPIC: &str = "t";
const BATCH_BYTES: usize = 900_000;
/// 90 MB in total.
const BATCHES: i64 = 100;
/// A broker that keeps the whole log in memory exceeds this.
const MEMORY_MB: u64 = 70;

fn is_caught_up(state: &Value) -> bool {
    let end = state["leo"].as_i64();
    end >= Some(BATCHES) && state["hw"].as_i64() == end
}

#[test]
#[ignore = "slow: replicates 90 MB"]
fn nightly_lagging_voter_catches_up_from_disk() {
    let mut cluster = Cluster::start();
    let mut producer = cluster.producer(1);
    let configs = [("replication.mode", "raft")];
    cluster.wait_for("a topic", || producer.create(TOPIC, 3, &configs));
    cluster.wait_for("a leader", || cluster.leader(TOPIC).is_some());
    cluster.kill(3);
    let value = ["x".repeat(BATCH_BYTES)];
    let mut sent = 0;
    cluster.wait_for("all acknowledgments", || {
        if let Some(leader) = cluster.leader(TOPIC).filter(|leader| *leader < 3) {
            let mut producer = cluster.producer(leader);
            while sent < BATCHES && producer.send(TOPIC, &value) {
                sent += 1;
            }
        }
        sent == BATCHES
    });
    for node in [1, 2] {
        let used = cluster.memory_bytes(node, |status| status.rssanon) >> 20;
        assert!(used < MEMORY_MB, "node {node} uses {used} MB");
    }
    cluster.spawn(3, &[]);
    cluster.wait_until_up(3);
    cluster.wait_for("node 3 to catch up", || {
        is_caught_up(&cluster.replica(3, TOPIC))
    });
    cluster.ids().for_each(|node| cluster.kill(node));
    cluster.ids().for_each(|node| cluster.spawn(node, &[]));
    assert!(cluster.ids().all(|node| cluster.starts_successfully(node)));
    cluster.wait_for("all nodes to recover the log", || {
        cluster
            .ids()
            .all(|node| is_caught_up(&cluster.replica(node, TOPIC)))
    });
}
