//! The final read: fetches every replica of every partition from its log start offset through the
//! acknowledged barrier.

use std::ops::ControlFlow;

use plimsoll_checkers::history::ReadInfo;
use plimsoll_engine::session::ClientId;
use plimsoll_kafka_client::messages::{Fetch, Request};

use super::final_phases::{FinalRead, PendingOp, retry_later};
use super::seek::{SeekingFetch, into_fetched};
use super::{Cx, LogWorkload, Reply, record};

const READ_WAIT_MS: i32 = 100;

const READ_TIMEOUT_MS: u64 = 3000;

impl LogWorkload {
    pub(super) fn start_final_reads(&mut self, cx: &mut Cx) {
        cx.begin_final_read();
        // Brokers may have joined an existing cluster.
        self.node_count = cx.settings.nodes.len();
        let agreement = match &self.final_phases.stable {
            Some((_, agreement)) => agreement.clone(),
            None => cx.cluster.agreement(),
        };
        for (partition, agreed) in agreement {
            self.record_offline_replicas(partition, &agreed.replicas, cx);
            for node in agreed
                .replicas
                .iter()
                .filter_map(|id| cx.cluster.node_index(*id))
            {
                let client = self.read_client(partition, node);
                self.final_phases.reads.insert(client, FinalRead::default());
            }
        }
        let clients: Vec<ClientId> = self.final_phases.reads.keys().copied().collect();
        for client in clients {
            self.poll_replica(client, cx);
        }
    }

    /// Starts the next poll of one replica.
    pub(super) fn poll_replica(&mut self, client: ClientId, cx: &mut Cx) {
        let (partition, Some(node)) = self.final_client_target(client) else {
            return;
        };
        let Some((leader, leader_epoch)) = self.current_leader(partition, cx) else {
            return retry_later(client, cx);
        };
        let Some(read) = self.final_phases.reads.get_mut(&client) else {
            return;
        };
        let fetch = Fetch {
            leader_epoch,
            any_replica: node != leader,
            exact_replica: true,
            max_wait_ms: READ_WAIT_MS,
            ..Fetch::new(partition, read.position)
        };
        read.poll = Some(SeekingFetch::new(fetch.clone()));
        let op = PendingOp {
            process: *read.process.get_or_insert_with(|| cx.new_process()),
            partition,
            node,
        };
        self.final_phases.open.insert(client, op);
        let (reader, key) = (self.final_reader(op, cx), self.key(partition));
        let request = ReadInfo {
            from: fetch.offset,
            is_final: true,
            ..ReadInfo::default()
        };
        cx.record(record::poll_invoke(reader, key, request));
        cx.send(client, node, Request::Fetch(fetch), READ_TIMEOUT_MS);
    }

    pub(super) fn final_reader(&self, op: PendingOp, cx: &Cx) -> record::Actor {
        let node = cx.cluster.name(op.node);
        record::Actor {
            process: op.process,
            client: format!("final-{node}-{}", self.key(op.partition)),
            node: Some(node.to_owned()),
        }
    }

    /// Handles a response, which either ends the poll or moves it to the log start offset.
    pub(super) fn final_step(
        &mut self,
        client: ClientId,
        op: PendingOp,
        reply: Reply,
        cx: &mut Cx,
    ) {
        let Some(FinalRead {
            position,
            poll: Some(poll),
            ..
        }) = self.final_phases.reads.get_mut(&client)
        else {
            return;
        };
        let reply = match poll.step(reply) {
            ControlFlow::Continue(request) => {
                self.final_phases.open.insert(client, op);
                return cx.send(client, op.node, request, READ_TIMEOUT_MS);
            }
            ControlFlow::Break(reply) => reply,
        };
        *position = poll.fetch.offset;
        let fetch = poll.fetch.clone();
        let reader = self.final_reader(op, cx);
        match into_fetched(reply) {
            Ok(fetched) => {
                let info = self.read_info(op.node, &fetch, &fetched, true, cx);
                let (key, next) = (self.key(op.partition), fetched.next_offset);
                cx.record(record::poll_ok(reader, key, fetched, info));
                self.advance_read(client, op.partition, next, cx);
            }
            Err(error) => {
                cx.record(record::poll_fail(reader, error.clone()));
                if !self.skip_unreadable_replica(client, &error, cx) {
                    retry_later(client, cx);
                }
            }
        }
    }

    /// Moves the read position to `next` and polls again unless it is past the barrier.
    fn advance_read(&mut self, client: ClientId, partition: i32, next: i64, cx: &mut Cx) {
        let Some(read) = self.final_phases.reads.get_mut(&client) else {
            return;
        };
        let barrier = self.final_phases.barriers.get(&partition);
        let done = barrier.is_some_and(|barrier| next > *barrier);
        (read.position, read.done, read.failing_since) = (next, done, None);
        if next > read.furthest {
            read.furthest = next;
            self.extend_deadline(cx);
        }
        if !done && cx.now_ns < self.final_phases.deadline_ns {
            self.poll_replica(client, cx);
        }
    }
}
