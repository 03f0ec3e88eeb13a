//! Runs the steps of a scenario in order.
//!
//! Consecutive `inject` steps start together, and so do consecutive `heal` steps. Any other step
//! begins after they are verified. If a step cannot complete, no later step runs and the history
//! records the reason, so that the run cannot be VALID.

mod open;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use plimsoll_checkers::history::events::{
    FaultPlan, ScenarioIncomplete, Stall, StepDone, StepOutcome,
};
use plimsoll_nemesis::faults::{ClusterView, Fault, Operation, TargetRole, TargetSelector};
use plimsoll_nemesis::faults::{FaultKind, GrudgeShape, OperationKind};
use plimsoll_nemesis::schedule::script::{
    Action, ApplicationState, Condition, MirrorAction, NodeGroup, Script, Span, Step, Wait,
};
use plimsoll_nemesis::schedule::{PlannedFault, Timers, UNTIL_HEALED_MS};
use serde_json::json;

use self::open::Caller;
use super::active_faults::{ActiveFaults, FaultContext};
use super::condition::Observation;
use super::timers::TimerKind;
use super::{MS, Out, record};

const CHECK_INTERVAL_MS: u64 = 20;
/// How long the first step and `assign` wait for leaders to be observed. Leaderless stores never have one.
const LEADER_OBSERVATION_MS_MAX: u64 = 5_000;
/// Added to the default timeout for controller elections and replica catch-up.
const TIMEOUT_MARGIN_MS: u64 = 60_000;
/// The same for an optional step.
const OPTIONAL_MARGIN_MS: u64 = 15_000;
/// How long the workload may take for a `mirror` step.
const MIRROR_ACTION_MS_MAX: u64 = 180_000;

enum Progress {
    Done(StepOutcome),
    CheckAgainInMs(u64),
}

/// The step that is running.
#[derive(Debug)]
struct RunningStep {
    since_ns: u64,
    acked_before: u64,
    /// The target of its condition.
    nodes: Vec<String>,
    /// The high watermark of each partition when the step began.
    ends: BTreeMap<String, i64>,
    /// The fewest partitions that the consumers had yet to reach, and then the fewest uncommitted
    /// records below `ends`.
    least_left: Option<(usize, i64)>,
    /// How long the step had run when that last fell.
    progress_ms: u64,
}

/// The remaining steps of a scenario.
#[derive(Debug, Default)]
pub(super) struct ScriptRunner {
    steps: VecDeque<Step>,
    /// Present if the steps arrive one at a time.
    caller: Option<Caller>,
    running: Option<RunningStep>,
    timers: Timers,
    client_delay_ms: u64,
    start_limit_ms: u64,
    dependencies: usize,
    /// Node and rack names by assigned name.
    roles: BTreeMap<String, String>,
    /// The partition of the steps that name none, unless it is the first.
    default_partition: Option<String>,
    /// The name and step number of every injected fault, by fault id.
    injected: BTreeMap<u64, (Option<String>, String)>,
    /// The ids of the faults that may be skipped.
    optional: BTreeSet<u64>,
    before_fault: Option<ClusterView>,
    /// When the last fault was injected.
    fault_ns: u64,
    /// The id of the operation that the current step is waiting for.
    operation: Option<u64>,
    /// Whether the last wait for writes timed out, so that there is nothing to consume.
    lacks_writes: bool,
    has_failed: bool,
    /// What a step waited for in vain, although no fault was left.
    stall: Option<Stall>,
}

impl ScriptRunner {
    pub fn new(script: Script) -> Self {
        Self {
            caller: script.steps.is_empty().then(Caller::default),
            steps: script.steps.into(),
            timers: script.timers,
            client_delay_ms: script.client_delay_ms,
            start_limit_ms: script.start_limit_ms,
            dependencies: script.dependencies,
            ..Self::default()
        }
    }

    pub fn is_finished(&self) -> bool {
        self.steps.is_empty() && !self.is_open()
    }

