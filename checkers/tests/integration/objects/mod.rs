//! Compares the models with oracles that try every order allowed by real time.
//!
//! The histories are small and include failed, indeterminate and concurrent ops.
//! `PLIMSOLL_TEST_SCALE` multiplies the number of random histories.

mod counter;
mod enumerated;
mod independent;
mod multi_register;
mod order;
mod queue;
mod versioned_register;

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::{History, Op, OpType, Process, Value};
use plimsoll_checkers::models::{self, Model, ModelOptions, check_model};
use serde_json::Value as Json;

/// An operation in a generated history. All start and end times are distinct.
#[derive(Debug, Clone)]
pub struct TestOp {
    pub begin: u32,
    pub end: u32,
    pub f: &'static str,
    pub request: Json,
    pub kind: OpType,
    pub result: Json,
}

pub fn history(ops: &[TestOp]) -> History {
    let mut lines: Vec<(u32, Op)> = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        let value = |json: &Json| match json {
            Json::Null => Value::None,
            other => Value::Other(other.clone()),
        };
        let process = Process::Client(index as u64);
        let line = |kind, json| Op::new(process, kind, op.f, value(json));
        lines.push((op.begin, line(OpType::Invoke, &op.request)));
        lines.push((op.end, line(op.kind, &op.result)));
    }
    lines.sort_by_key(|(moment, _)| *moment);
    for (index, (moment, op)) in lines.iter_mut().enumerate() {
        op.index = index as u64;
        op.time = u64::from(*moment);
    }
    History::new(None, lines.into_iter().map(|(_, op)| op).collect()).unwrap()
}

pub fn run_checker(ops: &[TestOp], model: Model) -> models::ModelVerdict {
    check_model(&history(ops), model, &ModelOptions::default()).unwrap()
}

/// Returns whether the verdict matches the oracle. An unknown verdict never matches.
pub fn agrees(verdict: &models::ModelVerdict, fits: bool) -> bool {
    if fits {
        verdict.valid() == Validity::Valid
    } else {
        verdict.valid() == Validity::Invalid
    }
}
