//! Routes the polls of a consumer with `client.rack` to the follower that the leader prefers (KIP-392).
//!
//! A consumer stays with that follower until a fetch fails or the follower leaves the ISR. After an
//! error the leader finishes the same poll. A follower that is only behind therefore never fails a
//! poll or moves a position, because only the leader can say that an offset is out of range.

use plimsoll_checkers::history::Observation;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::{Fetched, Response};

use super::worker::PollOp;
use super::{Cx, LogWorkload, Reply};

impl LogWorkload {
    /// Turns a poll of the leader into one of the preferred follower, or into one that asks for it.
    pub(super) fn route_by_rack(&self, worker: usize, op: &mut PollOp, cx: &Cx) {
        match self.preferred_follower(worker, op.read.fetch.partition, cx) {
            Some(follower) => op.redirect(follower),
            None => op.read.fetch.rack.clone_from(&self.config.client_rack),
        }
    }

    fn preferred_follower(&self, worker: usize, partition: i32, cx: &Cx) -> Option<NodeIndex> {
        let worker = &self.workers[worker];
        let id = *worker.preferred_replicas.get(&partition)?;
        let known = self.sides[worker.side].partition(partition)?;
        if id == known.leader || !known.isr.contains(&id) {
            return None;
        }
        cx.cluster.node_index(id)
    }

    /// Returns whether `reply` sends the poll to another node, which `op` then has.
    pub(super) fn reroute(
        &mut self,
        worker: usize,
        op: &mut PollOp,
        reply: &Reply,
        cx: &Cx,
    ) -> bool {
        let preferred = &mut self.workers[worker].preferred_replicas;
        let partition = op.read.fetch.partition;
        let fetched = match reply {
            Ok(Response::Fetched { code: 0, fetched }) => Some(fetched),
            _ => None,
        };
        if fetched.is_none()
            && let Some(leader) = op.fallback
        {
            preferred.remove(&partition);
            (op.node, op.fallback) = (leader, None);
            return true;
        }
        // Only the first request of a poll names the rack, so a poll is redirected at most once.
        if op.read.fetch.rack.take().is_none() {
            return false;
        }
        let Some(id) = fetched.and_then(|response| response.preferred_replica) else {
            return false;
        };
        // The leader serves the poll after all if it has named itself or an unknown broker.
        if let Some(follower) = cx.cluster.node_index(id).filter(|node| *node != op.node) {
            preferred.insert(partition, id);
            op.redirect(follower);
        }
        true
    }

    /// Counts a successful poll that returned records. Polls of a randomly chosen replica are left
    /// out, because they do not show whether `client.rack` led to a follower.
    pub(super) fn count_read(&mut self, op: &PollOp, fetched: &Fetched) {
        if !op.read.fetch.any_replica && !fetched.records.is_empty() {
            self.follower_reads.reads += 1;
            self.follower_reads.from_followers += u64::from(op.fallback.is_some());
        }
    }

    pub(super) fn record_follower_reads(&self, cx: &mut Cx) {
        if self.config.client_rack.is_some() {
            cx.record(self.follower_reads.to_op());
        }
    }
}

impl PollOp {
    fn redirect(&mut self, follower: NodeIndex) {
        self.fallback = Some(self.node);
        self.node = follower;
    }
}
