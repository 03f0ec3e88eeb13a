//! Conversion between the protocol's per-topic partition arrays and flat partition lists.
//!
//! A request may not repeat a partition or list more partitions than a cluster can hold. A
//! partition's response can be much larger than its request entry, so this limits amplification.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kafka_protocol::messages::TopicName;
use kafka_protocol::protocol::StrBytes;

use crate::core::controller::topics::PARTITIONS_MAX;
use crate::core::ids::{TopicId, TopicPartition};
use crate::kafka::body::WireError;

/// The partitions listed so far in a request.
#[derive(Default)]
pub(super) struct PartitionSet(BTreeSet<(TopicPartition, TopicId)>);

impl PartitionSet {
    /// Adds a partition of a topic that the request names, and returns it.
    pub(super) fn add(
        &mut self,
        topic: &Arc<str>,
        partition: i32,
    ) -> Result<TopicPartition, WireError> {
        self.add_with_id(topic, 0, partition)
    }

    /// Adds a partition, and returns it. Fails if it is a duplicate or exceeds the partition limit.
    pub(super) fn add_with_id(
        &mut self,
        topic: &Arc<str>,
        id: TopicId,
        partition: i32,
    ) -> Result<TopicPartition, WireError> {
        let tp = TopicPartition {
            topic: Arc::clone(topic),
            partition,
        };
        if !self.0.insert((tp.clone(), id)) {
            return Err(WireError::Duplicate("partition", i64::from(partition)));
        }
        if self.0.len() > PARTITIONS_MAX as usize {
            return Err(WireError::TooMany("partitions", PARTITIONS_MAX as usize));
        }
        Ok(tp)
    }
}

/// Flattens a nullable array of topics. `None` means all partitions.
///
/// `split` returns the name and the partition indexes of a topic.
pub(super) fn partitions_or_all<T>(
    topics: Option<Vec<T>>,
    split: impl Fn(T) -> (TopicName, Vec<i32>),
) -> Result<Option<Vec<TopicPartition>>, WireError> {
    let Some(topics) = topics else {
        return Ok(None);
    };
    let mut seen = PartitionSet::default();
    let mut partitions = Vec::new();
    for (name, indexes) in topics.into_iter().map(split) {
        let name = Arc::from(name.as_str());
        for index in indexes {
            partitions.push(seen.add(&name, index)?);
        }
    }
    Ok(Some(partitions))
}

/// Groups results by topic. Topics are sorted by name, and partitions keep their order.
pub(super) fn by_topic<T, R>(
    results: Vec<T>,
    topic_of: impl Fn(&T) -> &str,
    convert: impl Fn(T) -> R,
) -> Vec<(String, Vec<R>)> {
    let mut topics: BTreeMap<String, Vec<R>> = BTreeMap::new();
    for result in results {
        let topic = topic_of(&result).to_owned();
        topics.entry(topic).or_default().push(convert(result));
    }
    topics.into_iter().collect()
}

pub(super) fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}
