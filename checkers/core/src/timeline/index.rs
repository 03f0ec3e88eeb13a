//! The finished timeline of a run.

use std::collections::BTreeMap;

use super::faults::Faults;
use super::group::Group;
use super::instances::Instances;
use super::leadership::PartitionLeaders;
use super::members::Members;
use super::nodes::Nodes;
use super::requests::Requests;
use super::terms::Terms;
use super::topics::Topics;

/// The faults of a run, and the states that its cluster and its clients went through.
#[derive(Debug, Clone, Default)]
pub struct Timeline {
    /// The faults that were injected and verified.
    pub faults: Faults,
    /// Who led each partition when.
    pub leaders: Leaders,
    /// The names of the nodes, and when they did not respond.
    pub nodes: Nodes,
    /// The lifetime and the settings of each topic.
    pub topics: Topics,
    /// When the processes of applications and test clients started and exited.
    pub instances: Instances,
    /// The consumer group, as its coordinator described it.
    pub group: Group,
    /// The consumer group, as its members reported it.
    pub members: Members,
    /// The requests that the proxy saw.
    pub requests: Requests,
    /// Whether the clients are the user's own, and a proxy recorded their requests.
    pub is_from_proxy: bool,
    /// The terms of each partition, by its key.
    pub(crate) terms: BTreeMap<String, Terms>,
    /// Whether others can also use and administer the cluster.
    pub(crate) is_shared: bool,
    /// How much longer than other metadata a reported ISR can be out of date.
    pub(crate) isr_lag_ns: u64,
}

/// The leaders of all partitions, and how often they changed.
#[derive(Debug, Clone, Default)]
pub struct Leaders {
    /// The partitions that the monitor observed, by key.
    pub partitions: BTreeMap<String, PartitionLeaders>,
    /// The number of leader changes.
    pub changes: u64,
    /// The number of times that an ISR shrank.
    pub isr_shrinks: u64,
    /// Leader changes, ISR shrinks and departures of brokers with a replica, before the clients stopped.
    pub changes_under_load: u64,
}

impl Leaders {
    /// Returns the leaders of the partition `key`, if the monitor observed it.
    pub fn of(&self, key: &str) -> Option<&PartitionLeaders> {
        self.partitions.get(key)
    }

    /// Returns whether any leader was observed.
    pub fn were_observed(&self) -> bool {
        let mut partitions = self.partitions.values();
        partitions.any(PartitionLeaders::has_had_leader)
    }

    /// Returns whether a node other than `node_id` was observed to lead `key` in `epoch`.
    pub fn is_follower(&self, key: &str, epoch: i64, node_id: i64) -> bool {
        self.of(key)
            .is_some_and(|leaders| leaders.is_follower(epoch, node_id))
    }

    /// Returns whether `node_id` was observed to lead `key` in `epoch`, or no leader of it ever was.
    pub fn may_lead(&self, key: &str, epoch: i64, node_id: i64) -> bool {
        self.of(key)
            .is_none_or(|leaders| leaders.may_lead(epoch, node_id))
    }
}
