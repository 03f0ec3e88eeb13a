//! The metadata cache shared by the clients on one side of a network partition.
//!
//! Clients pinned to a node query only that node. The others rotate through all brokers. An older
//! leader epoch never replaces a newer one, unless it is of another topic with the same name.

use std::collections::BTreeMap;

use plimsoll_engine::session::{NodeIndex, Side};
use plimsoll_kafka_client::messages::PartitionMetadata;

/// The minimum interval between refreshes.
pub const REFRESH_GAP_NS: u64 = 25_000_000;

/// The cached partition metadata of one side.
#[derive(Debug)]
pub struct SideMetadata {
    pub side: Side,
    pub in_flight: bool,
    pub requested_ns: u64,
    pub requested_node: NodeIndex,
    /// A broker that has just failed a request, and that the next refresh passes over.
    pub suspect: Option<NodeIndex>,
    turn: usize,
    topic_id: Option<String>,
    partitions: BTreeMap<i32, PartitionMetadata>,
}

impl SideMetadata {
    pub fn new(side: Side) -> SideMetadata {
        let partitions = BTreeMap::new();
        SideMetadata {
            side,
            in_flight: false,
            requested_ns: 0,
            requested_node: 0,
            suspect: None,
            turn: 0,
            topic_id: None,
            partitions,
        }
    }

    /// Returns which of the `brokers` to query next.
    pub fn next_node(&mut self, brokers: usize) -> NodeIndex {
        match self.side {
            Side::With(node) => node,
            Side::Everywhere => {
                self.turn = (self.turn + 1) % brokers.max(1);
                self.turn
            }
        }
    }

    pub fn update(&mut self, topic_id: Option<String>, partitions: Vec<PartitionMetadata>) {
        if topic_id.is_some() && topic_id != self.topic_id {
            self.topic_id = topic_id;
            self.partitions.clear();
        }
        for partition in partitions {
            let known = self.partitions.get(&partition.partition);
            if known.is_none_or(|old| old.leader_epoch <= partition.leader_epoch) {
                self.partitions.insert(partition.partition, partition);
            }
        }
    }

    /// Forgets the partitions led by a broker that no longer knows the topic.
    pub fn forget_led_by(&mut self, leader: i32) {
        self.partitions.retain(|_, known| known.leader != leader);
    }

    pub fn partition(&self, partition: i32) -> Option<&PartitionMetadata> {
        self.partitions.get(&partition)
    }

    /// Returns the leader's ID and epoch, if known.
    pub fn leader(&self, partition: i32) -> Option<(i32, i32)> {
        let known = self.partitions.get(&partition)?;
        (known.leader >= 0).then_some((known.leader, known.leader_epoch))
    }

    pub fn knows_all_leaders(&self, partitions: i32) -> bool {
        (0..partitions).all(|partition| self.leader(partition).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitions(leader: i32, leader_epoch: i32) -> Vec<PartitionMetadata> {
        vec![PartitionMetadata {
            leader,
            leader_epoch,
            ..PartitionMetadata::default()
        }]
    }

    #[test]
    fn ignores_metadata_with_an_older_epoch() {
        let mut side = SideMetadata::new(Side::Everywhere);
        side.update(None, partitions(2, 5));
        side.update(None, partitions(1, 4));
        assert_eq!(side.leader(0), Some((2, 5)));
        side.update(None, partitions(-1, 6));
        assert_eq!(side.leader(0), None);
    }

    #[test]
    fn the_epochs_of_a_recreated_topic_start_over() {
        let mut side = SideMetadata::new(Side::Everywhere);
        side.update(Some("old".to_owned()), partitions(2, 5));
        side.update(Some("new".to_owned()), partitions(1, 0));
        assert_eq!(side.leader(0), Some((1, 0)));
    }

    #[test]
    fn forgets_only_partitions_of_the_given_leader() {
        let mut side = SideMetadata::new(Side::Everywhere);
        side.update(None, partitions(2, 5));
        side.forget_led_by(1);
        assert_eq!(side.leader(0), Some((2, 5)));
        side.forget_led_by(2);
        assert_eq!(side.leader(0), None);
    }

    #[test]
    fn pinned_clients_query_only_their_node() {
        let mut pinned = SideMetadata::new(Side::With(2));
        assert_eq!((pinned.next_node(3), pinned.next_node(3)), (2, 2));
        let mut free = SideMetadata::new(Side::Everywhere);
        assert_ne!(free.next_node(3), free.next_node(3));
    }
}
