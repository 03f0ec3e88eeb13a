//! Values derived from the options, both during resolution and after the cluster reports its
//! configuration.

use plimsoll_broker::core::metadata::Mode;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_nemesis::schedule::Timers;
use plimsoll_systems::Description;
use plimsoll_workloads::clients::registers::StoreProtocol;

use crate::settings::Options;

/// The default time limit in failure detection times. It leaves room for a kill, a pause and a
/// partition that each cause a failover, and for the recovery after each.
pub const TIME_LIMIT_FACTOR: u64 = 12;
/// Outlasts a consumer's default session timeout (45 s) plus the commit interval of Streams (30 s).
pub const PIPELINE_SETTLE_LIMIT_MS: u64 = 90_000;
/// The default number of keys on a compacted topic.
const KEYS_WHEN_COMPACTED: u32 = 100;

impl Options {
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
        let plane = self.fault_plane.plane();
        let kinds = self.faults.kinds.iter();
        kinds
            .map(|kind| timers.detection_ms(*kind, plane))
            .max()
            .unwrap_or(0)
    }

    /// Returns whether the system elects leaders.
    pub(crate) fn has_leaders(&self, description: &Description) -> bool {
        match description.speaks.store() {
            Some(protocol) => protocol != StoreProtocol::Cassandra,
            None => self.mode.mode != Mode::Quorum,
        }
    }

    /// Formats the time limit, which a run on an existing cluster need not have.
    pub fn describe_time_limit(&self) -> String {
        match self.time_limit.ms {
            UNTIL_STOPPED_MS => "none".to_owned(),
            _ => self.time_limit.to_string(),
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
                "a compacted topic rejects null keys; remove --keys 0",
            ));
        }
        Ok(())
    }
}
