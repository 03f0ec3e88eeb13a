//! Serializes generated scenarios as TOML.

use std::collections::BTreeMap;

use plimsoll_engine::duration::Duration;
use plimsoll_nemesis::faults::{
    Fault, KillMode, Operation, Plane, RequestFault, TargetRole, TopicChoice,
};
use plimsoll_nemesis::schedule::FOREVER_MS;
use plimsoll_nemesis::schedule::script::{Action, Condition, MirrorState, NodeGroup, Span, Step};
use serde::Serialize;
use toml::{Table, Value};

use super::file::Scenario;
use super::request::{apis_value, count_value, delay_value};
use super::steps::{ACTIONS, ALL_FAULTS, FOREVER};
use crate::options::{Overrides, Setting};

impl Scenario {
    /// Returns the scenario as TOML, with one step per line. Loss expectations are omitted, because
    /// generated scenarios have none. They come from searches, so their timers are short unless the
    /// options say otherwise.
    pub fn to_toml(&self) -> String {
        let mut text = format!("title = {}\n", Value::from(self.title.as_str()));
        if self.minimized {
            text += "minimized = true\n";
        }
        if !self.expect.is_empty() {
            text += &format!("expect = {}\n", Value::from(self.expect.as_str()));
        }
        let steps = String::from_iter(self.steps.iter().map(step_table).map(line));
        let short_timers = Overrides::default().with(Setting::DefaultTimers(false));
        format!(
            "{text}\nsteps = [\n{steps}]\n\n[test]\n{}",
            short_timers.with_all(&self.options).to_toml()
        )
    }
}

/// The keys of a step that is being written.
#[derive(Default)]
struct Fields(Table);

impl Fields {
    /// Adds a key, unless its value is `None`, which TOML cannot represent.
    fn with(mut self, key: &str, value: impl Serialize) -> Self {
        match Value::try_from(&value) {
            Ok(value) => {
                self.0.insert(key.to_owned(), value);
            }
            Err(error) => debug_assert!(
                serde_json::to_value(&value).is_ok_and(|json| json.is_null()),
                "{key} would be missing from the scenario: {error}"
            ),
        }
        self
    }

    fn with_flag(self, key: &str, is_set: bool) -> Self {
        self.with(key, is_set.then_some(true))
    }

    fn with_span(self, key: &str, span: Option<Span>) -> Self {
        let text = |span| match span {
            Span::Millis(FOREVER_MS) => FOREVER.to_owned(),
            Span::Millis(ms) => time(ms),
            Span::PercentOfSession(percent) => format!("{percent}% session"),
            Span::PercentOfLag(percent) => format!("{percent}% lag"),
        };
        self.with(key, span.map(text))
    }
}

fn time(ms: u64) -> String {
    Duration { ms }.to_string()
}

