//! A run that has a verdict: its summary, what it ran on, and its evidence.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;

use anyhow::anyhow;
use plimsoll_checkers::cause::CauseSummary;
use plimsoll_checkers::clients::library_causes::ExampleFinding;
use plimsoll_checkers::history::History;
use plimsoll_checkers::history::events::{MissingFeature, topic_of};
use plimsoll_checkers::history::request_log::Reply;
use plimsoll_checkers::models::Unit;
use plimsoll_checkers::timeline::Requests;
use plimsoll_checkers::{AnyVerdict, StoredVerdict};
use plimsoll_report::comparison::SmallTimeline;
use plimsoll_report::sites::SiteMap;
use plimsoll_report::{RunReport, RunSummary, TestedSystem};
use plimsoll_spec::options::Key;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::client_facts::ClientFacts;
use crate::context::Run;
use crate::injected::InjectedFaults;
use crate::measure::{ScenarioMeasures, fault_kinds};
use crate::report_settings::{applies, settings};
use crate::resolved::ClusterFacts;
use crate::site_map::site_map;
use crate::situation::{Situation, reached};

/// What a child returns for a run that has a verdict. The fields of its summary are reachable through `Deref`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FinishedRun {
    /// What the run found and what it cost.
    pub summary: RunSummary,
    /// The contents of `verdict.json`.
    pub verdict: serde_json::Value,
    /// One example of each distinct violation.
    pub examples: Vec<ExampleFinding>,
    /// The run directory.
    pub dir: PathBuf,
    /// The time 0 of its history, in RFC 3339 format and to the second.
    pub started_utc: String,
    /// The first sentence of the report. Only for display.
    pub headline: String,
    /// The cause that the report gives. Only for display.
    pub cause: String,
    /// The fix that the report gives. Only for display.
    #[serde(default)]
    pub fix: String,
    /// What the report says happened to the records of a log. Only for display.
    pub narrative: String,
    /// The system with its settings, as the report names it.
    pub tested_system: TestedSystem,
    /// The system's version. Empty if it is unknown.
    pub system_version: String,
    /// The version that the scenario upgrades nodes to, if it does.
    pub upgrade_version: Option<String>,
    /// The client library, if there was one.
    pub client: Option<ClientFacts>,
    /// The settings that were in force.
    pub facts: ClusterFacts,
    /// The nodes and replicas of each site, if the cluster has sites.
    pub site_map: Option<SiteMap>,
    /// The faults and writes over time, for a page that shows many runs.
    pub timeline: SmallTimeline,
    /// Whether the subject is the user's application.
    pub tests_application: bool,
    /// Whether the producer's options apply. The input of a consumer group is written without them.
    pub tests_producer: bool,
    /// The settings that the run's report lists, by [label](crate::setting_label). Only for display.
    pub settings: BTreeMap<String, String>,
    /// The prefix of Kafka's variables in each compose service that has any.
    pub services: BTreeMap<String, String>,
    /// The features that clients requested and the built-in broker does not implement.
    pub missing_features: BTreeSet<MissingFeature>,
    /// The situations that the run reached.
    pub situations: BTreeSet<Situation>,
    /// Whether each requested kind of random fault was injected.
    pub fault_kinds: BTreeMap<String, bool>,
    /// The faults that happened.
    pub injected: InjectedFaults,
    /// Whether the run ended with the last step of a scenario.
    pub has_scenario: bool,
    /// What happened in the steps of that scenario. Empty without one.
    pub scenario: ScenarioMeasures,
    /// Empty unless the workload is `app`, `group` or `txn`.
    pub pipeline: PipelineFacts,
}

/// What a run saw of the clients that consume its input. A count is `None` if there was nothing to count.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PipelineFacts {
    /// Measurements to display, such as consumer lag.
    pub metrics: Vec<Metric>,
    /// The causes of an application's violations, with the number of inputs that each affected.
    pub input_causes: Vec<CauseSummary>,
    /// The `acks` of the application's outputs, if the proxy saw another value than `all`.
    pub output_acks: Option<u16>,
    /// The number of unreadable inputs that were sent.
    pub malformed_count: Option<u64>,
    /// The kinds of irregularity, such as tombstones, that the input had.
    pub irregular_count: Option<u64>,
    /// The inputs per partition of a full backlog that the run did not wait for. It then tests only progress.
    pub backlog_count: Option<u64>,
    /// The number of crashes, pauses and rebalances, if none of them met work in flight.
    pub missed_count: Option<u64>,
    /// The number of commits that passed an input whose output had not been acknowledged.
    pub early_commit_count: Option<u64>,
    /// The number of crashes between such a commit and that output.
    pub early_crash_count: Option<u64>,
    /// The number of times that an instance of an application exited by itself.
    pub exit_count: Option<u64>,
    /// The number of input keys whose order could be checked only within each output partition.
    pub spread_key_count: Option<u64>,
    /// The topics to which a fault has rejected a write.
    pub rejected_topics: BTreeSet<String>,
}

