//! Handles `Produce` requests. The response is sent once every partition has a result.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{Node, Requester, reply};
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::io::Output;
use crate::core::messages::Response;
use crate::core::messages::client::{ClientResponse, ProduceRequest, ProduceResult};
use crate::core::metadata::Mode;
use crate::core::replica::{ProduceOutcome, Ticket};

/// The upper bound on a client-supplied timeout.
const TIMEOUT_MS_MAX: u64 = 10 * 60 * 1_000;

/// Produce requests that are waiting for acknowledgments.
#[derive(Debug, Default)]
pub(super) struct Produces {
    requests: BTreeMap<u64, Pending>,
    /// The request ID and partition position of each ticket.
    tickets: BTreeMap<Ticket, (u64, usize)>,
    deadlines: BTreeMap<(u64, u64), ()>,
}

#[derive(Debug)]
struct Pending {
    requester: Requester,
    acks: i16,
    deadline_ms: u64,
    partitions: Vec<(TopicPartition, Ticket, Option<ProduceOutcome>)>,
    outstanding: usize,
}

impl Node {
    pub(super) fn produce(
        &mut self,
        requester: Requester,
        request: ProduceRequest,
        out: &mut Vec<Output>,
    ) {
        let key = self.allocate_id();
        let deadline_ms = self.now.mono_ms + request.timeout_ms.min(TIMEOUT_MS_MAX);
        let tickets: Vec<Ticket> = request
            .partitions
            .iter()
            .map(|_| self.allocate_id())
            .collect();
        let pending = Pending {
            requester,
            acks: request.acks,
            deadline_ms,
            partitions: request
                .partitions
                .iter()
                .zip(&tickets)
                .map(|((tp, _), ticket)| (tp.clone(), *ticket, None))
                .collect(),
            outstanding: tickets.len(),
        };
        self.produces.requests.insert(key, pending);
        self.produces.deadlines.insert((deadline_ms, key), ());
        for (index, ticket) in tickets.iter().enumerate() {
            self.produces.tickets.insert(*ticket, (key, index));
        }
        let known_acks = matches!(request.acks, -1..=1);
        for ((tp, bytes), ticket) in request.partitions.into_iter().zip(tickets) {
            let acks = request.acks;
            if !known_acks {
                self.reject(ticket, ErrorCode::INVALID_REQUIRED_ACKS, out);
            } else {
                self.append_to(&tp, ticket, acks, bytes, out);
            }
        }
        self.finish_produce(key, out);
    }

    /// Routes a batch according to the partition's replication mode.
    pub(super) fn append_to(
        &mut self,
        tp: &TopicPartition,
        ticket: Ticket,
        acks: i16,
        bytes: Bytes,
        out: &mut Vec<Output>,
    ) {
        let mode = self
            .replicas
            .get(tp)
            .map(|replica| replica.replication().mode);
        match mode {
            None => self.reject(ticket, self.missing_partition_error(tp), out),
            Some(Mode::Raft) => self.propose_batch(tp, ticket, acks, bytes, out),
            Some(Mode::Quorum) => {
                let message = "a topic in mode quorum has no ordered log to produce to";
                let outcome = ProduceOutcome {
                    message: Some(message.to_owned()),
                    ..ProduceOutcome::failed(ErrorCode::INVALID_REQUEST)
                };
                self.on_produced(ticket, outcome, out);
            }
            Some(Mode::Isr | Mode::PrimarySync | Mode::PrimaryAsync) => {
                self.with_replica(tp, out, |replica, ctx, fx| {
                    replica.produce(ctx, ticket, acks, &bytes, fx);
                });
            }
        }
    }

    pub(super) fn reject(&mut self, ticket: Ticket, error: ErrorCode, out: &mut Vec<Output>) {
        self.on_produced(ticket, ProduceOutcome::failed(error), out);
    }

    pub(super) fn on_produced(
        &mut self,
        ticket: Ticket,
        outcome: ProduceOutcome,
        out: &mut Vec<Output>,
    ) {
        let Some((key, index)) = self.produces.tickets.remove(&ticket) else {
            if !self.register_produced(ticket, &outcome, out) {
                self.store_produced(ticket, out);
            }
            return;
        };
        if let Some(pending) = self.produces.requests.get_mut(&key) {
            pending.partitions[index].2 = Some(outcome);
            pending.outstanding -= 1;
        }
        self.finish_produce(key, out);
    }

    /// Sends the response if every partition has a result.
    fn finish_produce(&mut self, key: u64, out: &mut Vec<Output>) {
        if self
            .produces
            .requests
            .get(&key)
            .is_none_or(|pending| pending.outstanding > 0)
        {
            return;
        }
        let Some(pending) = self.produces.requests.remove(&key) else {
            return;
        };
        self.produces.deadlines.remove(&(pending.deadline_ms, key));
        let requester = pending.requester;
        let results: Vec<ProduceResult> = pending
            .partitions
            .into_iter()
            .map(|(tp, _, outcome)| result(tp, outcome))
            .collect();
        if pending.acks != 0 {
            out.push(reply(
                requester,
                Response::Client(ClientResponse::Produce(results)),
            ));
        } else if results.iter().all(|result| result.error.is_none()) {
            out.push(Output::Reply {
                conn: requester.conn,
                id: requester.id,
                body: None,
            });
        } else {
            out.push(Output::Close {
                conn: requester.conn,
            });
        }
    }

    /// Fails the pending produce requests for a deleted partition.
    pub(super) fn fail_pending_produces(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let outstanding: Vec<Ticket> = self
            .produces
            .requests
            .values()
            .flat_map(|pending| &pending.partitions)
            .filter(|(partition, _, outcome)| partition == tp && outcome.is_none())
            .map(|(_, ticket, _)| *ticket)
            .collect();
        for ticket in outstanding {
            self.reject(ticket, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, out);
        }
    }

    pub(super) fn expire_produces(&mut self, out: &mut Vec<Output>) {
        while let Some((&(deadline_ms, key), ())) = self.produces.deadlines.first_key_value() {
            if deadline_ms > self.now.mono_ms {
                return;
            }
            self.produces.deadlines.pop_first();
            let Some(pending) = self.produces.requests.get(&key) else {
                continue;
            };
            let outstanding: Vec<_> = pending
                .partitions
                .iter()
                .filter(|(_, _, outcome)| outcome.is_none())
                .map(|(tp, ticket, _)| (tp.clone(), *ticket))
                .collect();
            for (tp, ticket) in outstanding {
                if let Some(replica) = self.replicas.get_mut(&tp) {
                    replica.forget(ticket);
                }
                self.reject(ticket, ErrorCode::REQUEST_TIMED_OUT, out);
            }
        }
    }
}

fn result(tp: TopicPartition, outcome: Option<ProduceOutcome>) -> ProduceResult {
    let undecided = || ProduceOutcome::failed(ErrorCode::UNKNOWN_SERVER_ERROR);
    let outcome = outcome.unwrap_or_else(undecided);
    ProduceResult {
        tp,
        error: outcome.error,
        base_offset: outcome.base_offset,
        log_append_time_ms: outcome.log_append_time_ms,
        log_start: outcome.log_start,
        message: outcome.message,
    }
}
