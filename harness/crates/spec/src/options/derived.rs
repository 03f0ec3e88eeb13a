//! Values derived from the options, both during resolution and after the cluster reports its
//! configuration.

use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_nemesis::schedule::Timers;
use plimsoll_systems::{Description, Protocol, Topology};
use plimsoll_workloads::clients::registers::StoreProtocol;
use plimsoll_workloads::{DataType, PipelineKind, WorkloadChoice};

use super::declarations::{Key, Options};

/// The default time limit in failure detection times. It leaves room for a kill, a pause and a
/// partition that each cause a failover, and for the recovery after each.
pub const TIME_LIMIT_FACTOR: u64 = 12;
/// The default number of keys on a compacted topic.
const KEYS_WHEN_COMPACTED: u32 = 100;

impl Options {
    /// Returns `min.insync.replicas`, which defaults to 2 unless there is only one replica.
    pub fn min_insync(&self) -> u16 {
        self.min_insync
            .unwrap_or_else(|| self.replication_factor.min(2))
    }

    /// Returns the disks, tiers and quorum of a cluster that plimsoll configures.
    pub fn topology(&self) -> Topology {
        Topology {
            log_dirs: self.log_dirs,
            has_remote_tier: self.tiered_storage,
            has_dynamic_quorum: self.dynamic_quorum,
        }
    }

    /// Returns whether the links between sites are delayed.
    pub fn has_site_latency(&self) -> bool {
        self.site_latency.ms > 0
    }

    /// Returns the site that has a backup cluster and a simulated mirror, if there is one.
    pub fn mirror_site(&self) -> Option<&str> {
        self.sites.as_ref()?.mirror_site()
    }

    /// Returns whether an application is named, as a command or as a compose service.
    pub fn names_application(&self) -> bool {
        self.app.is_some() || self.app_service.is_some()
    }

    /// Returns the workload that an application or a key-value store needs.
    pub fn implied_workload(&self, protocol: Protocol) -> Option<WorkloadChoice> {
        if self.names_application() {
            Some(WorkloadChoice::Pipeline(PipelineKind::App))
        } else {
            protocol
                .store()
                .map(|_| WorkloadChoice::KeyValue(DataType::Register))
        }
    }

    /// Returns the number of client instances without the spare, if the workload has any.
    pub fn instance_count(&self) -> Option<usize> {
        if self.applies_to_workload(Key::AppInstances) {
            Some(self.app_instances.into())
        } else {
            self.workload.properties().runs_instances.then_some(1)
        }
    }

    /// Raises the time limit and the fault interval of random faults to fit the cluster's timeouts,
    /// unless they are set.
    pub fn size_limits(&mut self, controller_failover_ms: u64, is_set: impl Fn(Key) -> bool) {
        let detection_ms = self.detection_ms(self.timers(controller_failover_ms));
        if !is_set(Key::Scenario) && !is_set(Key::TimeLimit) {
            self.time_limit.ms = self.time_limit.ms.max(TIME_LIMIT_FACTOR * detection_ms);
        }
        if !is_set(Key::Scenario) && !is_set(Key::FaultInterval) {
            self.fault_interval.ms = self.fault_interval.ms.max(detection_ms);
        }
    }

    /// Returns the failure detection timeouts. A failed node may also be the active controller, in
    /// which case its session expires `controller_failover_ms` later.
    pub fn timers(&self, controller_failover_ms: u64) -> Timers {
        Timers {
            session_timeout_ms: self.session_timeout.ms + controller_failover_ms,
            replica_lag_time_max_ms: self.replica_lag_time_max.ms,
        }
    }

    /// Returns the longest time that the cluster takes to detect a random fault, in milliseconds.
    pub fn detection_ms(&self, timers: Timers) -> u64 {
        let plane = self.fault_plane;
        let kinds = self.faults.kinds.iter();
        kinds
            .map(|kind| timers.detection_ms(*kind, plane))
            .max()
            .unwrap_or(0)
    }

    /// Returns whether the system elects leaders.
    pub fn has_leaders(&self, description: &Description) -> bool {
        match description.speaks.store() {
            Some(protocol) => protocol != StoreProtocol::Cassandra,
            None => !self.mode.properties.is_leaderless(),
        }
    }

    /// Gives the log workload's records keys, as a compacted topic requires.
    ///
    /// # Errors
    /// If null keys were requested explicitly.
    pub fn require_keys(&mut self) -> Result<(), UsageError> {
        if self.workload.data_type().is_none() && *self.keys.get_or_insert(KEYS_WHEN_COMPACTED) == 0
        {
            return Err(usage_error(
                "a compacted topic rejects null keys; remove --set keys=0",
            ));
        }
        Ok(())
    }
}
