//! Invocations paired with their completions: the view of a history that custom checkers use.

use std::borrow::Cow;

use serde_json::Value as Json;

use super::op::{Op, OpType, Outcome};

/// One client operation: an invocation and its completion.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Operation<'h> {
    /// The `invoke` event.
    pub invocation: &'h Op,
    /// The `ok`, `fail` or `info` event. `None` if the history ended first.
    pub completion: Option<&'h Op>,
}

impl<'h> Operation<'h> {
    /// Returns the name of the operation, such as `read`.
    pub fn f(&self) -> &'h str {
        &self.invocation.f
    }

    /// Returns whether this is a write of a bundled workload. A log's barrier does not count as a
    /// write.
    pub fn is_write(&self) -> bool {
        matches!(self.f(), "send" | "write" | "cas" | "add")
    }

    /// Returns the outcome. An operation that never completed is [`Outcome::Info`].
    pub fn outcome(&self) -> Outcome {
        match self.completion.map(|completion| completion.kind) {
            Some(OpType::Ok) => Outcome::Ok,
            Some(OpType::Fail) => Outcome::Fail,
            _ => Outcome::Info,
        }
    }

    /// Returns whether the operation definitely took effect.
    pub fn is_ok(&self) -> bool {
        self.outcome() == Outcome::Ok
    }

    /// Returns the completion, if it is `ok`.
    pub fn acknowledgment(&self) -> Option<&'h Op> {
        self.completion.filter(|op| op.kind == OpType::Ok)
    }

    /// Returns the `key` field of the invocation, if it has one.
    pub fn key(&self) -> Option<&'h Json> {
        self.invocation.extra.get("key")
    }

    /// Returns the value of the invocation.
    pub fn input(&self) -> Cow<'h, Json> {
        self.invocation.value.to_json()
    }

    /// Returns the value of the completion, or null if there is none.
    pub fn output(&self) -> Cow<'h, Json> {
        let value = self.completion.map(|completion| completion.value.to_json());
        value.unwrap_or_default()
    }

    /// Returns the time from invocation to completion, in nanoseconds.
    pub fn latency_ns(&self) -> Option<u64> {
        Some(self.completion?.time.saturating_sub(self.invocation.time))
    }

    /// Returns whether this operation finished before `other` was invoked.
    ///
    /// An `info` operation precedes nothing, because it can take effect at any later time.
    pub fn precedes(&self, other: &Operation<'_>) -> bool {
        let completion = self.completion.filter(|op| op.kind != OpType::Info);
        completion.is_some_and(|completion| completion.index < other.invocation.index)
    }
}
