//! Executes sends. Each operation is one record, and each attempt is one request.
//!
//! The [`outcome`] module classifies errors. Retries are recorded as attempts of the operation.

use plimsoll_checkers::history::{Attempt, Op, OpType, Outcome, SendMop, error_code};
use plimsoll_engine::ClientError;
use plimsoll_engine::session::{NodeIndex, TimerKind};
use plimsoll_kafka_client::messages::{Produce, Request, Response};
use rand::RngExt;

use super::worker::{Identity, SendOp, WorkerState};
use super::{Cx, LogWorkload, MS, Reply, SendMode, record};

/// The pause after an unsuccessful operation, before up to 50% of jitter is added.
const PAUSE_NS: u64 = 60_000_000;
/// Kafka's default for `retry.backoff.ms`.
const RETRY_NS: u64 = 100_000_000;
/// Kafka's default for `retry.backoff.max.ms`.
const RETRY_NS_MAX: u64 = 1_000_000_000;
/// The allowance for network delay on top of the broker's timeout.
const RESPONSE_GRACE_MS: u64 = 500;
const PRODUCER_ID_TIMEOUT_MS: u64 = 1000;

/// The result of one attempt.
pub(super) struct AttemptResult {
    pub outcome: Outcome,
    pub offset: Option<i64>,
    pub error: Option<String>,
    pub retry: bool,
    /// Whether the harness stopped waiting for the result.
    pub is_abandoned: bool,
}

impl AttemptResult {
    /// Returns the result of a send whose response will never arrive.
    pub fn unknown(reason: &str) -> Self {
        Self {
            outcome: Outcome::Info,
            offset: None,
            error: Some(reason.to_owned()),
            retry: false,
            is_abandoned: true,
        }
    }
}

impl LogWorkload {
    pub(super) fn start_send(&mut self, worker: usize, partition: i32, value: i64, cx: &mut Cx) {
        let sequence = self.workers[worker]
            .identity
            .as_ref()
            .map(|i| i.sequence(partition));
        let op = SendOp {
            sequence,
            ..SendOp::new(partition, value, cx.now_ns)
        };
        self.record_send(self.actor(worker, None, cx), &op, cx);
        self.attempt(worker, op, cx);
    }

    /// Records the invocation of a send.
    pub(super) fn record_send(&self, actor: record::Actor, op: &SendOp, cx: &mut Cx) {
        cx.record(self.send_line(actor, op, OpType::Invoke, None));
        cx.cluster.open_sends += 1;
    }

    /// Sends one attempt to the leader in the client's metadata.
    pub(super) fn attempt(&mut self, worker: usize, mut op: SendOp, cx: &mut Cx) {
        op.sent_ns = cx.now_ns;
        if self.config.send.mode != SendMode::Direct {
            return self.send_via_library(worker, op, cx);
        }
        let side = self.workers[worker].side;
        let leader = self.sides[side].leader(op.partition);
        let node = leader.and_then(|(id, _)| cx.cluster.node_index(id));
        op.node = node;
        let Some(node) = node else {
            let error = "no leader in the client's metadata".to_owned();
            let result = Err(ClientError::Failed(error));
            return self.send_reply(worker, op, result, cx);
        };
        let request = Request::Produce(self.produce(&op));
        self.workers[worker].state = WorkerState::Sending(op);
        let timeout_ms = self.config.send.request_timeout_ms + RESPONSE_GRACE_MS;
        cx.send(worker, node, request, timeout_ms);
    }

    /// Passes the record to the client library, whose delivery report becomes the response.
    fn send_via_library(&mut self, worker: usize, op: SendOp, cx: &mut Cx) {
        let produce = self.produce(&op);
        self.workers[worker].state = WorkerState::Sending(op);
        // The library chooses the broker and enforces its own timeout.
        cx.send(worker, 0, Request::Produce(produce), 0);
    }

    pub(super) fn produce(&self, op: &SendOp) -> Produce {
        let policy = self.config.send;
        Produce {
            partition: op.partition,
            value: op.value,
            acks: policy.acks,
            timeout_ms: i32::try_from(policy.request_timeout_ms).unwrap_or(i32::MAX),
            sequence: op.sequence,
            format: policy.format,
        }
    }

