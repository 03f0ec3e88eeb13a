//! The defaults and conflicts of the `app`, `group` and `txn` workloads.

use std::collections::BTreeSet;

use plimsoll_kafka_client::messages::is_cleanup_setting;
use plimsoll_nemesis::faults::{FaultGroup, FaultKind, TargetRole};
use plimsoll_workloads::PipelineKind::{self, App, Group, Txn};
use plimsoll_workloads::WorkloadChoice;

use crate::options::{Acks, Key, Options, Overrides, Setting};

const APP: WorkloadChoice = WorkloadChoice::Pipeline(App);
const GROUP: WorkloadChoice = WorkloadChoice::Pipeline(Group);
const TXN: WorkloadChoice = WorkloadChoice::Pipeline(Txn);
/// Options that only some workloads accept.
const APPLIES_TO: [(&[Key], &[WorkloadChoice]); 6] = [
    (
        &[
            Key::Commit,
            Key::Rebalance,
            Key::StaticMembership,
            Key::Churn,
        ],
        &[GROUP],
    ),
    (
        &[
            Key::App,
            Key::AppService,
            Key::Expect,
            Key::Ordered,
            Key::RecordTemplate,
            Key::SchemaRegistry,
            Key::InputSubjects,
            Key::InputHas,
            Key::OutputId,
            Key::OutputCommand,
            Key::InputFile,
            Key::SetupCommand,
            Key::CheckCommand,
            Key::ControlRuns,
            Key::IgnoreFields,
            Key::IgnoreTopics,
            Key::InputCommand,
            Key::OutputsPerInput,
            Key::RetryTopics,
            Key::DeadLetterTopics,
            Key::WarmUp,
        ],
        &[APP],
    ),
    (&[Key::TxnFaults, Key::AfterAbort, Key::Compaction], &[TXN]),
    (
        &[Key::Input, Key::AppInstances, Key::AppForward],
        &[APP, GROUP, TXN],
    ),
    (&[Key::Output], &[APP, TXN]),
    (&[Key::Consumers], &[WorkloadChoice::Log]),
];
/// Options of the log and key-value clients. A feeder writes with `acks=all` and no retries.
const NOT_FOR_FEEDERS: [Key; 6] = [
    Key::Acks,
    Key::Retries,
    Key::Idempotent,
    Key::Concurrency,
    Key::ClientPlacement,
    Key::Reads,
];
/// Options of the clients that plimsoll configures.
const NOT_FOR_USER_CLIENTS: [Key; 3] = [Key::Client, Key::ClientConfig, Key::RecordSize];

const DEFAULT_INPUT: &str = "input";
/// Records per second. An application does more work per record than a broker.
const DEFAULT_RATE: f64 = 200.0;
/// Stream processors drop records with null keys from joins and aggregations.
const DEFAULT_KEYS: u32 = 100;
/// Fits one round of instance faults if rebalances take about 6 s.
const TIME_LIMIT_MS: u64 = 60_000;
/// Lets the group recover between faults on brokers.
const FAULT_INTERVAL_MS: u64 = 10_000;

/// Returns the workloads that accept `key`, if only some do.
fn workloads_with(key: Key) -> Option<&'static [WorkloadChoice]> {
    let (_, workloads) = APPLIES_TO.iter().find(|(keys, _)| keys.contains(&key))?;
    Some(workloads)
}

impl Options {
    /// Returns the topic that the subject of a pipeline workload writes, if any.
    pub fn output_topic(&self) -> Option<String> {
        if !self.applies_to_workload(Key::Output)
            || !self.output_choice().properties().is_in_cluster
        {
            return None;
        }
        // On a cluster that outlives the run, the output topic needs a unique name too, so derive
        // it from the input's. The user's own clients expect a fixed name.
        let follows_topic =
            self.topic != DEFAULT_INPUT && !self.workload.properties().has_user_clients;
        let default = if follows_topic {
            format!("{}-output", self.topic)
        } else {
            "output".to_owned()
        };
        Some(self.output.clone().unwrap_or(default))
    }

    /// Returns the topics that `--input` names. The first is the run's topic.
    pub fn input_topics(&self) -> Vec<&str> {
        match &self.input {
            Some(list) if self.input_choice().properties().is_consumed => list.split(',').collect(),
            _ => Vec::new(),
        }
    }

