//! One run of one incident, and what an audit keeps of it in `trials.jsonl`.

use std::collections::BTreeMap;

use plimsoll_checkers::{StoredVerdict, Totals, Validity};
use plimsoll_report::ORDER_ANOMALIES;
use plimsoll_run::{ClusterFacts, Finished};
use serde::{Deserialize, Serialize};

use super::change::Change;

/// The identity of a trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    pub incident: String,
    /// The changes to the user's configuration.
    pub changes: Vec<Change>,
    /// Counts from 0. Trials with the same number have the same seed.
    pub number: usize,
}

/// One line of `trials.jsonl`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TrialRecord {
    #[serde(flatten)]
    pub trial: Trial,
    /// Relative to the audit's directory.
    pub run_dir: Option<String>,
    /// The time since the previous trial ended, which includes starting a cluster.
    pub wall_ms: u64,
    pub outcome: Outcome,
}

/// How a trial ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Measured(Box<Measurements>),
    /// The incident does not apply to the setup, for this reason.
    NotApplicable(String),
    /// The harness failed, for this reason.
    Error(String),
}

/// The results of a trial that has a verdict. `None` means not measured.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Measurements {
    pub valid: Validity,
    /// The reason for an unknown verdict.
    pub reason: Option<String>,
    /// The anomalies that the configuration does not permit.
    pub violations: Vec<String>,
    /// The latency is that before the first fault.
    pub totals: Totals,
    pub reordered: Option<u64>,
    /// How long the incident waited in vain for writes to resume during the fault.
    pub writes_stalled_ms: Option<u64>,
    /// The same for consumers.
    pub consumers_stalled_ms: Option<u64>,
    /// The time from the first fault until the cluster had recovered.
    pub incident_ms: u64,
    /// The system's name and version.
    pub system: String,
    pub facts: ClusterFacts,
    /// The settings that the run's report lists.
    pub settings: BTreeMap<String, String>,
    /// The prefix of Kafka's variables in each compose service that has any.
    pub services: BTreeMap<String, String>,
}

impl Measurements {
    /// Extracts what an audit needs from the result of an incident's scenario.
    pub fn new(run: Finished) -> Result<Self, String> {
        let verdict: StoredVerdict = run.verdict()?;
        let steps = run.scenario.ok_or("the scenario has no steps")?;
        Ok(Self {
            reordered: reordered(&verdict),
            valid: verdict.valid,
            reason: verdict.reason,
            violations: verdict.violations,
            totals: Totals {
                reads_unavailable_ms: steps.consumer_downtime_ms,
                latency_ms: steps.healthy_latency_ms,
                ..verdict.totals
            },
            writes_stalled_ms: steps.writes_stalled_ms,
            consumers_stalled_ms: steps.consumers_stalled_ms,
            incident_ms: steps.incident_ms,
            system: run.system,
            facts: run.facts,
            settings: run.settings,
            services: run.services,
        })
    }
}

/// Sums the findings of the order checks, if any of them ran.
fn reordered(verdict: &StoredVerdict) -> Option<u64> {
    let is_order = |name: &str| name == "reordered-output" || ORDER_ANOMALIES.contains(&name);
    let checks = verdict.checked_anomalies.iter();
    let found = checks.filter(|it| is_order(&it.anomaly)).map(|it| it.found);
    found.reduce(u64::saturating_add)
}
