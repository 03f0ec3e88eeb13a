//! What the run log stores about a finding.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_checkers::{Anomaly, CauseKind, Finding, Recommendation, StoredVerdict, Validity};
use plimsoll_console::text::{join, text_if};
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_report::Effect;
use plimsoll_run::{ClientFacts, FinishedRun, InjectedFaults};
use plimsoll_spec::options::Overrides;
use plimsoll_spec::scenario::Scenario;
use serde::{Deserialize, Serialize};

use super::broker_log::{BrokerLine, BrokerLogs};
use super::client_log::{ClientLogs, LogLine};
use super::plan::{read_steps, write_steps};
use super::signature::Signature;

const SENTENCES_MAX: usize = 8;

/// What a finding's page needs from its first run, whose directory may be thinned later.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    pub system: String,
    /// The version that the scenario upgrades nodes to. Empty if it does not.
    pub upgrade_version: String,
    pub settings: BTreeMap<String, String>,
    pub sentences: Vec<String>,
    /// What a conclusive run lost, whether the settings permit that, and how it happened.
    pub decision: String,
    /// How a permitted loss came about.
    pub loss_cause: Option<CauseKind>,
    /// What prevents that loss.
    pub loss_fix: Option<Recommendation>,
    /// By signature.
    pub examples: BTreeMap<Signature, ExampleFinding>,
    /// The definition of each anomaly that was violated.
    pub definitions: BTreeMap<Anomaly, String>,
    pub client: Option<ClientFacts>,
    /// The logs of all clients, for a signature without an example.
    pub client_log: Vec<LogLine>,
    /// By signature, the logs of the clients that its example cites.
    pub cited_logs: BTreeMap<Signature, Vec<LogLine>>,
    /// By signature, the end of the output of the process whose exit it is about.
    pub last_lines: BTreeMap<Signature, String>,
    /// By signature, what the brokers logged near its violation.
    #[serde(default)]
    pub broker_logs: BTreeMap<Signature, Vec<BrokerLine>>,
    /// The targets of a replay that the run itself tested.
    pub tested: Vec<Replay>,
}

impl Evidence {
    /// `positions` has the position of each signature among the run's examples.
    pub(crate) fn new(
        run: &FinishedRun,
        verdict: &StoredVerdict,
        positions: &BTreeMap<Signature, usize>,
    ) -> Self {
        let dir = run.client.as_ref().map(|client| run.dir.join(&client.logs));
        let logs = ClientLogs::new(dir.as_deref());
        let decision = join([&run.headline, &run.narrative], " ");
        let loss = permitted_loss(verdict);
        let mut evidence = Self {
            loss_cause: loss.and_then(|finding| finding.cause.kind.known()),
            loss_fix: loss.and_then(|finding| finding.recommendation),
            system: run.tested_system.name(),
            upgrade_version: run.upgrade_version.clone().unwrap_or_default(),
            settings: run.settings.clone(),
            sentences: sentences(verdict),
            decision: text_if(verdict.valid() != Validity::Unknown, decision),
            definitions: definitions(verdict),
            client: run.client.clone(),
            client_log: logs.condensed(&[]),
            ..Self::default()
        };
        for (signature, position) in positions {
            if let Some(example) = run.examples.get(*position) {
                evidence.add_example(signature, example, &logs);
            }
        }
        evidence
    }

    /// Adds the lines near the example of each of the `signatures`.
    pub(crate) fn add_broker_logs(&mut self, signatures: &[Signature], logs: &BrokerLogs) {
        for signature in signatures {
            let example = self.examples.get(signature);
            let time_ns = example.map(|example| example.violation.time_ns);
            self.broker_logs.insert(*signature, logs.around(time_ns));
        }
    }

    fn add_example(&mut self, signature: &Signature, example: &ExampleFinding, logs: &ClientLogs) {
        self.examples.insert(*signature, example.clone());
        self.cited_logs
            .insert(*signature, logs.condensed(&example.requests));
        if let Some(exit) = &example.exit
            && let Some(lines) = logs.last_lines(exit)
        {
            self.last_lines.insert(*signature, lines);
        }
    }
}

/// Returns a loss that the settings permit. A loss caused by a storage fault is preferred, because
/// only that kind becomes a finding.
fn permitted_loss(verdict: &StoredVerdict) -> Option<&Finding> {
    let findings = verdict.findings.iter();
    findings
        .filter(|finding| finding.is_permitted() && Effect::of(finding.anomaly) == Effect::Loss)
        .min_by_key(|finding| !finding.cause.kind.is_storage())
}

