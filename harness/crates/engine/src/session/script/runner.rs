//! Decides which step runs next, records the steps, and ends the script.

use plimsoll_checkers::history::events::{ScenarioIncomplete, Stall, StepDone, StepOutcome};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::schedule::script::{Action, Step, is_timed};
use plimsoll_nemesis::schedule::{PlannedFault, Script, StepSource};

use super::caller::Caller;
use super::context::{Progress, StepContext, StepFailure, StepSettings};
use super::sequence::{LEADER_OBSERVATION_MS_MAX, Sequence};
use crate::session::active_faults::{ActiveFaults, FaultContext};
use crate::session::messages::StepResult;
use crate::session::timers::TimerKind;
use crate::session::{Out, record};

/// The position of the script's own steps among the sequences.
const MAIN: usize = 0;

/// The remaining steps of a run.
pub(in crate::session) struct ScriptRunner {
    /// The script's own steps, followed by those that run beside them.
    sequences: Vec<Sequence>,
    settings: StepSettings,
    /// Present if the steps arrive one at a time.
    caller: Option<Caller>,
    /// Whether the run lasts for its time limit.
    is_timed: bool,
    /// Generated steps are not recorded, because there is no file that their numbers would refer to.
    records_steps: bool,
    has_begun: bool,
    has_failed: bool,
}

impl ScriptRunner {
    pub fn new(script: Script) -> Self {
        let is_open = matches!(script.source, StepSource::Caller);
        let records_steps = !matches!(script.source, StepSource::Generated(_));
        let (is_timed, sequences) = match script.source {
            StepSource::Listed(steps) => (is_timed(&steps), vec![Sequence::listed(steps)]),
            StepSource::Generated(scenario) => {
                let steps = [scenario.node_steps(), scenario.instance_steps()];
                (true, steps.map(Sequence::generated).into())
            }
            StepSource::Caller => (false, vec![Sequence::default()]),
        };
        Self {
            sequences,
            settings: StepSettings {
                timers: script.timers,
                client_delay_ms: script.client_delay_ms,
                metadata_age_ms: script.metadata_age_ms,
                start_limit_ms: script.start_limit_ms,
                is_open,
            },
            caller: is_open.then(Caller::default),
            is_timed,
            records_steps,
            has_begun: false,
            has_failed: false,
        }
    }

    /// Returns whether a caller sends the steps.
    pub fn is_open(&self) -> bool {
        self.settings.is_open
    }

    /// Returns whether the run has no reason to go on.
    pub fn is_finished(&self) -> bool {
        let ends_with_last_step = !self.is_timed && !self.is_open();
        self.has_failed || (ends_with_last_step && !self.has_queued_steps())
    }

    /// Queues a step of the caller.
    pub fn submit(&mut self, step: Step) {
        if let Some(caller) = &mut self.caller {
            self.sequences[MAIN].queue.push_back(step.clone());
            caller.submit(step);
        }
    }

    /// Returns the result of the caller's step, once it has one.
    pub fn take_result(&mut self) -> Option<StepResult> {
        self.caller.as_mut()?.take_result()
    }

    /// Runs steps until each sequence has to wait, and sets the timer for the next attempt.
    pub fn advance(
        &mut self,
        faults: &mut ActiveFaults,
        session: &mut FaultContext<'_>,
        out: Out<'_>,
    ) {
        let mut context = StepContext {
            now_ns: session.now_ns,
            acked: session.stats.acked,
            settings: self.settings,
            cluster: session.cluster,
            faults,
            workload: session.workload.as_deref_mut(),
            out,
        };
        let wakeup_ns = if self.try_to_begin(&context) {
            let wakeup_ns = self.advance_sequences(&mut context);
            self.respond(&context).or(wakeup_ns)
        } else {
            Some(context.next_check_ns())
        };
        context.cluster.is_idle = self.sequences.iter().any(Sequence::stops_sends);
        if let Some(wakeup_ns) = wakeup_ns {
            session.timers.set(TimerKind::Fault, wakeup_ns);
        }
    }

    /// Returns whether the steps may run. They first wait for the leaders to be known, because the
    /// default partition depends on them. A timed script cannot wait, so each of its faults chooses
    /// a partition from its own random salt.
    fn try_to_begin(&mut self, context: &StepContext<'_>) -> bool {
        if self.has_begun {
            return true;
        }
        let main = &mut self.sequences[MAIN];
        let view = context.cluster.view();
        if !self.is_timed {
            let waited_ms = context.faults.elapsed_ms(context.now_ns);
            if !context.cluster.has_all_leaders() && waited_ms < LEADER_OBSERVATION_MS_MAX {
                return false;
            }
            main.names.default_partition = view.harder_partition().cloned();
        }
        main.injections.view_before_last = view;
        self.has_begun = true;
        true
    }

    /// Returns the earliest time at which a step must run again.
    fn advance_sequences(&mut self, context: &mut StepContext<'_>) -> Option<u64> {
        let mut wakeups_ns = Vec::new();
        // A step can add a sequence, which begins in the same pass.
        let mut index = 0;
        while index < self.sequences.len() {
            wakeups_ns.extend(self.advance_sequence(index, context));
            index += 1;
        }
        wakeups_ns.into_iter().min()
    }

