//! A broker rejects register writes beyond its memory limit and keeps running.

use serde_json::{Value, json};

use super::cluster::Cluster;

/// This limit leaves 8 MB for registers.
const LIMIT: [&str; 2] = ["--memory-limit", "128MB"];
const VALUE_BYTES: usize = 900_000;
const MEMORY_MB: u64 = 60;

#[test]
fn register_writes_beyond_the_memory_limit_are_rejected() {
    let cluster = Cluster::with_nodes(1, &LIMIT);
    for (mode, serves_small) in [("isr", true), ("raft", true), ("quorum", false)] {
        let mut configs = vec![("replication.mode", mode)];
        if mode == "quorum" {
            configs.extend([("quorum.writes", "1"), ("quorum.reads", "1")]);
        }
        let small = format!("small-{mode}");
        for topic in [mode, &small] {
            cluster.wait_for("a topic", || cluster.producer(1).create(topic, 1, &configs));
        }
        let write = |topic: &str, key: usize, size: usize| {
            let path = format!("/registers/{topic}/{key}");
            cluster
                .http(1, "PUT", &path, &json!({"value": "x".repeat(size)}))
                .unwrap_or_else(|| panic!("no response: {}", cluster.logs()))
        };
        cluster.wait_for("the topic to be available", || write(mode, 0, 1).0 == 200);
        let responses: Vec<_> = (1..30).map(|key| write(mode, key, VALUE_BYTES)).collect();
        assert_eq!(responses[28].0, 503, "{mode}");
        let is_rejection = |(_, error): &&(u16, Value)| error["certain"] == true;
        let (_, error) = responses.iter().find(is_rejection).unwrap();
        let error = error["error"].as_str().unwrap();
        assert!(error.contains("--memory-limit"), "{mode}: {error}");
        cluster.wait_for("the expected response from the small topic", || {
            (write(&small, 1, 1).0 == 200) == serves_small
        });
        let used = cluster.memory_bytes(1, |status| status.rssanon) >> 20;
        assert!(used < MEMORY_MB, "{mode}: {used} MB");
    }
}
