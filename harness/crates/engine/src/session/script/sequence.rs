//! Performs the steps of one list in order. A script has one such sequence, and one more for each
//! `meanwhile`.
//!
//! A step that has to wait is run again and again until it is done, so running it must be repeatable.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;

use plimsoll_checkers::history::events::{FaultPlan, StepOutcome};
use plimsoll_nemesis::faults::{Fault, FaultKind, Operation, OperationKind, TargetSelector};
use plimsoll_nemesis::schedule::GeneratedSteps;
use plimsoll_nemesis::schedule::script::{
    Action, ClientsAction, Condition, Feed, NodeGroup, Span, Step, Wait,
};
use serde_json::json;

use super::context::{Progress, StepContext, StepFailure};
use super::injections::{Injections, Origin};
use super::loops;
use super::names::Names;
use super::timeouts::{TIMEOUT_MARGIN_MS, timeout_ms};
use super::wait::Waiting;
use crate::session::MS;

/// How long the first step and `assign` wait for leaders to be observed. Leaderless stores never have one.
pub(super) const LEADER_OBSERVATION_MS_MAX: u64 = 5_000;
/// How long the workload may take for one of its own steps.
const WORKLOAD_STEP_MS_MAX: u64 = 180_000;
/// How long a step waits for the clients to close. A fault can rightly hold them until it is healed, so
/// the scenario then goes on, and the workload waits for the rest.
pub(super) const CLOSE_MS_MAX: u64 = 10_000;
/// How long a caller's heal waits for the first hit of a request fault. Clients send in the background.
const HIT_GRACE_MS: u64 = 5_000;

/// The remaining steps of one list, and what they need to know about the earlier ones.
#[derive(Default)]
pub(super) struct Sequence {
    /// The next steps. The first may have begun.
    pub queue: VecDeque<Step>,
    /// Supplies steps once the queue is empty.
    generator: Option<GeneratedSteps>,
    pub names: Names,
    pub injections: Injections,
    current: CurrentStep,
    /// Whether the last wait for writes timed out, so that there is nothing to consume.
    lacks_writes: bool,
}

/// What a step remembers until it is done.
#[derive(Default)]
struct CurrentStep {
    since_ns: Option<u64>,
    waiting: Option<Waiting>,
    /// The id of the operation that it has started.
    operation: Option<u64>,
    stops_sends: bool,
}

impl Sequence {
    pub fn listed(steps: Vec<Step>) -> Self {
        Self {
            queue: steps.into(),
            ..Self::default()
        }
    }

    pub fn generated(steps: GeneratedSteps) -> Self {
        Self {
            generator: Some(steps),
            ..Self::default()
        }
    }

    /// Returns a sequence for `steps` that knows the names assigned so far.
    pub fn fork(&self, steps: Vec<Step>, context: &StepContext<'_>) -> Self {
        let mut forked = Self::listed(steps);
        forked.names = self.names.clone();
        forked.injections.view_before_last = context.cluster.view();
        forked
    }

    /// Removes the next step. If it is not done after it has run, it goes back to the front of the queue.
    pub fn take_step(&mut self) -> Option<Step> {
        self.queue
            .pop_front()
            .or_else(|| self.generator.as_mut()?.next())
    }

    /// Drops the remaining steps.
    pub fn clear(&mut self) {
        self.queue.clear();
        self.generator = None;
        self.current = CurrentStep::default();
    }

    /// Returns whether the current step wants the workload to send no records.
    pub fn stops_sends(&self) -> bool {
        self.current.stops_sends
    }

    /// Takes `step` as far as it can go now.
    pub fn run(
        &mut self,
        step: &Step,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        let progress = self.perform(step, context);
        if !matches!(progress, Ok(Progress::WaitsUntilNs(_))) {
            self.current = CurrentStep::default();
        }
        progress
    }

