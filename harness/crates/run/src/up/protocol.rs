//! The requests and responses of `docs/reference/up.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::num::{NonZeroU8, NonZeroU16};

use anyhow::{anyhow, bail, ensure};
use plimsoll_checkers::history::events::StepOutcome;
use plimsoll_checkers::{FaultEffect, FaultRequests, LostRecord, Validity};
use plimsoll_engine::session::PartitionState;
use plimsoll_kafka_client::messages::NewTopic;
use plimsoll_kafka_client::messages::groups::CoordinatorKey;
use plimsoll_nemesis::faults::{ClusterView, TargetRole};
use plimsoll_nemesis::schedule::script::{Action, Step};
use plimsoll_spec::scenario::StepParser;
use serde::Deserialize;
use serde_json::{Map, Value, json};

#[rustfmt::skip]
const STEPS: [&str; 7] = ["inject", "heal", "wait", "sleep", "assign", "for-each-broker", "for-each-node"];

pub enum Request {
    Step(Box<Step>),
    Topic(TopicRequest),
    /// Asks which broker coordinates a group or a transactional id.
    Coordinator(CoordinatorKey),
    /// Fails if, since the last reset, a client has asked the built-in broker for something that it lacks.
    Supported,
    /// A check of only these topics.
    CheckOf(BTreeSet<String>),
    End(Ending),
}