    /// Runs steps until one has to wait.
    pub fn advance(
        &mut self,
        faults: &mut ActiveFaults,
        context: &mut FaultContext<'_>,
        out: Out<'_>,
    ) {
        if self.before_fault.is_none() {
            let view = context.cluster.view();
            let has_leaders = view.partitions.values().all(|it| it.leader.is_some());
            if !has_leaders && faults.elapsed_ms(context) < LEADER_OBSERVATION_MS_MAX {
                return context.set_timer_in(TimerKind::Fault, CHECK_INTERVAL_MS * MS);
            }
            self.default_partition = view.harder_partition().cloned();
            self.before_fault = Some(view);
        }
        let mut previous = None;
        while let Some(step) = self.steps.pop_front() {
            let kind = Some(std::mem::discriminant(&step.action));
            if faults.is_changing() && kind != previous {
                self.steps.push_front(step);
                return;
            }
            match self.run(&step, faults, context, out) {
                Ok(Progress::Done(outcome)) => {
                    if let (Action::Feed(feed), Some(application)) =
                        (&step.action, &mut context.cluster.group.application)
                    {
                        application.orders.feeds.push(*feed);
                    }
                    if let Some(caller) = &mut self.caller {
                        caller.result.get_or_insert_with(|| Ok(outcome.clone()));
                    }
                    let step = step.number;
                    out.push(record::command(&StepDone { step, outcome }));
                    self.running = None;
                    previous = kind;
                }
                Ok(Progress::CheckAgainInMs(ms)) => {
                    context.set_timer_in(TimerKind::Fault, ms.saturating_mul(MS));
                    self.steps.push_front(step);
                    return;
                }
                Err(reason) => {
                    context.cluster.has_stalled_early =
                        self.stall.is_some() && self.injected.is_empty();
                    self.fail(&format!("{} {reason}", self.step_name(&step.number)), out)
                }
            }
        }
        self.respond(faults, context);
    }

    /// Ends the scenario because one of its faults could not be injected.
    pub fn fault_skipped(&mut self, id: u64, is_operation: bool, reason: &str, out: Out<'_>) {
        if let Some((name, step)) = self
            .injected
            .get(&id)
            .filter(|_| !self.optional.contains(&id))
        {
            let failure = match is_operation {
                true => "could not complete its operation",
                false => "could not inject its fault",
            };
            let reason = format!("{} {failure}: {reason}", self.step_name(step));
            match &mut self.caller {
                Some(caller) => caller.fault_skipped(step, name.clone(), reason),
                None => self.fail(&reason, out),
            }
        }
    }

    /// Ends the scenario because the clients have stopped.
    pub fn stop(&mut self, out: Out<'_>) {
        let Some(step) = self.steps.front() else {
            return;
        };
        let waiting = match &step.action {
            Action::Wait(wait) => format!(", waiting for {}", wait.condition),
            Action::Operate { operation, .. } => {
                format!(", during {}", FaultKind::Operation(operation.kind).name())
            }
            _ => String::new(),
        };
        let number = &step.number;
        self.fail(
            &format!("the run reached --time-limit or was stopped at step {number}{waiting}"),
            out,
        );
    }

    fn fail(&mut self, reason: &str, out: Out<'_>) {
        self.steps.clear();
        self.running = None;
        if let Some(caller) = &mut self.caller {
            caller.result = Some(Err(reason.to_owned()));
        } else if !std::mem::replace(&mut self.has_failed, true) {
            let end = ScenarioIncomplete {
                reason: reason.to_owned(),
                stall: self.stall,
            };
            out.push(record::command(&end));
        }
    }

