//! Parses the `steps` of a scenario file. A key that a step does not use is an error.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use plimsoll_nemesis::faults::{FaultKind, Operation, OperationKind, TargetRole, TargetSelector};
use plimsoll_nemesis::schedule::FOREVER_MS;
use plimsoll_nemesis::schedule::script::{
    Action, ClientsAction, Condition, MirrorState, NodeGroup, Span, Step, Wait,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use toml::{Table, Value};

use super::error::StepError;
use super::fault::{fault, partition, target, time};
use crate::options::config_names::unknown_name;
use crate::options::fault_names;

pub(super) const ACTIONS: [&str; 18] = [
    "inject",
    "heal",
    "wait",
    "at",
    "sleep",
    "idle",
    "assign",
    "operation",
    "for-each-broker",
    "for-each-node",
    "for-each-rack",
    "for-each-dependency",
    "for-each-topic",
    "meanwhile",
    "feed",
    "mirror",
    "clients",
    "burst",
];
const CONDITIONS: &str = "serving, isr-full, isr-shrinks, isr-splits, in-isr, out-of-isr, catching-up, \
                          leader-changes, leader, not-leader, acknowledged, acknowledged-by, writes, side-writes, flushed, consumed, operations, \
                          recovered, replicated, offloaded, working, takeover, \
                          processing, progress, inputs-committed, rebalancing, rebalanced, before-commit, commit-interval, \
                          slowest-commit, backlog-written, backlog-fetched, first-batch, idle, mirrored, offsets-translated, offsets-synced";
/// The value of `heal` that means every active fault.
pub(super) const ALL_FAULTS: &str = "all";
/// The value of `lasts` for a node that is never restarted.
pub(super) const FOREVER: &str = "forever";

/// Parses steps.
///
/// # Errors
/// If a step is invalid. The message names the first.
pub fn parse_steps(tables: Vec<Table>) -> Result<Vec<Step>, StepError> {
    StepParser::default().steps(tables, "")
}

/// Parses steps in order, and remembers the names of their faults.
#[derive(Clone, Default)]
pub struct StepParser {
    fault_names: BTreeSet<String>,
    last_clients_action: Option<ClientsAction>,
}

impl StepParser {
    /// Parses one step, which may be in any format that has tables.
    ///
    /// # Errors
    /// If the step is invalid.
    pub fn step<'de>(
        &mut self,
        fields: impl Deserializer<'de>,
        number: u64,
    ) -> Result<Step, StepError> {
        let table =
            Table::deserialize(fields).map_err(|error| StepError::Invalid(error.to_string()))?;
        let number = number.to_string();
        Ok(Step {
            action: self.action(Fields(table), &number)?,
            number,
        })
    }

    fn steps(&mut self, tables: Vec<Table>, prefix: &str) -> Result<Vec<Step>, StepError> {
        let step = |(table, position)| {
            let number = format!("{prefix}{position}");
            match self.action(Fields(table), &number) {
                Ok(action) => Ok(Step { number, action }),
                Err(reason) => Err(StepError::InStep {
                    number,
                    reason: Box::new(reason),
                }),
            }
        };
        tables.into_iter().zip(1_u32..).map(step).collect()
    }

    fn action(&mut self, mut fields: Fields, number: &str) -> Result<Action, StepError> {
        let action = if let Some(kind) = fields.take("inject")? {
            return self.inject(kind, fields);
        } else if let Some(name) = fields.take("heal")? {
            self.heal(name)?
        } else if let Some(name) = fields.take::<String>("wait")? {
            Action::Wait(Wait {
                condition: condition(&name, &mut fields)?,
                partition: fields.partition()?,
                timeout: fields.span("timeout")?,
                is_optional: fields.take("optional")?.unwrap_or(false),
            })
        } else if let Some(span) = fields.span("sleep")? {
            Action::Sleep(span)
        } else if let Some(span) = fields.span("idle")? {
            Action::Idle(span)
        } else if let Some(ms) = fields.time("at")? {
            if number.contains('.') {
                return Err(StepError::invalid(
                    "`at` cannot be inside another step; use `sleep`",
                ));
            }
            Action::At(ms)
        } else if let Some(roles) = fields.take("assign")? {
            assign(roles, fields.partition()?.as_deref())?
        } else if let Some(kind) = fields.take("operation")? {
            Action::Operate {
                operation: operation(kind, &mut fields)?,
                in_background: fields.take("background")?.unwrap_or(false),
            }
        } else if let Some(body) = fields.take("for-each-broker")? {
            Action::ForEach(NodeGroup::Brokers, self.body(body, number)?)
        } else if let Some(body) = fields.take("for-each-node")? {
            Action::ForEach(NodeGroup::All, self.body(body, number)?)
        } else if let Some(body) = fields.take("for-each-rack")? {
            Action::ForEach(NodeGroup::Racks, self.body(body, number)?)
        } else if let Some(body) = fields.take("for-each-dependency")? {
            Action::ForEachDependency(self.body(body, number)?)
        } else if let Some(body) = fields.take("for-each-topic")? {
            Action::ForEachTopic(self.body(body, number)?)
        } else if let Some(body) = fields.take("meanwhile")? {
            // These steps can heal only their own faults, so they have their own names.
            Action::Meanwhile(StepParser::default().body(body, number)?)
        } else if let Some(feed) = fields.take("feed")? {
            Action::Feed(feed)
        } else if let Some(action) = fields.take("mirror")? {
            Action::Mirror(action)
        } else if let Some(action) = fields.take("clients")? {
            self.clients(action, number)?
        } else if let Some(count) = fields.take::<NonZeroU32>("burst")? {
            if self.last_clients_action == Some(ClientsAction::Close) {
                return Err(StepError::invalid("the clients have been closed"));
            }
            Action::Burst(count.get())
        } else {
            return Err(StepError::Invalid(format!(
                "expected one of {}",
                ACTIONS.join(", ")
            )));
        };
        match fields.0.keys().next() {
            Some(key) => Err(StepError::UnusedKey(key.clone())),
            None => Ok(action),
        }
    }

    fn body(&mut self, steps: Vec<Table>, number: &str) -> Result<Vec<Step>, StepError> {
        if number.contains('.') {
            return Err(StepError::invalid("loops and `meanwhile` cannot be nested"));
        }
        self.steps(steps, &format!("{number}."))
    }

    fn inject(&mut self, kind: Value, mut fields: Fields) -> Result<Action, StepError> {
        let name: Option<String> = fields.take("name")?;
        if name.as_deref() == Some(ALL_FAULTS) {
            return Err(StepError::ReservedName(ALL_FAULTS.to_owned()));
        }
        self.fault_names.extend(name.clone());
        let lasts = fields.lasts()?;
        let is_optional = fields.take("optional")?.unwrap_or(false);
        if fields.0.contains_key("at") {
            return Err(StepError::invalid(
                "`at` is a step of its own; put `{ at = TIME }` before this one",
            ));
        }
        if let Some(text) = kind.as_str()
            && text.parse::<FaultKind>().is_err()
        {
            let mut operations = OperationKind::ROWS.iter();
            let message = if operations.any(|known| FaultKind::Operation(*known).name() == text) {
                format!("{text} is a maintenance operation; write `operation = \"{text}\"`")
            } else {
                unknown_name("fault", text, fault_names(), "faults")
            };
            return Err(StepError::Invalid(message));
        }
        if fields.0.insert("kind".to_owned(), kind).is_some() {
            return Err(StepError::UnusedKey("kind".to_owned()));
        }
        let fault = fault(fields.0.try_into().map_err(invalid_fault)?)?;
        if lasts == Some(Span::Millis(FOREVER_MS)) && fault.kind() != FaultKind::Kill {
            return Err(StepError::invalid("only a kill may last forever"));
        }
        Ok(Action::Inject {
            fault,
            name,
            lasts,
            is_optional,
        })
    }

    fn clients(&mut self, action: ClientsAction, number: &str) -> Result<Action, StepError> {
        if number.contains('.') {
            return Err(StepError::invalid(
                "`clients` cannot be inside another step",
            ));
        }
        match (self.last_clients_action.replace(action), action) {
            (None, _) | (Some(ClientsAction::Start), ClientsAction::Close) => {
                Ok(Action::Clients(action))
            }
            (Some(_), _) => Err(StepError::invalid(
                "the clients start at most once, and then close at most once",
            )),
        }
    }

    fn heal(&self, name: String) -> Result<Action, StepError> {
        if name == ALL_FAULTS {
            Ok(Action::Heal(None))
        } else if self.fault_names.contains(&name) {
            Ok(Action::Heal(Some(name)))
        } else {
            Err(StepError::Invalid(format!(
                "no earlier step injects a fault with name = \"{name}\""
            )))
        }
    }
}

