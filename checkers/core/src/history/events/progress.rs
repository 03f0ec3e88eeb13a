//! The phases of a run, the steps of its scenario, and the ways in which it can end early.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// A phase of a run. Variants are in chronological order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// Nodes start and the workload creates its topics or tables.
    Setup,
    /// Clients run until the first write is acknowledged, for at most one second.
    WarmUp,
    /// Clients run while faults are injected.
    Faults,
    /// Faults are healed and open operations complete.
    Heal,
    /// The workload waits for the cluster to recover.
    Settle,
    /// The workload reads the final state.
    FinalRead,
    /// The run is complete.
    Done,
}

impl Phase {
    /// Returns whether clients start generated operations in this phase.
    pub fn runs_clients(self) -> bool {
        matches!(self, Phase::WarmUp | Phase::Faults)
    }

    /// Returns whether the heal phase has completed.
    pub fn is_over(self) -> bool {
        self >= Phase::Settle
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The run has entered a phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhaseStart {
    /// The phase.
    pub name: Phase,
}

/// A step of the scenario is complete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepDone {
    /// Its position in the scenario file, such as `3`, or `3.1` inside a loop.
    pub step: String,
    /// What it did.
    #[serde(flatten)]
    pub outcome: StepOutcome,
}

/// What a step did. In a history, the variants differ by their fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum StepOutcome {
    /// It requested a fault.
    Injected {
        /// The fault.
        inject: FaultPlan,
    },
    /// It performed or started a maintenance operation.
    Operated {
        /// The operation's name.
        operation: String,
        /// The id under which it is recorded as a fault.
        fault: u64,
    },
    /// Its operation did not apply.
    Skipped {
        /// The operation's name.
        operation: String,
        /// Why, in words.
        skipped: String,
    },
    /// It healed faults.
    Healed {
        /// Their ids.
        heal: Vec<u64>,
    },
    /// It gave names to nodes.
    Assigned {
        /// The nodes by name.
        assign: BTreeMap<String, String>,
    },
    /// It waited for a condition.
    Waited {
        /// The nemesis's `Condition`. Null for a `mirror`, `clients` or `burst` step.
        #[serde(default)]
        condition: Json,
        /// Describes the condition.
        waited_for: String,
        /// The duration of the wait.
        waited_ms: u64,
        /// Describes the last state, if an optional wait timed out.
        #[serde(skip_serializing_if = "Option::is_none")]
        timed_out: Option<String>,
        /// Whether it gave up early because the condition could not be met, for example because the
        /// nodes or the topic that it needed were gone.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_ruled_out: bool,
    },
    /// It waited for a duration.
    Slept {
        /// The duration.
        slept_ms: u64,
    },
    /// It began a loop or fed an application, which nothing reads back.
    Other(Json),
}

/// A fault as the nemesis planned it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultPlan {
    /// The fault's id.
    pub id: u64,
    /// The planned start, in milliseconds after the clients start.
    pub at_ms: u64,
    /// The planned duration, in milliseconds.
    pub lasts_ms: u64,
    /// The nemesis's `Fault`.
    pub fault: Json,
}

/// A producer's library reported a fatal error, after which it cannot send. This ends the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerFailed {
    /// The name of its process.
    pub instance: String,
    /// The library's error.
    pub error: String,
}

/// The run was interrupted before its time limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stopped {}

/// The scenario did not reach its last step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]

pub struct ScenarioIncomplete {
    /// Why, in words.
    pub reason: String,
    /// The part of the system that made no progress, if the scenario ended because a wait timed out
    /// while no fault was active.
    pub stall: Option<Stall>,
}

/// The part of the system that did not make progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stall {
    /// The cluster was not seen to be healthy.
    Cluster,
    /// The step waited for consumers while every partition accepted writes.
    Consumers,
    /// The step waited for writes or their results while every partition had a full ISR.
    Producer,
}

/// The harness failed, so the history is not reliable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HarnessFailed {
    /// The error message.
    pub reason: String,
}

/// Some records could not be checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unchecked {
    /// Their partition, unless they may be in any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Why, in words.
    pub reason: String,
}
