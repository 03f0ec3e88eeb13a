//! The monitor's polls, with their times.

use std::ops::Deref;

use plimsoll_checkers::history::Op;
use plimsoll_checkers::history::events::{NodePoll, ReplicaPoll};

/// One node's response to the monitor.
pub(crate) struct Poll {
    pub time_ns: u64,
    pub node: String,
    pub is_up: Option<bool>,
    pub failed_dirs: Vec<String>,
    pub replicas: Vec<ReplicaState>,
}

/// The state of one partition, with the node that reported it and the time of its response.
pub(crate) struct ReplicaState {
    pub node: String,
    pub time_ns: u64,
    poll: ReplicaPoll,
}

impl Deref for ReplicaState {
    type Target = ReplicaPoll;

    fn deref(&self) -> &ReplicaPoll {
        &self.poll
    }
}

impl Poll {
    pub(super) fn new((op, poll): (&Op, NodePoll)) -> Self {
        let node = poll.node;
        let time_ns = op.time;
        let state = |poll| ReplicaState {
            node: node.clone(),
            time_ns,
            poll,
        };
        Self {
            replicas: poll.partitions.into_iter().map(state).collect(),
            time_ns,
            node,
            is_up: poll.up,
            failed_dirs: poll.failed_dirs,
        }
    }
}
