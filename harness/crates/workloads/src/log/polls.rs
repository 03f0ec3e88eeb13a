//! Executes consumer polls, each with an explicit offset and replica.
//!
//! A consumer's position advances only past records that it read or that retention deleted. It moves
//! back only if the leader's log was truncated below it.

use std::ops::ControlFlow;

use plimsoll_checkers::history::ReadInfo;
use plimsoll_checkers::history::error_code::OFFSET_OUT_OF_RANGE;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::{Fetch, Fetched, Request, Response};

use super::seek::{SeekingFetch, into_fetched};
use super::worker::{PollOp, WorkerState};
use super::{Cx, LogWorkload, Reply, SendMode, record};
use crate::log::generator::ReadFrom;

/// How long a broker may wait for new records.
const MAX_WAIT_MS: i32 = 50;
const MAX_BYTES: i32 = 64 * 1024;
/// Consumers fetch more bytes when records are large, to keep ahead of retention.
const RECORDS_PER_POLL: i32 = 64;
const MAX_BYTES_LARGE: i32 = 4 << 20;

impl LogWorkload {
    pub(super) fn start_poll(
        &mut self,
        worker: usize,
        partition: i32,
        from: ReadFrom,
        cx: &mut Cx,
    ) {
        let target = self.read_target(worker, partition, from, cx);
        let actor = self.actor(worker, target.map(|(node, _)| node), cx);
        let position = self.workers[worker].positions.get(&partition);
        let (key, offset) = (self.key(partition), position.copied().unwrap_or(0));
        let any_replica = matches!(from, ReadFrom::Any(_));
        let request = ReadInfo {
            from: offset,
            any_replica,
            ..ReadInfo::default()
        };
        cx.record(record::poll_invoke(actor, key, request));
        let Some((node, leader_epoch)) = target else {
            let error = "no replica in the client's metadata".to_owned();
            return self.fail_poll(worker, None, error, cx);
        };
        let record_size = i32::try_from(self.config.send.format.size.unwrap_or(0)).unwrap_or(0);
        let fetch = Fetch {
            partition,
            offset,
            leader_epoch,
            any_replica,
            exact_replica: false,
            rack: None,
            max_wait_ms: MAX_WAIT_MS,
            max_bytes: record_size
                .saturating_mul(RECORDS_PER_POLL)
                .clamp(MAX_BYTES, MAX_BYTES_LARGE),
        };
        let mut op = PollOp {
            node,
            fallback: None,
            read: SeekingFetch::new(fetch),
        };
        if !any_replica {
            self.route_by_rack(worker, &mut op, cx);
        }
        self.send_fetch(worker, op, cx);
    }

    fn send_fetch(&mut self, worker: usize, op: PollOp, cx: &mut Cx) {
        let request = Request::Fetch(op.read.fetch.clone());
        self.send_poll(worker, op, request, cx);
    }

    fn send_poll(&mut self, worker: usize, op: PollOp, request: Request, cx: &mut Cx) {
        let node = op.node;
        self.workers[worker].state = WorkerState::Polling(op);
        cx.send(worker, node, request, self.config.behavior.read_timeout_ms);
    }

    fn read_target(
        &self,
        worker: usize,
        partition: i32,
        from: ReadFrom,
        cx: &Cx,
    ) -> Option<(NodeIndex, i32)> {
        let side = &self.sides[self.workers[worker].side];
        let known = side.partition(partition)?;
        let id = match from {
            ReadFrom::Leader => side.leader(partition).map(|(id, _)| id)?,
            ReadFrom::Any(pick) => {
                let count = u64::try_from(known.replicas.len())
                    .ok()
                    .filter(|c| *c > 0)?;
                *known.replicas.get(usize::try_from(pick % count).ok()?)?
            }
        };
        Some((cx.cluster.node_index(id)?, known.leader_epoch))
    }

    pub(super) fn poll_reply(&mut self, worker: usize, mut op: PollOp, result: Reply, cx: &mut Cx) {
        if self.reroute(worker, &mut op, &result, cx) {
            return self.send_fetch(worker, op, cx);
        }
        let result = match op.read.step(result) {
            ControlFlow::Continue(request) => return self.send_poll(worker, op, request, cx),
            ControlFlow::Break(result) => result,
        };
        let fetch = &op.read.fetch;
        let may_be_misrouted = match &result {
            Ok(Response::Fetched { code, .. }) => !matches!(*code, 0 | OFFSET_OUT_OF_RANGE),
            other => other.is_err(),
        };
        if may_be_misrouted {
            self.refresh_after_error(worker, Some(op.node), cx);
        }
        let fetched = match into_fetched(result) {
            Ok(fetched) => fetched,
            Err(error) => return self.fail_poll(worker, Some(op.node), error, cx),
        };
        self.count_read(&op, &fetched);
        let positions = &mut self.workers[worker].positions;
        if positions.insert(fetch.partition, fetched.next_offset) > Some(fetch.offset) {
            cx.cluster.truncated(fetch.partition, fetch.offset);
        }
        cx.cluster
            .delivered(fetch.partition, fetched.next_offset, cx.now_ns);
        let mut read = self.read_info(op.node, fetch, &fetched, false, cx);
        self.keep_new_batches(fetch.partition, &mut read);
        let actor = self.actor(worker, Some(op.node), cx);
        let key = self.key(fetch.partition);
        cx.record(record::poll_ok(actor, key, fetched, read));
        cx.stats.reads += 1;
        self.make_free(worker, cx);
    }

    /// Every consumer reads every batch, so only the first records its header. Final reads are
    /// not enough, because retention or compaction may remove the batch before then.
    fn keep_new_batches(&mut self, partition: i32, read: &mut ReadInfo) {
        let recorded = self.batches_recorded.entry(partition).or_insert(-1);
        read.batches.retain(|batch| batch.last_offset > *recorded);
        *recorded = read
            .batches
            .last()
            .map_or(*recorded, |batch| batch.last_offset);
    }

    pub(super) fn fail_poll(
        &mut self,
        worker: usize,
        node: Option<NodeIndex>,
        error: String,
        cx: &mut Cx,
    ) {
        let line = record::poll_fail(self.actor(worker, node, cx), error);
        cx.record(line);
        self.workers[worker].state = WorkerState::Paused;
        self.pause(worker, cx);
    }

    pub(super) fn read_info(
        &self,
        node: NodeIndex,
        fetch: &Fetch,
        fetched: &Fetched,
        is_final: bool,
        cx: &Cx,
    ) -> ReadInfo {
        let replica = if fetched.is_replica_unknown {
            None
        } else {
            cx.cluster.node(node)
        };
        ReadInfo {
            from: fetch.offset,
            hw: fetched.high_watermark,
            log_start: fetched.log_start,
            replica: replica.map_or(-1, |node| node.id),
            incarnation: cx.cluster.incarnation(node),
            leader_epoch: fetch.leader_epoch,
            is_final,
            any_replica: false,
            batches: match self.config.send.mode {
                // One record per batch and no producer id: the headers would add nothing.
                SendMode::Direct if !self.config.send.idempotent => Vec::new(),
                _ => fetched.batches.clone(),
            },
        }
    }
}
