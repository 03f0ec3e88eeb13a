//! Workload-specific measurements that reports display without interpreting them.

use serde::{Deserialize, Serialize};

/// A labeled measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Metric {
    /// A short noun phrase, such as `max lag`.
    pub label: &'static str,
    /// `None` if it was not measured.
    pub value: Option<u64>,
    /// The unit of `value`.
    pub unit: Unit,
}

/// The unit of a [`Metric`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Unit {
    /// A number of records or events.
    Count,
    /// A duration.
    Milliseconds,
}
