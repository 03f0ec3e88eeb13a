//! Consumers: each read names its offset and its replica. A position moves
//! only forward, by what was read or what retention deleted: a reset would hide a loss.

use std::ops::ControlFlow;

use plimsoll_checkers::history::ReadInfo;

use super::config::{SendBy, key};
use super::messages::{Command, NodeIndex};
use super::seek::SeekingFetch;
use super::worker::{PollOp, State};
use super::{Out, Reply, Session, record};
use crate::clients::{Fetch, Request, Response, outcome};
use crate::workload::ReadFrom;

/// How long a broker may hold a read that has nothing to give.
const MAX_WAIT_MS: i32 = 50;
const MAX_BYTES: i32 = 64 * 1024;
/// Consumers fetch more bytes when records are large, to keep ahead of retention.
const RECORDS_PER_POLL: i32 = 64;
const MAX_BYTES_LARGE: i32 = 4 << 20;
const READ_TIMEOUT_MS: u64 = 1500;

impl Session {
    pub(super) fn start_poll(
        &mut self,
        worker: usize,
        partition: i32,
        from: ReadFrom,
        out: Out<'_>,
    ) {
        let target = self.read_target(worker, partition, from);
        let node = target.map(|(node, _)| self.cluster.name(node).to_owned());
        let offset = self.workers[worker]
            .positions
            .get(&partition)
            .copied()
            .unwrap_or(0);
        let key = key(&self.config.topic.name, partition);
        let line = record::poll_invoke(&self.actor(worker, node.as_deref()), &key, offset, false);
        out.push(Command::Record(Box::new(line)));
        let Some((node, leader_epoch)) = target else {
            return self.fail_poll(worker, None, "no replica is known here".to_owned(), out);
        };
        let record_size = i32::try_from(self.config.send.format.size.unwrap_or(0)).unwrap_or(0);
        let fetch = Fetch {
            partition,
            offset,
            leader_epoch,
            any_replica: matches!(from, ReadFrom::Any(_)),
            max_wait_ms: MAX_WAIT_MS,
            max_bytes: record_size
                .saturating_mul(RECORDS_PER_POLL)
                .clamp(MAX_BYTES, MAX_BYTES_LARGE),
        };
        let read = SeekingFetch::new(fetch.clone());
        self.send_poll(worker, PollOp { node, read }, Request::Fetch(fetch), out);
    }

    fn send_poll(&mut self, worker: usize, op: PollOp, request: Request, out: Out<'_>) {
        let node = op.node;
        self.workers[worker].state = State::Polling(op);
        out.push(Command::Send {
            client: worker,
            node,
            request,
            timeout_ms: READ_TIMEOUT_MS,
        });
    }

    fn read_target(
        &self,
        worker: usize,
        partition: i32,
        from: ReadFrom,
    ) -> Option<(NodeIndex, i32)> {
        let side = &self.sides[self.workers[worker].side];
        let known = side.partition(partition)?;
        let id = match from {
            ReadFrom::Leader => side.leader(partition)?.0,
            ReadFrom::Any(pick) => {
                let count = u64::try_from(known.replicas.len())
                    .ok()
                    .filter(|c| *c > 0)?;
                *known.replicas.get(usize::try_from(pick % count).ok()?)?
            }
        };
        Some((self.cluster.node_of_id(id)?, known.leader_epoch))
    }

    pub(super) fn poll_reply(
        &mut self,
        worker: usize,
        mut op: PollOp,
        result: Reply,
        out: Out<'_>,
    ) {
        let result = match op.read.step(result) {
            ControlFlow::Continue(request) => return self.send_poll(worker, op, request, out),
            ControlFlow::Break(result) => result,
        };
        let asked = op.read.fetch;
        let fetched = match result {
            Ok(Response::Fetched { code: 0, fetched }) => fetched,
            Ok(Response::Fetched { code, .. }) => {
                if code != 1 {
                    self.want_refresh(self.workers[worker].side);
                }
                return self.fail_poll(worker, Some(op.node), outcome::name(code), out);
            }
            Ok(_) => {
                let error = "an answer of another kind".to_owned();
                return self.fail_poll(worker, Some(op.node), error, out);
            }
            Err(broken) => {
                self.want_refresh(self.workers[worker].side);
                return self.fail_poll(worker, Some(op.node), broken.text().to_owned(), out);
            }
        };
        self.workers[worker]
            .positions
            .insert(asked.partition, fetched.next_offset);
        let mut read = self.read_info(op.node, asked.offset, asked.leader_epoch, &fetched, false);
        self.keep_new_batches(asked.partition, &mut read);
        let node = self.cluster.name(op.node);
        let key = key(&self.config.topic.name, asked.partition);
        let line = record::poll_ok(&self.actor(worker, Some(node)), &key, fetched, read);
        out.push(Command::Record(Box::new(line)));
        self.stats.reads += 1;
        self.make_free(worker, out);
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
        out: Out<'_>,
    ) {
        let node = node.map(|node| self.cluster.name(node));
        let line = record::poll_fail(&self.actor(worker, node), error);
        out.push(Command::Record(Box::new(line)));
        self.workers[worker].state = State::Resting;
        self.rest(worker);
    }

    pub(super) fn read_info(
        &self,
        node: NodeIndex,
        from: i64,
        leader_epoch: i32,
        fetched: &crate::clients::Fetched,
        is_final: bool,
    ) -> ReadInfo {
        ReadInfo {
            from,
            hw: fetched.high_watermark,
            log_start: fetched.log_start,
            replica: self.cluster.node(node).map_or(-1, |node| node.id),
            incarnation: self.cluster.incarnation(node),
            leader_epoch,
            is_final,
            batches: match self.config.send.by {
                // One record per batch and no producer id: the headers would add nothing.
                SendBy::Request if !self.config.send.idempotent => Vec::new(),
                _ => fetched.batches.clone(),
            },
        }
    }
}
