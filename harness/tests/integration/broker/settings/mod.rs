//! Every topic setting that DescribeConfigs reports has a case here that demonstrates its effect.

mod replication;

use std::path::PathBuf;

use plimsoll_broker::record::batch::{self, BatchHeader};
use serde_json::{Value, json};

use super::cluster::{Cluster, TIMEOUT, segment_files};
use super::script::Script;
use crate::wait::{POLL_INTERVAL, poll};

/// A cluster and a confluent-kafka client that executes commands.
struct Fixture {
    cluster: Cluster,
    client: Script,
}

impl Fixture {
    fn start(cluster: Cluster) -> Self {
        let client = Script::start(
            "confluent_kafka",
            "topic_settings.py",
            &[&cluster.bootstrap()],
        );
        Self { cluster, client }
    }

    fn call(&mut self, command: Value) -> Value {
        serde_json::from_str(&self.client.call(&self.cluster, &command.to_string())).unwrap()
    }

    /// Creates a topic on all three brokers, with broker 1 as the leader.
    fn create(&mut self, topic: &str, config: &Value) {
        let response = self.call(json!(["create", topic, config]));
        assert_eq!(response["error"], Value::Null, "{config}: {response}");
    }

    /// Sends each `[key, value, timestamp]` in a separate batch, and returns the error counts.
    fn produce(&mut self, topic: &str, records: &[Value]) -> Value {
        self.call(json!(["produce", topic, records]))
    }

    fn must_produce(&mut self, topic: &str, records: &[Value]) {
        assert_eq!(self.produce(topic, records), json!({}), "{topic}");
    }

    /// Returns the offsets that a consumer reads.
    fn read(&mut self, topic: &str) -> Vec<i64> {
        let start = self.log_start(topic);
        let read = self.call(json!(["read", topic, start]));
        let records = read.as_array().unwrap_or_else(|| panic!("{read}"));
        records
            .iter()
            .filter_map(|record| record[0].as_i64())
            .collect()
    }

    fn log_start(&mut self, topic: &str) -> i64 {
        self.call(json!(["offsets", topic]))[0].as_i64().unwrap()
    }

    /// Waits for a condition that uses the client.
    fn until(&mut self, description: &str, mut condition: impl FnMut(&mut Self) -> bool) {
        let is_met = poll(TIMEOUT, POLL_INTERVAL, || condition(self));
        assert!(
            is_met,
            "timed out waiting for {description}\n{}",
            self.cluster.logs()
        );
    }

    fn segments(&self, node: usize, topic: &str) -> Vec<PathBuf> {
        segment_files(&self.cluster.replica_dir(node, &format!("{topic}-0")))
    }

    /// Returns the headers of the batches on a node's disk.
    fn batches(&self, node: usize, topic: &str) -> Vec<BatchHeader> {
        let read = |path: &PathBuf| std::fs::read(path).unwrap().into();
        let segments = self.segments(node, topic);
        let headers = segments.iter().flat_map(|path| {
            let batches: Vec<_> = batch::batches(&read(path)).flatten().collect();
            batches.into_iter().map(|(header, _)| header)
        });
        headers.collect()
    }

    fn isr(&self, node: usize, topic: &str) -> Vec<i64> {
        let state = self.cluster.replica(node, topic);
        let isr = state["isr"].as_array().cloned().unwrap_or_default();
        isr.iter().filter_map(Value::as_i64).collect()
    }
}

/// Returns `count` records of `bytes` bytes each.
fn sized(count: usize, bytes: usize) -> Vec<Value> {
    vec![json!([null, "x".repeat(bytes), null]); count]
}

/// Returns `count` records that cycle through three keys, with increasing timestamps.
fn keyed(count: usize) -> Vec<Value> {
    let record = |n: usize| json!([format!("key {}", n % 3), n.to_string(), 1_000 + n]);
    (0..count).map(record).collect()
}

