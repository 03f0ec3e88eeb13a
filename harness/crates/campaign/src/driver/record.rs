//! What the log of an audit or a comparison keeps of one run.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::cause::{CauseKind, CauseSummary};
use plimsoll_checkers::clients::{
    BACKLOG_COUNT, EARLY_COMMIT_COUNT, EARLY_CRASH_COUNT, EXIT_COUNT, MALFORMED_COUNT,
    MISSED_COUNT, SPREAD_KEY_COUNT,
};
use plimsoll_checkers::mirror::MirrorFigures;
use plimsoll_checkers::models::Unit;
use plimsoll_checkers::{
    Anomaly, Component, Finding, Latency, RecordsAtRisk, SiteMeasures, StoredVerdict, Totals,
    Validity,
};
use plimsoll_report::comparison::SmallTimeline;
use plimsoll_report::figures::{DowntimeFigure, Figures};
use plimsoll_report::sites::SiteMap;
use plimsoll_report::{Effect, Outcome, TestedSystem};
use plimsoll_run::{ClusterFacts, Finished, Situation, SpeedSample};
use serde::{Deserialize, Serialize};

/// One line of the log. `K` is the identity of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RunRecord<K> {
    #[serde(flatten)]
    pub key: K,
    /// Relative to the campaign's directory.
    pub run_dir: Option<String>,
    /// The time since the previous run ended, which includes starting a cluster.
    pub wall_ms: u64,
    pub outcome: RunEnd,
}

impl<K> RunRecord<K> {
    pub(crate) fn measurements(&self) -> Option<&Measurements> {
        match &self.outcome {
            RunEnd::Measured(measurements) => Some(measurements),
            RunEnd::NotApplicable(_) | RunEnd::Unsupported(_) | RunEnd::Error(_) => None,
        }
    }

    /// Returns the result of the run, or `None` if its incident does not apply.
    pub(crate) fn result(&self) -> Option<Outcome> {
        match &self.outcome {
            RunEnd::Measured(run) => Some(run.result),
            RunEnd::NotApplicable(_) => None,
            RunEnd::Unsupported(_) => Some(Outcome::Inconclusive),
            RunEnd::Error(_) => Some(Outcome::HarnessFailed),
        }
    }

    /// Returns the path of the run's report, relative to the campaign's directory.
    pub(crate) fn report(&self) -> Option<String> {
        Some(format!("{}/report.html", self.run_dir.as_ref()?))
    }

    /// Returns whether another run would be refused for the same reason.
    pub(crate) fn is_refused(&self) -> bool {
        matches!(
            self.outcome,
            RunEnd::NotApplicable(_) | RunEnd::Unsupported(_)
        )
    }
}

/// How a run ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RunEnd {
    Measured(Box<Measurements>),
    /// The incident does not apply to the setup, for this reason.
    NotApplicable(String),
    /// The incident applies, but cannot be injected into the setup, for this reason.
    Unsupported(String),
    /// The harness failed, for this reason.
    Error(String),
}

/// The results of a run that has a verdict. `None` means not measured.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Measurements {
    /// The result that the run's own report shows.
    pub result: Outcome,
    pub valid: Validity,
    /// The reason for an unknown verdict.
    pub reason: Option<String>,
    /// Why a valid verdict does not cover what the incident is about.
    pub not_tested: Option<String>,
    /// The anomalies that the configuration does not permit.
    pub violations: Vec<Anomaly>,
    /// The first violation of an application or a mirror, as a sentence.
    pub finding: Option<String>,
    /// The cause that the run's own report gives. Only for display.
    pub cause: String,
    /// If a scenario has steps, the latency is that before the first fault.
    pub totals: Totals,
    /// The loss and the downtime that reports show. The totals include what the harness decided.
    pub figures: Figures,
    pub reordered: Option<u64>,
    /// How long the incident waited in vain for writes to resume during the fault.
    pub writes_stalled_ms: Option<u64>,
    /// The same for consumers.
    pub consumers_stalled_ms: Option<u64>,
    /// Whether writes could not resume, because no replica of a partition was running.
    #[serde(default)]
    pub lacked_replica: bool,
    /// Why the cluster never recovered, if a node that it needed could not start again.
    #[serde(default)]
    pub fatal_exit: Option<String>,
    /// The rack during whose outage either of them waited in vain.
    pub stalled_rack: Option<String>,
    /// The time from the first fault until the cluster had recovered.
    pub incident_ms: u64,
    /// The system with its settings, as the run's own report names it.
    pub tested_system: TestedSystem,
    pub facts: ClusterFacts,
    /// The nodes and replicas of each site, if the cluster has sites.
    pub site_map: Option<SiteMap>,
    /// Whether the producer's options apply to the workload.
    pub tests_producer: bool,
    /// The settings that the run's report lists, by label. Only for display.
    pub settings: BTreeMap<String, String>,
    /// The prefix of Kafka's variables in each compose service that has any.
    pub services: BTreeMap<String, String>,
    pub situations: BTreeSet<Situation>,
    /// The observed cause of the first loss that has one.
    pub loss_cause_kind: Option<CauseKind>,
    /// The speed of writes at the end of a scenario without faults.
    pub speed: Vec<SpeedSample>,
    pub timeline: SmallTimeline,
    pub detail: WorkloadFigures,
}

