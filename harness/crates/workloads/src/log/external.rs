//! Ends a run on a cluster that the harness did not start.
//!
//! Such a cluster may keep a broker down, or let only leaders serve reads. The final read then
//! covers the replicas that can be read, and the history names the others.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::ReplicaUnread;
use plimsoll_engine::session::{ClientId, NodeIndex, Phase, TimerKind};

use super::{Cx, LogWorkload, MS};

/// How long the reads of a follower must fail before it is left out.
const UNREADABLE_NS: u64 = 5_000 * MS;

/// How long a cluster may take to settle after Ctrl-C, and then to acknowledge the barriers if it
/// has not recovered or refuses them.
const STOPPED_SETTLE_LIMIT_MS: u64 = 5_000;

impl LogWorkload {
    /// Adapts the end of the run to a cluster that the harness did not start. If it `hurries_when_stopped`,
    /// it waits only a few seconds for the cluster to settle after Ctrl-C.
    #[must_use]
    pub fn on_external_cluster(mut self, hurries_when_stopped: bool) -> Self {
        self.is_external = true;
        self.hurries_when_stopped = hurries_when_stopped;
        self
    }

    /// Ctrl-C says that the maintenance is over, and asks for the state of the cluster now. Only the
    /// faults that the run has injected itself get their time to heal.
    pub(super) fn hurry_if_stopped(&mut self, cx: &mut Cx) {
        if !self.hurries_when_stopped || !cx.is_stopping || cx.stats.faults > 0 {
            return;
        }
        self.hurries_when_stopped = false;
        cx.settings.settle_limit_ms = cx.settings.settle_limit_ms.min(STOPPED_SETTLE_LIMIT_MS);
        if matches!(cx.phase(), Phase::Heal | Phase::Settle) {
            self.start_settle_limit(cx);
        }
    }

    /// Returns whether every partition has one leader and a full ISR, according to the brokers that respond.
    /// Such a cluster has recovered, even if the harness cannot reach one of its brokers.
    pub(super) fn has_recovered_externally(&self, cx: &Cx) -> bool {
        let is_replicated = |partition| {
            let state = cx.cluster.partition_state(partition);
            state.is_some_and(|state| state.leader.is_some() && state.isr.len() == state.replicas)
        };
        self.is_external
            && cx.cluster.older_leaders().is_empty()
            && (0..self.config.topic.partitions).all(is_replicated)
    }

    /// Starts to read the in-sync replicas of a cluster that has not settled, if every partition has
    /// a leader. The run cannot be valid, but it still reports its losses. Returns whether it did.
    pub(super) fn read_unsettled_cluster(&mut self, cx: &mut Cx) -> bool {
        let mut leaders = cx.cluster.leadership();
        let is_waiting = cx.phase() == Phase::Settle && !self.final_phases.settled;
        if !self.is_external || !is_waiting || leaders.len() < self.partitions() {
            return false;
        }
        self.record_unsettled(cx);
        self.final_phases.settled = true;
        for state in leaders.values_mut() {
            state.replicas.retain(|id| responds(*id, cx));
        }
        self.final_phases.stable = Some((cx.now_ns, leaders));
        self.extend_deadline(cx);
        for partition in 0..self.config.topic.partitions {
            self.send_barrier(partition, cx);
        }
        true
    }

    /// A broker that refuses a barrier is not merely slow, so it gets no more than the settle limit.
    pub(super) fn limit_refused_barriers(&mut self, cx: &mut Cx) {
        let deadline_ns = cx.now_ns + cx.settings.settle_limit_ms * MS;
        if self.is_external && deadline_ns < self.final_phases.deadline_ns {
            self.final_phases.deadline_ns = deadline_ns;
            cx.timers.set(TimerKind::Phase, deadline_ns);
        }
    }

    /// Records the replicas of `partition` that are not among those to be `read`.
    pub(super) fn record_offline_replicas(&self, partition: i32, read: &[i32], cx: &mut Cx) {
        let mut skipped = cx.cluster.assignment(partition);
        skipped.retain(|id| self.is_external && !read.contains(id));
        for id in skipped {
            if let Some(node) = cx.cluster.node_index(id) {
                let reason = if cx.cluster.is_unlisted(node) {
                    "the broker is offline"
                } else if !responds(id, cx) {
                    "the broker does not respond"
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

fn responds(broker: i32, cx: &Cx) -> bool {
    let node = cx.cluster.node_index(broker);
    node.is_some_and(|node| cx.cluster.is_serving(cx.cluster.name(node)))
}
