//! What the harness wrote to each partition. A deleted topic cannot be read back, so sends are the evidence.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, Outcome};

/// The sends to all topics.
pub(super) struct Sends<'a> {
    partitions: BTreeMap<&'a str, Sent>,
}

/// The acknowledgment of one record.
pub(super) struct Ack {
    pub time_ns: u64,
    /// The offset after the record.
    end_offset: i64,
}

#[derive(Default)]
struct Sent {
    /// By id, the offset of each record that may be stored, if it was acknowledged.
    offsets: BTreeMap<i64, Option<i64>>,
    /// In order of time.
    acks: Vec<Ack>,
    /// The offsets that are not the first of their batch, each with the time of its acknowledgment in
    /// nanoseconds.
    inner: BTreeMap<i64, u64>,
}

impl<'a> Sends<'a> {
    pub fn new(history: &'a History) -> Self {
        let mut partitions = BTreeMap::<&str, Sent>::new();
        let sends = history
            .operations()
            .filter(|operation| operation.f() == "send");
        for send in sends.filter(|operation| operation.outcome() != Outcome::Fail) {
            let op = match send.completion {
                Some(ack) if send.is_ok() => ack,
                _ => send.invocation,
            };
            for (index, record) in op.value.sends().iter().enumerate() {
                let sent = partitions.entry(&record.key).or_default();
                sent.offsets.insert(record.value, record.offset);
                let Some(offset) = record.offset else {
                    continue;
                };
                sent.acks.push(Ack {
                    time_ns: op.time,
                    end_offset: offset.saturating_add(1),
                });
                if index > 0 {
                    sent.inner.entry(offset).or_insert(op.time);
                }
            }
        }
        Self { partitions }
    }

    pub fn partitions(&self) -> impl Iterator<Item = &'a str> {
        self.partitions.keys().copied()
    }

    /// Returns whether the record `id` can be at `offset`.
    pub fn may_hold(&self, key: &str, offset: i64, id: i64) -> bool {
        let stored = self
            .partitions
            .get(key)
            .and_then(|sent| sent.offsets.get(&id));
        stored.is_some_and(|acked| acked.is_none_or(|acked| acked == offset))
    }

    /// Returns whether `offset` was known by `time_ns` to follow another record of its batch. Each send is
    /// one batch, which brokers append and replicate as a whole, so the log never ends there.
    pub fn is_inside_batch(&self, key: &str, offset: i64, time_ns: u64) -> bool {
        let acked_ns = self
            .partitions
            .get(key)
            .and_then(|sent| sent.inner.get(&offset));
        // A later batch can belong to a recreated topic.
        acked_ns.is_some_and(|ns| *ns <= time_ns)
    }

    /// Returns an offset that the end of the log had reached by `time_ns`.
    pub fn end_at(&self, key: &str, time_ns: u64) -> i64 {
        self.acks(key, 0, time_ns)
            .last()
            .map_or(0, |ack| ack.end_offset)
    }

    /// Returns the acknowledgments from `from_ns` until before `to_ns`.
    pub fn acks(&self, key: &str, from_ns: u64, to_ns: u64) -> &[Ack] {
        let acks = self.partitions.get(key).map_or(&[][..], |sent| &sent.acks);
        let acks = &acks[..acks.partition_point(|ack| ack.time_ns < to_ns)];
        &acks[acks.partition_point(|ack| ack.time_ns < from_ns)..]
    }
}