/// The measurements that only some workloads have, under their names in a verdict.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct WorkloadFigures {
    /// The records that were sent with acks=0.
    pub unacknowledged: Option<u64>,
    /// Those of them that are not in the log.
    pub missing_unacknowledged: Option<u64>,
    #[serde(default)]
    pub metrics: Vec<Metric>,
    /// The number of unreadable inputs that were sent.
    pub malformed_count: Option<u64>,
    /// The inputs per partition of a full backlog that the run did not wait for. It then tests only progress.
    pub backlog_count: Option<u64>,
    /// The number of crashes, pauses and rebalances, if none of them met work in flight.
    pub missed_count: Option<u64>,
    /// The number of commits that passed an input whose output had not been acknowledged, if there were any.
    pub early_commit_count: Option<u64>,
    /// The number of crashes between such a commit and that output, if there were any.
    pub early_crash_count: Option<u64>,
    /// The number of times that an instance of an application exited by itself.
    pub exit_count: Option<u64>,
    /// The number of input keys whose order could be checked only within each output partition.
    pub spread_key_count: Option<u64>,
    #[serde(default)]
    pub input_causes: Vec<CauseSummary>,
    /// The `acks` of the application's outputs, if the proxy saw another value than `all`.
    pub output_acks: Option<u64>,
    /// Present only if the writes to a log do not wait for its followers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records_at_risk: Option<RecordsAtRisk>,
    /// The violations that the configuration does not explain, as it does those of `--strict`.
    #[serde(default)]
    pub suspected_bugs: BTreeSet<Anomaly>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror: Option<MirrorFigures>,
    #[serde(flatten)]
    pub sites: SiteMeasures,
}

/// A measurement of the `app`, `group` and `txn` workloads, such as consumer lag.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Metric {
    pub label: String,
    pub value: Option<u64>,
    pub unit: Unit,
}

