//! Tells when the cluster cannot recover by itself, so that no step waits for that.

use super::node_state::NodeState;
use super::state::ObservedCluster;

impl ObservedCluster {
    /// Sets whether these nodes stay stopped or frozen until a later step heals their fault.
    pub(in crate::session) fn set_awaits_heal(&mut self, names: &[String], awaits_heal: bool) {
        for node in &mut self.nodes {
            if names.contains(&node.info.name) {
                node.awaits_heal = awaits_heal;
            }
        }
    }

    /// Returns whether some node does not run until a step heals it.
    pub(in crate::session) fn has_disabled_node(&self) -> bool {
        self.survivors().any(|node| node.awaits_heal)
    }

    /// Returns whether no node runs until a step heals it.
    pub(in crate::session) fn is_wholly_disabled(&self) -> bool {
        self.all_await_heal(|_| true)
    }

    /// Returns whether every broker is down for good.
    pub(in crate::session) fn has_lost_every_broker(&self) -> bool {
        !self.survivors().any(|node| node.info.is_broker)
    }

    /// Returns a partition none of whose replicas runs until a step heals it.
    pub(in crate::session) fn disabled_partition(&self) -> Option<String> {
        let is_disabled = |number: &i32| self.all_await_heal(|node| node.held.contains(number));
        let (_, key) = self.partitions().find(|(number, _)| is_disabled(number))?;
        Some(key)
    }

    fn all_await_heal(&self, is_wanted: impl Fn(&NodeState) -> bool) -> bool {
        let mut wanted = self.survivors().filter(|node| is_wanted(node)).peekable();
        wanted.peek().is_some() && wanted.all(|node| node.awaits_heal)
    }

    /// Returns whether every broker that is left responds, and has lost its replicas of the run's topic.
    pub(in crate::session) fn lacks_own_topic(&self) -> bool {
        let lacks_topic = |node: &NodeState| {
            let report = node.current_report();
            report.is_some_and(|report| !self.has_own_topic(report))
        };
        let mut brokers = self.survivors().filter(|node| node.info.is_broker);
        self.nodes.iter().any(|node| node.had_replicas) && brokers.all(lacks_topic)
    }
}