    fn run(
        &mut self,
        step: &Step,
        faults: &mut ActiveFaults,
        context: &mut FaultContext<'_>,
        out: Out<'_>,
    ) -> Result<Progress, String> {
        let outcome = match &step.action {
            Action::Wait(wait) => {
                let progress = self.wait(wait, faults, context);
                context.cluster.is_idle = wait.condition == Condition::Flushed
                    && matches!(progress, Ok(Progress::CheckAgainInMs(_)));
                return progress;
            }
            Action::Sleep(span) => return Ok(self.sleep(*span, context)),
            Action::Mirror(action) => return self.await_workload(*action, context),
            Action::Idle(span) => {
                let progress = self.sleep(*span, context);
                context.cluster.is_idle = matches!(progress, Progress::CheckAgainInMs(_));
                return Ok(progress);
            }
            Action::Assign(roles) => match self.assign(roles, context) {
                Err(_) if self.awaits_leaders(faults, context) => {
                    return Ok(Progress::CheckAgainInMs(CHECK_INTERVAL_MS));
                }
                outcome => outcome?,
            },
            Action::ForEach(group, body) => self.unroll(&step.number, *group, body, context),
            Action::ForEachDependency(body) => {
                let steps = std::iter::repeat_n(body, self.dependencies).flatten();
                self.steps = steps.cloned().chain(self.steps.drain(..)).collect();
                StepOutcome::Other(json!({ "for_each_dependency": self.dependencies }))
            }
            Action::Feed(feed) => StepOutcome::Other(json!({ "feed": feed })),
            // Recording an election that did not happen could excuse a loss.
            Action::Operate { operation, .. }
                if operation.kind == OperationKind::ForceElection
                    && self.operation.is_none()
                    && context.cluster.view().offline_partitions().next().is_none() =>
            {
                StepOutcome::Skipped {
                    operation: FaultKind::Operation(operation.kind).name().to_owned(),
                    skipped: "every partition has a leader".to_owned(),
                }
            }
            Action::Operate {
                operation,
                in_background,
            } => {
                let id = match self.operation.take() {
                    Some(id) => id,
                    None => self.start_operation(&step.number, operation, faults, context, out),
                };
                if !in_background && !faults.is_operation_done(id) {
                    self.operation = Some(id);
                    return self.await_restart(id, faults, context);
                }
                StepOutcome::Operated {
                    operation: FaultKind::Operation(operation.kind).name().to_owned(),
                    fault: id,
                }
            }
            Action::Inject {
                fault,
                name,
                lasts,
                is_optional,
            } => {
                let origin = (name.clone(), step.number.clone());
                let planned = self.plan(fault.clone(), *lasts, origin, faults, context);
                if *is_optional {
                    self.optional.insert(planned.id);
                }
                let inject = FaultPlan {
                    id: planned.id,
                    at_ms: planned.at_ms,
                    lasts_ms: planned.lasts_ms,
                    fault: json!(planned.fault),
                };
                faults.inject(planned, context, out);
                StepOutcome::Injected { inject }
            }
            Action::Heal(wanted) if self.awaits_hit(wanted.as_ref(), faults, context) => {
                return Ok(Progress::CheckAgainInMs(CHECK_INTERVAL_MS));
            }
            Action::Heal(wanted) => {
                let mut ids = Vec::new();
                for (id, (name, _)) in &self.injected {
                    if (wanted.is_none() || name == wanted) && faults.is_active(*id) {
                        faults.heal_due(*id, out);
                        ids.push(*id);
                    }
                }
                StepOutcome::Healed { heal: ids }
            }
        };
        Ok(Progress::Done(outcome))
    }

    fn start_operation(
        &mut self,
        number: &str,
        operation: &Operation,
        faults: &mut ActiveFaults,
        context: &FaultContext<'_>,
        out: Out<'_>,
    ) -> u64 {
        let mut operation = operation.clone();
        for role in &mut operation.replicas {
            *role = self.substitute(role);
        }
        // Healing restarts a node that the operation stopped, so it follows at once.
        let lasts = Some(Span::Millis(0));
        let origin = (None, number.to_owned());
        let planned = self.plan(Fault::Operation(operation), lasts, origin, faults, context);
        let id = planned.id;
        faults.inject(planned, context, out);
        id
    }

    /// Keeps waiting for operation `id`. The nemesis limits the operation, but not the restart.
    fn await_restart(
        &mut self,
        id: u64,
        faults: &ActiveFaults,
        context: &FaultContext<'_>,
    ) -> Result<Progress, String> {
        if !faults.is_active(id) && self.step_elapsed_ms(context) > self.start_limit_ms {
            let limit = self.start_limit_ms / 1000;
            return Err(format!(
                "restarted a node that did not serve within {limit} s"
            ));
        }
        Ok(Progress::CheckAgainInMs(CHECK_INTERVAL_MS))
    }

    /// Registers a fault that is about to be injected. `origin` is its name and step number.
    fn plan(
        &mut self,
        mut fault: Fault,
        lasts: Option<Span>,
        origin: (Option<String>, String),
        faults: &ActiveFaults,
        context: &FaultContext<'_>,
    ) -> PlannedFault {
        let id = self.injected.len() as u64 + 1;
        self.injected.insert(id, origin);
        (self.before_fault, self.fault_ns) = (Some(context.cluster.view()), context.now_ns);
        self.complete(fault.selector_mut());
        PlannedFault {
            id,
            at_ms: faults.elapsed_ms(context),
            lasts_ms: lasts.map_or(UNTIL_HEALED_MS, |span| span.ms(&self.timers)),
            fault,
        }
    }

