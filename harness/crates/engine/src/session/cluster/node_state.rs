//! What is known about one node.

use std::collections::BTreeMap;

use super::recording::PollRecorder;
use crate::client::{ClientError, NodeRole};
use crate::session::MS;
use crate::session::messages::NodeReport;
use crate::session::node::NodeInfo;

#[derive(Debug, Default)]
pub(super) struct NodeState {
    pub info: NodeInfo,
    /// How many times the node has been started.
    pub incarnation: u64,
    /// The result of the last poll, or `None` if it failed.
    pub report: Option<NodeReport>,
    /// When the last poll ended.
    pub polled_ns: u64,
    /// Reports requested before this time describe a process that has since been killed or paused.
    pub valid_from_ns: u64,
    pub last_role: Option<Result<NodeRole, ClientError>>,
    /// Whether the node is down permanently, or is a spare that has not been added.
    pub is_lost: bool,
    /// Whether it runs without one of its log directories, and will for the rest of the run.
    pub has_lost_dir: bool,
    /// Whether a fault has stopped or frozen the node, and only a later step will end that.
    pub awaits_heal: bool,
    /// Whether the node has ever responded.
    pub has_responded: bool,
    /// Whether the node was restarted and has not responded since.
    pub is_restarting: bool,
    /// Whether the broker is missing from the cluster's metadata. Its reports may then be stale.
    pub is_unlisted: bool,
    /// Whether it ever reported a replica of the run's own topic.
    pub had_replicas: bool,
    /// The partitions of that topic in its last report that had any.
    pub held: Vec<i32>,
    /// When the log of each partition was last seen to grow on this node as a follower.
    pub copied_ns: BTreeMap<i32, u64>,
    pub recorder: PollRecorder,
}

impl NodeState {
    pub fn new(info: NodeInfo) -> Self {
        Self {
            is_lost: info.is_spare,
            incarnation: 1,
            info,
            ..Self::default()
        }
    }

    /// Stores the result of a poll that ended at `now_ns`.
    pub fn store(&mut self, report: Option<NodeReport>, now_ns: u64) {
        if report.is_some() {
            self.has_responded = true;
            self.is_restarting = false;
        }
        self.report = report;
        self.polled_ns = now_ns;
    }

    /// Returns the time at which the last poll was sent.
    pub fn requested_ns(&self) -> u64 {
        let took_ms = self.report.as_ref().map_or(0, |report| report.took_ms);
        self.polled_ns.saturating_sub(took_ms.saturating_mul(MS))
    }

    /// Returns the last report, unless it describes a process that has since been killed or paused.
    pub fn current_report(&self) -> Option<&NodeReport> {
        if self.requested_ns() < self.valid_from_ns {
            return None;
        }
        self.report.as_ref()
    }
}
