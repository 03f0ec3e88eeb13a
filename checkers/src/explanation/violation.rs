//! One shape for the violations of all checkers, and what the requests add to one.

use serde::{Deserialize, Serialize};

use crate::attribution::{Attribution, Component, Mechanism};
use crate::evaluated_finding::EvaluatedFinding;
use crate::history::{History, Op};
use crate::models::Anomaly;

/// A finding that the guarantees forbid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The anomaly's name.
    pub anomaly: String,
    /// The partition. Empty if it concerns none.
    pub key: String,
    /// The values of the affected records.
    pub values: Vec<i64>,
    /// The indices of the events that prove it.
    pub ops: Vec<u64>,
    /// Nanoseconds since the start of the run.
    pub time_ns: u64,
    /// A description of this occurrence.
    pub message: String,
    /// The responsible component and the mechanism.
    pub attribution: Attribution,
}

impl Violation {
    /// Returns the events that prove it.
    pub(super) fn events<'h>(&self, history: &'h History) -> impl Iterator<Item = &'h Op> {
        let ops = history.ops();
        let find = |index: &u64| ops.get(ops.binary_search_by_key(index, |op| op.index).ok()?);
        self.ops.iter().filter_map(find)
    }

    /// Returns the first and the last of its events, which may be the same one.
    pub(super) fn first_and_last<'h>(&self, history: &'h History) -> Option<(&'h Op, &'h Op)> {
        self.events(history).next().zip(self.events(history).last())
    }
}

impl From<&EvaluatedFinding> for Violation {
    fn from(found: &EvaluatedFinding) -> Self {
        Self {
            anomaly: found.kind.to_owned(),
            key: found.finding.key.clone(),
            values: found.finding.values.clone(),
            ops: found.finding.ops.clone(),
            time_ns: found.finding.time_ns,
            message: found.message.clone(),
            attribution: found.attribution.clone(),
        }
    }
}

impl From<&Anomaly> for Violation {
    fn from(found: &Anomaly) -> Self {
        Self {
            anomaly: found.kind.to_owned(),
            key: found.key.clone().unwrap_or_default(),
            values: found.values.clone(),
            ops: found.ops.clone(),
            time_ns: found.time_ns,
            message: found.message.clone(),
            attribution: found.attribution(),
        }
    }
}

/// What a request log shows about a violation.
#[derive(Debug, Default)]
pub(super) struct Inference {
    /// The responsible component, if the requests single one out.
    pub component: Option<Component>,
    pub mechanism: Option<Mechanism>,
    /// What the requests show beyond the mechanism. It replaces the evidence from the history.
    pub evidence: Option<&'static str>,
    /// The positions of the requests that took part.
    pub requests: Vec<usize>,
}

impl Inference {
    pub fn new(
        conclusion: Option<(Option<Component>, Mechanism)>,
        requests: impl IntoIterator<Item = usize>,
    ) -> Self {
        Self {
            component: conclusion.and_then(|it| it.0),
            mechanism: conclusion.map(|it| it.1),
            evidence: None,
            requests: requests.into_iter().collect(),
        }
    }
}
