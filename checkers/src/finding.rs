//! A single occurrence of an anomaly, with its evidence.

use serde::{Serialize, Serializer};

use crate::guarantees::Scope;
use crate::history::words::RecordValue;

/// The maximum number of findings, and of lost records, in a log verdict's JSON. All are counted.
pub(crate) const LISTED_IN_JSON: usize = 5_000;

/// One verified occurrence of an anomaly.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The anomaly's name, such as `lost-write`.
    pub anomaly: &'static str,
    /// The affected partition or key.
    pub key: String,
    /// The affected offset, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offset: Option<i64>,
    /// The values of the affected records.
    #[serde(serialize_with = "serialize_values")]
    pub values: Vec<i64>,
    /// Indices of the operations that prove the finding.
    pub ops: Vec<u64>,
    /// The time of the affected operation, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// A human-readable description.
    pub sentence: String,
    /// The circumstances that determine whether the guarantees permit the finding.
    #[serde(skip)]
    pub scope: Scope,
}

impl Finding {
    /// Returns the finding whose permission decides whether the settings are responsible for this one.
    pub(crate) fn for_attribution(&self) -> Self {
        let anomaly = match self.scope {
            Scope::Lost => "lost-write",
            _ => self.anomaly,
        };
        // It is the missing acknowledgment that permits an unacknowledged record, not a setting.
        let scope = match self.scope {
            Scope::Lost | Scope::Unacknowledged => Scope::Any,
            scope => scope,
        };
        Self {
            anomaly,
            scope,
            ..self.clone()
        }
    }
}

fn serialize_values<S: Serializer>(values: &[i64], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(values.iter().map(|&value| RecordValue(value)))
}

/// Collects findings. One that fails verification indicates a checker bug and makes the verdict
/// unknown.
#[derive(Debug, Default)]
pub(crate) struct FindingSink {
    pub findings: Vec<Finding>,
    pub unproved: Vec<&'static str>,
}

impl FindingSink {
    /// Adds `finding` if it is `proved`, and otherwise records the failed verification.
    pub(crate) fn add(&mut self, proved: bool, finding: Finding) {
        if proved {
            self.findings.push(finding);
        } else {
            self.unproved.push(finding.anomaly);
        }
    }
}
