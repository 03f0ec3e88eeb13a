//! Builds the steps of one part of a generated scenario.
//!
//! Inside a part, every fault and every wait is optional, because an earlier fault can make it
//! impossible. Only the recovery at its end is required.

use plimsoll_clusters::capabilities;
use plimsoll_nemesis::faults::GrudgeShape::{IsolateEach, IsolateOne, OneWay, OneWayDeaf};
use plimsoll_nemesis::faults::{
    Fault, FaultKind, FileClass, Impairment, ImpairmentFault, Kill, KillMode, Partition, Plane,
    RequestFault, TargetRole, TargetSelector,
};
use plimsoll_nemesis::schedule::script::Span::{Millis, PercentOfLag, PercentOfSession};
use plimsoll_nemesis::schedule::script::{Action, ApplicationState, Condition, Span, Step, Wait};
use plimsoll_spec::options::{KAFKA_REPLICA_LAG_MS, KAFKA_SESSION_MS, Options};
use plimsoll_workloads::PipelineKind;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};

use super::failure::{A, Failure, Target};
use super::search_state::SearchState;
use crate::plan::{FIRST, ScenarioPart};

/// Adds the steps for one way in which systems fail, with random choices.
pub(crate) type StepTemplate = fn(&mut Builder<'_>);

/// The time that a reaction may take beyond the timer that triggers it.
const REACTION_MS: u64 = 3500;
/// Long enough for a node to start or for a few hundred writes, even on a busy machine.
const GENEROUS: Span = Millis(20_000);

/// What the parts of a run can use.
pub(crate) struct Stage {
    pub options: Options,
    pub is_discovered: bool,
    pub has_leaders: bool,
    pub has_dependencies: bool,
    pub has_request_faults: bool,
    pub can_partition: bool,
    pub kinds: Kinds,
}

/// The kinds of node fault that one run uses.
#[derive(Default)]
pub(crate) struct Kinds {
    /// A subset of those that only its profile has.
    pub own: Vec<Failure>,
    /// A subset of those that any profile may have.
    pub ordinary: Vec<Failure>,
}

/// A fault that has not been healed.
#[derive(Clone)]
pub(crate) struct Injected {
    name: String,
    target: Target,
    kind: Failure,
}

pub(crate) struct Builder<'a> {
    pub stage: &'a Stage,
    pub state: &'a SearchState,
    pub rng: &'a mut ChaCha8Rng,
    part: ScenarioPart,
    active: Vec<Injected>,
}

impl<'a> Builder<'a> {
    pub(crate) fn new(stage: &'a Stage, state: &'a SearchState, rng: &'a mut ChaCha8Rng) -> Self {
        Self {
            stage,
            state,
            rng,
            part: ScenarioPart::default(),
            active: Vec::new(),
        }
    }

    /// Builds a part from `template`. The first of a run hits a topic that was just created.
    pub(crate) fn build(&mut self, template: StepTemplate, is_first: bool) -> ScenarioPart {
        if is_first {
            self.await_health(true);
        }
        self.name_replicas();
        template(self);
        self.active.clear();
        self.step(Action::Heal(None));
        self.await_health(false);
        let mut part = std::mem::take(&mut self.part);
        if is_first && !self.stage.options.workload.properties().has_feeder {
            part.label += FIRST;
        }
        part
    }

    /// Returns the steps so far as a whole scenario, with `label` in place of their own.
    pub(crate) fn into_part(self, label: &str) -> ScenarioPart {
        ScenarioPart {
            label: label.to_owned(),
            ..self.part
        }
    }

    /// Returns `part` with a short fault at a random point.
    pub(crate) fn mutate(&mut self, part: &ScenarioPart) -> ScenarioPart {
        self.await_health(true);
        self.part.steps.extend_from_slice(&part.steps);
        self.part.label.clone_from(&part.label);
        self.part.needs.clone_from(&part.needs);
        let actions = || self.part.steps.iter().map(|step| &step.action);
        let first = actions().position(|action| matches!(action, Action::Inject { .. }));
        let last = actions().rposition(|action| matches!(action, Action::Heal(_)));
        if let (Some(first), Some(last)) = (first, last)
            && first < last
        {
            let target = self.any_replica();
            let kind = self.ordinary_kind();
            let lasts = PercentOfSession(self.pick(&[30, 150]));
            self.inject_for(Failure::Of(kind.kind()), target, lasts);
            let index = self.rng.random_range(first..=last);
            self.part.steps[index..].rotate_right(1);
        }
        std::mem::take(&mut self.part)
    }

