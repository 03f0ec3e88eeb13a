//! Values derived from the cluster's configuration. The options alone do not determine them, so
//! `test.json` records them for `shrink`.

use std::collections::BTreeMap;

use plimsoll_clusters::{ProjectTopic, VolatileData};
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_report::ChangedTimers;
use plimsoll_systems::Topology;
use serde::{Deserialize, Serialize};

use crate::context::Run;
use crate::script::list_steps;
use crate::workloads::changed_timers;
use plimsoll_spec::options::{Acks, Flush};

/// Bounds the size of `test.json` when the time limit is very long.
const STEPS_MAX: usize = 30_000;

/// The effective parameters of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ResolvedRun {
    /// Duration of the workload in milliseconds.
    pub time_limit_ms: u64,
    /// The settings that decide what a fault costs.
    pub cluster: ClusterFacts,
    /// The steps, whether written or generated; `None` if they cannot be listed.
    pub steps: Option<Vec<Step>>,
}

/// The effective settings of a run's cluster, topic and producer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterFacts {
    /// Number of brokers.
    pub brokers: u16,
    /// Number of dedicated controllers.
    pub controllers: u16,
    /// Number of sites that have a node.
    pub site_count: usize,
    /// Number of replicas per partition.
    pub replication_factor: u16,
    /// The topic's `min.insync.replicas`.
    pub min_insync: u16,
    /// Whether the producer waits for all in-sync replicas.
    pub acks_all: bool,
    /// Whether the producer is idempotent.
    pub idempotent: bool,
    /// The topic's `unclean.leader.election.enable`.
    pub unclean_elections: bool,
    /// Whether each batch is synced before it is acknowledged.
    pub syncs_batches: bool,
    /// Whether eligible leader replicas are enabled (KIP-966).
    pub elr: bool,
    /// Whether ZooKeeper stores the cluster's metadata.
    pub uses_zookeeper: bool,
    /// The disks, tiers and quorum that the brokers report.
    #[serde(default)]
    pub topology: Topology,
    /// Whether Apache Kafka's jar was found in a container.
    pub has_kafka_jar: bool,
    /// The time after which a silent broker is fenced, in milliseconds.
    pub session_timeout_ms: u64,
    /// The `request.timeout.ms` of the log workload's clients, if they behave as Java's do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_timeout_ms: Option<u64>,
    /// The `metadata.max.age.ms` of the log workload's clients, if they behave as Java's do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_age_ms: Option<u64>,
    /// `offsets.topic.replication.factor`, if the brokers report it.
    pub offsets_replication_factor: Option<u16>,
    /// The timers that do not have their defaults.
    pub changed_timers: ChangedTimers,
    /// `default.replication.factor`, if the brokers report it.
    pub default_replication_factor: Option<u16>,
    /// `transaction.state.log.replication.factor`, if the brokers report it.
    pub transaction_replication_factor: Option<u16>,
    /// `transaction.state.log.min.isr`, if the brokers report it.
    pub transaction_min_insync: Option<u16>,
    /// The data of each compose service that is not on a named volume or a bind mount.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub volatile_data: BTreeMap<String, VolatileData>,
    /// The topic of a compose project whose size and settings the run's topic has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub like_topic: Option<ProjectTopic>,
    /// Whether the nodes are containers, none of which takes Kafka's settings from variables.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_setting_variables: bool,
    /// A sentence for each job of a compose project that did not succeed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub job_problems: Vec<String>,
}

impl ClusterFacts {
    pub(crate) fn new(run: Run<'_>) -> Self {
        let options = run.options;
        let description = &run.cluster.system.description;
        let behavior = options.client_behavior(description);
        let reported = |name| run.effective.broker_minimum(name);
        Self {
            brokers: options.nodes,
            controllers: options.controllers,
            site_count: run.cluster.layout.site_count(),
            replication_factor: options.replication_factor,
            min_insync: options.min_insync(),
            acks_all: options.acks == Acks::All || options.workload.properties().has_feeder,
            idempotent: options.idempotent,
            unclean_elections: options.unclean_elections,
            syncs_batches: options.flush == Flush::Batch,
            elr: run.effective.elr,
            uses_zookeeper: run.effective.uses_zookeeper(),
            topology: run.effective.topology(),
            has_kafka_jar: run.cluster.has_kafka_jar,
            session_timeout_ms: options.session_timeout.ms,
            request_timeout_ms: behavior.is_like_java.then_some(behavior.read_timeout_ms),
            metadata_age_ms: behavior.is_like_java.then_some(behavior.metadata_age_ms),
            offsets_replication_factor: reported("offsets.topic.replication.factor"),
            default_replication_factor: reported("default.replication.factor"),
            transaction_replication_factor: reported("transaction.state.log.replication.factor"),
            transaction_min_insync: reported("transaction.state.log.min.isr"),
            changed_timers: changed_timers(run),
            volatile_data: run.cluster.volatile_data.clone(),
            like_topic: run.effective.like_topic.clone(),
            lacks_setting_variables: !run.cluster.node_services.is_empty()
                && run.cluster.services.is_empty(),
            job_problems: run.cluster.job_problems.clone(),
        }
    }
}

impl ResolvedRun {
    pub(crate) fn new(run: Run<'_>) -> Self {
        Self {
            time_limit_ms: run.options.time_limit.ms,
            cluster: ClusterFacts::new(run),
            steps: list_steps(run, STEPS_MAX),
        }
    }
}