    /// Applies the defaults of a pipeline workload, and makes its input the run's topic.
    pub(super) fn apply_pipeline_defaults(&mut self, explicit: &Overrides) {
        let workload = self.workload.properties();
        if !workload.has_feeder {
            return;
        }
        if !explicit.contains(Key::Topic) {
            self.topic = (*self.input_topics().first().unwrap_or(&DEFAULT_INPUT)).to_owned();
        }
        if !explicit.contains(Key::Rate) {
            self.rate = DEFAULT_RATE;
        }
        if workload.has_user_clients {
            let partitions = u32::from(self.partitions);
            // Only records that are processed at about the same time can overtake each other.
            self.keys.get_or_insert(if self.ordered {
                2 * partitions
            } else {
                DEFAULT_KEYS.max(partitions)
            });
        }
        if self.scenario.is_some() {
            return;
        }
        let hits_instances = matches!(self.fault_target, TargetRole::App | TargetRole::Random);
        if hits_instances && !explicit.contains(Key::Faults) {
            self.faults.kinds.push(FaultKind::Rescale);
            if self.may_have_dependencies() {
                // The protocol of the dependencies is not known yet.
                let kinds = FaultGroup::Dependency.kinds().into_iter();
                self.faults
                    .kinds
                    .extend(kinds.filter(|kind| !kind.needs_http()));
            }
        }
        if !explicit.contains(Key::TimeLimit) {
            self.time_limit.ms = TIME_LIMIT_MS;
        }
        if !explicit.contains(Key::FaultInterval) {
            self.fault_interval.ms = FAULT_INTERVAL_MS;
        }
    }

    /// Returns whether the workload uses an option.
    pub fn applies_to_workload(&self, key: Key) -> bool {
        if key == Key::Churn && self.changes_topics()
            || key == Key::AppService && self.workload.is_mirror()
        {
            return true;
        }
        if let Some(workloads) = workloads_with(key) {
            return workloads.contains(&self.workload);
        }
        if self.workload.is_external() {
            return super::up::applies(key);
        }
        let workload = self.workload.properties();
        let is_fixed_by_feeder = workload.has_feeder && NOT_FOR_FEEDERS.contains(&key);
        let is_fixed_by_user = workload.has_user_clients && NOT_FOR_USER_CLIENTS.contains(&key);
        !is_fixed_by_feeder && !is_fixed_by_user
    }

    /// Returns whether the workload already writes with `setting`, so that giving it is no
    /// conflict. This matters because a soak passes its options to all workloads. A user's
    /// application has producer settings of its own.
    fn is_implied_by_workload(&self, setting: &Setting) -> bool {
        let workload = self.workload.properties();
        workload.has_feeder && !workload.has_user_clients && *setting == Setting::Acks(Acks::All)
    }

    /// Returns a message if the workload would ignore one of the `given` options.
    pub(super) fn inapplicable_option(&self, given: &Overrides) -> Option<String> {
        let key = given
            .iter()
            .filter(|setting| !self.is_implied_by_workload(setting))
            .map(|setting| setting.key())
            .find(|key| !self.applies_to_workload(*key))?;
        let Some(workloads) = workloads_with(key) else {
            return Some(format!(
                "{key} does not apply to --workload {}; remove it",
                self.workload
            ));
        };
        let names = workloads.iter().map(|workload| workload.name());
        Some(format!(
            "{key} requires --workload {}",
            Vec::from_iter(names).join(" or ")
        ))
    }

    pub(super) fn pipeline_conflict(&self, kind: PipelineKind) -> Option<String> {
        let workload = self.workload.properties();
        let removes_records = |(name, value): (&str, &str)| {
            let is_checked = name == "retention.ms" && workload.checks_retention;
            let is_default = (name, value) == ("cleanup.policy", "delete");
            is_cleanup_setting(name) && !is_checked && !is_default
        };
        let inputs = self.input_topics();
        let output = self.output_topic();
        let others = Vec::from_iter(inputs.iter().skip(1).copied().chain(output.as_deref()));
        let distinct = BTreeSet::from_iter(others.iter().copied().chain([self.topic.as_str()]));
        let problem = if !self.system.properties.has_log {
            "requires a Kafka-compatible system; use --system builtin or kafka"
        } else if self.mode.properties.is_leaderless() {
            "requires a log; remove --mode quorum"
        } else if kind == Txn && !self.system.properties.has_transactions {
            "requires transactions, which the built-in broker does not support; add --system kafka"
        } else if workload.runs_consumer && self.input.is_some() && inputs.len() != 1 {
            "requires a topic for --input, and only one"
        } else if workload.runs_producer && output.is_none() {
            "requires a topic for --output"
        } else if inputs.first().is_some_and(|input| *input != self.topic) {
            "takes its topic from --input; remove `topic`"
        } else if distinct.len() <= others.len() {
            "requires different topics for --input and --output"
        } else if self.topic_config.iter().any(removes_records) {
            "compares complete topics; remove retention and compaction from --topic-config"
        } else if kind == App {
            match self.app_conflict() {
                Some(conflict) => conflict,
                None => return self.app_config(&[]).err().map(|error| error.0),
            }
        } else {
            return None;
        };
        Some(format!("--workload {} {problem}", self.workload))
    }
}