    /// Gives the replicas of the first partition the names `A`, `B` and so on, starting with the leader.
    fn name_replicas(&mut self) {
        let has_leaders = self.stage.has_leaders;
        let role = |index| match (has_leaders, index) {
            (true, 0) => TargetRole::Leader,
            (true, _) => TargetRole::Follower(index),
            (false, _) => TargetRole::Node(format!("n{}", index + 1)),
        };
        let mut replicas = self.replicas();
        if !has_leaders {
            replicas.shuffle(self.rng);
        }
        let names = replicas.iter().map(|replica| replica.role().to_string());
        let selectors = (0..).map(|index| TargetSelector::new(role(index), 0));
        self.step(Action::Assign(names.zip(selectors).collect()));
    }

    /// Waits until the system is healthy and the clients are working.
    fn await_health(&mut self, is_new_topic: bool) {
        if self.stage.has_leaders {
            self.require(Condition::Serving(TargetRole::All));
            self.require(Condition::IsrFull);
        } else {
            self.sleep(PercentOfSession(120));
        }
        self.require(Condition::Writes);
        match self.stage.options.workload.pipeline() {
            Some(PipelineKind::App) => {
                self.require(Condition::Application(ApplicationState::Progress))
            }
            Some(_) => self.require(Condition::Consumed),
            // After a recovery, a few writes are enough on a real cluster. A new topic needs more,
            // to have some data.
            None if self.is_real() && !is_new_topic => self.await_writes(10),
            None => self.await_writes(50),
        }
    }

    pub(crate) fn step(&mut self, action: Action) {
        let number = String::new();
        self.part.steps.push(Step { number, action });
    }

    pub(crate) fn sleep(&mut self, span: Span) {
        self.step(Action::Sleep(span));
    }

    /// Waits for a condition without which the scenario ends.
    pub(crate) fn require(&mut self, condition: Condition) {
        self.wait(condition, None, false);
    }

    /// Waits for a condition that may never hold.
    pub(crate) fn allow(&mut self, condition: Condition, timeout: Option<Span>) {
        self.wait(condition, timeout, true);
    }

    fn wait(&mut self, condition: Condition, timeout: Option<Span>, is_optional: bool) {
        self.step(Action::Wait(Wait {
            condition,
            partition: None,
            timeout,
            is_optional,
        }));
    }

