//! Reads `verdict.json` back into the type that wrote it.

use serde::{Deserialize, Serialize};

use crate::verdict::{Detail, Verdict};

/// A [`Verdict`] of any workload, read from JSON. `T` selects the workload detail that the reader needs.
pub type StoredVerdict<T = ()> = Verdict<Stored<T>>;

/// Workload detail that was read from JSON.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Stored<T>(pub T);

impl<T: Serialize> Detail for Stored<T> {
    type Finding = StoredFinding;
    type Name = String;
}

/// The fields that the findings of all workloads share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFinding {
    /// The anomaly's name.
    #[serde(rename = "type")]
    pub kind: String,
    /// A one-sentence description.
    pub message: String,
    /// Whether the configuration permits it. A plain model permits nothing.
    #[serde(default)]
    pub permitted: bool,
}
