//! Defines the key-value anomalies and counts their findings.

use std::collections::{BTreeMap, BTreeSet};

use super::Analysis;
use super::findings::Subject;
use crate::causes::{Permission, Ruling};
use crate::models::Model;
use crate::verdict::AnomalySummary;

/// The name and definition of each anomaly.
const ANOMALIES: [(&str, &str); 14] = [
    (
        "lost-write",
        "an acknowledged write is on no replica at the end, and no later or concurrent write replaced it",
    ),
    (
        "lost-update",
        "an acknowledged add is on no replica at the end",
    ),
    (
        "phantom-read",
        "a read returns a value that had not been written",
    ),
    ("G1a", "a read returns a value whose write failed"),
    ("duplicate", "a set contains an element twice"),
    ("diverged", "replicas still differ at the end of the run"),
    (
        "not-linearizable",
        "no order that respects real time explains the reads",
    ),
    (
        "not-sequential",
        "no order that respects each client's order explains the reads",
    ),
    (
        "stale-read",
        "a read misses a write that was acknowledged before it began",
    ),
    ("siblings", "a read returns several concurrent values"),
    (
        "read-your-writes",
        "a client's read misses its own acknowledged write",
    ),
    (
        "monotonic-reads",
        "a client reads an older state than it read before",
    ),
    (
        "monotonic-writes",
        "a client's writes are applied out of order",
    ),
    (
        "writes-follow-reads",
        "a client's write is ordered before a value that the client had read",
    ),
];

/// Finding counts by anomaly, split into violations and permitted anomalies.
#[derive(Default)]
pub(super) struct Tally {
    pub counts: BTreeMap<&'static str, u64>,
    pub violations: BTreeMap<&'static str, u64>,
    pub permitted: BTreeSet<&'static str>,
}

impl Tally {
    pub fn new(analysis: &Analysis, decide: &impl Fn(&'static str, Subject) -> Ruling) -> Self {
        let mut tally = Self::default();
        for (&(anomaly, subject), &count) in &analysis.findings.counts {
            *tally.counts.entry(anomaly).or_insert(0) += count;
            match decide(anomaly, subject).permission {
                Permission::Permitted => _ = tally.permitted.insert(anomaly),
                Permission::Undecided => {}
                Permission::Forbidden => *tally.violations.entry(anomaly).or_insert(0) += count,
            }
        }
        tally
    }

    pub fn checked_anomalies(&self, model: Model) -> Vec<AnomalySummary> {
        let applies = |anomaly: &str| match anomaly {
            "lost-write" | "siblings" => model == Model::CasRegister,
            "lost-update" => model != Model::CasRegister,
            "duplicate" => model == Model::SetFull,
            "phantom-read" | "G1a" => model != Model::Counter,
            "monotonic-writes" | "writes-follow-reads" => model != Model::Counter,
            "not-sequential" => model != Model::Counter,
            _ => true,
        };
        let count =
            |counts: &BTreeMap<&str, u64>, anomaly| counts.get(anomaly).copied().unwrap_or(0);
        let anomalies = ANOMALIES.iter().filter(|(anomaly, _)| applies(anomaly));
        anomalies
            .map(|&(anomaly, definition)| AnomalySummary {
                anomaly,
                definition,
                found: count(&self.counts, anomaly),
                violations: count(&self.violations, anomaly),
            })
            .collect()
    }
}