    /// Returns when the sequence must run again. A sequence that waits for the nemesis needs no timer.
    fn advance_sequence(&mut self, index: usize, context: &mut StepContext<'_>) -> Option<u64> {
        let mut previous = None;
        loop {
            let sequence = &mut self.sequences[index];
            let step = sequence.take_step()?;
            if sequence.injections.is_changing(context.faults)
                && !starts_before_verification(&step.action, previous.as_ref())
            {
                sequence.queue.push_front(step);
                return None;
            }
            match sequence.run(&step, context) {
                Ok(Progress::Done(outcome)) => {
                    if let Action::Meanwhile(steps) = &step.action {
                        let forked = sequence.fork(steps.clone(), context);
                        self.sequences.push(forked);
                    }
                    self.step_done(step.number, outcome, context.out);
                    previous = Some(step.action);
                }
                Ok(Progress::WaitsUntilNs(wakeup_ns)) => {
                    sequence.queue.push_front(step);
                    return Some(wakeup_ns);
                }
                Err(failure) => {
                    self.step_failed(&step.number, failure, context);
                    return None;
                }
            }
        }
    }

    fn step_done(&mut self, step: String, outcome: StepOutcome, out: Out<'_>) {
        if let Some(caller) = &mut self.caller {
            caller.step_done(&outcome);
        }
        if self.records_steps {
            out.push(record::command(&StepDone { step, outcome }));
        }
    }

    fn step_failed(&mut self, number: &str, failure: StepFailure, context: &mut StepContext<'_>) {
        let StepFailure { reason, stall } = failure;
        context.cluster.has_stalled_early = stall.is_some() && context.faults.requested == 0;
        // An open script does not keep the stall, because its caller continues with further steps,
        // during which the system may recover.
        if !self.is_open() {
            context.cluster.stall = stall;
        }
        let reason = format!("{} {reason}", self.step_name(number));
        self.fail(reason, stall.map(|stall| stall.kind), context.out);
    }

    /// Answers the caller's step if it is complete. Returns a time to run again if it needs more steps.
    fn respond(&mut self, context: &StepContext<'_>) -> Option<u64> {
        if self.has_queued_steps() || context.faults.is_changing() {
            return None;
        }
        let recovery = self.caller.as_mut()?.respond(context.faults)?;
        self.sequences[MAIN].queue.extend(recovery);
        Some(context.now_ns)
    }

    /// Ends the scenario because one of its faults could not be injected, unless that was optional.
    pub fn fault_skipped(&mut self, planned: &PlannedFault, reason: &str, out: Out<'_>) {
        let origin = self
            .sequences
            .iter()
            .find_map(|sequence| sequence.injections.origins.get(&planned.id));
        let Some(origin) = origin.filter(|origin| !origin.is_optional).cloned() else {
            return;
        };
        let failure = if planned.fault.kind().is_operation() {
            "could not complete its operation"
        } else {
            "could not inject its fault"
        };
        let reason = format!("{} {failure}: {reason}", self.step_name(&origin.step));
        match &mut self.caller {
            Some(caller) => caller.fault_skipped(origin, reason),
            None => self.fail(reason, None, out),
        }
    }

    /// Ends the script because the clients have stopped. A timed script may leave optional steps undone.
    /// So may any script once a node has failed to restart, and it then cannot wait for a recovery either.
    pub fn stop(&mut self, has_lost_node: bool, out: Out<'_>) {
        let must_run = |step: &Step| match step.action {
            Action::Wait(_) | Action::Assign(_) if has_lost_node => false,
            _ => !(self.is_timed || has_lost_node) || is_required(step),
        };
        let mut queues = self.sequences.iter().map(|sequence| &sequence.queue);
        let unfinished = queues.find(|queue| queue.iter().any(must_run));
        match unfinished.and_then(|queue| queue.front()) {
            Some(step) => self.fail(interruption(step, has_lost_node), None, out),
            None => self.sequences.iter_mut().for_each(Sequence::clear),
        }
    }

    fn fail(&mut self, reason: String, stall: Option<Stall>, out: Out<'_>) {
        self.sequences.iter_mut().for_each(Sequence::clear);
        if let Some(caller) = &mut self.caller {
            caller.step_failed(reason);
        } else if !self.has_failed {
            self.has_failed = true;
            out.push(record::command(&ScenarioIncomplete { reason, stall }));
        }
    }

    fn has_queued_steps(&self) -> bool {
        self.sequences
            .iter()
            .any(|sequence| !sequence.queue.is_empty())
    }

    /// Names a step in an error. The caller of an open script does not number its steps.
    fn step_name(&self, number: &str) -> String {
        match &self.caller {
            Some(caller) if caller.is_pending(number) => "the step".to_owned(),
            _ => format!("step {number}"),
        }
    }
}

/// Returns whether `action` starts while earlier faults are still being injected or healed. `previous`
/// is the step that was completed just now, if there is one.
fn starts_before_verification(action: &Action, previous: Option<&Action>) -> bool {
    match action {
        Action::At(_) => true,
        Action::Inject { .. } => matches!(previous, Some(Action::Inject { .. } | Action::At(_))),
        Action::Heal(_) => matches!(previous, Some(Action::Heal(_))),
        _ => false,
    }
}

/// Returns whether a timed scenario is incomplete without `step`. The end of the run heals all faults.
fn is_required(step: &Step) -> bool {
    match &step.action {
        Action::Inject { is_optional, .. } => !is_optional,
        Action::Wait(wait) => !wait.is_optional,
        Action::At(_) | Action::Sleep(_) | Action::Heal(_) => false,
        Action::Meanwhile(steps) => steps.iter().any(is_required),
        _ => true,
    }
}

/// Explains that the run ended during `step`.
fn interruption(step: &Step, has_lost_node: bool) -> String {
    let activity = match &step.action {
        Action::Wait(wait) => format!(", waiting for {}", wait.condition),
        Action::Operate { operation, .. } => {
            format!(", during {}", FaultKind::Operation(operation.kind).name())
        }
        _ => String::new(),
    };
    let number = &step.number;
    let event = if has_lost_node {
        "a node did not recover, which ended the run"
    } else {
        "the run reached --time-limit or was stopped"
    };
    format!("{event} at step {number}{activity}")
}
