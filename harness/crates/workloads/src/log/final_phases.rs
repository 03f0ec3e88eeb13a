//! Coordinates the last phases of a run: settling, barriers and the final read.
//!
//! The settle limit bounds all three, unless the read is still advancing. Replicas that have not been
//! read by then remain unverified.

use std::collections::BTreeMap;

use plimsoll_checkers::history::OpType;
use plimsoll_engine::session::{Agreement, ClientId, NodeIndex, Phase, TimerKind};

use super::seek::SeekingFetch;
use super::{Cx, LogWorkload, MS, Reply, record};

const RETRY_NS: u64 = 100 * MS;
/// How long the final read may make no progress once the settle limit has passed.
const PROGRESS_LIMIT_NS: u64 = 30_000 * MS;

/// A barrier send or final poll in flight.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingOp {
    pub(super) process: u64,
    pub(super) partition: i32,
    pub(super) node: NodeIndex,
}

/// The progress of reading one replica up to the barrier.
#[derive(Clone, Debug, Default)]
pub(super) struct FinalRead {
    pub(super) position: i64,
    /// The highest position so far. A corrupt offset can send a read in circles.
    pub(super) furthest: i64,
    /// The poll in progress.
    pub(super) poll: Option<SeekingFetch>,
    pub(super) done: bool,
    pub(super) process: Option<u64>,
    /// The time in nanoseconds since which every poll has failed.
    pub(super) failing_since: Option<u64>,
}

/// The state of the settle and final read phases.
#[derive(Debug, Default)]
pub struct FinalPhases {
    pub(super) deadline_ns: u64,
    pub(super) settled: bool,
    /// The time in nanoseconds since which no broker has reported a replica of some partition.
    pub(super) topic_missing_since: Option<u64>,
    /// The partitions that were missing at the last attempt to recreate the topic.
    pub(super) recreated: Vec<String>,
    pub(super) stable: Option<(u64, Agreement)>,
    pub(super) barriers: BTreeMap<i32, i64>,
    pub(super) reads: BTreeMap<ClientId, FinalRead>,
    pub(super) open: BTreeMap<ClientId, PendingOp>,
}

impl LogWorkload {
    pub(super) fn partitions(&self) -> usize {
        usize::try_from(self.config.topic.partitions).unwrap_or(0)
    }

    pub(super) fn barrier_client(&self, partition: i32) -> ClientId {
        self.setup_client() + 1 + usize::try_from(partition).unwrap_or(0)
    }

    pub(super) fn read_client(&self, partition: i32, node: NodeIndex) -> ClientId {
        let first = self.setup_client() + 1 + self.partitions();
        first + usize::try_from(partition).unwrap_or(0) * self.node_count + node
    }

    /// Returns the partition of a barrier or final read client and, for the latter, its node.
    pub(super) fn final_client_target(&self, client: ClientId) -> (i32, Option<NodeIndex>) {
        let first_barrier = self.setup_client() + 1;
        let first_read = first_barrier + self.partitions();
        let nodes = self.node_count.max(1);
        let (partition, node) = if client < first_read {
            (client - first_barrier, None)
        } else {
            (
                (client - first_read) / nodes,
                Some((client - first_read) % nodes),
            )
        };
        (i32::try_from(partition).unwrap_or(0), node)
    }

    pub(super) fn current_leader(&self, partition: i32, cx: &Cx) -> Option<(NodeIndex, i32)> {
        let view = cx.cluster.agreement();
        let agreed = view.get(&partition).or_else(|| {
            self.final_phases
                .stable
                .as_ref()
                .and_then(|(_, before)| before.get(&partition))
        })?;
        Some((cx.cluster.node_index(agreed.leader)?, agreed.leader_epoch))
    }

    pub(super) fn final_phase_reply(&mut self, client: ClientId, result: Reply, cx: &mut Cx) {
        let Some(open) = self.final_phases.open.remove(&client) else {
            return;
        };
        match self.final_client_target(client) {
            (_, None) => self.barrier_reply(client, open, result, cx),
            (_, Some(_)) => self.final_step(client, open, result, cx),
        }
    }

    pub(super) fn final_phase_timer(&mut self, client: ClientId, cx: &mut Cx) {
        if cx.now_ns >= self.final_phases.deadline_ns {
            return;
        }
        match (cx.phase(), self.final_client_target(client)) {
            (Phase::Settle, (partition, None)) => self.send_barrier(partition, cx),
            (Phase::FinalRead, (_, Some(_))) => self.poll_replica(client, cx),
            _ => {}
        }
    }

    /// Gives the final read more time, because no fixed limit suits every log and machine.
    pub(super) fn extend_deadline(&mut self, cx: &mut Cx) {
        // A cluster that has recovered acknowledges the barriers, however busy it or this machine is.
        let expects_progress = cx.phase() == Phase::FinalRead || self.has_recovered_externally(cx);
        let extension_ns = if self.is_external && expects_progress {
            PROGRESS_LIMIT_NS
        } else {
            PROGRESS_LIMIT_NS.min(cx.settings.settle_limit_ms * MS)
        };
        let deadline_ns = cx.now_ns + extension_ns;
        if deadline_ns > self.final_phases.deadline_ns {
            self.final_phases.deadline_ns = deadline_ns;
            cx.timers.set(TimerKind::Phase, deadline_ns);
        }
    }

    /// Ends the run once every replica has been read or the settle limit has passed.
    pub(super) fn advance_final_phases(&mut self, cx: &mut Cx) {
        let reads = &self.final_phases.reads;
        let complete = cx.phase() == Phase::FinalRead && reads.values().all(|read| read.done);
        if !complete {
            if cx.now_ns < self.final_phases.deadline_ns || self.read_unsettled_cluster(cx) {
                return;
            }
            self.give_up_settling(cx);
        }
        cx.finish();
    }

    pub(super) fn give_up_settling(&mut self, cx: &mut Cx) {
        let limit = "the settle limit was reached".to_owned();
        for (client, open) in std::mem::take(&mut self.final_phases.open) {
            let line = match self.final_client_target(client) {
                (_, None) => self.barrier_line(open, OpType::Info, None, Some(limit.clone()), cx),
                (_, Some(_)) => record::poll_fail(self.final_reader(open, cx), limit.clone()),
            };
            cx.record(line);
        }
        if !self.final_phases.settled {
            self.record_unsettled(cx);
        }
    }
}

/// Schedules another attempt at a barrier send or final poll.
pub(super) fn retry_later(client: ClientId, cx: &mut Cx) {
    cx.timers
        .set(TimerKind::Client(client), cx.now_ns + RETRY_NS);
}
