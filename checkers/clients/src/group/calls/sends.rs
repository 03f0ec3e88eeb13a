//! What the harness wrote to each partition. A deleted topic cannot be read back, so sends are the evidence.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{History, Outcome};

/// The sends to all topics.
pub(super) struct Sends<'a>(BTreeMap<&'a str, Sent>);

#[derive(Default)]
struct Sent {
    /// By id, the offset of each record that may be stored, if it was acknowledged.
    offsets: BTreeMap<i64, Option<i64>>,
    /// The time in nanoseconds and the end offset of each acknowledgment, in order.
    acks: Vec<(u64, i64)>,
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
            let acked = send.completion.filter(|_| send.is_ok());
            let op = acked.unwrap_or(send.invocation);
            for (index, record) in op.value.sends().iter().enumerate() {
                let sent = partitions.entry(&record.key).or_default();
                sent.offsets.insert(record.value, record.offset);
                let end = record.offset.map(|offset| offset.saturating_add(1));
                sent.acks.extend(end.map(|end| (op.time, end)));
                if let Some(offset) = record.offset.filter(|_| index > 0) {
                    sent.inner.entry(offset).or_insert(op.time);
                }
            }
        }
        Self(partitions)
    }

    pub fn partitions(&self) -> impl Iterator<Item = &'a str> {
        self.0.keys().copied()
    }

    /// Returns whether the record `id` can be at `offset`.
    pub fn may_hold(&self, key: &str, (offset, id): (i64, i64)) -> bool {
        let stored = self.0.get(key).and_then(|sent| sent.offsets.get(&id));
        stored.is_some_and(|at| at.is_none_or(|at| at == offset))
    }

    /// Returns whether `offset` was known by `time_ns` to follow another record of its batch. Each send is
    /// one batch, which brokers append and replicate as a whole, so the log never ends there.
    pub fn is_inside_batch(&self, key: &str, offset: i64, time_ns: u64) -> bool {
        let acked_ns = self.0.get(key).and_then(|sent| sent.inner.get(&offset));
        // A later batch can belong to a recreated topic.
        acked_ns.is_some_and(|ns| *ns <= time_ns)
    }

    /// Returns an offset that the end of the log had reached by `time_ns`.
    pub fn end_at(&self, key: &str, time_ns: u64) -> i64 {
        self.acks(key, 0, time_ns).last().map_or(0, |ack| ack.1)
    }

    /// Returns the time and end offset of the acknowledgments from `from_ns` until before `to_ns`.
    pub fn acks(&self, key: &str, from_ns: u64, to_ns: u64) -> &[(u64, i64)] {
        let acks = self.0.get(key).map_or(&[][..], |sent| &sent.acks);
        let acks = &acks[..acks.partition_point(|ack| ack.0 < to_ns)];
        &acks[acks.partition_point(|ack| ack.0 < from_ns)..]
    }
}
