//! Values derived from the cluster's configuration. The options alone do not determine them, so
//! `test.json` records them for `shrink`.

use plimsoll_nemesis::schedule::PlannedFault;
use serde::{Deserialize, Serialize};

use super::plan::Plan;
use crate::settings::{Acks, FlushPolicy};

/// Bounds the size of `test.json` when the time limit is very long.
const FAULTS_MAX: usize = 10_000;

/// The effective parameters of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ResolvedPlan {
    /// Duration of the workload in milliseconds.
    pub time_limit_ms: u64,
    /// Number of brokers.
    pub nodes: u16,
    /// Number of replicas per partition.
    pub replication_factor: u16,
    /// The topic's `min.insync.replicas`.
    pub min_insync: u16,
    /// The other settings that decide what a fault costs. Runs of earlier versions have none.
    #[serde(default)]
    pub cluster: Option<ClusterFacts>,
    /// The planned faults; `None` if there are too many to list.
    pub faults: Option<Vec<PlannedFault>>,
}

/// The effective settings of a run's cluster, topic and producer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterFacts {
    /// Number of brokers.
    pub brokers: u16,
    /// Number of dedicated controllers.
    pub controllers: u16,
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
    /// The time after which a silent broker is fenced, in milliseconds.
    pub session_timeout_ms: u64,
    /// `offsets.topic.replication.factor`, if the brokers report it.
    pub offsets_replication_factor: Option<u16>,
}

impl ClusterFacts {
    fn new(plan: &Plan<'_>) -> Self {
        let options = plan.options();
        Self {
            brokers: options.nodes,
            controllers: options.controllers,
            replication_factor: options.replication_factor,
            min_insync: options.min_insync(),
            acks_all: options.acks == Acks::All || options.workload.is_pipeline(),
            idempotent: options.idempotent,
            unclean_elections: options.unclean_elections,
            syncs_batches: options.flush == FlushPolicy::Batch,
            elr: plan.system.elr,
            uses_zookeeper: plan.effective.uses_zookeeper(),
            session_timeout_ms: options.session_timeout.ms,
            offsets_replication_factor: plan.effective.offsets_replication_factor(),
        }
    }
}

impl ResolvedPlan {
    pub(super) fn new(plan: &Plan<'_>) -> Self {
        let options = plan.options();
        let mut schedule = plan.schedule();
        let next = || {
            schedule
                .next_fault()
                .or_else(|| Some(schedule.next_instance_fault()?.planned))
        };
        let mut faults: Vec<PlannedFault> = std::iter::from_fn(next).take(FAULTS_MAX).collect();
        faults.sort_by_key(|planned| planned.at_ms);
        Self {
            time_limit_ms: options.time_limit.ms,
            nodes: options.nodes,
            replication_factor: options.replication_factor,
            min_insync: options.min_insync(),
            cluster: Some(ClusterFacts::new(plan)),
            faults: (faults.len() < FAULTS_MAX).then_some(faults),
        }
    }
}
