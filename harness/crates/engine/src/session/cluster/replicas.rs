//! Says which partitions exist, which nodes report replicas of them, and which nodes serve.

use super::node_state::NodeState;
use super::state::ObservedCluster;
use crate::session::messages::{NodeReport, ReplicaReport};

/// One node's report of its replica of a partition.
#[derive(Clone, Copy)]
pub(super) struct ReportedReplica<'c> {
    pub node: &'c NodeState,
    pub replica: &'c ReplicaReport,
}

impl ObservedCluster {
    /// Tracks the topics that clients create. Once there is one, they replace the run's own topic.
    pub fn track_all_topics(&mut self) {
        self.numbering.tracks_all_topics = true;
    }

    /// Returns the number under which a partition is tracked.
    pub fn number(&self, topic: &str, partition: i32) -> Option<i32> {
        self.numbering.number(topic, partition)
    }

    /// Iterates over the number and name of every partition.
    pub fn partitions(&self) -> impl Iterator<Item = (i32, String)> {
        self.numbers()
            .map(|number| (number, self.numbering.key(number)))
    }

    /// Iterates over the numbers of the tracked partitions, except those of deleted topics.
    pub(super) fn numbers(&self) -> impl Iterator<Item = i32> + use<> {
        let discovered = self.numbering.discovered_numbers();
        let existing = Vec::from_iter(discovered.filter(|number| self.still_exists(*number)));
        let own = if existing.is_empty() {
            self.numbering.own_numbers()
        } else {
            0..0
        };
        own.chain(existing)
    }

    /// Returns whether a node reports a discovered partition, or its brokers may only be down.
    fn still_exists(&self, number: i32) -> bool {
        self.is_reported(number) || (self.holders.contains_key(&number) && !self.are_all_serving())
    }

    fn is_reported(&self, number: i32) -> bool {
        self.reported_replicas(number).next().is_some()
    }

    /// Returns the names of the partitions of which no node has a replica.
    pub fn missing_partitions(&self) -> Vec<String> {
        let missing = self.numbers().filter(|number| !self.is_reported(*number));
        missing.map(|number| self.numbering.key(number)).collect()
    }

    /// Iterates over what the listed nodes last reported about the partition with this `number`.
    pub(super) fn reported_replicas(
        &self,
        number: i32,
    ) -> impl Iterator<Item = ReportedReplica<'_>> {
        let (topic, index) = self.numbering.identify(number);
        let listed = self.nodes.iter().filter(|node| !node.is_unlisted);
        listed.filter_map(move |node| {
            let mut replicas = node.report.as_ref()?.partitions.iter();
            let replica =
                replicas.find(|replica| replica.partition == index && replica.topic == topic)?;
            Some(ReportedReplica { node, replica })
        })
    }

    /// Iterates over the reported replicas of the partition with this `number`, without their
    /// nodes.
    pub(super) fn replicas_of(&self, number: i32) -> impl Iterator<Item = &ReplicaReport> {
        self.reported_replicas(number)
            .map(|reported| reported.replica)
    }

    /// Returns the ids of a partition's assigned replicas, including those that are down.
    pub fn assignment(&self, partition: i32) -> Vec<i32> {
        let newest = self
            .replicas_of(partition)
            .max_by_key(|replica| replica.leader_epoch);
        newest.map_or_else(Vec::new, |replica| replica.replicas.clone())
    }

    /// Returns whether every broker that is not lost [serves](Self::is_serving).
    pub fn are_all_serving(&self) -> bool {
        let mut brokers = self.survivors().filter(|node| node.info.is_broker);
        brokers.all(|node| self.is_serving(&node.info.name))
    }

    /// Returns whether the node responds and has loaded its replicas. An open port alone is not
    /// enough.
    pub fn is_serving(&self, name: &str) -> bool {
        let Some(node) = self.node_state(name) else {
            return false;
        };
        let Some(report) = node.current_report() else {
            return false;
        };
        !node.had_replicas || self.has_own_topic(report) || self.is_unassigned(name)
    }

    /// Returns whether `report` has a replica of the run's own topic.
    pub(super) fn has_own_topic(&self, report: &NodeReport) -> bool {
        let mut replicas = report.partitions.iter();
        replicas.any(|replica| replica.topic == self.numbering.topic)
    }

    /// Returns whether every partition is known to have its replicas on other nodes.
    fn is_unassigned(&self, name: &str) -> bool {
        self.numbering.own_numbers().all(|number| {
            let replicas = self.partition_view(number).replicas;
            !replicas.is_empty() && replicas.iter().all(|replica| replica != name)
        })
    }
}

/// Counts the `replicas` that name `leader`. Brokers before Kafka 2.1 report no leader epoch, so among
/// equal epochs the majority decides which report is the newest.
pub(super) fn votes_for(leader: i32, replicas: &[&ReplicaReport]) -> usize {
    replicas
        .iter()
        .filter(|replica| replica.leader == leader)
        .count()
}
