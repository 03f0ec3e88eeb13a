//! The request type of a generated workload.

use plimsoll_checkers::history::{Op, OpType, Outcome, Process};
use plimsoll_engine::ClientError;
use serde_json::Value;

/// One operation, in Jepsen's terms: a function name, an optional key and a value.
///
/// The client's response is recorded as the value of the completion. A write may respond with
/// `Value::Null` to keep the value of its invocation.
#[derive(Clone, Debug, PartialEq)]
pub struct Request {
    /// The function, such as `read` or `add`.
    pub f: &'static str,
    /// The object to operate on. The built-in models check each key independently.
    pub key: Option<String>,
    /// The argument, or `Value::Null`.
    pub value: Value,
    pub(super) node: Option<String>,
    pub(super) is_write: bool,
    pub(super) is_recorded: bool,
}

impl Request {
    /// Returns an operation without side effects. Any error is recorded as `fail`.
    pub fn read(f: &'static str) -> Self {
        Self {
            f,
            key: None,
            node: None,
            value: Value::Null,
            is_write: false,
            is_recorded: true,
        }
    }

    /// Returns an operation that may change state, even if it ends in a timeout.
    pub fn write(f: &'static str, value: impl Into<Value>) -> Self {
        Self {
            f,
            key: None,
            node: None,
            value: value.into(),
            is_write: true,
            is_recorded: true,
        }
    }

    /// Sets the key.
    #[must_use]
    pub fn with_key(mut self, key: impl ToString) -> Self {
        self.key = Some(key.to_string());
        self
    }

    /// Sends the request to the node with this name, such as `n1`, instead of the default one or the
    /// leader. The client stays on its own side of a network partition.
    #[must_use]
    pub fn with_node(mut self, name: impl Into<String>) -> Self {
        self.node = Some(name.into());
        self
    }

    pub(super) fn outcome(&self, result: &Result<Value, ClientError>) -> Outcome {
        match result {
            Ok(_) => Outcome::Ok,
            Err(error) if self.is_write => error.outcome(),
            Err(_) => Outcome::Fail,
        }
    }

    pub(super) fn to_op(&self, process: u64, kind: OpType) -> Op {
        let mut op = Op::new(
            Process::Client(process),
            kind,
            self.f,
            self.value.clone().into(),
        );
        if let Some(key) = &self.key {
            op.extra.insert("key".to_owned(), key.as_str().into());
        }
        op
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_write_with_an_unclassified_error_is_indeterminate() {
        let reset = Err(std::io::Error::other("connection reset").into());
        let rejected = Err(ClientError::Failed("read-only".to_owned()));
        assert_eq!(Request::write("add", 1).outcome(&reset), Outcome::Info);
        assert_eq!(Request::write("add", 1).outcome(&rejected), Outcome::Fail);
        assert_eq!(Request::read("read").outcome(&reset), Outcome::Fail);
    }
}
