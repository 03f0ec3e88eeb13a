//! The parts of the header that describe how the harness set up and planned a run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The facts about a run's cluster and clients that change a cause or a report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setup {
    /// Whether the nodes run the built-in broker.
    pub is_built_in_broker: bool,
    /// Whether the run was simulated.
    pub is_simulated: bool,
    /// Whether the nodes' disks are FUSE file systems.
    pub uses_fuse: bool,
    /// Whether a client library sent the records. `None` if the run has no choice of client.
    pub uses_client_library: Option<bool>,
    /// The known bugs that were enabled, as the value of `--bug`.
    pub bug: Option<String>,
    /// The rack of each node that has one, by node name.
    pub racks: BTreeMap<String, String>,
}

/// An event that must happen at least once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Requirement {
    /// A fault is injected and verified.
    Fault,
    /// A fault is injected on a client instance.
    InstanceFault,
    /// Several faults hit an instance of an application while it is processing records.
    WorkingInstance,
    /// Another node becomes leader.
    Failover,
    /// Another node becomes leader, or a follower leaves the ISR.
    FailoverOrIsrShrink,
    /// In a run without faults, something else changes a leader, shrinks an ISR or stops a broker.
    Change,
}

/// The goal of a run's random faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultGoal {
    /// The required event.
    pub requires: Requirement,
    /// The expected time for the cluster to react to a fault, in milliseconds.
    pub detection_ms: u64,
    /// The time limit to suggest if the goal was missed, in milliseconds.
    pub suggested_time_limit_ms: u64,
    /// Whether each kind of fault whose turn came must have been injected at least once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_each_kind: bool,
}

/// Whether a scenario should lose acknowledged records or, with acks=0, any records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ExpectedLoss {
    /// No record should be lost.
    None,
    /// At least one record should be lost.
    Some,
}

/// The description of a scenario.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ScenarioSummary {
    /// The name of a bundled scenario, or the path of its file.
    pub name: String,
    /// A one-line title.
    pub title: String,
    /// The expected result, in prose.
    pub expect: String,
    /// The expected loss, or `None` if the run's options allow either result.
    pub expect_loss: Option<ExpectedLoss>,
    /// The number of scheduled faults.
    pub faults: u64,
    /// The number of steps.
    pub steps: u64,
}

/// When the client library of a run may give up on retriable errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientLimits {
    /// The number of failed requests after which the library may give up.
    pub retries: u32,
    /// The time after which one request can count as failed, in milliseconds.
    pub request_timeout_ms: u64,
    /// The shortest timeout after which the library may give up, in milliseconds.
    pub timeout_ms: u64,
}

impl ClientLimits {
    /// The attempts that a library is assumed to make if plimsoll does not know its setting. It is the lowest
    /// default of any bundled library: that of Sarama for Metadata and FindCoordinator.
    pub const ASSUMED_ATTEMPTS: u32 = 4;
}

/// A timer of a broker or client, with the value that it had in a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ChangedTimer {
    /// The name of the setting.
    pub name: String,
    /// The value in force, in milliseconds.
    pub ms: u64,
}