/// Returns the test case for a setting, if there is one.
fn case(setting: &str) -> Option<fn(&mut Fixture)> {
    Some(match setting {
        "cleanup.policy" => compaction_keeps_the_latest_value_per_key,
        "compression.type" => batches_are_stored_with_the_topic_codec,
        "flush.messages" => log_is_flushed_after_n_records,
        "max.message.bytes" => oversized_batch_is_rejected,
        "message.timestamp.type" => timestamp_type_selects_the_clock,
        "min.compaction.lag.ms" => recent_records_are_not_compacted,
        "min.insync.replicas" => acks_all_requires_min_isr,
        "quorum.reads" => replication::read_requires_a_quorum,
        "quorum.sloppy" => replication::hints_count_toward_a_sloppy_quorum,
        "quorum.versions" => replication::versioning_resolves_concurrent_writes,
        "quorum.writes" => replication::write_requires_a_quorum,
        "raft.reads" => replication::raft_reads_use_a_lease_or_read_index,
        "replication.mode" => replication::every_mode_replicates_writes,
        "retention.bytes" => segments_are_deleted_by_size,
        "retention.ms" => segments_are_deleted_by_age,
        "segment.bytes" => segments_roll_by_size,
        "segment.ms" => segments_roll_by_time,
        "unclean.leader.election.enable" => unclean_election_requires_the_setting,
        _ => return None,
    })
}

fn compaction_keeps_the_latest_value_per_key(fixture: &mut Fixture) {
    let config = json!({"cleanup.policy": "compact", "segment.bytes": "1000"});
    fixture.create("compacted", &config);
    fixture.must_produce("compacted", &keyed(60));
    // The active segment is never compacted.
    fixture.until("compaction", |fixture| {
        let read = fixture.read("compacted");
        read.len() < 30 && read.ends_with(&[57, 58, 59])
    });
    let rejected = fixture.produce("compacted", &[json!([null, "no key", null])]);
    assert_eq!(rejected, json!({"INVALID_RECORD": 1}));
    let rejected = fixture.call(json!(["alter", "compacted", "cleanup.policy", "burn"]));
    assert_eq!(rejected["error"], "INVALID_CONFIG");
}

fn batches_are_stored_with_the_topic_codec(fixture: &mut Fixture) {
    let codecs = [
        ("uncompressed", 0),
        ("gzip", 1),
        ("snappy", 2),
        ("lz4", 3),
        ("zstd", 4),
    ];
    for (name, number) in codecs {
        let topic = format!("codec-{name}");
        fixture.create(&topic, &json!({"compression.type": name}));
        fixture.must_produce(&topic, &sized(1, 1_000));
        let compressed = json!({"compression.type": "lz4"});
        let sent = fixture.call(json!(["produce", topic, sized(1, 1_000), compressed]));
        assert_eq!(sent, json!({}));
        let stored = fixture.batches(1, &topic);
        let codecs: Vec<i16> = stored.iter().map(BatchHeader::codec_id).collect();
        assert_eq!(codecs, [number; 2], "{name}");
        assert_eq!(fixture.read(&topic), [0, 1], "{name}");
    }
}

fn log_is_flushed_after_n_records(fixture: &mut Fixture) {
    fixture.create("flushed", &json!({"flush.messages": "3"}));
    let synced = |fixture: &Fixture| fixture.cluster.replica(1, "flushed")["synced"].clone();
    fixture.must_produce("flushed", &sized(2, 10));
    assert_eq!(synced(fixture), 0);
    fixture.must_produce("flushed", &sized(1, 10));
    assert_eq!(synced(fixture), 3);
}

fn oversized_batch_is_rejected(fixture: &mut Fixture) {
    fixture.create("small", &json!({"max.message.bytes": "200000"}));
    let rejected = fixture.produce("small", &sized(1, 300_000));
    assert_eq!(rejected, json!({"MSG_SIZE_TOO_LARGE": 1}));
    fixture.must_produce("small", &sized(1, 190_000));
    let raised = fixture.call(json!(["alter", "small", "max.message.bytes", "400000"]));
    assert_eq!(raised["error"], Value::Null);
    fixture.until("the new limit to apply", |fixture| {
        fixture.produce("small", &sized(1, 300_000)) == json!({})
    });
}