    fn perform(
        &mut self,
        step: &Step,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        match &step.action {
            Action::Inject {
                fault,
                name,
                lasts,
                is_optional,
            } => {
                let origin = Origin {
                    step: step.number.clone(),
                    name: name.clone(),
                    is_optional: *is_optional,
                };
                Ok(self.inject(fault.clone(), *lasts, origin, context))
            }
            Action::Heal(name) => Ok(self.heal(name.as_deref(), context)),
            Action::Wait(wait) => self.wait(wait, context),
            Action::At(ms) => Ok(self.sleep_until(*ms, context)),
            Action::Sleep(span) => Ok(self.sleep(*span, context)),
            Action::Idle(span) => {
                self.current.stops_sends = true;
                Ok(self.sleep(*span, context))
            }
            Action::Assign(selectors) => self.assign(selectors, context),
            Action::Operate {
                operation,
                in_background,
            } => self.operate(&step.number, operation, *in_background, context),
            Action::ForEach(group, _) => Ok(self.repeat_for_nodes(step, *group, context)),
            Action::ForEachDependency(_) | Action::ForEachTopic(_) => Err(StepFailure::new(
                "is a loop that only a scenario file can have".to_owned(),
            )),
            // The script runner starts a separate sequence for the steps in `body`.
            Action::Meanwhile(body) => Ok(unread_outcome(json!({ "meanwhile": body.len() }))),
            Action::Feed(feed) => Ok(order_feed(*feed, context)),
            Action::Mirror(goal) => self.await_workload(&step.action, goal, context),
            Action::Clients(action) => self.control_clients(*action, context),
            Action::Burst(count) => self.burst(*count, context),
        }
    }

    /// Returns the duration of the current step so far. The first call starts it.
    fn elapsed_ms(&mut self, context: &StepContext<'_>) -> u64 {
        let since_ns = *self.current.since_ns.get_or_insert(context.now_ns);
        (context.now_ns - since_ns) / MS
    }

    fn inject(
        &mut self,
        mut fault: Fault,
        lasts: Option<Span>,
        origin: Origin,
        context: &mut StepContext<'_>,
    ) -> Progress {
        self.names.aim(fault.selector_mut());
        let planned = self.injections.inject(fault, lasts, origin, context);
        let inject = FaultPlan {
            id: planned.id,
            at_ms: planned.at_ms,
            lasts_ms: planned.lasts_ms,
            fault: json!(planned.fault),
        };
        Progress::Done(StepOutcome::Injected { inject })
    }

    /// Heals the faults with this `name`, or all of them.
    ///
    /// In an open script, it first waits briefly for a request fault to hit a request. A scenario
    /// does not wait: its background faults may never hit a request, and waiting would prolong its
    /// other faults.
    fn heal(&mut self, name: Option<&str>, context: &mut StepContext<'_>) -> Progress {
        if context.settings.is_open
            && self.injections.awaits_hit(name, context.faults)
            && self.elapsed_ms(context) < HIT_GRACE_MS
        {
            return context.check_again();
        }
        let heal = self.injections.heal(name, context);
        Progress::Done(StepOutcome::Healed { heal })
    }

    fn wait(
        &mut self,
        wait: &Wait,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        // Work counts only from the end of the previous fault.
        let counts_work = matches!(wait.condition, Condition::Working { .. });
        if counts_work && self.injections.awaits_expiry(context.faults) {
            return Ok(context.check_again());
        }
        self.current.stops_sends = wait.condition == Condition::Flushed;
        let mut waiting = match self.current.waiting.take() {
            Some(waiting) => waiting,
            None => Waiting::begin(wait, &self.names, &self.injections, context)?,
        };
        let timeout_ms = timeout_ms(wait, self.lacks_writes, context);
        let progress = waiting.check(wait, timeout_ms, &self.injections, context)?;
        let Progress::Done(StepOutcome::Waited { timed_out, .. }) = &progress else {
            self.current.waiting = Some(waiting);
            return Ok(progress);
        };
        if wait.condition.awaits_writes() {
            self.lacks_writes = timed_out.is_some();
        }
        if let Condition::Working {
            for_ms,
            awaits_commit: true,
        } = wait.condition
        {
            let committer = waiting.instances.committer(&context.cluster.group, for_ms);
            self.names.committer = committer.map(str::to_owned);
        }
        Ok(progress)
    }

