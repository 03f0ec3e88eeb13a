//! The offsets that a member may commit.

use std::collections::BTreeMap;

use plimsoll_kafka_client::messages::TopicPartition;

use crate::clients::library::{ConsumedRecord, PartitionOffset};

/// A member's position in each partition that it has read since the partition was last assigned.
#[derive(Default)]
pub(super) struct Positions(BTreeMap<TopicPartition, Position>);

struct Position {
    /// The number of the event that assigned the partition.
    assignment: u64,
    offset: i64,
    needs_commit: bool,
}

impl Positions {
    /// Applies the result of a poll. A position from an earlier assignment is dropped, because
    /// another member may have committed a higher offset since.
    pub fn advance(&mut self, owned: &BTreeMap<TopicPartition, u64>, records: &[ConsumedRecord]) {
        self.0
            .retain(|partition, position| owned.get(partition) == Some(&position.assignment));
        for record in records {
            let partition = TopicPartition {
                topic: record.topic.clone(),
                partition: record.partition,
            };
            if let Some(&assignment) = owned.get(&partition) {
                let position = Position {
                    assignment,
                    offset: record.offset.saturating_add(1),
                    needs_commit: true,
                };
                self.0.insert(partition, position);
            }
        }
    }

    /// Returns the positions that have changed since the last call.
    pub fn take_uncommitted(&mut self) -> Vec<PartitionOffset> {
        let changed = self.0.iter_mut().filter_map(|(key, position)| {
            std::mem::take(&mut position.needs_commit).then(|| PartitionOffset {
                topic: key.topic.clone(),
                partition: key.partition,
                offset: position.offset,
            })
        });
        changed.collect()
    }

    /// Includes every position in the next commit.
    pub fn commit_failed(&mut self) {
        self.0
            .values_mut()
            .for_each(|position| position.needs_commit = true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_commit_is_repeated_only_within_the_same_assignment() {
        let owned = |event| {
            [(
                TopicPartition {
                    topic: "t".into(),
                    partition: 0,
                },
                event,
            )]
            .into()
        };
        let record = ConsumedRecord {
            headers: Vec::new(),
            topic: "t".into(),
            partition: 0,
            offset: 4,
            key: None,
            payload: None,
        };
        let mut positions = Positions::default();
        positions.advance(&owned(1), &[record]);
        assert_eq!(positions.take_uncommitted()[0].offset, 5);
        assert_eq!(positions.take_uncommitted(), []);
        for (event, expected) in [(1, 1), (3, 0)] {
            positions.commit_failed();
            positions.advance(&owned(event), &[]);
            assert_eq!(positions.take_uncommitted().len(), expected);
        }
    }
}
