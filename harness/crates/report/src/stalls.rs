//! Finds the steps of a scenario that waited in vain for writes or consumers during a fault.
//!
//! Such a wait makes a run's result an outage, and fails an incident of an audit.

use plimsoll_checkers::history::events::{StepDone, StepOutcome};
use plimsoll_checkers::history::{History, Observation, Op};
use plimsoll_checkers::{PartitionOutages, Timeline};
use plimsoll_nemesis::schedule::script::{ApplicationState, Condition};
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
    /// The consumers of an application, which are judged by its commits.
    Application,
}

impl Stalls {
    /// Finds the stalls in the steps that `ops` record. Other events may be left out.
    pub fn find(ops: &[Op]) -> Self {
        Self {
            writes: longest(timed_out(ops, Clients::Producers, Condition::awaits_writes)),
            consumers: longest(timed_out(ops, Clients::Consumers, |condition| {
                *condition == Condition::Consumed
            })),
        }
    }

    /// Adds the waits for an application's progress that timed out during a fault of a node. While only its
    /// own instances have a fault, a correct one may wait for a lock or a transaction of theirs.
    ///
    /// An application may also leave its last inputs uncommitted, or recover slowly. So the wait must end in
    /// an outage of `reads` that lasts until the heal.
    pub(crate) fn with_application(
        mut self,
        history: &History,
        timeline: &Timeline,
        reads: &PartitionOutages,
    ) -> Self {
        let nodes = history.header().map_or(&[][..], |header| &header.nodes);
        let is_outage = |stall: &Stall| {
            let mut faults = timeline.faults.during(stall.end_ns, stall.end_ns);
            faults.any(|fault| {
                let heal_ns = fault.heal_began_ns.or(fault.to_ns).unwrap_or(stall.end_ns);
                let mut outages = reads.0.values().flatten();
                fault.has_any_target(nodes)
                    && outages.any(|(from_ns, to_ns)| *from_ns <= stall.end_ns && heal_ns <= *to_ns)
            })
        };
        let mut stalls = timed_out(history.ops(), Clients::Application, |condition| {
            *condition == Condition::Application(ApplicationState::Progress)
        });
        stalls.retain(is_outage);
        stalls.extend(self.consumers.take());
        self.consumers = longest(stalls);
        self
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

fn longest(stalls: Vec<Stall>) -> Option<Stall> {
    stalls.into_iter().max_by_key(|stall| stall.waited_ms)
}

/// Returns the waits of an `is_awaited` condition that timed out during a fault. A timeout before the first
/// fault shows that the subject never meets the condition, as with an application that does not commit.
fn timed_out(ops: &[Op], clients: Clients, is_awaited: fn(&Condition) -> bool) -> Vec<Stall> {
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
                if !condition.is_ok_and(|condition| is_awaited(&condition)) {
                    continue;
                }
                // This wait gave up because consumers were stuck on a deposed leader. They leave it
                // at their next metadata refresh, so this is downtime and not a stall.
                if is_ruled_out && clients != Clients::Producers {
                    continue;
                }
                if !has_fault {
                    return Vec::new();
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
    stalls
}