    pub(crate) fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    /// Returns one of `choices`, which must not be empty.
    pub(crate) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.random_range(..choices.len())].clone()
    }

    /// Adds a word to the label, by which the search counts what it has tried.
    pub(crate) fn label(&mut self, word: &str) {
        if !self.part.label.is_empty() && !word.is_empty() {
            self.part.label.push(' ');
        }
        self.part.label += word;
    }

    /// Picks one of `choices`, each a weight, a word for the label and a value.
    pub(crate) fn choose<T: Clone>(&mut self, choices: &[(usize, &str, T)]) -> T {
        let weighted = choices
            .iter()
            .flat_map(|choice @ (weight, ..)| std::iter::repeat_n(choice, *weight));
        let (_, word, value) = self.pick(&Vec::from_iter(weighted));
        self.label(word);
        value.clone()
    }

    pub(crate) fn need(&mut self, feature: &str) {
        self.part.needs.push(feature.to_owned());
    }

    /// Returns the first partition's leader and followers at the start of the part.
    pub(crate) fn replicas(&self) -> Vec<Target> {
        let count = usize::from(self.stage.options.replication_factor);
        Vec::from_iter(('A'..='E').take(count.max(1)).map(Target::Replica))
    }

    /// Returns the followers in random order.
    pub(crate) fn followers(&mut self) -> Vec<Target> {
        let mut followers = self.replicas().split_off(1);
        followers.shuffle(self.rng);
        followers
    }

    pub(crate) fn any_replica(&mut self) -> Target {
        self.pick(&self.replicas())
    }

    /// Returns the target for whichever node leads when the step runs.
    pub(crate) fn current_leader(&self) -> Target {
        if self.stage.has_leaders {
            Target::Leader
        } else {
            self.replicas().pop().unwrap_or(A)
        }
    }

    pub(crate) fn ordinary_kind(&mut self) -> Failure {
        let kind = self.stage.kinds.ordinary.choose(self.rng);
        kind.copied().unwrap_or(Failure::PAUSE)
    }

    /// Returns one of the profile's own kinds of node fault, or else an ordinary one.
    pub(crate) fn own_kind(&mut self) -> Failure {
        let kind = self.stage.kinds.own.choose(self.rng).copied();
        kind.unwrap_or_else(|| self.ordinary_kind())
    }

    /// Chooses the parameters of a fault. Returns `None` for a packet fault without a strength.
    fn fault(&mut self, failure: Failure, target: Target) -> Option<Fault> {
        self.need(failure.need());
        let kind = failure.kind();
        let mut selector = TargetSelector::new(target.role(), 0);
        let shape = match target {
            Target::All => IsolateEach,
            _ => self.pick(&[IsolateOne, IsolateOne, OneWay, OneWayDeaf]),
        };
        if kind.affects_clock() {
            selector.salt = self.pick(&[0, 1]);
        }
        let partition = |shape, selector, plane| {
            Fault::Partition(Partition {
                shape,
                selector,
                plane,
            })
        };
        Some(match failure {
            Failure::Shutdown => Fault::Kill(Kill {
                selector,
                mode: KillMode::Term,
            }),
            Failure::Lag => partition(IsolateOne, selector, Plane::Replication),
            Failure::Of(FaultKind::Partition) => partition(shape, selector, Plane::All),
            Failure::Of(_) if kind.is_impairment() => Fault::Impair(ImpairmentFault {
                shape: IsolateOne,
                selector,
                plane: Plane::All,
                impairment: Impairment::parse(kind, kind.spec().soak_strength?).ok()?,
            }),
            Failure::Of(_) => Fault::on_nodes(kind, selector)?,
        })
    }

    /// Adds the step that injects `fault`, if there is one.
    pub(crate) fn start(
        &mut self,
        fault: Option<Fault>,
        name: Option<String>,
        lasts: Option<Span>,
    ) {
        if let Some(fault) = fault {
            self.step(Action::Inject {
                fault,
                name,
                lasts,
                is_optional: true,
            });
        }
    }

    /// Injects a request fault. Unless it is in the background, the step ends with the first request that
    /// it hits.
    pub(crate) fn intercept(
        &mut self,
        fault: RequestFault,
        name: Option<String>,
        lasts: Option<Span>,
    ) {
        self.need(fault.action.spec().name);
        self.start(Some(Fault::Request(fault.into())), name, lasts);
    }

    /// Injects a fault that heals by itself.
    pub(crate) fn inject_for(&mut self, kind: Failure, target: Target, lasts: Span) {
        let fault = self.fault(kind, target);
        self.start(fault, None, Some(lasts));
    }

    /// Returns the fault that [`Self::inject`] would use now. A shutdown that may hang becomes a kill.
    pub(crate) fn injected_kind(&self, kind: Failure, target: Target) -> Failure {
        // A controlled shutdown never ends without a controller, and any silenced node may be the
        // controller. On an impaired link, the heartbeats of a real broker can all time out.
        let is_real = self.is_real();
        let hides_controller = |fault: &Injected| {
            fault.kind.silences_node() || (is_real && fault.kind.kind().is_impairment())
        };
        let may_hang = target != Target::App && self.active.iter().any(hides_controller);
        match kind {
            Failure::Shutdown if may_hang => Failure::KILL,
            kind => kind,
        }
    }

    /// Injects a fault that lasts until it is healed.
    pub(crate) fn inject(&mut self, kind: Failure, target: Target) -> Injected {
        let kind = self.injected_kind(kind, target);
        let name = format!("{}-{}", kind.name(), self.part.steps.len());
        let fault = self.fault(kind, target);
        self.start(fault, Some(name.clone()), None);
        if kind == Failure::Shutdown {
            // Without a pause, the next fault would be injected at the same time as the shutdown.
            self.sleep(Millis(10));
        }
        let fault = Injected { name, target, kind };
        self.active.push(fault.clone());
        fault
    }

    /// Injects a fault that damages a file of `class`.
    pub(crate) fn damage(&mut self, kind: Failure, class: FileClass, target: Target) -> Injected {
        let injected = self.inject(kind, target);
        if let Some(Action::Inject {
            fault: Fault::Custom(fault),
            ..
        }) = self.part.steps.last_mut().map(|step| &mut step.action)
        {
            fault.file = Some(class);
            // Otherwise every run would damage the same place of the same file.
            fault.selector.salt = self.rng.random::<u16>().into();
        }
        injected
    }

    /// Injects an ordinary fault.
    pub(crate) fn fail(&mut self, target: Target) -> Injected {
        let kind = self.ordinary_kind();
        self.inject(kind, target)
    }

    /// Returns whether the run takes real time. Waiting costs a simulation almost nothing.
    fn is_real(&self) -> bool {
        !capabilities(&self.stage.options).has_virtual_time
    }

    /// Returns whether the nodes are Apache Kafka, which takes seconds to start.
    pub(crate) fn is_kafka(&self) -> bool {
        self.stage.options.system.properties.kafka.is_some()
    }

    /// Returns whether a node can be cut off from its replicas while it keeps its session.
    pub(crate) fn can_lag(&self) -> bool {
        let Stage {
            options,
            can_partition,
            has_leaders,
            ..
        } = self.stage;
        *can_partition
            && *has_leaders
            && options.workload.properties().uses_topics
            && !self.state.is_refused(Failure::Lag.need())
    }

    /// Returns whether the controllers would still have a majority with this many `more` nodes down.
    pub(crate) fn has_quorum(&self, more: usize) -> bool {
        let silenced = || {
            self.active
                .iter()
                .filter(|fault| fault.kind.silences_node())
        };
        if silenced().any(|fault| fault.target == Target::All) {
            return false;
        }
        let Options {
            nodes, controllers, ..
        } = self.stage.options;
        controllers > 0 || 2 * (silenced().count() + more) < usize::from(nodes)
    }

    /// Waits for the cluster to react to a fault, for as long as that should take.
    pub(crate) fn react(&mut self, condition: Condition) {
        if !self.stage.has_leaders || !self.has_quorum(0) {
            return self.sleep(PercentOfSession(120));
        }
        let options = &self.stage.options;
        let (session_ms, lag_ms) = if self.stage.is_discovered {
            (KAFKA_SESSION_MS, KAFKA_REPLICA_LAG_MS)
        } else {
            (options.session_timeout.ms, options.replica_lag_time_max.ms)
        };
        let awaits_lag = |fault: &Injected| {
            fault.kind == Failure::Lag && condition == Condition::OutOfIsr(fault.target.role())
        };
        let timeout = if self.active.iter().any(awaits_lag) {
            PercentOfLag(150 + 100 * REACTION_MS / lag_ms.max(1))
        } else {
            PercentOfSession(100 + 100 * REACTION_MS / session_ms.max(1))
        };
        self.allow(condition, Some(timeout));
    }

    /// Like [`Self::react`], but spends no real time on a reaction that the latest fault cannot cause.
    pub(crate) fn react_to_latest(&mut self, condition: Condition) {
        if !self.is_real() {
            return self.react(condition);
        }
        let Some(fault) = self.active.last() else {
            return self.await_writes(30);
        };
        if fault.kind != Failure::Lag && [A, Target::Leader].contains(&fault.target) {
            self.react(condition);
        } else {
            self.react(Condition::IsrShrinks(None));
        }
    }

    /// Waits for about `count` acknowledged writes, if they come.
    pub(crate) fn await_writes(&mut self, count: u32) {
        let timeout_ms = 1000 + (1000.0 * f64::from(count) / self.stage.options.rate) as u64;
        self.allow(
            Condition::Acknowledged(count.into()),
            Some(Millis(timeout_ms)),
        );
    }

    /// Waits for `count` writes to a healthy cluster. A busy machine takes much longer than the rate implies.
    pub(crate) fn fill(&mut self, count: u64) {
        self.allow(Condition::Acknowledged(count), Some(GENEROUS));
    }

    /// Heals `fault`, and waits until a node that it stopped is back.
    pub(crate) fn heal(&mut self, fault: &Injected) {
        self.active.retain(|other| other.name != fault.name);
        self.step(Action::Heal(Some(fault.name.clone())));
        let is_named = matches!(fault.target, Target::Replica(_));
        if fault.kind.restarts_node() && is_named && self.stage.has_leaders && self.has_quorum(0) {
            self.allow(Condition::Serving(fault.target.role()), Some(GENEROUS));
        }
    }

    /// Heals a random fault, and returns whether there was one.
    pub(crate) fn heal_any(&mut self) -> bool {
        let Some(fault) = self.active.choose(self.rng).cloned() else {
            return false;
        };
        self.heal(&fault);
        true
    }

    /// Heals the faults in random order. The order decides which replica is elected.
    pub(crate) fn restore(&mut self) {
        while self.active.len() > 1 && self.heal_any() {
            match self.pick(&[0, 1, 2]) {
                0 => {}
                1 => self.sleep(PercentOfSession(50)),
                _ => self.await_writes(20),
            }
        }
    }
}
