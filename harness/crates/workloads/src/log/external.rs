//! Ends a run on a cluster that the harness did not start.
//!
//! Such a cluster may keep a broker down, or let only leaders serve reads. The final read then
//! covers the replicas that can be read, and the history names the others.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::ReplicaUnread;
use plimsoll_engine::session::{ClientId, NodeIndex, Phase};

use super::{Cx, LogWorkload, MS};

/// How long the reads of a follower must fail before it is left out.
const UNREADABLE_NS: u64 = 5_000 * MS;

impl LogWorkload {
    /// Adapts the end of the run to a cluster that the harness did not start.
    #[must_use]
    pub fn on_external_cluster(mut self) -> Self {
        self.is_external = true;
        self
    }

    /// Starts to read the in-sync replicas of a cluster that has not settled, if every partition has
    /// a leader. The run cannot be valid, but it still reports its losses. Returns whether it did.
    pub(super) fn read_unsettled_cluster(&mut self, cx: &mut Cx) -> bool {
        let leaders = cx.cluster.leadership();
        let is_waiting = cx.phase() == Phase::Settle && !self.final_phases.settled;
        if !self.is_external || !is_waiting || leaders.len() < self.partitions() {
            return false;
        }
        self.record_unsettled(cx);
        self.final_phases.settled = true;
        self.final_phases.stable = Some((cx.now_ns, leaders));
        self.extend_deadline(cx);
        for partition in 0..self.config.topic.partitions {
            self.send_barrier(partition, cx);
        }
        true
    }

    /// Records the replicas of `partition` that are not among those to be `read`.
    pub(super) fn record_offline_replicas(&self, partition: i32, read: &[i32], cx: &mut Cx) {
        let mut skipped = cx.cluster.assignment(partition);
        skipped.retain(|id| self.is_external && !read.contains(id));
        for id in skipped {
            if let Some(node) = cx.cluster.node_index(id) {
                let reason = if cx.cluster.is_unlisted(node) {
                    "the broker is offline"
                } else {
                    "it is out of sync"
                };
                self.record_unread(partition, node, reason, cx);
            }
        }
    }

    /// Ends the read of a follower that keeps failing, once the leader has been read in full.
    /// Returns whether it did.
    pub(super) fn skip_unreadable_replica(
        &mut self,
        client: ClientId,
        error: &str,
        cx: &mut Cx,
    ) -> bool {
        if !self.is_external {
            return false;
        }
        let (partition, Some(node)) = self.final_client_target(client) else {
            return false;
        };
        let leader = self.current_leader(partition, cx);
        let leader = leader.map(|(leader, _)| self.read_client(partition, leader));
        let reads = &mut self.final_phases.reads;
        let leader_was_read = leader
            .and_then(|leader| reads.get(&leader))
            .is_some_and(|read| read.done);
        let Some(read) = reads.get_mut(&client) else {
            return false;
        };
        let since_ns = *read.failing_since.get_or_insert(cx.now_ns);
        if !leader_was_read || cx.now_ns < since_ns + UNREADABLE_NS {
            return false;
        }
        read.done = true;
        self.record_unread(partition, node, error, cx);
        true
    }

    fn record_unread(&self, partition: i32, node: NodeIndex, reason: &str, cx: &mut Cx) {
        let unread = ReplicaUnread {
            key: self.key(partition),
            node: cx.cluster.name(node).to_owned(),
            reason: reason.to_owned(),
        };
        cx.record(unread.to_op());
    }
}
