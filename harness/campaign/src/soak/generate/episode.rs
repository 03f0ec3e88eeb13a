//! Builds the steps of one episode.
//!
//! Inside an episode, every fault and every wait is optional, because an earlier fault can make it
//! impossible. Only the recovery at its end is required.

use plimsoll_spec::options::{KAFKA_REPLICA_LAG_MS, KAFKA_SESSION_MS, Options, Overrides};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};

use super::Experience;
use super::plan::{Episode, FIRST};
use super::subject::Subject;

/// Adds the faults and waits of one way in which systems fail.
pub type Mechanism = fn(&mut Builder<'_>);

/// The names of the first partition's leader and followers at the start of an episode.
const ROLES: [&str; 5] = ["A", "B", "C", "D", "E"];
/// The time that a reaction may take beyond the timer that triggers it.
const REACTION_MS: u64 = 3500;
const REPLICATION_PLANE: &str = "plane";

/// What the episodes of a run can use.
pub struct Stage {
    pub options: Options,
    pub is_discovered: bool,
    has_leaders: bool,
    pub has_dependencies: bool,
    pub has_request_faults: bool,
    can_partition: bool,
    /// The run's subset of its theme's own kinds of fault, and of the ordinary ones.
    kinds: [Vec<&'static str>; 2],
}

impl Stage {
    pub fn new(
        subject: &mut Subject,
        settings: &Overrides,
        kinds: [Vec<&'static str>; 2],
    ) -> Option<Self> {
        Some(Self {
            options: subject.resolve(settings)?.clone(),
            is_discovered: subject.is_discovered,
            has_leaders: subject.has_leaders,
            has_dependencies: subject.supports(settings, "dependency-refuses"),
            has_request_faults: subject.supports(settings, "drop-response"),
            can_partition: subject.supports(settings, "partition"),
            kinds,
        })
    }
}

/// A fault that has not been healed.
#[derive(Clone)]
pub struct Injected {
    name: String,
    pub target: &'static str,
    kind: &'static str,
}

impl Injected {
    fn stops_node(&self) -> bool {
        matches!(
            self.kind,
            "kill" | "shutdown" | "power" | "wipe" | "bit-flip" | "io-error" | "disk-full"
        )
    }

    fn silences_node(&self) -> bool {
        matches!(
            self.kind,
            "kill" | "shutdown" | "power" | "wipe" | "pause" | "partition"
        )
    }
}

pub struct Builder<'a> {
    pub stage: &'a Stage,
    pub experience: &'a Experience,
    pub rng: &'a mut ChaCha8Rng,
    episode: Episode,
    active: Vec<Injected>,
}

impl<'a> Builder<'a> {
    pub fn new(stage: &'a Stage, experience: &'a Experience, rng: &'a mut ChaCha8Rng) -> Self {
        Self {
            stage,
            experience,
            rng,
            episode: Episode::default(),
            active: Vec::new(),
        }
    }

    /// Returns an episode of `mechanism`. The first of a run hits a topic that was just created.
    pub fn build(&mut self, mechanism: Mechanism, is_first: bool) -> Episode {
        if is_first {
            self.ready();
        }
        self.assign();
        mechanism(self);
        self.active.clear();
        self.step("heal = \"all\"");
        self.ready();
        let mut episode = std::mem::take(&mut self.episode);
        if is_first && !self.stage.options.workload.is_pipeline() {
            episode.label += FIRST;
        }
        episode
    }

    /// Returns `episode` with a short fault at a random point.
    pub fn mutate(&mut self, episode: &Episode) -> Episode {
        self.ready();
        let mut mutated = episode.clone();
        mutated
            .steps
            .splice(0..0, std::mem::take(&mut self.episode.steps));
        let is_fault = |step: &String| step.starts_with("inject");
        let first = mutated.steps.iter().position(is_fault);
        let last = mutated.steps.iter().rposition(|it| it.starts_with("heal"));
        if let Some((first, last)) = first.zip(last).filter(|(first, last)| first < last) {
            let (target, kind) = (self.any_replica(), self.ordinary_kind());
            let kind = if kind == "shutdown" { "kill" } else { kind };
            let lasts = self.pick(&["30% session", "150% session"]);
            let step = format!("{}, lasts = \"{lasts}\"", self.fault(kind, target));
            mutated
                .steps
                .insert(self.rng.random_range(first..=last), step);
            mutated.needs.append(&mut self.episode.needs);
        }
        mutated
    }

    fn assign(&mut self) {
        let has_leaders = self.stage.has_leaders;
        let role = |(index, name): (usize, &str)| match (has_leaders, index) {
            (true, 0) => format!("{name} = \"leader\""),
            (true, _) => format!("{name} = \"follower-{index}\""),
            (false, _) => format!("{name} = \"n{}\"", index + 1),
        };
        let mut names = self.replicas();
        if !self.stage.has_leaders {
            names.shuffle(self.rng);
        }
        let roles = Vec::from_iter(names.into_iter().enumerate().map(role));
        self.step(format!("assign = {{ {} }}", roles.join(", ")));
    }

    /// Waits until the system is healthy and the clients are working.
    fn ready(&mut self) {
        if self.stage.has_leaders {
            self.step("wait = \"serving\", target = \"all\"");
            self.step("wait = \"isr-full\"");
        } else {
            self.sleep("120% session");
        }
        self.step("wait = \"writes\"");
        match self.stage.options.workload.is_pipeline() {
            true if self.stage.options.is_app() => self.step("wait = \"progress\""),
            true => self.step("wait = \"consumed\""),
            false => self.traffic(50),
        }
    }

    pub fn step(&mut self, fields: impl Into<String>) {
        self.episode.steps.push(fields.into());
    }

    pub fn sleep(&mut self, duration: &str) {
        self.step(format!("sleep = \"{duration}\""));
    }

    pub fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    /// Returns one of `choices`, or the default if there are none.
    pub fn pick<T: Clone + Default>(&mut self, choices: &[T]) -> T {
        choices.choose(self.rng).cloned().unwrap_or_default()
    }

    /// Adds a word to the label, by which the search counts what it has tried.
    pub fn label(&mut self, word: &str) {
        if !self.episode.label.is_empty() && !word.is_empty() {
            self.episode.label.push(' ');
        }
        self.episode.label += word;
    }

    /// Picks one of `choices`, and adds it to the label.
    pub fn choose(&mut self, choices: &[&'static str]) -> &'static str {
        let choice = self.pick(choices);
        self.label(choice);
        choice
    }

    pub fn need(&mut self, feature: &str) {
        self.episode.needs.push(feature.to_owned());
    }

    pub fn replicas(&self) -> Vec<&'static str> {
        let count = usize::from(self.stage.options.replication_factor);
        ROLES[..count.clamp(1, ROLES.len())].to_vec()
    }

    /// Returns the followers in random order.
    pub fn followers(&mut self) -> Vec<&'static str> {
        let mut followers = self.replicas().split_off(1);
        followers.shuffle(self.rng);
        followers
    }

    pub fn any_replica(&mut self) -> &'static str {
        self.pick(&self.replicas())
    }

    /// Returns the target for whichever node leads when the step runs.
    pub fn current_leader(&self) -> &'static str {
        match self.stage.has_leaders {
            true => "leader",
            false => self.replicas().last().copied().unwrap_or(ROLES[0]),
        }
    }

    pub fn ordinary_kind(&mut self) -> &'static str {
        let kinds = &self.stage.kinds[1];
        kinds.choose(self.rng).copied().unwrap_or("pause")
    }

    /// Returns one of the theme's own kinds of node fault, or else an ordinary one.
    pub fn own_kind(&mut self) -> &'static str {
        let kind = self.stage.kinds[0].choose(self.rng).copied();
        kind.unwrap_or_else(|| self.ordinary_kind())
    }

    /// Returns the fields of a step that injects a fault into a node or an instance.
    pub fn fault(&mut self, kind: &'static str, target: &str) -> String {
        self.need(if kind == "lag" {
            REPLICATION_PLANE
        } else {
            kind
        });
        let shape = match target {
            "all" => "isolate-each",
            _ => self.pick(&["isolate-one", "isolate-one", "one-way", "one-way-deaf"]),
        };
        let (kind, fields) = match kind {
            "shutdown" => ("kill", ", how = \"term\"".to_owned()),
            "partition" => (kind, format!(", shape = \"{shape}\"")),
            "lag" => (
                "partition",
                ", shape = \"isolate-one\", plane = \"replication\"".to_owned(),
            ),
            "delay" => (kind, ", strength = \"300ms\"".to_owned()),
            "packet-loss" => (kind, ", strength = \"20%\"".to_owned()),
            "flapping" => (kind, ", strength = \"700ms/700ms\"".to_owned()),
            "clock-jump" | "clock-drift" => (kind, format!(", salt = {}", self.pick(&[0, 1]))),
            _ => (kind, String::new()),
        };
        format!("inject = \"{kind}\", target = \"{target}\"{fields}, optional = true")
    }

    /// Injects a fault that lasts until it is healed.
    pub fn inject(&mut self, kind: &'static str, target: &'static str) -> Injected {
        // A controlled shutdown never ends without a controller, and any silent node may be that.
        let may_hang = target != "app" && self.active.iter().any(Injected::silences_node);
        let kind = if kind == "shutdown" && may_hang {
            "kill"
        } else {
            kind
        };
        let name = format!("{kind}-{}", self.episode.steps.len());
        let fields = self.fault(kind, target);
        self.step(format!("{fields}, name = \"{name}\""));
        if kind == "shutdown" {
            // Otherwise the next fault would start with it.
            self.sleep("10ms");
        }
        let fault = Injected { name, target, kind };
        self.active.push(fault.clone());
        fault
    }

    /// Injects an ordinary fault.
    pub fn fail(&mut self, target: &'static str) -> Injected {
        let kind = self.ordinary_kind();
        self.inject(kind, target)
    }

    /// Returns whether a node can be cut off from its replicas while it keeps its session.
    pub fn can_lag(&self) -> bool {
        let Stage {
            options,
            can_partition,
            has_leaders,
            ..
        } = self.stage;
        *can_partition
            && *has_leaders
            && options.workload.properties().uses_topics
            && !self.experience.is_refused(REPLICATION_PLANE)
    }

    /// Returns whether the controllers would still have a majority with this many `more` nodes down.
    pub fn has_quorum(&self, more: usize) -> bool {
        let silenced = self.active.iter().filter(|it| it.silences_node());
        let down: usize = silenced
            .map(|it| if it.target == "all" { 100 } else { 1 })
            .sum();
        let Options {
            nodes, controllers, ..
        } = self.stage.options;
        2 * (down + more) < usize::from(nodes) || controllers > 0 && down < 100
    }

    /// Waits for the cluster to react to a fault, for as long as that should take.
    pub fn react(&mut self, condition: &str, target: &str) {
        if !self.stage.has_leaders || !self.has_quorum(0) {
            return self.sleep("120% session");
        }
        let options = &self.stage.options;
        let (session_ms, lag_ms) = match self.stage.is_discovered {
            true => (KAFKA_SESSION_MS, KAFKA_REPLICA_LAG_MS),
            false => (options.session_timeout.ms, options.replica_lag_time_max.ms),
        };
        let is_lagging = self
            .active
            .iter()
            .any(|it| it.kind == "lag" && it.target == target);
        let timeout = match is_lagging && condition == "out-of-isr" {
            true => format!("{}% lag", 150 + 100 * REACTION_MS / lag_ms.max(1)),
            false => format!("{}% session", 100 + 100 * REACTION_MS / session_ms.max(1)),
        };
        let target = match target {
            "" => String::new(),
            name => format!(", target = \"{name}\""),
        };
        self.step(format!(
            "wait = \"{condition}\"{target}, timeout = \"{timeout}\", optional = true"
        ));
    }

    /// Waits for about `count` acknowledged writes, if they come.
    pub fn traffic(&mut self, count: u32) {
        let timeout_ms = 1000 + (1000.0 * f64::from(count) / self.stage.options.rate) as u64;
        self.step(format!("wait = \"acknowledged\", count = {count}, timeout = \"{timeout_ms}ms\", optional = true"));
    }

    /// Waits for `count` writes to a healthy cluster. A busy machine takes much longer than the rate implies.
    pub fn fill(&mut self, count: u32) {
        self.step(format!(
            "wait = \"acknowledged\", count = {count}, timeout = \"20s\", optional = true"
        ));
    }

    /// Heals `fault`, and waits until a node that it stopped is back.
    pub fn heal(&mut self, fault: &Injected) {
        self.active.retain(|it| it.name != fault.name);
        self.step(format!("heal = \"{}\"", fault.name));
        let is_named = ROLES.contains(&fault.target);
        if fault.stops_node() && is_named && self.stage.has_leaders && self.has_quorum(0) {
            let target = fault.target;
            self.step(format!(
                "wait = \"serving\", target = \"{target}\", timeout = \"20s\", optional = true"
            ));
        }
    }

    /// Heals a random fault, and returns whether there was one.
    pub fn heal_any(&mut self) -> bool {
        let fault = self.active.choose(self.rng).cloned();
        fault.inspect(|it| self.heal(it)).is_some()
    }

    /// Heals the faults in random order. The order decides which replica is elected.
    pub fn restore(&mut self) {
        while self.active.len() > 1 && self.heal_any() {
            match self.pick(&[0, 1, 2]) {
                0 => {}
                1 => self.sleep("50% session"),
                _ => self.traffic(20),
            }
        }
    }
}
