//! The life of a fault. These events are named after their fault, such as `kill`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::history::op::Op;
use crate::history::{FaultDescription, observation};

/// A state change of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultEvent {
    /// The fault's number in the schedule.
    pub id: u64,
    /// The affected nodes. Empty until the fault is installed.
    #[serde(default)]
    pub targets: Vec<String>,
    /// The fault's strength, scope and target, for display.
    #[serde(default)]
    pub detail: String,
    /// The new state.
    #[serde(flatten)]
    pub phase: FaultPhase,
}

/// The state of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "phase", rename_all = "kebab-case")]
pub enum FaultPhase {
    /// It was applied, but is not verified yet.
    Started,
    /// It was not injected.
    Skipped {
        /// Why, in words.
        reason: String,
    },
    /// It is in effect and verified.
    Installed {
        /// The properties of its kind. `None` in handwritten and third-party histories.
        description: Option<FaultDescription>,
        /// What it did.
        #[serde(flatten)]
        injection: Box<Injection>,
    },
    /// It was removed, and the nodes that it stopped serve again.
    Healed {
        /// When the harness began to remove it, in nanoseconds since the start of the run. `None` if it
        /// ended by itself.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        began_ns: Option<u64>,
        /// The packet counts of each impaired link.
        #[serde(default)]
        links: Vec<Json>,
        /// Describes the requests that it hit.
        #[serde(default)]
        requests: Vec<String>,
        /// The number of held requests that a broker accepted after their planned release.
        #[serde(default)]
        applied_late: u64,
        /// The distinct errors with which it rejected requests.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        rejections: Vec<Rejection>,
    },
}

/// An error that a fault returned to one client instead of applying its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// The client, such as `app-1`. `None` if clients could not be told apart.
    pub client: Option<String>,
    /// The error.
    pub error: RejectionError,
    /// The numbers of the partitions that the fault selects. Empty for all.
    pub partitions: Vec<i32>,
}

impl Rejection {
    /// Returns whether the fault selects the partition `key`, such as `input-0`.
    pub fn selects(&self, key: &str) -> bool {
        let is_key = |number: &i32| key.ends_with(&format!("-{number}"));
        self.partitions.is_empty() || self.partitions.iter().any(is_key)
    }
}

/// The error of a [`Rejection`]. A history has Kafka's name for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum RejectionError {
    /// The partition has a newer leader epoch than the request.
    FencedLeaderEpoch,
    /// The partition has no leader.
    LeaderNotAvailable,
    /// The name of an error that no checker depends on.
    #[serde(untagged)]
    Other(String),
}

/// The class of traffic that a network fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultPlane {
    /// All of the following.
    All,
    /// Traffic between replicas.
    Replication,
    /// Traffic to and from controllers.
    Controller,
    /// Traffic between clients and nodes.
    Client,
}

/// How a fault was aimed, and what its verification found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Injection {
    /// The target as in a scenario file, such as `leader` or `rack`.
    pub role: String,
    /// The strength of a link impairment as in `--faults`, such as `150ms/40ms`. Otherwise empty.
    pub strength: String,
    /// Describes the links or APIs that it applies to, if any.
    pub scope: String,
    /// The class of traffic of a network fault.
    pub plane: Option<FaultPlane>,
    /// The blocked links, as (source, destination).
    pub cuts: Vec<(String, String)>,
    /// The degraded links, as (source, destination).
    pub impaired: Vec<(String, String)>,
    /// The evidence that it took effect.
    pub proof: String,
    /// The API of the first request that it hit, if it acts on requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_api: Option<String>,
    /// The planned duration. `None` if it lasts until it is healed.
    pub lasts_ms: Option<u64>,
    /// Whether it hit an application instance that was processing records.
    pub was_working: bool,
    /// The bytes that each node lost, if they were measured.
    pub bytes_lost: BTreeMap<String, u64>,
    /// The partitions whose records each node still had afterwards, such as those on its other disks.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub spared: BTreeMap<String, Vec<String>>,
}

impl FaultEvent {
    /// Returns `None` if `op` is another kind of event or is malformed.
    pub fn from_op(op: &Op) -> Option<Self> {
        Self::parse(op)?.ok()
    }

    /// Returns `None` if `op` is another kind of event.
    pub(super) fn parse(op: &Op) -> Option<serde_json::Result<Self>> {
        let fields = observation::fields(op)?;
        let phase = fields.get("phase")?.as_str()?;
        if !matches!(phase, "started" | "skipped" | "installed" | "healed") {
            return None;
        }
        let mut fields = fields.clone();
        fields.entry("id").or_insert(op.index.into());

        Some(Self::deserialize(fields))
    }

    /// Returns the event of the fault with this name.
    pub fn to_op(&self, fault: &str) -> Op {
        observation::nemesis_op(fault, self)
    }
}
