//! Finds the steps of a scenario that waited in vain for writes or consumers during a fault.
//!
//! Such a wait makes a run's result an outage, and fails an incident of an audit.

use plimsoll_checkers::history::events::{StepDone, StepOutcome};
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_nemesis::schedule::script::Condition;
use serde::Deserialize;

/// The longest waits of a run for writes and for consumers that timed out.
#[derive(Debug, Default)]
pub struct Stalls {
    writes: Option<Stall>,
    consumers: Option<Stall>,
}

/// A wait that timed out.
#[derive(Debug)]
pub(crate) struct Stall {
    pub clients: Clients,
    pub waited_ms: u64,
    /// Whether the step gave up at once, because no replica was running.
    pub is_ruled_out: bool,
    /// When the step gave up, in nanoseconds since the start of the run.
    pub end_ns: u64,
    /// What the step saw last, such as "log-0 acknowledged no write".
    pub last_state: String,
}

/// The clients that a step waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clients {
    Producers,
    Consumers,
}

impl Stalls {
    /// Finds the stalls in the steps that `ops` record. Other events may be left out.
    pub fn find(ops: &[Op]) -> Self {
        Self {
            writes: longest(ops, Clients::Producers),
            consumers: longest(ops, Clients::Consumers),
        }
    }

    /// Returns how long a step waited in vain for writes to resume, in milliseconds.
    pub fn writes_ms(&self) -> Option<u64> {
        self.writes.as_ref().map(|stall| stall.waited_ms)
    }

    /// Returns whether writes could not resume, because no replica of a partition was running.
    pub fn lacked_replica(&self) -> bool {
        self.writes.as_ref().is_some_and(|stall| stall.is_ruled_out)
    }

    /// Returns how long a step waited in vain for consumers, in milliseconds.
    pub fn consumers_ms(&self) -> Option<u64> {
        self.consumers.as_ref().map(|stall| stall.waited_ms)
    }

    /// Returns the stall that a report describes. A stall of writes takes precedence, because
    /// consumers then have nothing to read.
    pub(crate) fn main(&self) -> Option<&Stall> {
        self.writes.as_ref().or(self.consumers.as_ref())
    }
}

impl Clients {
    fn are_awaited_by(self, condition: &Condition) -> bool {
        match self {
            Self::Producers => condition.awaits_writes(),
            Self::Consumers => *condition == Condition::Consumed,
        }
    }
}

/// Returns the longest wait for `clients` that timed out during a fault. A timeout before the first
/// fault shows that the subject never meets the condition, as with an application that does not commit.
fn longest(ops: &[Op], clients: Clients) -> Option<Stall> {
    let mut has_fault = false;
    let mut stalls = Vec::new();
    for op in ops {
        let Some(step) = StepDone::from_op(op) else {
            continue;
        };
        match step.outcome {
            StepOutcome::Injected { .. } => has_fault = true,
            StepOutcome::Waited {
                condition,
                waited_ms,
                timed_out: Some(last_state),
                is_ruled_out,
                ..
            } => {
                let condition = Condition::deserialize(&condition);
                if !condition.is_ok_and(|condition| clients.are_awaited_by(&condition)) {
                    continue;
                }
                // This wait gave up because consumers were stuck on a deposed leader. They leave it
                // at their next metadata refresh, so this is downtime and not a stall.
                if is_ruled_out && clients == Clients::Consumers {
                    continue;
                }
                if !has_fault {
                    return None;
                }
                stalls.push(Stall {
                    clients,
                    waited_ms,
                    is_ruled_out,
                    end_ns: op.time,
                    last_state,
                });
            }
            _ => {}
        }
    }
    stalls.into_iter().max_by_key(|stall| stall.waited_ms)
}
