//! An *open* script takes its steps one at a time, and responds to each once it has been verified.
//!
//! A failed step does not end it. A request fault is answered when it is armed, because the caller has
//! yet to send the request. If it never hits one, its `heal` fails.

use plimsoll_checkers::history::events::StepOutcome;
use plimsoll_nemesis::faults::TargetRole;
use plimsoll_nemesis::schedule::script::{Action, Condition, Step, Wait};

use super::injections::Origin;
use crate::session::active_faults::ActiveFaults;
use crate::session::messages::{StepFailed, StepResult};

/// The step that the caller of an open script is waiting for, and its result so far.
#[derive(Debug, Default)]
pub(super) struct Caller {
    pending: Option<Step>,
    result: Option<StepResult>,
    has_awaited_recovery: bool,
    missed: Vec<MissedFault>,
}

/// A fault that was skipped after its step had been answered.
#[derive(Debug)]
struct MissedFault {
    name: Option<String>,
    reason: String,
}

impl Caller {
    pub fn submit(&mut self, step: Step) {
        self.pending = Some(step);
        self.has_awaited_recovery = false;
    }

    /// Returns whether the caller is waiting for the step with this `number`.
    pub fn is_pending(&self, number: &str) -> bool {
        self.pending
            .as_ref()
            .is_some_and(|step| step.number == number)
    }

    /// Notes that a step is done. The steps of a loop or a recovery do not replace the first outcome.
    pub fn step_done(&mut self, outcome: &StepOutcome) {
        self.result.get_or_insert_with(|| Ok(outcome.clone()));
    }

    pub fn step_failed(&mut self, reason: String) {
        self.result = Some(Err(StepFailed(reason)));
    }

    pub fn fault_skipped(&mut self, origin: Origin, reason: String) {
        let outer_number = origin.step.split('.').next().unwrap_or_default();
        if self.is_pending(outer_number) {
            self.step_failed(reason);
        } else {
            let name = origin.name;
            self.missed.push(MissedFault { name, reason });
        }
    }

    /// Answers the pending step, unless it returns steps that must run first. Healing the last fault
    /// includes the recovery.
    pub fn respond(&mut self, faults: &ActiveFaults) -> Option<[Step; 2]> {
        if let Some(Step {
            number,
            action: Action::Heal(name),
        }) = &self.pending
        {
            let is_healed = |missed: &mut MissedFault| name.is_none() || missed.name == *name;
            if let Some(missed) = self.missed.extract_if(.., is_healed).last() {
                self.result = Some(Err(StepFailed(missed.reason)));
            }
            if faults.by_id.is_empty() && !self.has_awaited_recovery {
                self.has_awaited_recovery = true;
                return Some(recovery(number));
            }
        }
        self.pending = None;
        None
    }

    /// Returns the result of the last step, once it has been answered.
    pub fn take_result(&mut self) -> Option<StepResult> {
        if self.pending.is_some() {
            return None;
        }
        self.result.take()
    }
}

fn recovery(number: &str) -> [Step; 2] {
    [Condition::Serving(TargetRole::All), Condition::IsrFull].map(|condition| Step {
        number: number.to_owned(),
        action: Action::Wait(Wait::new(condition)),
    })
}
