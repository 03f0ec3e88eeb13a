//! The guarantees of a key-value store.
//!
//! The header records them under `store.guarantees`. Durability and convergence default to
//! guaranteed, and the consistency level defaults to none.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use crate::choice::UnknownChoice;
use crate::history::DataLoss;

/// A guaranteed consistency level, ordered from weakest to strongest.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Default,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum GuaranteedLevel {
    /// No guarantee.
    #[default]
    None,
    /// Reads eventually reflect writes.
    Eventual,
    /// The four session guarantees (Terry et al., 1994).
    Sessions,
    /// Sequential consistency (Lamport, 1979).
    Sequential,
    /// Linearizability (Herlihy and Wing, 1990).
    Linearizable,
}

impl GuaranteedLevel {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The guarantees of a key-value store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoreGuarantees {
    /// The consistency of the strongest reads in the run. Linearizability never applies to local
    /// reads.
    pub level: GuaranteedLevel,
    /// Whether a `newest` read reflects every write acknowledged before it began, as with quorums
    /// where W + R > N. This does not imply a total order.
    pub fresh_reads: bool,
    /// Whether an acknowledged write is durable until it is overwritten.
    pub keeps_acknowledged: bool,
    /// Whether replicas agree some time after the last fault.
    pub converges: bool,
}

impl Default for StoreGuarantees {
    fn default() -> Self {
        Self {
            level: GuaranteedLevel::None,
            fresh_reads: false,
            keeps_acknowledged: true,
            converges: true,
        }
    }
}

/// A key-value store, as the header's `store` describes it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Store {
    /// The built-in broker's replication mode, or the name of another system.
    pub mode: String,
    /// The guarantees to check.
    pub guarantees: StoreGuarantees,
    /// Whether every loss is a violation, regardless of the guarantees and of storage faults.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// The kinds of data loss that can destroy a copy.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub vulnerable_to: Vec<DataLoss>,
    /// The fewest replicas that a read or write relies on. The default is a majority of the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copies: Option<usize>,
    /// The response deadline, in milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_ms: Option<u64>,
    /// How long the system takes to detect a failed node, in milliseconds.
    pub failure_detection_ms: Option<u64>,
}
