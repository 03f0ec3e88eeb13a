//! The final read, in which the harness reads every replica in rounds until they agree or time runs
//! out.
//!
//! Only a round with a complete report from every node can prove that a value is missing.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::events::ReplicaValues;
use plimsoll_checkers_core::history::{History, HistoryError, Observation};
use serde_json::Value as Json;

use super::names::Interner;

/// The contents of one replica.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaReport {
    pub position: u32,
    pub values: BTreeMap<String, Vec<Json>>,
}

/// One read of all replicas.
#[derive(Debug, Default)]
pub(crate) struct Round {
    pub reports: BTreeMap<u32, ReplicaReport>,
}

/// All rounds, in order.
#[derive(Debug, Default)]
pub(crate) struct Replicas {
    pub rounds: Vec<Round>,
    /// The number of reports in a complete round.
    pub expected: usize,
}

pub(super) fn read(
    history: &History,
    nodes: &mut Interner,
    keys: &mut Interner,
) -> Result<Replicas, HistoryError> {
    let mut rounds: BTreeMap<u64, Round> = BTreeMap::new();
    let lines = history.ops().iter().enumerate();
    for (position, op) in lines.filter(|(_, op)| op.f == ReplicaValues::NAME) {
        let Some(replica) = ReplicaValues::from_op(op) else {
            let reason = "invalid replica op; expected a value like {\"node\":\"n1\",\"round\":3,\"values\":{\"k7\":[\"17\"]}}";
            return Err(HistoryError::new(history.line_of(position), reason));
        };
        let report = ReplicaReport {
            position: position as u32,
            values: replica.values,
        };
        let node = nodes.number(&replica.node);
        let round = rounds.entry(replica.round).or_default();
        if !replica.incomplete {
            round.reports.insert(node, report);
        }
    }
    let replicas = Replicas {
        rounds: rounds.into_values().collect(),
        expected: nodes.len(),
    };
    let last = replicas.last();
    let reports = last.into_iter().flat_map(|round| round.reports.values());
    for key in reports.flat_map(|report| report.values.keys()) {
        keys.number(key);
    }
    Ok(replicas)
}

impl Replicas {
    /// Returns the last round if it is complete. An earlier round is no substitute, because lagging
    /// replicas may have caught up since.
    pub fn last(&self) -> Option<&Round> {
        self.rounds.last().filter(|round| self.is_complete(round))
    }

    pub fn is_complete(&self, round: &Round) -> bool {
        !round.reports.is_empty() && round.reports.len() >= self.expected
    }
}

impl Round {
    /// Returns the positions of the first and last report.
    pub fn span(&self) -> (u32, u32) {
        let positions = || self.reports.values().map(|report| report.position);
        (
            positions().min().unwrap_or(0),
            positions().max().unwrap_or(0),
        )
    }

    /// Returns the keys on which replicas disagree.
    pub fn differing(&self) -> Vec<&str> {
        let mut reports = self.reports.values();
        let Some(first) = reports.next() else {
            return Vec::new();
        };
        if reports.all(|other| other.values == first.values) {
            return Vec::new();
        }
        let keys = self
            .reports
            .values()
            .flat_map(|report| report.values.keys());
        let keys: BTreeSet<&str> = keys.map(String::as_str).collect();
        let differs = |key: &&str| {
            let mut final_values = self.reports.values().map(|report| report.sorted(key));
            let first = final_values.next();
            final_values.any(|other| Some(other) != first)
        };
        keys.into_iter().filter(differs).collect()
    }
}

impl ReplicaReport {
    /// Returns the parsed value of each sibling of `key`.
    pub fn siblings(&self, key: &str) -> impl Iterator<Item = Json> {
        self.values
            .get(key)
            .into_iter()
            .flatten()
            .map(parse_embedded_json)
    }

    /// Returns the values for `key` as canonical JSON text.
    pub fn texts(&self, key: &str) -> Vec<String> {
        self.siblings(key)
            .map(|sibling| sibling.to_string())
            .collect()
    }

    /// Like [`Self::texts`], but sorts siblings and set elements so that replicas can be compared.
    fn sorted(&self, key: &str) -> Vec<String> {
        let mut texts: Vec<String> = self
            .siblings(key)
            .map(|value| match value {
                Json::Array(mut list) => {
                    list.sort_by_cached_key(Json::to_string);
                    Json::Array(list).to_string()
                }
                other => other.to_string(),
            })
            .collect();
        texts.sort_unstable();
        texts.dedup();
        texts
    }
}

/// Parses a string that contains JSON. Any other value is returned unchanged.
fn parse_embedded_json(text: &Json) -> Json {
    let parsed = text
        .as_str()
        .and_then(|text| serde_json::from_str(text).ok());
    parsed.unwrap_or_else(|| text.clone())
}