/// Why a run ends.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Ending {
    /// The next run checks its records again.
    Check,
    /// The next run starts without records.
    Reset { deletes_topics: bool },
    /// No run follows.
    #[default]
    Close,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct TopicRequest {
    pub topic: String,
    partitions: Option<NonZeroU16>,
    replication_factor: Option<NonZeroU8>,
    #[serde(default)]
    config: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LimitedCheck {
    check: bool,
    topics: BTreeSet<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CoordinatorRequest {
    coordinator: String,
    #[serde(default)]
    transactional: bool,
}

impl Request {
    /// Parses the request with this `number`.
    pub fn parse(line: &[u8], number: u64, steps: &mut StepParser) -> anyhow::Result<Self> {
        let mut fields: Map<String, Value> = serde_json::from_slice(line).map_err(|error| {
            anyhow!(r#"expected a JSON object such as {{"inject":"kill","target":"n1"}}: {error}"#)
        })?;
        if fields.contains_key("check") && fields.contains_key("topics") {
            return match LimitedCheck::deserialize(fields) {
                Ok(LimitedCheck {
                    check: true,
                    topics,
                }) if !topics.is_empty() => Ok(Self::CheckOf(topics)),
                _ => Err(anyhow!(r#"expected {{"check":true,"topics":["NAME"]}}"#)),
            };
        }
        if fields.contains_key("coordinator") {
            let request = CoordinatorRequest::deserialize(fields)?;
            return Ok(Self::Coordinator(if request.transactional {
                CoordinatorKey::Transaction(request.coordinator)
            } else {
                CoordinatorKey::Group(request.coordinator)
            }));
        }
        let has_flag = fields.contains_key("reset")
            && fields.get("delete-topics").is_some_and(Value::is_boolean);
        let deletes_topics = has_flag && fields.remove("delete-topics") == Some(true.into());
        for (name, request) in [
            ("check", Self::End(Ending::Check)),
            ("reset", Self::End(Ending::Reset { deletes_topics })),
            ("supported", Self::Supported),
        ] {
            match fields.get(name) {
                Some(Value::Bool(true)) if fields.len() == 1 => return Ok(request),
                Some(_) => bail!(r#"expected {{"{name}":true}}"#),
                None => {}
            }
        }
        if fields.contains_key("topic") {
            return Ok(Self::Topic(TopicRequest::deserialize(fields)?));
        }
        ensure!(
            STEPS.iter().any(|step| fields.contains_key(*step)),
            "expected one of topic, check, reset, supported, coordinator, {}",
            STEPS.join(", ")
        );
        Ok(Self::Step(steps.step(fields, number)?.into()))
    }
}

impl TopicRequest {
    /// Returns the topic to create, with the settings of `defaults` where the request has none.
    pub fn with_defaults(&self, defaults: &NewTopic) -> NewTopic {
        let mut configs = BTreeMap::from_iter(defaults.configs.clone());
        configs.extend(self.config.clone());
        NewTopic {
            name: self.topic.clone(),
            partitions: self
                .partitions
                .map_or(defaults.partitions, |count| count.get().into()),
            replication_factor: self
                .replication_factor
                .map_or(defaults.replication_factor, |count| count.get().into()),
            configs: configs.into_iter().collect(),
            broker_racks: defaults.broker_racks.clone(),
        }
    }

    /// Describes the topic's partitions, unless they contradict the request.
    pub fn respond(&self, states: Vec<Option<PartitionState>>) -> anyhow::Result<Value> {
        let replicas = states.iter().flatten().map(|state| state.replicas).max();
        if self
            .partitions
            .is_some_and(|count| usize::from(count.get()) != states.len())
            || self
                .replication_factor
                .zip(replicas)
                .is_some_and(|(factor, count)| usize::from(factor.get()) != count)
        {
            bail!(
                "{} exists with another number of partitions or replicas; choose another name",
                self.topic
            );
        }
        let describe = |state: Option<PartitionState>| {
            let (leader, isr) = state
                .map(|state| (state.leader, state.isr))
                .unwrap_or_default();
            json!({ "leader": leader, "isr": isr })
        };
        Ok(json!({ "partitions": Vec::from_iter(states.into_iter().map(describe)) }))
    }
}

/// Refuses a step whose partition does not exist, or whose target `up` does not track.
pub fn check_targets(action: &Action, view: &ClusterView) -> anyhow::Result<()> {
    for selector in plimsoll_spec::scenario::selectors(action) {
        if let Some(name) = selector
            .partition
            .filter(|name| !view.partitions.contains_key(name))
        {
            bail!("no partition is named {name}; create its topic first, and write it as TOPIC-0");
        }
        if matches!(selector.role, TargetRole::App | TargetRole::Coordinator) {
            bail!(
                "this step cannot target {}; name a broker, as in n1",
                selector.role
            );
        }
    }
    Ok(())
}

pub fn step_response(outcome: StepOutcome) -> Value {
    match outcome {
        StepOutcome::Assigned { assign } => json!({ "assign": assign }),
        StepOutcome::Waited {
            waited_ms,
            timed_out,
            ..
        } => match timed_out {
            Some(state) => json!({ "waited_ms": waited_ms, "timed_out": state }),
            None => json!({ "waited_ms": waited_ms }),
        },
        _ => json!({}),
    }
}

pub fn verdict_name(validity: Validity) -> &'static str {
    match validity {
        Validity::Valid => "valid",
        Validity::Invalid => "invalid",
        Validity::Unknown => "unknown",
    }
}

pub fn lost_record(record: &LostRecord) -> Option<Value> {
    let (topic, partition) = record.key.rsplit_once('-')?;
    Some(
        json!({ "topic": topic, "partition": partition.parse::<i32>().ok()?, "offset": record.offset }),
    )
}

/// Returns one line per fault, with the requests that met it. Produce requests count only for checked topics.
pub fn timeline(faults: &[FaultRequests], is_checked: &dyn Fn(&str) -> bool) -> Vec<String> {
    let seconds = |ns| {
        format!(
            "{:6.2} s",
            std::time::Duration::from_nanos(ns).as_secs_f64()
        )
    };
    let lines = faults.iter().map(|fault| {
        let window = &fault.window;
        let (from, to) = (
            seconds(window.from_ns),
            window.to_ns.map_or(" the end".to_owned(), seconds),
        );
        let detail = match (
            window.injection.strength.as_str(),
            window.injection.scope.as_str(),
        ) {
            (_, "") => String::new(),
            ("", scope) => format!(" ({scope})"),
            (strength, scope) => format!(" ({strength}, {scope})"),
        };
        let produced = fault.requests(is_checked);
        // A request fault begins only after it has hit its first request.
        let requests = match (
            window.description.effect,
            fault.fetches.values().sum::<u64>(),
        ) {
            (FaultEffect::Other, _) => String::new(),
            (_, 0) => format!("; Produce requests: {produced}"),
            (_, fetched) => format!("; Produce requests: {produced}, Fetch requests: {fetched}"),
        };
        format!(
            "{from} to {to}  {} {}{detail}{requests}",
            window.fault,
            window.targets.join(", "),
        )
    });
    lines.collect()
}