/// Converts an error from the fault parser, which lists only the keys of a fault. The message
/// should list the keys of the step too, and not `kind`, which a user never writes.
fn invalid_fault(error: toml::de::Error) -> StepError {
    let step_keys = "one of `name`, `lasts`, `optional`";
    StepError::Invalid(error.message().replace("one of `kind`", step_keys))
}

/// Checks that `role`, which is the value of `key`, selects one node.
fn single_node(key: &str, role: TargetRole) -> Result<TargetRole, StepError> {
    if role.is_rack()
        || matches!(
            role,
            TargetRole::All | TargetRole::Followers | TargetRole::Tier
        )
    {
        Err(StepError::Invalid(format!(
            "{key} must be a single node, not \"{role}\""
        )))
    } else {
        Ok(role)
    }
}

fn operation(kind: OperationKind, fields: &mut Fields) -> Result<Operation, StepError> {
    let mut operation = Operation {
        kind,
        selector: TargetSelector::default(),
        replicas: Vec::new(),
    };
    if kind.has_target() {
        operation.selector.role = single_node("`target`", fields.target()?).map_err(|reason| {
            StepError::Invalid(format!("{reason}; use `for-each-node` to visit several"))
        })?;
    }
    if kind.has_target() || kind == OperationKind::Reassign {
        operation.selector.partition = fields.partition()?;
    }
    if kind == OperationKind::Reassign {
        let names: Vec<String> = fields.take("replicas")?.unwrap_or_default();
        let roles = names
            .iter()
            .map(|name| single_node("a replica", target(name)));
        operation.replicas = roles.collect::<Result<_, _>>()?;
    }
    Ok(operation)
}