/// Returns the keys of `step` in a scenario file. It is the inverse of [`parse_steps`](super::parse_steps).
pub fn step_table(step: &Step) -> Table {
    let empty = Fields::default();
    let tables = |body: &[Step]| Vec::from_iter(body.iter().map(step_table));
    let fields = match &step.action {
        Action::Inject {
            fault,
            name,
            lasts,
            is_optional,
        } => fault_fields(fault)
            .with("name", name)
            .with_span("lasts", *lasts)
            .with_flag("optional", *is_optional),
        Action::Heal(name) => empty.with("heal", name.as_deref().unwrap_or(ALL_FAULTS)),
        Action::At(ms) => empty.with("at", time(*ms)),
        Action::Sleep(span) => empty.with_span("sleep", Some(*span)),
        Action::Idle(span) => empty.with_span("idle", Some(*span)),
        Action::Wait(wait) => condition_fields(&wait.condition)
            .with("partition", &wait.partition)
            .with_span("timeout", wait.timeout)
            .with_flag("optional", wait.is_optional),
        Action::Assign(names) => {
            let roles = names
                .iter()
                .map(|(name, selector)| (name, selector.role.to_string()));
            let partition = names.values().find_map(|name| name.partition.as_ref());
            empty
                .with("assign", BTreeMap::from_iter(roles))
                .with("partition", partition)
        }
        Action::Operate {
            operation,
            in_background,
        } => operation_fields(operation).with_flag("background", *in_background),
        Action::ForEach(NodeGroup::Brokers, body) => empty.with("for-each-broker", tables(body)),
        Action::ForEach(NodeGroup::All, body) => empty.with("for-each-node", tables(body)),
        Action::ForEach(NodeGroup::Racks, body) => empty.with("for-each-rack", tables(body)),
        Action::ForEachDependency(body) => empty.with("for-each-dependency", tables(body)),
        Action::ForEachTopic(body) => empty.with("for-each-topic", tables(body)),
        Action::Meanwhile(body) => empty.with("meanwhile", tables(body)),
        Action::Feed(feed) => empty.with("feed", feed),
        Action::Mirror(action) => empty.with("mirror", action),
        Action::Clients(action) => empty.with("clients", action),
        Action::Burst(count) => empty.with("burst", count),
    };
    fields.0
}

/// Leaves out the keys that have their default.
fn fault_fields(fault: &Fault) -> Fields {
    let selector = fault.selector();
    let target = Some(&selector.role).filter(|role| **role != TargetRole::Random);
    let after_ms = selector
        .trigger
        .map(|trigger| trigger.after_ms)
        .filter(|ms| *ms > 0);
    let fields = Fields::default()
        .with("inject", fault.kind())
        .with("target", target.map(ToString::to_string))
        .with("partition", &selector.partition)
        .with("file", fault.file())
        .with(
            "plane",
            fault.plane().filter(|plane| *plane != Plane::default()),
        )
        .with("when", selector.trigger.map(|trigger| trigger.event))
        .with("after", after_ms.map(time))
        .with(
            "salt",
            (selector.salt > 0).then(|| selector.salt.to_string()),
        );
    match fault {
        Fault::Kill(kill) if kill.mode == KillMode::Term => fields.with("how", kill.mode),
        Fault::Partition(partition) => fields.with("shape", partition.shape),
        Fault::Impair(impair) => fields
            .with("shape", impair.shape)
            .with("strength", impair.impairment.to_string()),
        Fault::Request(request) => request_fields(fields, request),
        _ => fields,
    }
}

fn request_fields(fields: Fields, fault: &RequestFault) -> Fields {
    let apis = (!fault.apis.is_empty()).then(|| apis_value(&fault.apis));
    let topic = match &fault.topics {
        TopicChoice::Named(name) => Some(name),
        TopicChoice::Any | TopicChoice::New { .. } => None,
    };
    fields
        .with("api", apis)
        .with("committed", fault.committed)
        .with("count", count_value(fault.count))
        .with("chance", fault.chance.map(|chance| chance.to_string()))
        .with("error", fault.error)
        .with(
            "partitions",
            Some(&fault.partitions).filter(|partitions| !partitions.is_empty()),
        )
        .with("topic", topic)
        .with_flag("new-topic", matches!(fault.topics, TopicChoice::New { .. }))
        .with(
            "release-after",
            fault.release_after.as_deref().map(apis_value),
        )
        .with("delay", fault.delay_ms.map(delay_value))
        .with("timeout", time(fault.timeout_ms))
        .with_flag("background", fault.in_background)
}

fn operation_fields(operation: &Operation) -> Fields {
    let Operation {
        kind,
        selector,
        replicas,
    } = operation;
    let names = Vec::from_iter(replicas.iter().map(ToString::to_string));
    Fields::default()
        .with("operation", kind)
        .with(
            "target",
            kind.has_target().then(|| selector.role.to_string()),
        )
        .with("partition", &selector.partition)
        .with("replicas", (!names.is_empty()).then_some(names))
}

