//! The cluster state against which target selectors are resolved.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The last observed state of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionView {
    /// The name of the leader, if known.
    pub leader: Option<String>,
    /// The names of all replicas, in assignment order.
    pub replicas: Vec<String>,
}

/// The last observed state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterView {
    /// The names of all nodes, including dedicated controllers.
    pub nodes: Vec<String>,
    /// The nodes that host partitions.
    pub brokers: Vec<String>,
    /// The nodes in each rack, by rack name. Empty if no node has a rack.
    pub racks: BTreeMap<String, Vec<String>>,
    /// The active controller, if known.
    pub controller: Option<String>,
    /// Partitions by name, such as `log-0`.
    pub partitions: BTreeMap<String, PartitionView>,
    /// The coordinator of the consumer group under test, if known.
    pub coordinator: Option<String>,
    /// The client instances under test, without the spare. They are not nodes.
    pub instances: Vec<String>,
    /// The instances that are known to be processing records.
    pub working: Vec<String>,
}

impl ClusterView {
    /// Iterates over the topic and number of each partition that has no leader.
    pub fn offline_partitions(&self) -> impl Iterator<Item = (&str, i32)> {
        let offline = self.partitions.iter().filter(|(_, it)| it.leader.is_none());
        offline.filter_map(|(name, _)| {
            let (topic, number) = name.rsplit_once('-')?;
            Some((topic, number.parse().ok()?))
        })
    }
}

/// Returns the name of a client instance, such as `app-1`. Numbers start at 1.
pub fn instance_name(number: usize) -> String {
    format!("app-{number}")
}
