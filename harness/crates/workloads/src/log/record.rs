//! Builds history entries for sends and polls. The journal assigns their index and time.

use plimsoll_checkers::history::member::CLOSE;
use plimsoll_checkers::history::{Op, OpType, Process, ReadInfo, SendMop, Value};
pub use plimsoll_engine::session::record::kind_of;

use plimsoll_kafka_client::messages::Fetched;

/// The process and client that perform an operation, and the node that serves it.
#[derive(Clone, Debug)]
pub struct Actor {
    pub process: u64,
    pub client: String,
    pub node: Option<String>,
}

fn op(actor: Actor, kind: OpType, f: &str, value: Value) -> Op {
    let mut op = Op::new(Process::Client(actor.process), kind, f, value);
    op.client = Some(actor.client);
    op.node = actor.node;
    op
}

/// Builds the invocation or completion of a send or barrier.
pub fn send(actor: Actor, kind: OpType, f: &str, record: SendMop, acks: i16) -> Op {
    let mut op = op(actor, kind, f, Value::Send(vec![record]));
    op.acks = Some(acks);
    op
}

/// Builds the invocation or completion of a producer's close.
pub fn close(actor: Actor, kind: OpType, error: Option<&str>) -> Op {
    let mut op = op(actor, kind, CLOSE, Value::None);
    op.error = error.map(str::to_owned);
    op
}

/// Builds a poll invocation. It includes the `request` because a failed poll's completion does not.
pub fn poll_invoke(actor: Actor, key: String, request: ReadInfo) -> Op {
    let mut op = op(actor, OpType::Invoke, "poll", Value::Poll(None));
    op.reads = [(key, request)].into_iter().collect();
    op
}

pub fn poll_fail(actor: Actor, error: String) -> Op {
    let mut op = op(actor, OpType::Fail, "poll", Value::Poll(None));
    op.error = Some(error);
    op
}

pub fn poll_ok(actor: Actor, key: String, fetched: Fetched, read: ReadInfo) -> Op {
    let records = [(key.clone(), fetched.records)].into_iter().collect();
    let mut op = op(actor, OpType::Ok, "poll", Value::Poll(Some(records)));
    op.reads = [(key, read)].into_iter().collect();
    op
}