fn condition_fields(condition: &Condition) -> Fields {
    let fields = Fields::default().with("target", condition.target().map(ToString::to_string));
    match condition {
        Condition::Serving(_) => fields.with("wait", "serving"),
        Condition::IsrFull => fields.with("wait", "isr-full"),
        Condition::IsrShrinks(size) => fields.with("wait", "isr-shrinks").with("size", size),
        Condition::IsrSplits(_) => fields.with("wait", "isr-splits"),
        Condition::InIsr(_) => fields.with("wait", "in-isr"),
        Condition::OutOfIsr(_) => fields.with("wait", "out-of-isr"),
        Condition::CatchingUp(_) => fields.with("wait", "catching-up"),
        Condition::LeaderChanges => fields.with("wait", "leader-changes"),
        Condition::Leader(_) => fields.with("wait", "leader"),
        Condition::NotLeader(_) => fields.with("wait", "not-leader"),
        Condition::Acknowledged(count) => fields.with("wait", "acknowledged").with("count", count),
        Condition::AcknowledgedBy(_) => fields.with("wait", "acknowledged-by"),
        Condition::Writes => fields.with("wait", "writes"),
        Condition::SideWrites(_) => fields.with("wait", "side-writes"),
        Condition::Flushed => fields.with("wait", "flushed"),
        Condition::Consumed => fields.with("wait", "consumed"),
        Condition::OperationsDone => fields.with("wait", "operations"),
        Condition::Recovered { writes: 0 } => fields.with("wait", "recovered"),
        Condition::Recovered { writes } => fields.with("wait", "recovered").with("count", writes),
        Condition::Replicated => fields.with("wait", "replicated"),
        Condition::Offloaded => fields.with("wait", "offloaded"),
        Condition::Working {
            for_ms,
            awaits_commit,
        } => fields
            .with("wait", "working")
            .with("for", time(*for_ms))
            .with_flag("commit", *awaits_commit),
        Condition::Takeover { at_least_ms } => fields
            .with("wait", "takeover")
            .with("at-least", time(*at_least_ms)),
        Condition::Application(state) => fields.with("wait", state),
        Condition::Mirror(MirrorState::CaughtUp) => fields.with("wait", "mirrored"),
        Condition::Mirror(MirrorState::OffsetsTranslated) => {
            fields.with("wait", "offsets-translated")
        }
        Condition::Mirror(MirrorState::OffsetsSynced) => fields.with("wait", "offsets-synced"),
    }
}