fn timestamp_type_selects_the_clock(fixture: &mut Fixture) {
    const BY_PRODUCER: i64 = 1;
    const BY_LEADER: i64 = 2;
    for (kind, number) in [("CreateTime", BY_PRODUCER), ("LogAppendTime", BY_LEADER)] {
        let topic = format!("timed-{kind}");
        fixture.create(&topic, &json!({"message.timestamp.type": kind}));
        fixture.must_produce(
            &topic,
            &[json!([null, "a", 1_000]), json!([null, "b", 1_000])],
        );
        // ListOffsets returns the first record at or after the timestamp.
        let found = [0, 2_000].map(|time| fixture.call(json!(["offset_at", topic, time])));
        let expected_offset = if number == BY_PRODUCER { -1 } else { 0 };
        assert_eq!(found, [json!(0), json!(expected_offset)]);
        let read = fixture.call(json!(["read", topic]));
        for record in read.as_array().unwrap() {
            assert_eq!(record[3], number, "{read}");
            assert_eq!(record[4] == 1_000, number == BY_PRODUCER, "{read}");
        }
    }
}

fn recent_records_are_not_compacted(fixture: &mut Fixture) {
    let config = json!({
        "cleanup.policy": "compact",
        "segment.bytes": "1000",
        "min.compaction.lag.ms": "3600000",
    });
    fixture.create("young", &config);
    let fresh: Vec<Value> = keyed(60)
        .iter()
        .map(|record| json!([record[0], record[1], null]))
        .collect();
    fixture.must_produce("young", &fresh);
    let lag = fixture.call(json!([
        "alter",
        "young",
        "min.compaction.lag.ms",
        "3600000"
    ]));
    assert_eq!(lag["error"], Value::Null);
    // A control topic without a lag shows that the cleaner has run.
    let config = json!({"cleanup.policy": "compact", "segment.bytes": "1000"});
    fixture.create("old", &config);
    fixture.must_produce("old", &fresh);
    fixture.until("compaction of the control topic", |fixture| {
        fixture.read("old").len() < 30
    });
    assert_eq!(fixture.read("young").len(), 60);
}

fn acks_all_requires_min_isr(fixture: &mut Fixture) {
    fixture.create("safe", &json!({"min.insync.replicas": "3"}));
    fixture.must_produce("safe", &sized(1, 10));
    fixture.cluster.kill(3);
    fixture.cluster.wait_for("an ISR of two", || {
        (1..=2).any(|node| fixture.isr(node, "safe").len() == 2)
    });
    // The client retries until the message times out.
    let with_timeout = json!({"message.timeout.ms": 3_000});
    let rejected = fixture.call(json!(["produce", "safe", sized(1, 10), with_timeout]));
    assert_ne!(rejected, json!({}));
    fixture.call(json!(["alter", "safe", "min.insync.replicas", "2"]));
    fixture.until("the new minimum to apply", |fixture| {
        fixture.produce("safe", &sized(1, 10)) == json!({})
    });
    fixture.cluster.spawn(3, &[]);
    fixture.cluster.wait_until_up(3);
}

fn segments_are_deleted_by_size(fixture: &mut Fixture) {
    let config = json!({"retention.bytes": "20000", "segment.bytes": "5000"});
    fixture.create("bounded", &config);
    fixture.must_produce("bounded", &sized(60, 1_000));
    fixture.until("old segments to be deleted", |fixture| {
        fixture.log_start("bounded") >= 36
    });
    let read = fixture.read("bounded");
    assert!(
        (19..=24).contains(&read.len()) && read.ends_with(&[59]),
        "{read:?}"
    );
    let rejected = fixture.call(json!(["read", "bounded", 0]));
    // By default, the client resets an out-of-range offset to the end of the log.
    assert_eq!(rejected, json!([]));
    // If retention ran between two appends, it deletes another segment after the read.
    fixture.until("the log start offset to replicate", |fixture| {
        let log_start = fixture.log_start("bounded");
        (1..=3).all(|node| fixture.cluster.replica(node, "bounded")["log_start"] == log_start)
    });
}