/// A measurement of the `app`, `group` and `txn` workloads, such as consumer lag.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Metric {
    /// A short noun phrase, such as `max lag`.
    pub label: String,
    /// `None` if it was not measured.
    pub value: Option<u64>,
    /// The unit of `value`.
    pub unit: Unit,
}

impl FinishedRun {
    pub(crate) fn new(
        run: Run<'_>,
        history: &History,
        report: &RunReport<'_>,
    ) -> anyhow::Result<Self> {
        let timeline = report.timeline();
        let upgrade = run.cluster.system.upgrade.as_ref();
        let has_scenario = run.spec.ends_with_last_step();
        Ok(Self {
            summary: report.summary().clone(),
            verdict: serde_json::from_str(&report.json())?,
            examples: report.verdict().explain(history, timeline),
            dir: run.record.dir.path().to_owned(),
            started_utc: run.record.started_utc.clone(),
            headline: report.headline(),
            cause: report.cause(),
            fix: report.fix(),
            narrative: report.narrative(),
            tested_system: report.tested_system(),
            system_version: run.cluster.system.version.clone(),
            upgrade_version: upgrade.map(|upgrade| upgrade.version.clone()),
            client: ClientFacts::new(run),
            facts: ClusterFacts::new(run),
            site_map: site_map(run, history, timeline),
            timeline: report.small_timeline(),
            tests_application: applies(run, Key::Expect),
            tests_producer: applies(run, Key::Idempotent),
            settings: settings(run).into_iter().collect(),
            services: run.cluster.services.clone(),
            missing_features: history.observations().map(|(_, feature)| feature).collect(),
            situations: reached(history),
            fault_kinds: fault_kinds(history, &timeline.faults),
            injected: InjectedFaults::new(&timeline.faults),
            has_scenario,
            scenario: if has_scenario {
                ScenarioMeasures::new(history, &timeline.faults, report)
            } else {
                ScenarioMeasures::default()
            },
            pipeline: PipelineFacts {
                rejected_topics: rejected_topics(&timeline.requests),
                ..PipelineFacts::new(report.verdict())
            },
        })
    }

    /// Returns the verdict. `T` is the workload detail that the caller needs.
    ///
    /// # Errors
    /// If the verdict does not have that detail.
    pub fn verdict<T: Serialize + DeserializeOwned>(&self) -> anyhow::Result<StoredVerdict<T>> {
        StoredVerdict::deserialize(&self.verdict)
            .map_err(|error| anyhow!("cannot parse the verdict: {error}"))
    }
}

impl Deref for FinishedRun {
    type Target = RunSummary;

    fn deref(&self) -> &RunSummary {
        &self.summary
    }
}

impl DerefMut for FinishedRun {
    fn deref_mut(&mut self) -> &mut RunSummary {
        &mut self.summary
    }
}

impl PipelineFacts {
    /// Returns the facts that `verdict` has.
    pub fn new(verdict: &AnyVerdict) -> Self {
        let AnyVerdict::Model(verdict) = verdict else {
            return Self::default();
        };
        let metrics = verdict.metrics.iter().map(|metric| Metric {
            label: metric.label.to_owned(),
            value: metric.value,
            unit: metric.unit,
        });
        Self {
            metrics: metrics.collect(),
            input_causes: verdict.input_causes.clone(),
            output_acks: verdict.output_acks,
            malformed_count: verdict.counts.malformed_count,
            irregular_count: verdict.counts.irregular_count,
            backlog_count: verdict.counts.backlog_count,
            missed_count: verdict.counts.missed_count,
            early_commit_count: verdict.counts.early_commit_count,
            early_crash_count: verdict.counts.early_crash_count,
            exit_count: verdict.counts.exit_count,
            spread_key_count: verdict.counts.spread_key_count,
            rejected_topics: BTreeSet::new(),
        }
    }
}

/// Returns the topics of the writes to which the proxy itself responded with an error that is not retriable.
fn rejected_topics(requests: &Requests) -> BTreeSet<String> {
    let rejected = requests.iter().filter(|request| {
        let is_refused = matches!(
            request.reply(),
            Reply::Error {
                is_retriable: false,
                ..
            }
        );
        is_refused && !request.is_forwarded
    });
    let partitions = rejected.filter_map(|request| request.produced());
    partitions.map(topic_of).map(str::to_owned).collect()
}
