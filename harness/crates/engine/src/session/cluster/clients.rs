//! Remembers when clients last wrote to and read from each partition, for the steps that wait for that.

use std::collections::BTreeMap;

use crate::session::node::NodeIndex;
use crate::session::placement::Side;

/// The progress of the clients, by partition number.
#[derive(Debug, Default)]
pub(in crate::session) struct ClientProgress {
    acks: BTreeMap<i32, Acks>,
    /// When the newest of the acknowledged sends began.
    acked_starts_ns: BTreeMap<i32, u64>,
    deliveries: BTreeMap<i32, Delivery>,
}

/// When a partition last acknowledged a write.
#[derive(Debug, Default)]
struct Acks {
    last_ns: u64,
    /// When the partition last acknowledged a write of the clients that are pinned to each node.
    pinned_ns: BTreeMap<NodeIndex, u64>,
}

/// The highest position of any consumer of a partition.
#[derive(Debug, Default)]
struct Delivery {
    next_offset: i64,
    reached_ns: u64,
    /// When a broker last answered a poll, with or without records.
    answered_ns: u64,
}

impl ClientProgress {
    pub fn acknowledged(&mut self, side: Side, partition: i32, now_ns: u64) {
        let acks = self.acks.entry(partition).or_default();
        acks.last_ns = now_ns;
        if let Side::With(node) = side {
            acks.pinned_ns.insert(node, now_ns);
        }
    }

    pub fn acknowledged_send(&mut self, partition: i32, start_ns: u64) {
        let newest_ns = self.acked_starts_ns.entry(partition).or_default();
        *newest_ns = start_ns.max(*newest_ns);
    }

    pub fn delivered(&mut self, partition: i32, next_offset: i64, now_ns: u64) {
        let highest = self.deliveries.entry(partition).or_default();
        highest.answered_ns = now_ns;
        if next_offset > highest.next_offset {
            highest.next_offset = next_offset;
            highest.reached_ns = now_ns;
        }
    }

    pub fn truncated(&mut self, partition: i32, end_offset: i64) {
        if let Some(highest) = self.deliveries.get_mut(&partition) {
            highest.next_offset = highest.next_offset.min(end_offset);
        }
    }

    /// Returns whether any partition has acknowledged a write.
    pub fn has_acks(&self) -> bool {
        !self.acks.is_empty()
    }

    /// Returns whether any consumer has reported its position.
    pub fn has_deliveries(&self) -> bool {
        !self.deliveries.is_empty()
    }

    pub fn last_ack_ns(&self, partition: i32) -> Option<u64> {
        Some(self.acks.get(&partition)?.last_ns)
    }

    pub fn last_acked_start_ns(&self, partition: i32) -> Option<u64> {
        self.acked_starts_ns.get(&partition).copied()
    }

    pub fn last_delivery_ns(&self, partition: i32) -> Option<u64> {
        Some(self.deliveries.get(&partition)?.reached_ns)
    }

    pub fn last_answer_ns(&self, partition: i32) -> Option<u64> {
        Some(self.deliveries.get(&partition)?.answered_ns)
    }

    /// Iterates over the nodes whose pinned clients `partition` has acknowledged after `since_ns`.
    pub fn pinned_writers(&self, partition: i32, since_ns: u64) -> impl Iterator<Item = NodeIndex> {
        let pinned = self
            .acks
            .get(&partition)
            .into_iter()
            .flat_map(|acks| &acks.pinned_ns);
        pinned
            .filter(move |(_, ack_ns)| **ack_ns > since_ns)
            .map(|(node, _)| *node)
    }
}