fn segments_are_deleted_by_age(fixture: &mut Fixture) {
    let config = json!({"retention.ms": "3600000", "segment.ms": "1000"});
    fixture.create("aged", &config);
    // Two records from 1970, then two with the current time.
    let old = [json!([null, "old", 1_000]), json!([null, "old", 1_001])];
    fixture.must_produce("aged", &old);
    fixture.must_produce("aged", &sized(2, 10));
    fixture.until("old segments to expire", |fixture| {
        fixture.log_start("aged") == 2
    });
    assert_eq!(fixture.read("aged"), [2, 3]);
    // This is how operators usually empty a topic.
    fixture.call(json!(["alter", "aged", "retention.ms", "1"]));
    fixture.until("all segments to expire", |fixture| {
        fixture.log_start("aged") == 4
    });
    fixture.must_produce("aged", &[json!([null, "kept", 32_503_680_000_000_i64])]);
    assert_eq!(fixture.read("aged"), [4]);
}

fn segments_roll_by_size(fixture: &mut Fixture) {
    fixture.create("segmented", &json!({"segment.bytes": "5000"}));
    fixture.must_produce("segmented", &sized(20, 1_000));
    for node in 1..=3 {
        fixture.cluster.wait_for("replication", || {
            fixture.cluster.log_end(node, "segmented") == Some(20)
        });
        let segments = fixture.segments(node, "segmented");
        let sizes: Vec<u64> = segments
            .iter()
            .map(|path| path.metadata().unwrap().len())
            .collect();
        assert!(
            sizes.len() == 5 && sizes.iter().all(|size| *size <= 5_000),
            "{sizes:?}"
        );
    }
    let rejected = fixture.produce("segmented", &sized(1, 6_000));
    assert_eq!(rejected.as_object().unwrap().len(), 1, "{rejected}");
}

fn segments_roll_by_time(fixture: &mut Fixture) {
    fixture.create("hourly", &json!({"segment.ms": "3600000"}));
    let at = |ms: i64| json!([null, "x", ms]);
    fixture.must_produce(
        "hourly",
        &[at(1_000), at(3_601_000), at(3_601_001), at(3_601_002)],
    );
    assert_eq!(fixture.segments(1, "hourly").len(), 2);
}

fn unclean_election_requires_the_setting(fixture: &mut Fixture) {
    let config = json!({"unclean.leader.election.enable": "false"});
    let created = fixture.call(json!(["create", "unclean", config, [1, 2]]));
    assert_eq!(created["error"], Value::Null);
    fixture.must_produce("unclean", &sized(1, 10));
    fixture.cluster.kill(2);
    fixture
        .cluster
        .wait_for("the ISR to shrink", || fixture.isr(1, "unclean") == [1]);
    fixture.must_produce("unclean", &sized(1, 10));
    fixture.cluster.kill(1);
    fixture.cluster.spawn(2, &[]);
    fixture.cluster.wait_until_up(2);
    fixture.cluster.wait_for("the partition to go offline", || {
        fixture.cluster.replica(2, "unclean")["leader"] == -1
    });
    fixture.call(json!([
        "alter",
        "unclean",
        "unclean.leader.election.enable",
        "true"
    ]));
    fixture.cluster.wait_for("an unclean election", || {
        fixture.cluster.replica(2, "unclean")["role"] == "leader"
    });
    fixture.cluster.spawn(1, &[]);
    fixture.cluster.wait_until_up(1);
}

#[test]
#[ignore = "requires the Python package confluent-kafka"]
fn every_topic_setting_takes_effect() {
    let mut fixture = Fixture::start(Cluster::start());
    fixture.create("described", &json!({}));
    let settings = fixture.call(json!(["describe", "described"]));
    let names: Vec<String> = settings.as_object().unwrap().keys().cloned().collect();
    assert!(names.len() >= 12, "{names:?}");
    for name in names {
        let case = case(&name).unwrap_or_else(|| panic!("{name} has no test case"));
        println!("{name}");
        case(&mut fixture);
    }
    assert!(
        !fixture.cluster.has_panicked(),
        "{}",
        fixture.cluster.logs()
    );
}