    fn sleep_until(&mut self, at_ms: u64, context: &StepContext<'_>) -> Progress {
        let slept_ms = self.elapsed_ms(context);
        let due_ns = context
            .faults
            .start_ns
            .saturating_add(at_ms.saturating_mul(MS));
        if context.now_ns < due_ns {
            return Progress::WaitsUntilNs(due_ns);
        }
        Progress::Done(StepOutcome::Slept { slept_ms })
    }

    fn sleep(&mut self, span: Span, context: &StepContext<'_>) -> Progress {
        // A sleep that is relative to the session timeout gives the other nodes time to notice a
        // failure. If no node is running, there is nothing to wait for.
        if matches!(span, Span::PercentOfSession(_)) && context.cluster.is_wholly_disabled() {
            let slept_ms = self.elapsed_ms(context);
            return Progress::Done(StepOutcome::Slept { slept_ms });
        }
        let slept_ms = span.ms(&context.settings.timers);
        let left_ms = slept_ms.saturating_sub(self.elapsed_ms(context));
        if left_ms > 0 {
            return Progress::WaitsUntilNs(
                context.now_ns.saturating_add(left_ms.saturating_mul(MS)),
            );
        }
        Progress::Done(StepOutcome::Slept { slept_ms })
    }

    fn assign(
        &mut self,
        selectors: &BTreeMap<String, TargetSelector>,
        context: &StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        match self.names.assign(selectors, &context.cluster.view()) {
            Ok(assign) => Ok(Progress::Done(StepOutcome::Assigned { assign })),
            Err(_) if self.awaits_leaders(context) => Ok(context.check_again()),
            Err(failure) => Err(failure),
        }
    }

    /// Returns whether to keep waiting until every partition has an observed leader.
    ///
    /// The wait is longer if a broker does not serve although no fault is active. A pause of the
    /// harness can cause that: it makes all polls time out, which hides the leaders until a poll
    /// succeeds.
    fn awaits_leaders(&mut self, context: &StepContext<'_>) -> bool {
        let is_unexplained = context.faults.by_id.is_empty() && !context.cluster.are_all_serving();
        let limit_ms = if is_unexplained {
            TIMEOUT_MARGIN_MS
        } else {
            LEADER_OBSERVATION_MS_MAX
        };
        !context.cluster.has_all_leaders() && self.elapsed_ms(context) < limit_ms
    }

    fn operate(
        &mut self,
        number: &str,
        operation: &Operation,
        in_background: bool,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        let name = FaultKind::Operation(operation.kind).name().to_owned();
        let id = match self.current.operation {
            Some(id) => id,
            // Recording an election that did not happen would make a loss look permitted.
            None if is_needless_election(operation, context) => {
                return Ok(Progress::Done(StepOutcome::Skipped {
                    operation: name,
                    skipped: "every partition has a leader".to_owned(),
                }));
            }
            None => self.start_operation(number, operation.clone(), context),
        };
        if in_background || context.faults.is_operation_done(id) {
            return Ok(Progress::Done(StepOutcome::Operated {
                operation: name,
                fault: id,
            }));
        }
        // The nemesis limits the operation, but not the restart.
        let limit_ms = context.settings.start_limit_ms;
        if !context.faults.is_active(id) && self.elapsed_ms(context) > limit_ms {
            let seconds = limit_ms / 1000;
            let reason = format!("restarted a node that did not serve within {seconds} s");
            return Err(StepFailure::new(reason));
        }
        Ok(context.check_again())
    }

    fn start_operation(
        &mut self,
        number: &str,
        mut operation: Operation,
        context: &mut StepContext<'_>,
    ) -> u64 {
        self.names.aim(&mut operation.selector);
        for role in &mut operation.replicas {
            *role = self.names.substitute(role);
        }
        let origin = Origin {
            step: number.to_owned(),
            ..Origin::default()
        };
        // Healing restarts a node that the operation stopped, so it follows at once.
        let lasts = Some(Span::Millis(0));
        let planned = self
            .injections
            .inject(Fault::Operation(operation), lasts, origin, context);
        self.current.operation = Some(planned.id);
        planned.id
    }