impl Measurements {
    /// Extracts what the reports need from the result of a run.
    pub(crate) fn new(run: Finished) -> anyhow::Result<Self> {
        let verdict: StoredVerdict<WorkloadFigures> = run.verdict()?;
        let reordered = reordered(&verdict);
        let steps = run.scenario.as_ref();
        let has_sentences = run.tests_application || verdict.detail.mirror.is_some();
        let finding = if has_sentences {
            first_violation(&verdict)
        } else {
            None
        };
        let loss_cause_kind = loss_cause_kind(&verdict);
        let suspected_bugs = suspected_bugs(&verdict.findings);
        let valid = verdict.valid();
        let reason = verdict.reason().map(str::to_owned);
        let mut totals = verdict.totals;
        // The records could not be read, so the run is inconclusive about loss. Its outage is certain.
        let is_unread = run.outcome == Outcome::Inconclusive && totals.lost_acked.is_none();
        let fatal_exit = steps
            .and_then(|steps| steps.failed_restart.as_ref())
            .filter(|_| is_unread)
            .map(|exit| format!("{} did not start again: {}", exit.node, exit.cause));
        let mut detail = verdict.detail;
        detail.suspected_bugs = suspected_bugs;
        detail.malformed_count = verdict.counts.get(MALFORMED_COUNT).copied();
        detail.backlog_count = verdict.counts.get(BACKLOG_COUNT).copied();
        detail.missed_count = verdict.counts.get(MISSED_COUNT).copied();
        detail.early_commit_count = verdict.counts.get(EARLY_COMMIT_COUNT).copied();
        detail.early_crash_count = verdict.counts.get(EARLY_CRASH_COUNT).copied();
        detail.exit_count = verdict.counts.get(EXIT_COUNT).copied();
        detail.spread_key_count = verdict.counts.get(SPREAD_KEY_COUNT).copied();
        if let Some(steps) = steps {
            totals.latency_ms = steps.healthy_latency_ms;
        }
        let mut figures = run.figures;
        if fatal_exit.is_some() {
            let downtime = Some(DowntimeFigure::UNTIL_HEALED);
            (figures.write_downtime, figures.read_downtime) = (downtime, downtime);
        }
        remove_unmeasured(&mut totals, &mut detail);
        if totals.lost_acked.is_none() {
            figures.loss = None;
        }
        Ok(Self {
            result: match fatal_exit {
                Some(_) => Outcome::Permitted(Effect::Outage),
                None => run.outcome,
            },
            fatal_exit,
            valid,
            reason,
            not_tested: None,
            violations: verdict.violations,
            finding,
            cause: run.cause,
            totals,
            figures,
            reordered,
            detail,
            situations: run.situations,
            loss_cause_kind,
            speed: steps.map(|steps| steps.speed.clone()).unwrap_or_default(),
            timeline: run.timeline,
            writes_stalled_ms: steps.and_then(|steps| steps.writes_stalled_ms),
            consumers_stalled_ms: steps.and_then(|steps| steps.consumers_stalled_ms),
            lacked_replica: steps.is_some_and(|steps| steps.lacked_replica),
            stalled_rack: steps.and_then(|steps| steps.stalled_rack.clone()),
            incident_ms: steps.map_or(0, |steps| steps.incident_ms),
            tested_system: run.tested_system,
            facts: run.facts,
            site_map: run.site_map,
            tests_producer: run.tests_producer,
            settings: run.settings,
            services: run.services,
        })
    }
}

fn first_violation(verdict: &StoredVerdict<WorkloadFigures>) -> Option<String> {
    let finding = verdict
        .findings
        .iter()
        .find(|finding| !finding.is_permitted())?;
    Some(format!(
        "{}: {}",
        finding.anomaly,
        finding.message.trim_end_matches('.')
    ))
}

fn suspected_bugs(findings: &[Finding]) -> BTreeSet<Anomaly> {
    findings
        .iter()
        .filter(|finding| finding.is_violation_without_strict())
        .filter(|finding| finding.cause.component != Component::Configuration)
        .map(|finding| finding.anomaly)
        .collect()
}

fn loss_cause_kind(verdict: &StoredVerdict<WorkloadFigures>) -> Option<CauseKind> {
    let findings = verdict.findings.iter();
    let mut losses = findings.filter(|finding| Effect::of(finding.anomaly) == Effect::Loss);
    losses.find_map(|loss| loss.cause.kind.known())
}

/// With acks=0, no acknowledged record can be lost and no send waits for a broker. What is missing
/// instead is not known without a final read.
fn remove_unmeasured(totals: &mut Totals, detail: &mut WorkloadFigures) {
    let has_acks_0 = detail.unacknowledged.is_some_and(|sent| sent > 0);
    if !has_acks_0 {
        detail.unacknowledged = None;
        detail.missing_unacknowledged = None;
        return;
    }
    let has_final_read = totals.lost_acked.is_some();
    if !has_final_read {
        detail.missing_unacknowledged = None;
    }
    totals.lost_acked = None;
    totals.lost_ms = None;
    totals.latency_ms = Latency::default();
}

/// Sums the findings of the order checks, if any of them ran.
fn reordered(verdict: &StoredVerdict<WorkloadFigures>) -> Option<u64> {
    let checks = verdict.checked_anomalies.iter();
    let found = checks
        .filter(|summary| Effect::of(summary.anomaly) == Effect::Reordering)
        .map(|summary| summary.found);
    found.reduce(u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::Permitted;

    use super::*;

    #[test]
    fn only_a_violation_without_strict_is_a_suspected_bug() {
        let mut undecided = Finding::of(Anomaly::Duplicate);
        undecided.permitted = Permitted::Undecided;
        let by_strict = Finding::of(Anomaly::VanishedRead).due_to_strict_if(true);
        let findings = [undecided, by_strict, Finding::of(Anomaly::LostWrite)];
        assert_eq!(suspected_bugs(&findings), [Anomaly::LostWrite].into());
    }
}