/// Returns the reason for an inconclusive verdict, and the messages of the most telling findings.
fn sentences(verdict: &StoredVerdict) -> Vec<String> {
    let mut findings = Vec::from_iter(&verdict.findings);
    if !verdict.violations.is_empty() {
        findings.retain(|finding| !finding.is_permitted());
    }
    // One example of each anomaly says more than several of the first.
    let mut seen = BTreeSet::new();
    let (first_of_anomaly, repeats): (Vec<_>, Vec<_>) = findings
        .into_iter()
        .partition(|finding| seen.insert(finding.anomaly));
    let findings = first_of_anomaly.into_iter().chain(repeats);
    let messages = findings.map(|finding| format!("{}: {}", finding.anomaly, finding.message));
    let reason = verdict.reason().map(str::to_owned).into_iter();
    reason.chain(messages).take(SENTENCES_MAX).collect()
}

fn definitions(verdict: &StoredVerdict) -> BTreeMap<Anomaly, String> {
    verdict
        .checked_anomalies
        .iter()
        .filter(|summary| summary.violations > 0 && !summary.definition.is_empty())
        .map(|summary| (summary.anomaly, summary.definition.to_string()))
        .collect()
}

/// What a bug is recognized by, in one soak and in later ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The signatures that it shows as.
    pub signatures: BTreeSet<Signature>,
    /// The classes of fault that it needs.
    pub needs: BTreeSet<String>,
}

/// Why a bug does not fail a soak.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Known {
    /// It is the accepted finding with this name.
    Accepted(String),
    /// It is the bug of the track record with this name.
    TrackRecord(String),
    /// The client library is at fault, and the soak tests the brokers.
    ClientLibrary,
}

/// A run in which a finding recurred.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(Default))]
pub struct Hit {
    /// The signature that the finding had there.
    pub signature: Signature,
    pub faults: InjectedFaults,
}

/// How often a scenario repeated a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct HitRate {
    pub hits: u64,
    pub runs: u64,
}

/// The result of shrinking and repeating a finding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(Default))]
pub struct Triage {
    pub signature: Signature,
    /// The seed of the run that it started from.
    pub first_seed: u64,
    pub is_tiny: bool,
    /// The smallest scenario that hit.
    #[serde(serialize_with = "write_steps", deserialize_with = "read_steps")]
    pub steps: Vec<Step>,
    pub settings: Overrides,
    /// A seed with which it hit.
    pub seed: u64,
    pub original_steps: usize,
    /// The conclusive runs of `steps`, apart from the run that first showed the finding. `hits`
    /// counts those in which it recurred.
    pub runs: u64,
    pub hits: u64,
    /// The hit whose run had the fewest classes of fault.
    pub hit: Option<Hit>,
    /// How many of `runs` were made while shrinking chose these steps. The last of them always hit,
    /// so the hit rate leaves them out.
    pub selection_runs: u64,
    /// Empty unless a client library may be at fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replays: Vec<Replay>,
    /// The conclusive runs of the scenario without its faults, if none of them hit.
    pub misses_without_faults: u64,
    /// Whether the finding was repeated, and shrinking has yet to be tried.
    pub awaits_shrinking: bool,
    /// Whether shrinking has tried to remove each of the steps.
    pub is_minimal: bool,
}

impl Triage {
    /// Returns the state before any run, and without a scenario.
    pub(crate) fn new(signature: Signature) -> Self {
        Self {
            signature,
            first_seed: 0,
            is_tiny: false,
            steps: Vec::new(),
            settings: Overrides::default(),
            seed: 0,
            original_steps: 0,
            runs: 0,
            hits: 0,
            hit: None,
            selection_runs: 0,
            replays: Vec::new(),
            misses_without_faults: 0,
            awaits_shrinking: false,
            is_minimal: false,
        }
    }

    /// Returns the hit rate without the runs that selected the steps, which always have a hit.
    pub(crate) fn hit_rate(&self) -> HitRate {
        let selection_hits = u64::from(self.selection_runs > 0);
        HitRate {
            hits: self.hits.saturating_sub(selection_hits),
            runs: self.runs.saturating_sub(self.selection_runs),
        }
    }

    /// Returns the text of a scenario file with these settings and steps.
    pub(crate) fn scenario_file(&self) -> String {
        let scenario = Scenario {
            options: self.settings.clone(),
            steps: self.steps.clone(),
            ..Scenario::default()
        };
        scenario.to_toml()
    }

    pub(crate) fn is_shrunk(&self) -> bool {
        self.steps.len() < self.original_steps
    }
}

/// The runs of a finding's scenario with one component replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replay {
    pub target: ReplayTarget,
    /// The name and version of the replacement.
    pub subject: String,
    pub result: ReplayResult,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayTarget {
    ApacheKafka,
    /// The newest version of the library that plimsoll knows.
    NewestVersion,
}

/// Only conclusive runs count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayResult {
    /// The soak itself tested the target.
    FoundThere,
    /// The last run had the finding.
    Hit { runs: u64 },
    /// No run had it. `others` are the signatures that they had instead.
    Missed { runs: u64, others: Vec<Signature> },
    /// There was no conclusive run, for this reason.
    NotTried(String),
}