fn assign(roles: BTreeMap<String, String>, partition: Option<&str>) -> Result<Action, StepError> {
    let role = |(name, node): (String, String)| {
        let role = match (target(&name), target(&node)) {
            (TargetRole::Rack, rack @ TargetRole::NamedRack(_)) => rack,
            (TargetRole::Node(_) | TargetRole::Broker, role) => single_node(&name, role)?,
            _ => return Err(StepError::ReservedName(name)),
        };
        let mut selector = TargetSelector::new(role, 0);
        selector.partition = partition.map(str::to_owned);
        Ok((name, selector))
    };
    let roles: Result<_, StepError> = roles.into_iter().map(role).collect();
    roles.map(Action::Assign)
}

fn condition(name: &str, fields: &mut Fields) -> Result<Condition, StepError> {
    Ok(match name {
        "serving" => Condition::Serving(fields.target()?),
        "isr-full" => Condition::IsrFull,
        "isr-shrinks" => Condition::IsrShrinks(fields.take("size")?),
        "isr-splits" => Condition::IsrSplits(fields.target()?),
        "in-isr" => Condition::InIsr(fields.target()?),
        "out-of-isr" => Condition::OutOfIsr(fields.target()?),
        "catching-up" => Condition::CatchingUp(fields.target()?),
        "leader-changes" => Condition::LeaderChanges,
        "leader" => Condition::Leader(fields.target()?),
        "not-leader" => Condition::NotLeader(fields.target()?),
        "writes" => Condition::Writes,
        "side-writes" => Condition::SideWrites(fields.target()?),
        "flushed" => Condition::Flushed,
        "consumed" => Condition::Consumed,
        "operations" => Condition::OperationsDone,
        "recovered" => Condition::Recovered {
            writes: fields.take("count")?.unwrap_or(0),
        },
        "replicated" => Condition::Replicated,
        "offloaded" => Condition::Offloaded,
        "working" => Condition::Working {
            for_ms: fields.time("for")?.unwrap_or(0),
            awaits_commit: fields.take("commit")?.unwrap_or(false),
        },
        "takeover" => Condition::Takeover {
            at_least_ms: fields.time("at-least")?.unwrap_or(0),
        },
        "mirrored" => Condition::Mirror(MirrorState::CaughtUp),
        "offsets-translated" => Condition::Mirror(MirrorState::OffsetsTranslated),
        "offsets-synced" => Condition::Mirror(MirrorState::OffsetsSynced),
        "acknowledged" => Condition::Acknowledged(fields.take("count")?.unwrap_or(1)),
        "acknowledged-by" => Condition::AcknowledgedBy(fields.target()?),
        _ => Condition::Application(Value::from(name).try_into().map_err(|_| {
            StepError::Invalid(format!(
                "unknown condition \"{name}\"; use one of {CONDITIONS}"
            ))
        })?),
    })
}

/// The keys of a step that have not been read yet.
struct Fields(Table);

impl Fields {
    fn take<T: DeserializeOwned>(&mut self, key: &str) -> Result<Option<T>, StepError> {
        let value = self.0.remove(key).map(Value::try_into).transpose();
        value.map_err(|error| StepError::Invalid(format!("`{key}`: {}", error.message())))
    }

    fn target(&mut self) -> Result<TargetRole, StepError> {
        let name: Option<String> = self.take("target")?;
        Ok(target(
            &name.ok_or(StepError::missing_key("this step", "target"))?,
        ))
    }

    fn partition(&mut self) -> Result<Option<String>, StepError> {
        self.0.remove("partition").map(partition).transpose()
    }

