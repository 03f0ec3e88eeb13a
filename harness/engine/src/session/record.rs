//! Builds history entries. The journal adds their index and time.

use plimsoll_checkers::history::{Op, OpType, Outcome, Process, Value};

use super::Command;

/// Returns the type of the completion that records `outcome`.
pub fn kind_of(outcome: Outcome) -> OpType {
    match outcome {
        Outcome::Ok => OpType::Ok,
        Outcome::Fail => OpType::Fail,
        Outcome::Info => OpType::Info,
    }
}

/// Returns an entry that belongs to no client: a fault, a phase or an observation.
pub fn nemesis(f: &str, value: serde_json::Value) -> Op {
    Op::new(Process::Nemesis, OpType::Info, f, Value::Other(value))
}

/// Returns the command that records a [`nemesis`] entry.
pub(super) fn command(f: &str, value: serde_json::Value) -> Command {
    Command::Record(Box::new(nemesis(f, value)))
}
