//! One run of one incident, and what an audit keeps of it in `trials.jsonl`.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::{StoredVerdict, Totals, Validity};
use plimsoll_engine::journal::read_history;
use plimsoll_nemesis::schedule::script::Condition;
use plimsoll_plan::run::{ClusterFacts, ResolvedPlan};
use plimsoll_report::ORDER_ANOMALIES;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::change::Change;
use super::measure;
use crate::engine::read_text;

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

#[derive(Deserialize)]
struct TestFile {
    resolved: ResolvedPlan,
    settings: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
struct ContainersFile {
    nodes: Vec<ContainerNode>,
}

#[derive(Deserialize)]
struct ContainerNode {
    service: String,
    setting_prefix: Option<String>,
}

impl Measurements {
    /// Combines a verdict with the files in its run directory.
    pub fn read(verdict: StoredVerdict, dir: &Path) -> anyhow::Result<Self> {
        let test: TestFile = read_json(&dir.join("test.json"))?;
        let containers = dir.join("containers.json");
        let containers: ContainersFile = match containers.exists() {
            true => read_json(&containers)?,
            false => ContainersFile::default(),
        };
        let services = containers.nodes.into_iter();
        let history = read_history(&dir.join("history.jsonl.zst"))?;
        Ok(Self {
            reordered: reordered(&verdict),
            valid: verdict.valid,
            reason: verdict.reason,
            violations: verdict.violations,
            totals: Totals {
                reads_unavailable_ms: match test.settings.get("workload").map(String::as_str) {
                    Some("log") => measure::delivery_downtime_ms(&history),
                    _ => verdict.totals.reads_unavailable_ms,
                },
                latency_ms: measure::healthy_latency(&history),
                ..verdict.totals
            },
            writes_stalled_ms: measure::stalled_ms(&history, &Condition::Writes),
            consumers_stalled_ms: measure::stalled_ms(&history, &Condition::Consumed),
            incident_ms: measure::incident_ms(&history),
            system: history
                .header()
                .map(|it| it.system.clone())
                .unwrap_or_default(),
            facts: test.resolved.cluster.unwrap_or_default(),
            settings: test.settings,
            services: services
                .filter_map(|node| Some((node.service, node.setting_prefix?)))
                .collect(),
        })
    }
}

fn read_json<T: DeserializeOwned>(file: &Path) -> anyhow::Result<T> {
    serde_json::from_str(&read_text(file)?).with_context(|| format!("parsing {}", file.display()))
}

/// Sums the findings of the order checks, if any of them ran.
fn reordered(verdict: &StoredVerdict) -> Option<u64> {
    let is_order = |name: &str| name == "reordered-output" || ORDER_ANOMALIES.contains(&name);
    let checks = verdict.checked_anomalies.iter();
    let found = checks.filter(|it| is_order(&it.anomaly)).map(|it| it.found);
    found.reduce(u64::saturating_add)
}