    /// Takes a fixed duration, in milliseconds.
    fn time(&mut self, key: &str) -> Result<Option<u64>, StepError> {
        let parse = |value| {
            time(&value).map_err(|_| StepError::wrong_value(key, "a duration such as \"2s\""))
        };
        self.0.remove(key).map(parse).transpose()
    }

    fn lasts(&mut self) -> Result<Option<Span>, StepError> {
        if self.0.get("lasts").and_then(Value::as_str) == Some(FOREVER) {
            self.0.remove("lasts");
            return Ok(Some(Span::Millis(FOREVER_MS)));
        }
        self.span("lasts")
    }

    fn span(&mut self, key: &str) -> Result<Option<Span>, StepError> {
        let parse = |value| {
            span(&value).ok_or_else(|| {
                StepError::wrong_value(
                    key,
                    "a duration such as \"2s\", \"120% session\" or \"50% lag\"",
                )
            })
        };
        self.0.remove(key).map(parse).transpose()
    }
}

fn span(value: &Value) -> Option<Span> {
    match value.as_str().and_then(|text| text.split_once("% ")) {
        Some((percent, "session")) => percent.parse().ok().map(Span::PercentOfSession),
        Some((percent, "lag")) => percent.parse().ok().map(Span::PercentOfLag),
        _ => time(value).ok().map(Span::Millis),
    }
}

#[cfg(test)]
mod tests {
    use crate::scenario::Scenario;

    #[test]
    fn an_invalid_step_is_reported_with_its_number() {
        for (step, hint) in [
            ("wait='isr-ful'", "isr-full, isr-shrinks"),
            ("wait='serving'", "needs a `target`"),
            ("wait='isr-full', target='n1'", "does not take `target`"),
            ("wait='isr-full', sleep=1", "does not take `sleep`"),
            ("sleep='50% sesion'", "120% session"),
            ("heal='cut'", "no earlier step"),
            ("sleep=1, at=3", "does not take `at`"),
            ("inject='kill', at=3", "a step of its own"),
            ("at='50% lag'", "such as \"2s\""),
            ("meanwhile=[{at=3}]", "use `sleep`"),
            ("meanwhile=[{meanwhile=[]}]", "cannot be nested"),
            ("inject='kill', targe='n1'", "targe"),
            ("inject='kill', last=5", "one of `name`, `lasts`, "),
            ("inject='kil'", "did you mean kill?"),
            ("inject='force-election'", "write `operation = "),
            ("inject='partition'", "such as \"isolate-one\""),
            ("inject='kill', api='Produce'", "only to request faults"),
            ("inject='drop-response', api='Prodce'", "unknown API"),
            ("inject='drop-response', count=0", "positive integer"),
            ("inject='drop-response', release-after=[]", "does not apply"),
            ("inject='hold-request', committed=true", "EndTxn"),
            (
                "inject='error-response', api='Produce', error='NOT_COORDINATOR'",
                "use REQUEST_TIMED_OUT",
            ),
            (
                "inject='reject-request', api='Fetch', error='NOT_COORDINATOR'",
                "use NOT_LEADER_OR_FOLLOWER",
            ),
            (
                "inject='reject-request', api='Heartbeat', partitions=[0]",
                "no error for some partitions",
            ),
            ("inject='black-hole', api='Fetch'", "does not apply"),
            ("assign={leader='n1'}", "reserved"),
            ("assign={A='followers'}", "single node"),
            ("operation='upgrad'", "finalize-upgrade"),
            ("operation='upgrade'", "needs a `target`"),
            ("operation='upgrade', target='all'", "for-each-node"),
            (
                "operation='add-broker', target='n4'",
                "does not take `target`",
            ),
            ("operation='reassign', replicas=['rack']", "single node"),
            ("for-each-broker=[{kill='n1'}]", "2.1: expected one of"),
            ("clients='stop'", "`start` or `close`"),
            ("meanwhile=[{clients='close'}]", "inside another step"),
            ("burst=0", "nonzero"),
        ] {
            let text = format!("title='t'\nsteps=[{{sleep=1}}, {{{step}}}]");
            let error = Scenario::parse("mine", &text).expect_err(step).to_string();
            assert!(error.contains("step 2") && error.contains(hint), "{error}");
        }
    }

    #[test]
    fn the_clients_start_once_and_then_close_once() {
        for (first, second, is_valid) in [
            ("start", "close", true),
            ("start", "start", false),
            ("close", "start", false),
            ("close", "close", false),
        ] {
            let text = format!("title='t'\nsteps=[{{clients='{first}'}}, {{clients='{second}'}}]");
            assert_eq!(Scenario::parse("mine", &text).is_ok(), is_valid, "{text}");
        }
    }
}
