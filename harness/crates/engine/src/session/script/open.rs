//! An *open* script takes its steps one at a time, and responds to each once it has been verified.
//!
//! A failed step does not end it. A request fault is answered when it is armed, because the caller has
//! yet to send the request. If it never hits one, its `heal` fails.

use plimsoll_nemesis::faults::TargetRole;
use plimsoll_nemesis::schedule::script::{Action, Condition, Step, Wait};

use super::ScriptRunner;
use crate::session::active_faults::{ActiveFaults, FaultContext, FaultState};
use crate::session::messages::StepResult;
use crate::session::timers::TimerKind;

/// How long a heal waits for the first hit of a request fault. Clients send in the background.
const HIT_GRACE_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub(super) struct Caller {
    pending: Option<Step>,
    pub result: Option<StepResult>,
    has_awaited_recovery: bool,
    /// The name of each fault that was skipped after its step had been answered, and the reason.
    missed: Vec<(Option<String>, String)>,
}

impl Caller {
    pub fn fault_skipped(&mut self, number: &str, name: Option<String>, reason: String) {
        let outer = number.split('.').next();
        match &self.pending {
            Some(step) if outer == Some(&step.number) => self.result = Some(Err(reason)),
            _ => self.missed.push((name, reason)),
        }
    }
}

impl ScriptRunner {
    pub fn is_open(&self) -> bool {
        self.caller.is_some()
    }

    /// Names a step in an error. The caller of an open script does not number its steps.
    pub(super) fn step_name(&self, number: &str) -> String {
        match self.caller.as_ref().and_then(|it| it.pending.as_ref()) {
            Some(pending) if pending.number == number => "the step".to_owned(),
            _ => format!("step {number}"),
        }
    }

    pub fn submit(&mut self, step: Step) {
        if let Some(caller) = &mut self.caller {
            self.steps.push_back(step.clone());
            caller.pending = Some(step);
            caller.has_awaited_recovery = false;
        }
    }

    /// Returns whether healing the faults named `wanted` must wait for a request. A scenario's
    /// background faults may never hit one, and the wait would prolong its other faults.
    pub(super) fn awaits_hit(
        &mut self,
        wanted: Option<&String>,
        faults: &ActiveFaults,
        context: &FaultContext<'_>,
    ) -> bool {
        let is_armed = |id| {
            faults
                .by_id
                .get(id)
                .is_some_and(|it| it.state == FaultState::Armed)
        };
        let mut injected = self.injected.iter();
        self.is_open()
            && injected.any(|(id, (name, _))| {
                (wanted.is_none() || name.as_ref() == wanted) && is_armed(id)
            })
            && self.step_elapsed_ms(context) < HIT_GRACE_MS
    }

    /// Answers the pending step if it is complete. Healing the last fault includes the recovery.
    pub(super) fn respond(&mut self, faults: &ActiveFaults, context: &mut FaultContext<'_>) {
        let Some(caller) = self.caller.as_mut().filter(|_| !faults.is_changing()) else {
            return;
        };
        if let Some(Step {
            number,
            action: Action::Heal(wanted),
        }) = &caller.pending
        {
            let is_wanted = |it: &mut (Option<String>, String)| wanted.is_none() || it.0 == *wanted;
            if let Some((_, reason)) = caller.missed.extract_if(.., is_wanted).last() {
                caller.result = Some(Err(reason));
            }
            if faults.by_id.is_empty() && !std::mem::replace(&mut caller.has_awaited_recovery, true)
            {
                self.steps.extend(recovery(number));
                return context.set_timer_in(TimerKind::Fault, 0);
            }
        }
        caller.pending = None;
    }

    pub fn take_result(&mut self) -> Option<StepResult> {
        self.caller
            .as_mut()
            .filter(|it| it.pending.is_none())?
            .result
            .take()
    }
}

fn recovery(number: &str) -> [Step; 2] {
    [Condition::Serving(TargetRole::All), Condition::IsrFull].map(|condition| Step {
        number: number.to_owned(),
        action: Action::Wait(Wait {
            condition,
            partition: None,
            timeout: None,
            is_optional: false,
        }),
    })
}