    fn repeat_for_nodes(
        &mut self,
        step: &Step,
        group: NodeGroup,
        context: &StepContext<'_>,
    ) -> Progress {
        let members = loops::members(group, step.action.body(), context.cluster.view());
        self.run_next(&loops::unroll(step, group, &members));
        unread_outcome(json!({ format!("for_each_{}", group.variable()): members }))
    }

    /// Puts `steps` before the remaining ones.
    fn run_next(&mut self, steps: &[Step]) {
        for step in steps.iter().rev() {
            self.queue.push_front(step.clone());
        }
    }

    /// Asks the workload for `action`, and then waits until it has reached that `goal`.
    fn await_workload(
        &mut self,
        action: &Action,
        goal: &dyn Display,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        let is_new = self.current.since_ns.is_none();
        let waited_ms = self.elapsed_ms(context);
        let Some(workload) = context.workload.as_deref_mut() else {
            return Err(StepFailure::new(
                "does not apply to this workload".to_owned(),
            ));
        };
        if is_new {
            workload.begin(action);
        }
        let obstacle = workload.obstacle().map(str::to_owned);
        await_goal(goal, obstacle.as_deref(), waited_ms, context)
    }

    fn control_clients(
        &mut self,
        action: ClientsAction,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        let waited_ms = self.elapsed_ms(context);
        let control = &mut context.cluster.control;
        control.order(action);
        let obstacle = control
            .is_pending(action)
            .then_some("a client has not responded");
        if action == ClientsAction::Close && waited_ms >= CLOSE_MS_MAX {
            return Ok(waited(&action, waited_ms, obstacle));
        }
        await_goal(&action, obstacle, waited_ms, context)
    }

    fn burst(
        &mut self,
        count: u32,
        context: &mut StepContext<'_>,
    ) -> Result<Progress, StepFailure> {
        if self.current.since_ns.is_none() {
            context.cluster.control.burst_ordered += u64::from(count);
        }
        let waited_ms = self.elapsed_ms(context);
        let control = context.cluster.control;
        let is_pending = control.burst_taken < control.burst_ordered;
        let obstacle = is_pending.then_some("the burst has not been sent");
        let goal = format!("a burst of {count} records");
        await_goal(&goal, obstacle, waited_ms, context)
    }
}

/// Waits for as long as an `obstacle` keeps the workload from the `goal` of a step.
fn await_goal(
    goal: &dyn Display,
    obstacle: Option<&str>,
    waited_ms: u64,
    context: &StepContext<'_>,
) -> Result<Progress, StepFailure> {
    let Some(obstacle) = obstacle else {
        return Ok(waited(goal, waited_ms, None));
    };
    if waited_ms > WORKLOAD_STEP_MS_MAX {
        let seconds = waited_ms / 1000;
        return Err(StepFailure::new(format!(
            "timed out after {seconds} s: {obstacle}"
        )));
    }
    Ok(context.check_again())
}

/// Completes a step that has waited for the workload, which may have left an `obstacle`.
fn waited(goal: &dyn Display, waited_ms: u64, obstacle: Option<&str>) -> Progress {
    Progress::Done(StepOutcome::Waited {
        condition: serde_json::Value::Null,
        waited_for: goal.to_string(),
        waited_ms,
        timed_out: obstacle.map(str::to_owned),
        is_ruled_out: false,
    })
}

fn is_needless_election(operation: &Operation, context: &StepContext<'_>) -> bool {
    operation.kind == OperationKind::ForceElection
        && context.cluster.view().offline_partitions().next().is_none()
}

fn order_feed(feed: Feed, context: &mut StepContext<'_>) -> Progress {
    if let Some(application) = &mut context.cluster.group.application {
        application.orders.feeds.push(feed);
    }
    unread_outcome(json!({ "feed": feed }))
}

/// Completes a step whose outcome is recorded only for people who read the history.
fn unread_outcome(outcome: serde_json::Value) -> Progress {
    Progress::Done(StepOutcome::Other(outcome))
}
