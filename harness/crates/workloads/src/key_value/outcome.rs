//! Classifies completed operations and records them in the history.

use plimsoll_checkers::history::{Op as Line, OpType, Outcome, Process};
use plimsoll_engine::ClientError;
use plimsoll_engine::session::record;
use serde_json::{Value as Json, json};

use super::op::{Op, OpStage, parse_value, union};
use super::{Cx, KeyValueWorkload};
use crate::DataType;
use crate::clients::registers::RegisterResponse;
use crate::key_value::generator::Action;

/// The result of an operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Completion {
    pub outcome: Outcome,
    pub values: Vec<String>,
    pub version: Option<u64>,
    pub error: Option<String>,
}

/// Classifies an operation by its last response. `Fail` means that it definitely wrote nothing.
pub fn classify(op: &Op, response: Result<RegisterResponse, ClientError>) -> Completion {
    let wrote_nothing_yet = op.is_read() || op.step == OpStage::Read;
    let failed = |is_definite: bool, error: Option<String>| Completion {
        outcome: if is_definite || wrote_nothing_yet {
            Outcome::Fail
        } else {
            Outcome::Info
        },
        values: Vec::new(),
        version: None,
        error,
    };
    let ok = |values, version| Completion {
        outcome: Outcome::Ok,
        values,
        version,
        error: None,
    };
    match response {
        Ok(RegisterResponse::Read {
            values, version, ..
        }) if op.is_read() => ok(values, version),
        Ok(RegisterResponse::Written { version, .. }) => ok(Vec::new(), version),
        // A CAS mismatch is a normal response, so it does not count as an error.
        Ok(RegisterResponse::Mismatch) if matches!(op.action, Action::Cas(_)) => failed(true, None),
        Ok(RegisterResponse::Mismatch) => {
            failed(true, Some("too many compare-and-set conflicts".to_owned()))
        }
        Ok(RegisterResponse::NotLeader(reason)) => failed(true, Some(reason)),
        Ok(RegisterResponse::Error {
            is_definite,
            reason,
        }) => failed(is_definite, Some(reason)),
        Ok(_) => failed(false, Some("unexpected response type".to_owned())),
        Err(ClientError::Failed(reason)) => failed(true, Some(reason)),
        Err(ClientError::Indeterminate(reason) | ClientError::Harness(reason)) => {
            failed(false, Some(reason))
        }
    }
}

impl KeyValueWorkload {
    fn line(&self, client: usize, op: &Op, kind: OpType, value: Json, cx: &Cx) -> Line {
        let client = &self.clients[client];
        let mut line = Line::new(Process::Client(client.process), kind, op.f(), value.into());
        line.client = Some(client.plan.name.clone());
        line.node = Some(cx.cluster.name(op.node).to_owned());
        line.extra.insert("key".to_owned(), json!(op.key));
        if op.is_read() {
            let level = self.config.reads.name();
            line.extra.insert("level".to_owned(), json!(level));
        }
        line
    }

    pub(super) fn record_invoke(&self, client: usize, op: &Op, cx: &mut Cx) {
        let line = self.line(client, op, OpType::Invoke, op.value(), cx);
        cx.record(line);
    }

    pub(super) fn record_completion(
        &self,
        client: usize,
        op: &Op,
        completion: Completion,
        cx: &mut Cx,
    ) {
        let is_ok = completion.outcome == Outcome::Ok;
        let value = if op.is_read() && is_ok {
            self.read_value(&completion.values)
        } else {
            op.value()
        };
        let mut line = self.line(client, op, record::kind_of(completion.outcome), value, cx);
        line.error = completion.error;
        if let Some(version) = completion.version {
            line.extra.insert("version".to_owned(), json!(version));
        }
        if completion.values.len() > 1 {
            let siblings = completion
                .values
                .iter()
                .map(|value| parse_value(Some(value)));
            let siblings: Vec<Json> = siblings.collect();
            line.extra.insert("siblings".to_owned(), json!(siblings));
        }
        cx.record(line);
    }

    /// Returns the value to record for a read: the union of sibling sets or the largest number.
    fn read_value(&self, values: &[String]) -> Json {
        match self.config.workload.kind {
            DataType::Set => json!(union(values)),
            DataType::Register | DataType::Counter => {
                let numbers = values.iter().filter_map(|value| value.parse::<i64>().ok());
                match numbers.max() {
                    Some(greatest) => json!(greatest),
                    // The counter's initial value has not reached this replica yet.
                    None if self.config.workload.kind == DataType::Counter => json!(0),
                    None => parse_value(values.first().map(String::as_str)),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::registers::{ReadLevel, RegisterOp};

    fn op(action: Action, step: OpStage) -> Op {
        Op {
            key: "k".into(),
            request: RegisterOp::Read(ReadLevel::Newest),
            action,
            from: None,
            step,
            node: 0,
            redirects: 0,
            conflicts: 0,
            deadline_ns: 0,
        }
    }

    #[test]
    fn lost_response_is_indeterminate_only_for_writes() {
        let lost = || Err(ClientError::Indeterminate("timed out".to_owned()));
        let outcome = |action, step| classify(&op(action, step), lost()).outcome;
        assert_eq!(outcome(Action::Write(1), OpStage::Single), Outcome::Info);
        assert_eq!(outcome(Action::Read, OpStage::Single), Outcome::Fail);
        assert_eq!(outcome(Action::Add(1), OpStage::Read), Outcome::Fail);
        assert_eq!(outcome(Action::Add(1), OpStage::WriteBack), Outcome::Info);
    }

    #[test]
    fn only_a_definite_error_is_a_failure() {
        for (is_definite, expected) in [(true, Outcome::Fail), (false, Outcome::Info)] {
            let reason = "no".to_owned();
            let response = Ok(RegisterResponse::Error {
                is_definite,
                reason,
            });
            let write = op(Action::Write(1), OpStage::Single);
            assert_eq!(classify(&write, response).outcome, expected);
        }
    }
}
