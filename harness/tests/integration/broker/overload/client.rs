//! A well-behaved client that measures latency during the overload.

use std::net::TcpStream;
use std::time::{Duration, Instant};

use plimsoll_broker::record::batch::BatchBuilder;

use crate::broker::cluster::{Cluster, Port};
use crate::broker::wire::{call, produce, request, string};

/// A round trip that takes this long counts as a stall.
pub const STALL: Duration = Duration::from_secs(8);

/// Returns a Fetch v4 request that lists partition 0 `times` times.
pub fn fetch(topic: &str, offset: i64, times: i32) -> Vec<u8> {
    const MAX_BYTES: [u8; 4] = [0x40, 0, 0, 0];
    // replica_id = -1, max_wait_ms = 5000, min_bytes = 1.
    let mut body = vec![0xff, 0xff, 0xff, 0xff, 0, 0, 0x13, 0x88, 0, 0, 0, 1];
    body.extend(MAX_BYTES);
    body.extend([0, 0, 0, 0, 1]);
    body.extend(string(topic));
    body.extend(times.to_be_bytes());
    for _ in 0..times {
        body.extend([0; 4]);
        body.extend(offset.to_be_bytes());
        body.extend(MAX_BYTES);
    }
    request(1, 4, &body)
}

/// A well-behaved producer and consumer.
pub struct Client<'a> {
    broker: &'a Cluster,
    stream: TcpStream,
    topic: &'static str,
    next_offset: i64,
}

impl<'a> Client<'a> {
    /// Connects and creates `topic`, which accepts large records.
    pub fn new(broker: &'a Cluster, topic: &'static str) -> Self {
        let client = Self {
            broker,
            stream: broker.connect(1, Port::Client),
            topic,
            next_offset: 0,
        };
        let configs = [("max.message.bytes", "8388608")];
        broker.wait_for("a leader", || {
            broker.producer(1).create(topic, 1, &configs)
                && broker.replica(1, topic)["role"] == "leader"
        });
        client
    }

    fn call(&mut self, request: &[u8]) -> Vec<u8> {
        call(&mut self.stream, request)
            .unwrap_or_else(|error| panic!("{error}\n{}", self.broker.logs()))
    }

    /// Writes a record of `size` bytes, reads it back, and returns the elapsed time.
    pub fn write_and_read(&mut self, size: usize) -> Duration {
        let start = Instant::now();
        let batch = BatchBuilder::plain(0).build(&[&vec![b'x'; size]]);
        let response = self.call(&produce(self.topic, &[&batch]));
        // Skip the correlation ID, topic count, topic name, partition count and partition index.
        let at = 4 + 4 + 2 + self.topic.len() + 4 + 4;
        assert_eq!(response[at..at + 2], [0, 0], "{}", self.broker.logs());
        assert_eq!(response[at + 2..at + 10], self.next_offset.to_be_bytes());
        // An empty response after max_wait_ms is not an error, so fetch again.
        while self.call(&fetch(self.topic, self.next_offset, 1)).len() < size {
            let waited = start.elapsed();
            assert!(waited < STALL, "{waited:?}\n{}", self.broker.logs());
        }
        self.next_offset += 1;
        start.elapsed()
    }
}