    pub(super) fn send_reply(&mut self, worker: usize, mut op: SendOp, result: Reply, cx: &mut Cx) {
        let is_sequence_lost = matches!(
            result,
            Ok(Response::Produced {
                code: error_code::OUT_OF_ORDER_SEQUENCE_NUMBER | error_code::UNKNOWN_PRODUCER_ID,
                ..
            })
        );
        if is_sequence_lost {
            // The log has lost this producer's last records, so the broker would reject all of its later
            // ones. Kafka's clients also start a new sequence then (KIP-360).
            self.workers[worker].identity = None;
        }
        let keeps_metadata = self.config.behavior.is_like_java && lacks_replicas(&result);
        let result = classify(result, self.config.send.acks);
        let node = op.node.map_or("-", |node| cx.cluster.name(node)).to_owned();
        op.attempts.push(Attempt {
            node,
            outcome: result.outcome,
            error: result.error.clone(),
            time: op.sent_ns,
        });
        if result.outcome != Outcome::Ok && !keeps_metadata {
            self.refresh_after_error(worker, op.node, cx);
        }
        let used = u32::try_from(op.attempts.len()).unwrap_or(u32::MAX);
        let again = result.outcome != Outcome::Ok
            && result.retry
            && !is_sequence_lost
            && self.config.send.mode == SendMode::Direct
            && used <= self.config.send.retries
            && !self.has_expired(&op, cx)
            && cx.phase().runs_clients();
        if again {
            self.workers[worker].state = WorkerState::BeforeRetry(op);
            return self.back_off(worker, used, cx);
        }
        self.finish_send(worker, &op, result, cx);
    }

    /// Returns whether the delivery timeout of `op` has passed.
    fn has_expired(&self, op: &SendOp, cx: &Cx) -> bool {
        let timeout_ms = self.config.behavior.delivery_timeout_ms;
        let first = op.attempts.first().zip(timeout_ms);
        first.is_some_and(|(attempt, timeout_ms)| cx.now_ns >= attempt.time + timeout_ms * MS)
    }

    pub(super) fn finish_send(
        &mut self,
        worker: usize,
        op: &SendOp,
        result: AttemptResult,
        cx: &mut Cx,
    ) {
        let outcome = self.record_result(self.actor(worker, op.node, cx), op, result, cx);
        if outcome == Outcome::Ok {
            let side = self.workers[worker].plan.side;
            cx.cluster.acknowledged_to(side, op.partition, cx.now_ns);
        }
        self.after_send(worker, op.partition, outcome, cx);
    }

    /// Records the completion of a send whose last attempt had this `result`, and returns its outcome.
    pub(super) fn record_result(
        &mut self,
        actor: record::Actor,
        op: &SendOp,
        result: AttemptResult,
        cx: &mut Cx,
    ) -> Outcome {
        let outcome = op.outcome(result.outcome);
        let mut line = self.send_line(actor, op, record::kind_of(outcome), result.offset);
        line.error = result.error;
        if result.is_abandoned {
            line.mark_abandoned();
        }
        line.attempts = match self.config.send.mode {
            // An empty list means that the number of attempts is unknown.
            SendMode::Library { may_resend: true } => Some(Vec::new()),
            SendMode::Direct if self.config.send.retries > 0 => Some(op.attempts.clone()),
            _ => None,
        };
        cx.record(line);
        cx.stats.count_send(outcome);
        cx.cluster.open_sends = cx.cluster.open_sends.saturating_sub(1);
        if outcome == Outcome::Ok {
            cx.cluster.acknowledged(op.partition, cx.now_ns);
            cx.cluster.acknowledged_send(op.partition, op.sent_ns);
            if let Some(embedding) = &mut self.embedding {
                embedding.acknowledged.push((op.partition, op.value));
            }
        }
        outcome
    }

    fn after_send(&mut self, worker: usize, partition: i32, outcome: Outcome, cx: &mut Cx) {
        if outcome == Outcome::Info {
            // The sequence number may or may not have been used, so a new producer ID is needed.
            self.workers[worker].identity = None;
            self.workers[worker].process = cx.new_process();
        }
        if outcome == Outcome::Ok {
            if let Some(identity) = &mut self.workers[worker].identity {
                identity.advance(partition);
            }
            return self.make_free(worker, cx);
        }
        self.workers[worker].state = WorkerState::Paused;
        self.pause(worker, cx);
    }