    /// Fills in the assigned name and the default partition.
    fn complete(&self, selector: &mut TargetSelector) {
        selector.role = self.substitute(&selector.role);
        if selector.role.is_replica() && selector.partition.is_none() {
            selector.partition.clone_from(&self.default_partition);
        }
    }

    /// Replaces an assigned name with its node or rack.
    fn substitute(&self, at: &TargetRole) -> TargetRole {
        match at {
            TargetRole::Node(name) => {
                TargetRole::Node(self.roles.get(name).unwrap_or(name).clone())
            }
            TargetRole::Broker => self
                .roles
                .get(NodeGroup::Brokers.variable())
                .cloned()
                .map_or(TargetRole::Broker, TargetRole::Node),
            TargetRole::Rack => self
                .roles
                .get(NodeGroup::Racks.variable())
                .cloned()
                .map_or(TargetRole::Rack, TargetRole::NamedRack),
            other => other.clone(),
        }
    }

    fn resolve(
        &self,
        at: &TargetRole,
        partition: Option<&String>,
        context: &FaultContext<'_>,
    ) -> Result<Vec<String>, String> {
        let view = context.cluster.view();
        if *at == TargetRole::All {
            return Ok(view.brokers);
        }
        let mut selector = TargetSelector::new(at.clone(), 0);
        selector.partition = partition.cloned();
        self.complete(&mut selector);
        selector
            .resolve(&view)
            .map_err(|reason| format!("could not find {at}: {reason}"))
    }

    fn assign(
        &mut self,
        roles: &BTreeMap<String, TargetSelector>,
        context: &FaultContext<'_>,
    ) -> Result<StepOutcome, String> {
        let mut assigned = BTreeMap::new();
        for (name, selector) in roles {
            let nodes = match &selector.role {
                TargetRole::NamedRack(rack) => {
                    let view = context.cluster.view();
                    let rack = view.rack_name(rack);
                    let rack =
                        rack.map_err(|reason| format!("could not choose a site: {reason}"))?;
                    vec![rack.to_owned()]
                }
                role => self.resolve(role, selector.partition.as_ref(), context)?,
            };
            assigned.extend(nodes.into_iter().map(|node| (name.clone(), node)));
        }
        self.roles.extend(assigned.clone());
        Ok(StepOutcome::Assigned { assign: assigned })
    }

    /// Returns whether a leader may yet be observed. A pause of the harness makes all polls time
    /// out, which hides the leaders until one succeeds. Only a fault explains a silent broker.
    fn awaits_leaders(&mut self, faults: &ActiveFaults, context: &FaultContext<'_>) -> bool {
        let view = context.cluster.view();
        let lacks_leader = view.partitions.values().any(|it| it.leader.is_none());
        let limit_ms = match faults.by_id.is_empty() && !context.cluster.are_all_serving() {
            true => TIMEOUT_MARGIN_MS,
            false => LEADER_OBSERVATION_MS_MAX,
        };
        lacks_leader && self.step_elapsed_ms(context) < limit_ms
    }

    fn unroll(
        &mut self,
        number: &str,
        group: NodeGroup,
        body: &[Step],
        context: &FaultContext<'_>,
    ) -> StepOutcome {
        let view = context.cluster.view();
        let (nodes, role): (_, fn(String) -> TargetRole) = match group {
            NodeGroup::Brokers => (view.brokers, TargetRole::Node),
            NodeGroup::All => (view.nodes, TargetRole::Node),
            NodeGroup::Racks => (racks_to_visit(&view, body), TargetRole::NamedRack),
        };
        let rest = std::mem::take(&mut self.steps);
        for node in &nodes {
            let selector = TargetSelector::new(role(node.clone()), 0);
            self.steps.push_back(Step {
                number: number.to_owned(),
                action: Action::Assign([(group.variable().to_owned(), selector)].into()),
            });
            self.steps.extend(body.iter().cloned());
        }
        self.steps.extend(rest);
        StepOutcome::Other(json!({ format!("for_each_{}", group.variable()): nodes }))
    }

    /// Returns the duration of the current step so far. The first call starts it.
    fn step_elapsed_ms(&mut self, context: &FaultContext<'_>) -> u64 {
        let start = || RunningStep::new(context, Vec::new());
        self.running.get_or_insert_with(start).elapsed_ms(context)
    }

