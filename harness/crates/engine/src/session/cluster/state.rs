//! The observed cluster: its nodes, and what the session and the workload tell it about them.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::Stall;

use super::clients::ClientProgress;
use super::node_state::NodeState;
use super::numbering::Numbering;
use crate::session::client_control::ClientControl;
use crate::session::group::{ApplicationOrders, ApplicationReport, GroupReport, GroupTracker};
use crate::session::membership::MemberEvent;
use crate::session::node::{NodeIndex, NodeInfo};
use crate::session::placement::Side;

/// The minimum time limit of a wait, even if an earlier wait for the same recovery has used up the
/// limit.
pub const LAST_CHANCE_MS: u64 = 15_000;

/// A wait for the recovery that has timed out, although no fault was left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObservedStall {
    /// What did not recover.
    pub kind: Stall,
    /// For how long it made no progress.
    pub waited_ms: u64,
}

/// The last observed state of the nodes, the clients and the consumer group of a run.
pub struct ObservedCluster {
    pub(super) nodes: Vec<NodeState>,
    pub(super) numbering: Numbering,
    /// The nodes that had each discovered partition when they last served. A deleted one has no entry.
    pub(super) holders: BTreeMap<i32, BTreeSet<NodeIndex>>,
    pub(in crate::session) clients: ClientProgress,
    pub(in crate::session) group: GroupTracker,
    /// The nodes of a second cluster, which is not polled. Faults select them only by name.
    pub backup: Vec<String>,
    /// Whether a step has asked the workload to send no records.
    pub is_idle: bool,
    /// What steps have asked of the clients under test.
    pub control: ClientControl,
    /// The number of sends that have no result yet, if the workload counts them.
    pub open_sends: u64,
    /// Whether the scenario ended before its first fault, because the system made no progress.
    pub has_stalled_early: bool,
    /// The stall that ended the scenario, if one did.
    pub stall: Option<ObservedStall>,
}

impl ObservedCluster {
    /// Creates a tracker for `topic` with no observations.
    pub fn new(topic: &str, partitions: i32, nodes: Vec<NodeInfo>) -> ObservedCluster {
        ObservedCluster {
            nodes: nodes.into_iter().map(NodeState::new).collect(),
            numbering: Numbering::new(topic, partitions),
            holders: BTreeMap::new(),
            clients: ClientProgress::default(),
            group: GroupTracker::default(),
            backup: Vec::new(),
            is_idle: false,
            control: ClientControl::default(),
            open_sends: 0,
            has_stalled_early: false,
            stall: None,
        }
    }

    /// Returns what is left of `limit_ms` for the recovery of `kinds`. The time for which the scenario has
    /// waited for one of them in vain counts against it, so that no limit is spent twice.
    pub fn remaining_limit_ms(&self, kinds: &[Stall], limit_ms: u64) -> u64 {
        match self.stall {
            Some(stall) if kinds.contains(&stall.kind) => {
                let least_ms = LAST_CHANCE_MS.min(limit_ms);
                limit_ms.saturating_sub(stall.waited_ms).max(least_ms)
            }
            _ => limit_ms,
        }
    }

    /// Returns the index of the node with this id.
    pub fn node_index(&self, id: i32) -> Option<NodeIndex> {
        self.nodes.iter().position(|node| node.info.id == id)
    }

    pub(super) fn node_by_id(&self, id: i32) -> Option<&NodeState> {
        self.nodes.get(self.node_index(id)?)
    }

    pub(super) fn name_of(&self, id: i32) -> Option<String> {
        Some(self.node_by_id(id)?.info.name.clone())
    }

    /// Returns the node at `index`.
    pub fn node(&self, index: NodeIndex) -> Option<&NodeInfo> {
        self.nodes.get(index).map(|node| &node.info)
    }

    /// Returns the node's name, or `?` if `index` is out of range.
    pub fn name(&self, index: NodeIndex) -> &str {
        self.node(index).map_or("?", |node| &node.name)
    }

    /// Returns how many times the node has been started, or 0 if `index` is out of range.
    pub fn incarnation(&self, index: NodeIndex) -> u64 {
        self.nodes.get(index).map_or(0, |node| node.incarnation)
    }

    /// Returns the incarnation that the node `name` has after its next start.
    pub(in crate::session) fn next_incarnation(&self, name: &str) -> u64 {
        let node = self.nodes.iter().find(|node| node.info.name == name);
        node.map_or(0, |node| node.incarnation) + 1
    }

    /// Records that these nodes have left the controller quorum. Only a broker keeps running.
    pub(in crate::session) fn remove_controllers(&mut self, names: &[String]) {
        for node in &mut self.nodes {
            if names.contains(&node.info.name) {
                node.info.is_controller = false;
                node.is_lost |= !node.info.is_broker;
            }
        }
    }