    /// Completes a send that is waiting to retry when the clients stop.
    pub(super) fn give_up_retry(&mut self, worker: usize, op: &SendOp, cx: &mut Cx) {
        let last = op.attempts.last();
        let result = AttemptResult {
            outcome: last.map_or(Outcome::Fail, |attempt| attempt.outcome),
            offset: None,
            error: last.and_then(|attempt| attempt.error.clone()),
            retry: false,
            is_abandoned: false,
        };
        self.finish_send(worker, op, result, cx);
    }

    pub(super) fn pause(&mut self, worker: usize, cx: &mut Cx) {
        let pause = PAUSE_NS + self.jitter.random_range(0..PAUSE_NS / 2);
        cx.timers.set(TimerKind::Client(worker), cx.now_ns + pause);
    }

    /// Schedules a retry with exponential backoff and jitter (KIP-580).
    fn back_off(&mut self, worker: usize, attempts: u32, cx: &mut Cx) {
        let doubled = RETRY_NS << attempts.saturating_sub(1).min(4);
        let wait = doubled.min(RETRY_NS_MAX) + self.jitter.random_range(0..RETRY_NS / 5);
        cx.timers.set(TimerKind::Client(worker), cx.now_ns + wait);
    }

    pub(super) fn request_producer_id(&mut self, worker: usize, cx: &mut Cx) {
        if self.config.gets_first_id_alone && self.awaits_first_producer_id() {
            self.workers[worker].state = WorkerState::Paused;
            return self.pause(worker, cx);
        }
        let side = self.workers[worker].side;
        let node = self.next_broker(side, cx);
        self.workers[worker].state = WorkerState::AwaitingProducerId;
        let request = Request::InitProducerId;
        cx.send(worker, node, request, PRODUCER_ID_TIMEOUT_MS);
    }

    fn awaits_first_producer_id(&self) -> bool {
        let mut workers = self.workers.iter();
        let has_none = workers.clone().all(|worker| worker.identity.is_none());
        has_none && workers.any(|worker| worker.state == WorkerState::AwaitingProducerId)
    }

    /// Handles an InitProducerId response. The worker's timer then frees it or retries.
    pub(super) fn producer_id_reply(&mut self, worker: usize, result: Reply, cx: &mut Cx) {
        if let Ok(Response::ProducerId {
            code: 0,
            producer_id,
            producer_epoch,
        }) = result
        {
            self.workers[worker].identity = Some(Identity::new(producer_id, producer_epoch));
            cx.timers.set(TimerKind::Client(worker), cx.now_ns);
        } else {
            self.pause(worker, cx);
        }
    }

    fn send_line(
        &self,
        actor: record::Actor,
        op: &SendOp,
        kind: OpType,
        offset: Option<i64>,
    ) -> Op {
        let (key, value) = (self.key(op.partition), op.value);
        let acks = self.config.send.acks;
        record::send(actor, kind, "send", SendMop { key, offset, value }, acks)
    }

    pub(super) fn actor(&self, worker: usize, node: Option<NodeIndex>, cx: &Cx) -> record::Actor {
        let worker = &self.workers[worker];
        record::Actor {
            process: worker.process,
            client: worker.plan.name.clone(),
            node: node.map(|node| cx.cluster.name(node).to_owned()),
        }
    }
}

/// Returns whether the send failed because the leader has too few in-sync replicas. The leader is
/// still the right one, so this error needs no metadata refresh.
fn lacks_replicas(result: &Reply) -> bool {
    use error_code::{NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND};
    matches!(
        result,
        Ok(Response::Produced {
            code: NOT_ENOUGH_REPLICAS | NOT_ENOUGH_REPLICAS_AFTER_APPEND,
            ..
        })
    )
}

pub(super) fn classify(result: Reply, acks: i16) -> AttemptResult {
    let with = |outcome, offset, error, retry| AttemptResult {
        outcome,
        offset,
        error,
        retry,
        is_abandoned: false,
    };
    match result {
        Ok(Response::Written) => with(Outcome::Ok, None, None, false),
        Ok(Response::Produced { code: 0, offset }) => with(Outcome::Ok, Some(offset), None, false),
        Ok(Response::Produced { code, .. }) => {
            let (outcome, retry) = (
                error_code::produce_outcome(code, acks),
                !error_code::is_bad_batch(code),
            );
            with(outcome, None, Some(error_code::name(code)), retry)
        }
        Ok(_) => with(
            Outcome::Info,
            None,
            Some("unexpected response type".to_owned()),
            false,
        ),
        Err(error) => {
            let message = Some(error.message().to_owned());
            with(error.outcome(), None, message, true)
        }
    }
}