    /// Asks the mirror workload for `action`, and then waits until it is done.
    fn await_workload(
        &mut self,
        action: MirrorAction,
        context: &mut FaultContext<'_>,
    ) -> Result<Progress, String> {
        if self.running.is_none() {
            context.cluster.mirror.requested = Some(action);
            context.cluster.mirror.obstacle = Some("the workload has not begun".to_owned());
        }
        let elapsed_ms = self.step_elapsed_ms(context);
        match &context.cluster.mirror.obstacle {
            None => Ok(Progress::Done(StepOutcome::Waited {
                condition: serde_json::Value::Null,
                waited_for: action.to_string(),
                waited_ms: elapsed_ms,
                timed_out: None,
            })),
            Some(obstacle) if elapsed_ms > MIRROR_ACTION_MS_MAX => Err(format!(
                "timed out after {} s: {obstacle}",
                elapsed_ms / 1000
            )),
            Some(_) => Ok(Progress::CheckAgainInMs(CHECK_INTERVAL_MS)),
        }
    }

    fn sleep(&mut self, span: Span, context: &FaultContext<'_>) -> Progress {
        let ms = span.ms(&self.timers);
        match ms.saturating_sub(self.step_elapsed_ms(context)) {
            0 => Progress::Done(StepOutcome::Slept { slept_ms: ms }),
            left_ms => Progress::CheckAgainInMs(left_ms),
        }
    }

    fn wait(
        &mut self,
        wait: &Wait,
        faults: &ActiveFaults,
        context: &FaultContext<'_>,
    ) -> Result<Progress, String> {
        let mut running = match self.running.take() {
            Some(running) => running,
            None => RunningStep::new(context, self.target_nodes(wait, context)?),
        };
        let observation = Observation {
            cluster: context.cluster,
            nodes: &running.nodes,
            default_partition: self.default_partition.as_ref(),
            before_fault: self.before_fault.get_or_insert_default(),
            since_ns: running.since_ns,
            fault_ns: self.fault_ns,
            acked: context.stats.acked - running.acked_before,
            operation: faults.running_operation(),
        };
        let unmet = observation.unmet(wait);
        let suspect = suspect(wait, &observation);
        let waited_ms = running.elapsed_ms(context);
        // A consumer works through a backlog one partition after another, which is not a stall.
        // Newer records do not count, or a healthy partition would hide a stuck one forever.
        if wait.condition == Condition::Consumed && wait.timeout.is_none() && !wait.is_optional {
            let backlog = context.cluster.group.uncommitted_below(&running.ends);
            let left = (observation.unconsumed().count(), backlog);
            if running.least_left.is_none_or(|least| left < least) {
                (running.least_left, running.progress_ms) = (Some(left), waited_ms);
            }
        }
        let stalled_ms = waited_ms - running.progress_ms;
        // An ISR that was full before the step began says nothing about a node that was just
        // healed.
        let is_stale = wait.condition == Condition::IsrFull
            && !context.cluster.was_polled_since(running.since_ns);
        let awaited = running.describe(&wait.condition);
        self.running = Some(running);
        let timed_out = match unmet {
            None if !is_stale => None,
            Some(state) if stalled_ms >= self.timeout_ms(wait, context) => {
                if !wait.is_optional {
                    self.stall =
                        (faults.by_id.is_empty() && awaits_recovery(wait)).then_some(suspect);
                    let seconds = std::time::Duration::from_millis(waited_ms).as_secs_f64();
                    return Err(format!(
                        "timed out after {seconds:.1} s waiting for {awaited}: {state}"
                    ));
                }
                Some(state)
            }
            _ => return Ok(Progress::CheckAgainInMs(CHECK_INTERVAL_MS)),
        };
        if wait.condition.awaits_writes() {
            self.lacks_writes = timed_out.is_some();
        }
        Ok(Progress::Done(StepOutcome::Waited {
            condition: json!(wait.condition),
            waited_for: awaited,
            waited_ms,
            timed_out,
        }))
    }

    fn target_nodes(&self, wait: &Wait, context: &FaultContext<'_>) -> Result<Vec<String>, String> {
        let Some(at) = wait.condition.target() else {
            return Ok(Vec::new());
        };
        let mut nodes = self.resolve(at, wait.partition.as_ref(), context)?;
        let brokers = context.cluster.view().brokers;
        nodes.retain(|node| !at.is_rack() || brokers.contains(node));
        match nodes.iter().find(|node| !brokers.contains(node)) {
            Some(node) => Err(format!("cannot wait for {node}, which is not a broker")),
            None => Ok(nodes),
        }
    }

