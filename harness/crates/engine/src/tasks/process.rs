//! Records well-formed operations: one at a time per process, each with exactly one completion.

use plimsoll_checkers::history::{Op, OpType, Outcome, Process, Value};

use super::TaskContext;
use crate::session::record::kind_of;

/// A sequence of operations of one client. It takes a new process number after each `info`.
pub struct ClientProcess {
    cx: TaskContext,
    client: String,
    number: u64,
}

impl TaskContext {
    /// Returns a new process that records operations under the name `client`.
    pub fn process(&self, client: &str) -> ClientProcess {
        ClientProcess::new(self.clone(), client)
    }
}

impl ClientProcess {
    fn new(cx: TaskContext, client: &str) -> Self {
        Self {
            number: cx.new_process(),
            client: client.to_owned(),
            cx,
        }
    }

    /// Records an invocation. Call it before sending the request.
    pub fn invoke(&mut self, f: &str, value: Value) -> OpenOp<'_> {
        self.invoke_with(f, value, |_| {})
    }

    /// Records an invocation after `edit` has set its optional fields.
    pub fn invoke_with(&mut self, f: &str, value: Value, edit: impl FnOnce(&mut Op)) -> OpenOp<'_> {
        let mut op = Op::new(Process::Client(self.number), OpType::Invoke, f, value);
        op.client = Some(self.client.clone());
        edit(&mut op);
        self.cx.record(op.clone());
        OpenOp {
            process: self,
            invocation: Some(op),
        }
    }
}

/// An operation that awaits its completion. Dropping it records `info`.
#[must_use]
pub struct OpenOp<'a> {
    process: &'a mut ClientProcess,
    invocation: Option<Op>,
}

impl OpenOp<'_> {
    /// Records that the operation took effect and returned `value`.
    pub fn ok(self, value: Value) {
        self.complete(Outcome::Ok, |op| op.value = value);
    }

    /// Records that the operation definitely did not take effect.
    pub fn fail(self, error: impl Into<String>) {
        self.complete(Outcome::Fail, |op| op.error = Some(error.into()));
    }

    /// Records that the operation may or may not take effect.
    pub fn info(self, error: impl Into<String>) {
        self.complete(Outcome::Info, |op| op.error = Some(error.into()));
    }

    /// Records the completion, which `edit` receives as a copy of the invocation.
    pub fn complete(mut self, outcome: Outcome, edit: impl FnOnce(&mut Op)) {
        self.record(outcome, edit);
    }

    fn record(&mut self, outcome: Outcome, edit: impl FnOnce(&mut Op)) {
        let Some(mut op) = self.invocation.take() else {
            return;
        };
        edit(&mut op);
        op.kind = kind_of(outcome);
        self.process.cx.record(op);
        if outcome == Outcome::Info {
            self.process.number = self.process.cx.new_process();
        }
    }
}

impl Drop for OpenOp<'_> {
    fn drop(&mut self) {
        self.record(Outcome::Info, |op| op.error = Some("canceled".to_owned()));
    }
}
