//! Gives each tracked partition a number.
//!
//! The partitions of the run's own topic keep their indexes. If clients create topics, their partitions
//! get the following numbers, in the order in which they are discovered.

use std::ops::Range;

use crate::session::config::key;
use crate::session::messages::{NodeReport, ReplicaReport};

#[derive(Debug)]
pub(super) struct Numbering {
    /// The run's own topic.
    pub topic: String,
    /// The number of its partitions.
    pub own_count: i32,
    /// Whether the partitions of other topics are tracked.
    pub tracks_all_topics: bool,
    discovered: Vec<DiscoveredPartition>,
}

#[derive(Debug)]
struct DiscoveredPartition {
    topic: String,
    index: i32,
}

/// A replica of a tracked partition, as one node reports it.
#[derive(Clone, Copy)]
pub(super) struct NumberedReplica<'r> {
    pub number: i32,
    pub replica: &'r ReplicaReport,
}

impl Numbering {
    pub fn new(topic: &str, own_count: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            own_count,
            tracks_all_topics: false,
            discovered: Vec::new(),
        }
    }

    pub fn own_numbers(&self) -> Range<i32> {
        0..self.own_count
    }

    pub fn discovered_numbers(&self) -> impl Iterator<Item = i32> + use<> {
        (self.own_count..).take(self.discovered.len())
    }

    /// Returns the number of a partition, if it is tracked.
    pub fn number(&self, topic: &str, index: i32) -> Option<i32> {
        if topic == self.topic {
            return Some(index);
        }
        let mut numbered = self.discovered_numbers().zip(&self.discovered);
        let (number, _) =
            numbered.find(|(_, known)| known.index == index && known.topic == topic)?;
        Some(number)
    }

    /// Returns the topic and the index of the partition with this `number`.
    pub fn identify(&self, number: i32) -> (&str, i32) {
        let position = usize::try_from(number - self.own_count).ok();
        match position.and_then(|position| self.discovered.get(position)) {
            Some(partition) => (&partition.topic, partition.index),
            None => (&self.topic, number),
        }
    }

    /// Returns the name of the partition with this `number`, such as `log-0`.
    pub fn key(&self, number: i32) -> String {
        let (topic, index) = self.identify(number);
        key(topic, index)
    }

    /// Numbers the new partitions in `report`, if all topics are tracked.
    pub fn discover(&mut self, report: &NodeReport) {
        if !self.tracks_all_topics {
            return;
        }
        for replica in &report.partitions {
            if self.number(&replica.topic, replica.partition).is_none() {
                self.discovered.push(DiscoveredPartition {
                    topic: replica.topic.clone(),
                    index: replica.partition,
                });
            }
        }
    }

    /// Iterates over the replicas in `report` that belong to tracked partitions.
    pub fn tracked<'r>(&self, report: &'r NodeReport) -> impl Iterator<Item = NumberedReplica<'r>> {
        report.partitions.iter().filter_map(|replica| {
            let number = self.number(&replica.topic, replica.partition)?;
            Some(NumberedReplica { number, replica })
        })
    }
}