    /// Kafka shrinks an ISR within 1.5 times the lag limit, and a new controller restarts all
    /// sessions.
    fn timeout_ms(&self, wait: &Wait, context: &FaultContext<'_>) -> u64 {
        let timers = &self.timers;
        let both_ms = timers
            .session_timeout_ms
            .saturating_add(timers.replica_lag_time_max_ms);
        let default_ms = both_ms.saturating_mul(2).saturating_add(TIMEOUT_MARGIN_MS);
        let client_ms = match wait.condition {
            // An ISR shrinks only after a write, and a library's producers may all be waiting.
            Condition::IsrSplits(_)
            | Condition::Writes
            | Condition::SideWrites(_)
            | Condition::Flushed
            | Condition::Consumed
            | Condition::Acknowledged(_) => self.client_delay_ms,
            _ => 0,
        };
        match (wait.timeout, &wait.condition) {
            (Some(span), _) => span.ms(timers),
            (None, Condition::Application(ApplicationState::Progress)) => {
                context.cluster.group.progress_timeout_ms()
            }
            (None, Condition::Application(_)) if wait.is_optional => {
                context.cluster.group.start_timeout_ms()
            }
            // These can include the start of an instance.
            (None, Condition::Application(_)) => context
                .cluster
                .group
                .progress_timeout_ms()
                .saturating_add(TIMEOUT_MARGIN_MS),
            (None, Condition::Consumed) if wait.is_optional && self.lacks_writes => 0,
            // A cluster that cannot recover costs the whole timeout, so it is shorter.
            (None, _) if wait.is_optional => {
                Span::PercentOfSession(200).ms(timers)
                    + Span::PercentOfLag(150).ms(timers)
                    + OPTIONAL_MARGIN_MS
                    + client_ms
            }
            (None, Condition::Serving(_) | Condition::OperationsDone) => {
                default_ms.max(self.start_limit_ms)
            }
            (None, _) => default_ms.saturating_add(client_ms),
        }
    }
}

/// Returns the racks of a loop with this `body`. To isolate either of two racks is the same cut.
fn racks_to_visit(view: &ClusterView, body: &[Step]) -> Vec<String> {
    let mut isolations = body.iter().filter_map(|step| match &step.action {
        Action::Inject { fault, .. } => Some(matches!(
            fault,
            Fault::Partition(it) if it.shape == GrudgeShape::IsolateGroup
        )),
        _ => None,
    });
    let mut racks = view.distinct_racks();
    if view.racks.len() == 2 && (isolations.next(), isolations.next()) == (Some(true), None) {
        racks.truncate(1);
    }
    racks
}

/// Returns whether any healthy system meets the condition of `wait` within its timeout.
fn awaits_recovery(wait: &Wait) -> bool {
    use Condition::{Application, Consumed, Flushed, IsrFull, Serving, Writes};
    wait.timeout.is_none()
        && matches!(
            wait.condition,
            Serving(_)
                | IsrFull
                | Writes
                | Flushed
                | Consumed
                | Application(ApplicationState::Progress)
        )
}

/// Returns what has stalled if `wait` times out. Clients are suspected only if the cluster can serve them.
fn suspect(wait: &Wait, observation: &Observation<'_>) -> Stall {
    use Condition::{Application, Consumed, Flushed, IsrFull, Writes};
    match wait.condition {
        Consumed | Application(ApplicationState::Progress) if holds(Writes, observation) => {
            Stall::Consumers
        }
        Writes | Flushed if holds(IsrFull, observation) => Stall::Producer,
        _ => Stall::Cluster,
    }
}

fn holds(condition: Condition, observation: &Observation<'_>) -> bool {
    let wait = Wait {
        condition,
        partition: None,
        timeout: None,
        is_optional: false,
    };
    observation.unmet(&wait).is_none()
}

impl RunningStep {
    fn new(context: &FaultContext<'_>, nodes: Vec<String>) -> Self {
        Self {
            since_ns: context.now_ns,
            acked_before: context.stats.acked,
            nodes,
            ends: context.cluster.high_watermarks(),
            least_left: None,
            progress_ms: 0,
        }
    }

    fn elapsed_ms(&self, context: &FaultContext<'_>) -> u64 {
        (context.now_ns - self.since_ns) / MS
    }

    fn describe(&self, condition: &Condition) -> String {
        let nodes = self.nodes.join(", ");
        match condition.target().filter(|at| at.to_string() != nodes) {
            Some(at) => format!("{condition} ({at} = {nodes})"),
            None => condition.to_string(),
        }
    }
}