    /// Records that a node was restarted, or that a spare was added.
    pub fn started(&mut self, name: &str, incarnation: u64) {
        if let Some(node) = self.nodes.iter_mut().find(|node| node.info.name == name) {
            if node.info.is_spare {
                node.is_lost = false;
            }
            node.incarnation = incarnation;
            node.awaits_heal = false;
            node.is_restarting = node.has_responded;
        }
    }

    /// Returns whether any restarted node has yet to respond.
    pub fn is_any_restarting(&self) -> bool {
        self.nodes.iter().any(|node| node.is_restarting)
    }

    pub(super) fn node_state(&self, name: &str) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.info.name == name)
    }

    /// Marks what these nodes have reported so far as outdated, including polls in flight.
    pub fn invalidate(&mut self, names: &[String], now_ns: u64) {
        for node in &mut self.nodes {
            if names.contains(&node.info.name) {
                node.valid_from_ns = now_ns;
            }
        }
    }

    /// Returns whether the node ever responded to a poll. Kafka's dedicated controllers are not
    /// polled.
    pub fn is_monitored(&self, name: &str) -> bool {
        self.node_state(name).is_some_and(|node| node.has_responded)
    }

    /// Marks nodes as permanently lost, so that settling does not wait for them.
    pub fn mark_lost(&mut self, names: &[String]) {
        for node in &mut self.nodes {
            if names.contains(&node.info.name) {
                node.is_lost = true;
            }
        }
    }

    /// Returns a log directory that the node reports as failed, once. Settling no longer waits for the
    /// replicas of that node that are out of sync.
    pub(in crate::session) fn lose_failed_dir(&mut self, name: &str) -> Option<String> {
        let mut nodes = self.nodes.iter_mut().filter(|node| !node.has_lost_dir);
        let node = nodes.find(|node| node.info.name == name)?;
        let dir = node.current_report()?.failed_dirs.first()?.clone();
        node.has_lost_dir = true;
        Some(dir)
    }

    /// Adds a new broker. While a broker is unlisted, settling does not wait for it.
    pub(in crate::session) fn observe_member(&mut self, event: &MemberEvent) {
        if event.node == self.nodes.len() {
            self.nodes.push(NodeState::new(event.info.clone()));
        }
        if let Some(node) = self.nodes.get_mut(event.node) {
            node.is_unlisted = !event.is_listed();
            node.is_lost = node.is_unlisted;
        }
    }

    /// Returns whether a broker is missing from the metadata of an existing cluster.
    pub fn is_unlisted(&self, node: NodeIndex) -> bool {
        self.nodes.get(node).is_some_and(|node| node.is_unlisted)
    }

    /// Returns whether a node was killed permanently.
    pub fn is_gone(&self, node: NodeIndex) -> bool {
        self.nodes.get(node).is_some_and(|node| node.is_lost)
    }

    pub(super) fn survivors(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.iter().filter(|node| !node.is_lost)
    }

    /// Records that a consumer has read `partition` up to `next_offset`.
    pub fn delivered(&mut self, partition: i32, next_offset: i64, now_ns: u64) {
        self.clients.delivered(partition, next_offset, now_ns);
    }

    /// Records that a consumer found `partition` truncated to `end_offset`. Records from there on
    /// are new again.
    pub fn truncated(&mut self, partition: i32, end_offset: i64) {
        self.clients.truncated(partition, end_offset);
    }

    /// Records that `partition` has acknowledged a write.
    pub fn acknowledged(&mut self, partition: i32, now_ns: u64) {
        self.acknowledged_to(Side::Everywhere, partition, now_ns);
    }

    /// Records that `partition` has acknowledged a write of a client on this `side`.
    pub fn acknowledged_to(&mut self, side: Side, partition: i32, now_ns: u64) {
        self.clients.acknowledged(side, partition, now_ns);
    }

    /// Records that the write which `partition` has acknowledged was sent at `start_ns`.
    pub fn acknowledged_send(&mut self, partition: i32, start_ns: u64) {
        self.clients.acknowledged_send(partition, start_ns);
    }

    /// Returns how often an instance has exited by itself.
    pub fn unexpected_instance_exits(&self) -> u64 {
        self.group.unexpected_exits
    }

    /// Stores the progress of the application under test, and returns what its workload must do.
    pub fn observe_application(&mut self, report: ApplicationReport) -> ApplicationOrders {
        self.group.observe_application(report)
    }

    /// Stores the state of the consumer group under test, by which faults are aimed and timed.
    pub fn observe_group(&mut self, report: GroupReport, seen_ns: u64) {
        self.group.observe(report, seen_ns);
    }
}
