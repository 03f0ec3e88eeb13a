//! Appends a barrier record to each partition with `acks=all`.
//!
//! The send is retried until it is acknowledged, so duplicates are expected. The checker compares
//! replicas up to the barrier.

use plimsoll_checkers::history::error_code::REQUEST_TIMED_OUT;
use plimsoll_checkers::history::{Op, OpType, SendMop};
use plimsoll_engine::session::ClientId;
use plimsoll_kafka_client::messages::{Produce, RecordFormat, Request, Response, outcome};

use super::final_phases::{PendingOp, retry_later};
use super::{Cx, LogWorkload, Reply, record};

const BARRIER_TIMEOUT_MS: i32 = 3000;
const ACKS_ALL: i16 = -1;

impl LogWorkload {
    pub(super) fn send_barrier(&mut self, partition: i32, cx: &mut Cx) {
        let client = self.barrier_client(partition);
        let Some((node, _)) = self.current_leader(partition, cx) else {
            return retry_later(client, cx);
        };
        let op = PendingOp {
            process: cx.new_process(),
            partition,
            node,
        };
        self.final_phases.open.insert(client, op);
        let line = self.barrier_line(op, OpType::Invoke, None, None, cx);
        cx.record(line);
        let request = Request::Produce(Produce {
            partition,
            value: barrier_value(partition),
            acks: ACKS_ALL,
            timeout_ms: BARRIER_TIMEOUT_MS,
            sequence: None,
            // A compacted topic rejects null keys.
            format: RecordFormat {
                keys: self.config.send.format.keys,
                ..RecordFormat::default()
            },
        });
        let timeout_ms = u64::try_from(BARRIER_TIMEOUT_MS).unwrap_or(0) + 500;
        cx.send(client, node, request, timeout_ms);
    }

    pub(super) fn barrier_line(
        &self,
        op: PendingOp,
        kind: OpType,
        offset: Option<i64>,
        error: Option<String>,
        cx: &Cx,
    ) -> Op {
        let (key, value) = (self.key(op.partition), barrier_value(op.partition));
        let actor = record::Actor {
            process: op.process,
            client: format!("barrier-{key}"),
            node: Some(cx.cluster.name(op.node).to_owned()),
        };
        let barrier = SendMop { key, offset, value };
        let line = record::send(actor, kind, "barrier", barrier, ACKS_ALL);
        Op { error, ..line }
    }

    pub(super) fn barrier_reply(
        &mut self,
        client: ClientId,
        op: PendingOp,
        result: Reply,
        cx: &mut Cx,
    ) {
        let is_refused = matches!(
            result,
            Ok(Response::Produced { code, .. }) if code != 0 && code != REQUEST_TIMED_OUT
        );
        let (kind, offset, error) = match outcome::base_offset(result) {
            Ok(offset) => (OpType::Ok, Some(offset), None),
            Err(error) => (record::kind_of(error.outcome), None, Some(error.message)),
        };
        let line = self.barrier_line(op, kind, offset, error, cx);
        cx.record(line);
        if is_refused {
            self.limit_refused_barriers(cx);
        }
        let Some(offset) = offset else {
            return retry_later(client, cx);
        };
        self.final_phases.barriers.insert(op.partition, offset);
        if self.final_phases.barriers.len() == self.partitions() {
            self.start_final_reads(cx);
        }
    }
}

/// Returns the barrier's value. It is negative so that it cannot collide with a workload record.
fn barrier_value(partition: i32) -> i64 {
    -i64::from(partition) - 1
}
