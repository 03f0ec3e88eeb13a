//! Tests long polling (`fetch.min.bytes`, `fetch.max.wait.ms`) and fetch size limits (KIP-74).

use super::*;

/// Approximate size of an encoded batch.
const BATCH_BYTES: u32 = 1_000;

struct PollResult {
    waited_ms: u64,
    /// Number of bytes returned for each partition.
    bytes: Vec<usize>,
}

impl Cluster {
    fn with_topic() -> Self {
        let mut cluster = Self::new(
            5,
            RunSetup {
                flush_every_batch: false,
                min_insync_replicas: 1,
                mode: "isr",
                retention_bytes: None,
                compacts: false,
                settings: Settings::default(),
                bugs: Bugs::default(),
            },
        );
        cluster.set_up().unwrap();
        cluster
    }

    fn fill_with(&mut self, partition: i32, batches: usize) {
        let tp = TopicPartition::new(TOPIC, partition);
        for _ in 0..batches {
            let value = vec![b'1'; BATCH_BYTES as usize - 70];
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: 1_000,
                partitions: vec![(tp.clone(), BatchBuilder::plain(0).build(&[&value]))],
            };
            let leader = self.leader_of(&tp).unwrap();
            self.call(leader, ClientRequest::Produce(request));
        }
    }

    /// Fetches both partitions from node 1 while producing one batch every 100 ms.
    fn poll(&mut self, min_bytes: u32, max_bytes: u32, partition_max: u32) -> PollResult {
        let wanted = |partition| FetchPartition {
            max_bytes: partition_max,
            ..read_from(&TopicPartition::new(TOPIC, partition), 0)
                .partitions
                .remove(0)
        };
        let request = FetchRequest {
            min_bytes,
            max_wait_ms: 1_000,
            max_bytes,
            partitions: vec![wanted(0), wanted(1)],
            ..read_from(&TopicPartition::new(TOPIC, 0), 0)
        };
        let started = self.now();
        let conn = self.request(1, Requester::Test, ClientRequest::Fetch(request));
        let mut turn = 0;
        while !self
            .run_until(self.now() + 100, |cluster| {
                cluster.responses.contains_key(&conn)
            })
            .unwrap()
        {
            turn += 1;
            self.fill_with(turn % 2, 1);
        }
        let Some(ClientResponse::Fetch(response)) = self.responses.remove(&conn) else {
            panic!("unexpected response type");
        };
        PollResult {
            waited_ms: self.now() - started,
            bytes: response
                .partitions
                .iter()
                .map(|partition| partition.records.len())
                .collect(),
        }
    }
}

#[test]
fn fetch_waits_for_min_bytes_across_partitions_or_times_out() {
    let at_once = Cluster::with_topic().poll(0, 1 << 20, 1 << 20);
    assert!(at_once.waited_ms < 20 && at_once.bytes == [0, 0]);
    let one = Cluster::with_topic().poll(1, 1 << 20, 1 << 20);
    assert!((100..200).contains(&one.waited_ms), "{}", one.waited_ms);
    let four = Cluster::with_topic().poll(4 * BATCH_BYTES - 100, 1 << 20, 1 << 20);
    assert!((400..600).contains(&four.waited_ms), "{}", four.waited_ms);
    assert!(
        four.bytes.iter().sum::<usize>() >= 3_900,
        "{:?}",
        four.bytes
    );
    let never = Cluster::with_topic().poll(1 << 19, 1 << 20, 1 << 20);
    assert!(
        (1_000..1_300).contains(&never.waited_ms),
        "{}",
        never.waited_ms
    );
    assert!(
        never.bytes.iter().sum::<usize>() >= 7_000,
        "{:?}",
        never.bytes
    );
}

#[test]
fn fetch_returns_available_data_immediately_within_size_limits() {
    let mut cluster = Cluster::with_topic();
    (0..2).for_each(|partition| cluster.fill_with(partition, 5));
    // Wait for the high watermark to reach the followers.
    cluster.run_until(cluster.now() + 200, |_| false).unwrap();
    let batches = |polled: PollResult| -> Vec<usize> {
        assert!(polled.waited_ms < 20, "{}", polled.waited_ms);
        polled
            .bytes
            .iter()
            .map(|bytes| bytes.div_ceil(BATCH_BYTES as usize))
            .collect()
    };
    assert_eq!(batches(cluster.poll(9_000, 1 << 20, 1 << 20)), [5, 5]);
    assert_eq!(batches(cluster.poll(1, 1 << 20, 2 * BATCH_BYTES)), [2, 2]);
    assert_eq!(batches(cluster.poll(1, 7 * BATCH_BYTES, 1 << 20)), [5, 2]);
    // Only the first batch may exceed the limits.
    assert_eq!(batches(cluster.poll(1, 10, 1 << 20)), [1, 0]);
    assert_eq!(batches(cluster.poll(1, 0, 0)), [1, 0]);
    assert_eq!(batches(cluster.poll(1, 1 << 20, 10)), [1, 0]);
}
