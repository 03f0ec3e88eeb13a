//! Takes in the polls of nodes, and says how recent they are.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::Op;

use super::state::ObservedCluster;
use crate::client::{ClientError, NodeRole};
use crate::session::messages::NodeReport;
use crate::session::node::NodeIndex;

impl ObservedCluster {
    /// Stores the result of a poll. Returns a history entry if there is a change to record.
    pub fn observe(
        &mut self,
        index: NodeIndex,
        report: Option<NodeReport>,
        now_ns: u64,
    ) -> Option<Op> {
        if let Some(report) = &report {
            self.numbering.discover(report);
        }
        let entry = self.record(index, report.as_ref(), now_ns);
        let has_replicas = report
            .as_ref()
            .is_some_and(|report| self.has_own_topic(report));
        let node = self.nodes.get_mut(index)?;
        node.had_replicas |= has_replicas;
        if has_replicas && let Some(report) = &report {
            let tracked = self.numbering.tracked(report);
            node.held = tracked.map(|tracked| tracked.number).collect();
        }
        node.store(report, now_ns);
        self.track_holders(index);
        entry
    }

    /// Returns the history entry for a new `report`, if it needs one, and notes which logs it shows to
    /// have grown.
    fn record(&mut self, index: NodeIndex, report: Option<&NodeReport>, now_ns: u64) -> Option<Op> {
        let node = self.nodes.get_mut(index)?;
        let previous = node.report.as_ref();
        let replicas = node
            .recorder
            .select(previous, report, &self.numbering, now_ns)?;
        // Count growth as replication only if the previous poll succeeded. A node that was down may
        // have written the new records before it stopped.
        if previous.is_some() {
            for tracked in &replicas {
                if !tracked.replica.is_leader() && node.recorder.has_grown(tracked) {
                    node.copied_ns.insert(tracked.number, now_ns);
                }
            }
        }
        let entry = node
            .recorder
            .record(&node.info.name, report, &replicas, now_ns);
        Some(entry)
    }

    /// Updates the holders from the report of `node`, to tell a deleted partition from one whose brokers
    /// are down. If a replica has only moved, the next reports bring the partition back.
    fn track_holders(&mut self, node: NodeIndex) {
        if !self.numbering.tracks_all_topics || !self.is_serving(self.name(node)) {
            return;
        }
        let Some(report) = &self.nodes[node].report else {
            return;
        };
        let held =
            BTreeSet::from_iter(self.numbering.tracked(report).map(|tracked| tracked.number));
        self.holders
            .retain(|number, nodes| held.contains(number) || !nodes.contains(&node));
        for number in held {
            self.holders.entry(number).or_default().insert(node);
        }
    }

    pub(in crate::session) fn observe_role(
        &mut self,
        index: NodeIndex,
        result: Result<NodeRole, ClientError>,
    ) {
        if let Some(node) = self.nodes.get_mut(index) {
            node.last_role = Some(result);
        }
    }

    /// Returns the result of the node's last [role query](crate::Client::role), if there was one.
    pub fn last_role(&self, index: NodeIndex) -> Option<&Result<NodeRole, ClientError>> {
        self.nodes.get(index)?.last_role.as_ref()
    }

    /// Returns whether every responding node has been polled since `time_ns`.
    pub fn was_polled_since(&self, time_ns: u64) -> bool {
        let mut responding = self.nodes.iter().filter(|node| node.report.is_some());
        responding.all(|node| node.requested_ns() >= time_ns)
    }

    /// Returns the time of the oldest current broker report, or `None` if a surviving broker did
    /// not respond.
    pub fn oldest_report_ns(&self) -> Option<u64> {
        let brokers = Vec::from_iter(self.survivors().filter(|node| node.info.is_broker));
        if brokers.iter().any(|node| node.report.is_none()) {
            return None;
        }
        brokers.iter().map(|node| node.polled_ns).min()
    }

    /// Returns when the node was last seen to have copied records of `partition` from a leader.
    pub(in crate::session) fn copied_ns(&self, name: &str, partition: i32) -> Option<u64> {
        self.node_state(name)?.copied_ns.get(&partition).copied()
    }

    /// Returns the last recorded high watermark of each partition, which outlasts a failed poll.
    pub(in crate::session) fn high_watermarks(&self) -> BTreeMap<String, i64> {
        let mut highest = BTreeMap::new();
        for (number, key) in self.partitions() {
            let recorded = self
                .nodes
                .iter()
                .filter_map(|node| node.recorder.offsets.get(&number));
            if let Some(offset) = recorded.map(|offsets| offsets.high_watermark).max() {
                highest.insert(key, offset);
            }
        }
        highest
    }
}
