//! Builds history entries. The journal adds their index and time.

use plimsoll_checkers::history::{Observation, OpType, Outcome};

use super::Command;

/// Returns the type of the completion that records `outcome`.
pub fn kind_of(outcome: Outcome) -> OpType {
    match outcome {
        Outcome::Ok => OpType::Ok,
        Outcome::Fail => OpType::Fail,
        Outcome::Info => OpType::Info,
    }
}

/// Returns the command that records `observation`.
pub(super) fn command(observation: &impl Observation) -> Command {
    Command::Record(Box::new(observation.to_op()))
}