/// Formats a step with its action first.
fn line(step: Table) -> String {
    let mut fields = Vec::from_iter(step);
    fields.sort_by_key(|(name, _)| (!ACTIONS.contains(&name.as_str()), name != "target"));
    let fields = fields
        .iter()
        .map(|(name, value)| format!("{name} = {value}"));
    format!("  {{ {} }},\n", Vec::from_iter(fields).join(", "))
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::faults::{Effect, FaultKind, FaultSpec, TargetRole};
    use plimsoll_nemesis::inject::{FaultResult, NodeFault, PerNode, TargetNode};
    use plimsoll_nemesis::schedule::script::flatten;
    use plimsoll_nemesis::schedule::{RandomScenario, RandomSettings, Timers};

    use super::*;
    use crate::scenario::{BUILT_IN, INCIDENTS, MIRROR_INCIDENTS};

    #[test]
    fn steps_round_trip_through_toml() {
        let unusual = "title = 't'\nsteps = [{assign = {A = 'leader'}, partition = 1}, \
            {wait = 'isr-shrinks', size = 1, partition = 'log-1', timeout = '50% lag'}, \
            {operation = 'reassign', replicas = ['A', 'n2'], partition = 0, background = true}, \
            {inject = 'hold-request', api = 'Produce', release-after = 'EndTxn', count = 2, chance = '50%'}, \
            {inject = 'reject-request', api = 'Fetch', partitions = [0, 2], background = true}, \
            {inject = 'kill', how = 'term', target = 'leader', salt = 7}, \
            {inject = 'kill', lasts = 'forever'}, {at = 3}, \
            {clients = 'start'}, {burst = 5000}, {clients = 'close'}, \
            {inject = 'drop-response', count = 3}, {wait = 'catching-up', target = 'A'}]";
        for (name, text) in BUILT_IN
            .iter()
            .chain(INCIDENTS)
            .chain(MIRROR_INCIDENTS)
            .chain(&[("unusual", unusual)])
        {
            let scenario = Scenario::parse(name, text).unwrap();
            let read = Scenario::parse(name, &scenario.to_toml()).unwrap();
            assert_eq!(read.steps, scenario.steps, "{name}");
        }
    }

    #[test]
    fn custom_fault_can_be_selected_scheduled_and_replayed() {
        struct Stall;
        impl NodeFault for Stall {
            const SPEC: FaultSpec = FaultSpec::new("stall", Effect::Freeze);
            fn inject(&mut self, _: &mut TargetNode) -> FaultResult {
                unreachable!()
            }
            fn verify(&mut self, _: &mut TargetNode) -> FaultResult<String> {
                unreachable!()
            }
            fn heal(&mut self, _: &mut TargetNode) -> FaultResult {
                unreachable!()
            }
        }
        plimsoll_nemesis::registry::register(&PerNode::new(Stall)).unwrap();
        assert!("faults=stall".parse::<crate::options::Overrides>().is_ok());
        let random = RandomScenario {
            nodes: RandomSettings {
                kinds: vec!["stall".parse().unwrap()],
                target: TargetRole::Leader,
                interval_ms: 1_000,
                end_ms: 5_000,
                ..RandomSettings::default()
            },
            ..RandomScenario::default()
        };
        let scenario = Scenario {
            steps: random.list_steps(1000).unwrap(),
            ..Scenario::default()
        };
        let (kind, role) = scenario.fault_targets().remove(0);
        assert_eq!((kind.name(), role), ("stall", TargetRole::Leader));
        let read = Scenario::parse("again", &scenario.to_toml()).unwrap();
        assert_eq!(read.steps, scenario.steps);
    }

    /// Returns the actions that contain no steps, in file order.
    fn actions(steps: &[Step]) -> Vec<&Action> {
        let all = flatten(steps).into_iter().map(|step| &step.action);
        all.filter(|action| action.body().is_empty()).collect()
    }

    #[test]
    fn random_faults_round_trip_through_toml() {
        for triggered in [true, false] {
            let nodes = RandomSettings {
                kinds: Vec::from_iter(FaultKind::built_in().filter(|kind| !kind.spares_nodes())),
                interval_ms: 1_000,
                triggered,
                end_ms: 120_000,
                timers: Timers {
                    session_timeout_ms: 1_500,
                    replica_lag_time_max_ms: 2_000,
                },
                min_acks: 5,
                waits_for_full_isr: true,
                ..RandomSettings::default()
            };
            let instances = RandomSettings {
                kinds: vec![FaultKind::Kill, FaultKind::Pause, FaultKind::Rescale],
                target: TargetRole::App,
                ..nodes.clone()
            };
            let random = RandomScenario {
                seed: 5,
                nodes,
                instances,
            };
            let scenario = Scenario {
                title: "A \"quoted\" title".to_owned(),
                options: "acks=1".parse().unwrap(),
                steps: random.list_steps(1000).unwrap(),
                ..Scenario::default()
            };
            let read = Scenario::parse("again", &scenario.to_toml()).expect("valid");
            assert_eq!(actions(&read.steps), actions(&scenario.steps));
            assert_eq!(read.steps.len(), scenario.steps.len());
            assert_eq!(
                (&read.title, &read.options),
                (
                    &scenario.title,
                    &"default-timers=false acks=1".parse().unwrap()
                )
            );
        }
    }
}
