//! The final read: fetches every replica of every partition from its log start offset through the
//! acknowledged barrier.

use std::ops::ControlFlow;

use plimsoll_engine::session::{ClientId, NodeIndex, TimerKind, key};

use super::final_phases::{FinalRead, PendingOp, RETRY_NS};
use super::seek::SeekingFetch;
use super::{Cx, LogWorkload, Reply, record};
use crate::clients::{Fetch, Request, Response, outcome};

const READ_WAIT_MS: i32 = 100;
const READ_BYTES: i32 = 1024 * 1024;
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
            return cx
                .timers
                .set(TimerKind::Client(client), cx.now_ns + RETRY_NS);
        };
        let known = self
            .final_phases
            .reads
            .get(&client)
            .cloned()
            .unwrap_or_default();
        let process = known.process.unwrap_or_else(|| cx.new_process());
        self.final_phases.open.insert(
            client,
            PendingOp {
                process,
                node,
                leader_epoch,
            },
        );
        let name = self.final_name(partition, node, cx);
        let key = key(&self.config.topic.name, partition);
        let node_name = cx.cluster.name(node);
        let actor = record::Actor {
            process,
            client: &name,
            node: Some(node_name),
        };
        cx.record(record::poll_invoke(&actor, &key, known.position, true));
        let fetch = Fetch {
            partition,
            offset: known.position,
            leader_epoch,
            any_replica: node != leader,
            exact_replica: true,
            max_wait_ms: READ_WAIT_MS,
            max_bytes: READ_BYTES,
        };
        if let Some(read) = self.final_phases.reads.get_mut(&client) {
            read.process = Some(process);
            read.poll = Some(SeekingFetch::new(fetch.clone()));
        }
        cx.send(client, node, Request::Fetch(fetch), READ_TIMEOUT_MS);
    }

    pub(super) fn final_name(&self, partition: i32, node: NodeIndex, cx: &Cx) -> String {
        let key = key(&self.config.topic.name, partition);
        format!("final-{}-{key}", cx.cluster.name(node))
    }

    /// Handles a response, which either ends the poll or moves it to the log start offset.
    pub(super) fn final_step(
        &mut self,
        client: ClientId,
        partition: i32,
        node: NodeIndex,
        open: &PendingOp,
        result: Reply,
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
        match poll.step(result) {
            ControlFlow::Continue(request) => {
                self.final_phases.open.insert(client, open.clone());
                cx.send(client, node, request, READ_TIMEOUT_MS);
            }
            ControlFlow::Break(result) => {
                *position = poll.fetch.offset;
                self.final_reply(client, partition, node, open, result, cx);
            }
        }
    }

    fn final_reply(
        &mut self,
        client: ClientId,
        partition: i32,
        node: NodeIndex,
        open: &PendingOp,
        result: Reply,
        cx: &mut Cx,
    ) {
        let name = self.final_name(partition, node, cx);
        let node_name = cx.cluster.name(node).to_owned();
        let actor = record::Actor {
            process: open.process,
            client: &name,
            node: Some(&node_name),
        };
        let error = match result {
            Ok(Response::Fetched { code: 0, fetched }) => {
                let from = self
                    .final_phases
                    .reads
                    .get(&client)
                    .map_or(0, |read| read.position);
                let info = self.read_info(node, from, open.leader_epoch, &fetched, true, cx);
                let next = fetched.next_offset;
                let key = key(&self.config.topic.name, partition);
                let line = record::poll_ok(&actor, &key, fetched, info);
                cx.record(line);
                return self.advance_read(client, partition, next, cx);
            }
            Ok(Response::Fetched { code, .. }) => outcome::name(code),
            Ok(_) => "unexpected response type".to_owned(),
            Err(error) => error.message().to_owned(),
        };
        cx.record(record::poll_fail(&actor, error.clone()));
        if self.skip_unreadable_replica(client, &error, cx) {
            return;
        }
        cx.timers
            .set(TimerKind::Client(client), cx.now_ns + RETRY_NS);
    }

    /// Moves the read position to `next` and polls again unless it is past the barrier.
    pub(super) fn advance_read(
        &mut self,
        client: ClientId,
        partition: i32,
        next: i64,
        cx: &mut Cx,
    ) {
        let barrier = self
            .final_phases
            .barriers
            .get(&partition)
            .copied()
            .unwrap_or(i64::MAX);
        let reads = &self.final_phases.reads;
        if reads.get(&client).is_some_and(|read| next > read.position) {
            self.extend_deadline(cx);
        }
        if let Some(read) = self.final_phases.reads.get_mut(&client) {
            read.position = next;
            read.failing_since = None;
            read.done = next > barrier;
            if !read.done && cx.now_ns < self.final_phases.deadline_ns {
                self.poll_replica(client, cx);
            }
        }
    }
}
