//! Sizes random faults and the run's limits from the cluster's timers.

use plimsoll_checkers::exercised::{FaultGoal, Requirement};
use plimsoll_checkers::stores::DEADLINE_MS;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_nemesis::faults::{FaultKind, Plane, TargetRole};
use plimsoll_nemesis::schedule::{Schedule, ScheduleSettings, Timers};
use plimsoll_systems::SystemChoice;

use super::plan::Plan;
use crate::settings::Acks;
use crate::test_config::{PIPELINE_SETTLE_LIMIT_MS, TIME_LIMIT_FACTOR};

const STREAM_FAULTS: u64 = 0x6661_756c_7473;
/// Recovery may take a failover and an ISR change in sequence, and a loaded cluster may need retries.
const SETTLE_LIMIT_FACTOR: u64 = 3;
const MIN_ACKS_MAX: f64 = 250.0;

impl Plan<'_> {
    /// Returns the times until a failed leader is replaced and a lagging follower leaves the ISR.
    pub(super) fn timers(&self) -> Timers {
        self.options().timers(self.effective.controller_failover_ms)
    }

    /// Returns the timers without an allowance for controller failover.
    pub(super) fn configured_timers(&self) -> Timers {
        self.options().timers(0)
    }

    pub(super) fn settle_limit_ms(&self) -> u64 {
        let timers = self.timers();
        let recovery_ms = timers.session_timeout_ms + timers.replica_lag_time_max_ms;
        let default_ms = self
            .system
            .description
            .settle_limit
            .ms
            .max(SETTLE_LIMIT_FACTOR * recovery_ms)
            + self.options().client_config.extra_attempt_ms();
        let default_ms = match self.options().workload.is_pipeline() {
            true => default_ms.max(PIPELINE_SETTLE_LIMIT_MS),
            false => default_ms,
        };
        self.options()
            .settle_limit
            .map_or(default_ms, |limit| limit.ms)
    }

    pub(super) fn random_schedule(&self) -> Schedule {
        let options = self.options();
        let settings = ScheduleSettings {
            kinds: options.faults.kinds.clone(),
            impairments: options.faults.impairments.clone(),
            lost_nodes: options.lost_nodes,
            target: options.fault_target.role(),
            plane: options.fault_plane.plane(),
            interval_ms: options.fault_interval.ms,
            triggered: options.aimed,
            end_ms: options.time_limit.ms,
            timers: self.timers(),
        };
        let schedule = self
            .divide_faults(self.seed ^ STREAM_FAULTS, settings)
            .with_request_apis(&options.faults.requests)
            .with_min_duration(self.min_fault_ms())
            .with_min_acks(self.min_acks())
            .with_wait_for_full_isr(self.destroys_real_data());
        // A run on a third-party cluster fits only a few faults, so the first of each kind is long.
        if options.system != SystemChoice::Builtin && options.replication_factor > 1 {
            schedule.with_long_first_round()
        } else if options.fault_target.role() == TargetRole::Leader {
            schedule.with_a_long_fault()
        } else {
            schedule
        }
    }

    /// A fault on a third-party key-value store lasts until operations that were invoked after its
    /// detection have had time to miss their deadline. The built-in store keeps its short faults, which
    /// search for bugs on both sides of each timeout.
    fn min_fault_ms(&self) -> u64 {
        match self.system.description.speaks.store() {
            Some(_) => self.timers().session_timeout_ms + 2 * DEADLINE_MS,
            None => 0,
        }
    }

    /// A storage fault tests nothing without recent writes, and a real cluster can take longer to
    /// restart than the fault interval. This is about one second of writes.
    fn min_acks(&self) -> u64 {
        let options = self.options();
        // Verifying a command puts the schedule behind. This keeps its faults apart all the same.
        if self.remote.is_some() && options.acks != Acks::None {
            return (options.rate * options.fault_interval.ms as f64 / 4000.0) as u64;
        }
        if self.destroys_real_data() && options.acks != Acks::None {
            (options.rate / 2.0).clamp(1.0, MIN_ACKS_MAX) as u64
        } else {
            0
        }
    }

    fn destroys_real_data(&self) -> bool {
        let destroys = |kind: FaultKind| kind.affects_storage() || kind == FaultKind::Recreate;
        !self.options().simulate && self.config.has_fault(destroys)
    }

    /// Returns the effect that random faults must have for the run to be conclusive.
    pub(super) fn fault_goal(&self) -> Option<FaultGoal> {
        let options = self.options();
        let is_watching = self.remote.is_some() && options.fault_commands.is_none();
        if is_watching && !self.config.is_set("faults") {
            return Some(FaultGoal {
                requires: Requirement::Change,
                detection_ms: 0,
                suggested_time_limit_ms: 0,
            });
        }
        if self.config.scenario.is_some() || options.faults.kinds.is_empty() {
            return None;
        }
        let has = |kind| options.faults.kinds.contains(&kind);
        let at_leaders =
            options.fault_target.role() == TargetRole::Leader && options.replication_factor > 1;
        let partitions = has(FaultKind::Partition).then(|| options.fault_plane.plane());
        let forces_failover = |kind: &FaultKind| {
            kind.disables_node()
                && !(options.simulate && kind.affects_machine())
                && !kind.affects_requests()
        };
        let requires = match partitions {
            _ if !at_leaders && !self.instance_fault_kinds().is_empty() => {
                Requirement::InstanceFault
            }
            _ if !at_leaders || !options.has_leaders(&self.system.description) => {
                Requirement::Fault
            }
            // A leader that still reaches the controllers keeps its partitions.
            Some(Plane::Replication) => Requirement::FailoverOrIsrShrink,
            _ if options.faults.kinds.iter().any(forces_failover) => Requirement::Failover,
            None | Some(Plane::Client) => Requirement::Fault,
            Some(_) => Requirement::Failover,
        };
        let detection_ms = options.detection_ms(self.timers());
        let limit_ms = match options.time_limit.ms {
            UNTIL_STOPPED_MS => 2 * options.fault_interval.ms,
            ms => ms,
        };
        Some(FaultGoal {
            requires,
            detection_ms,
            suggested_time_limit_ms: (TIME_LIMIT_FACTOR * detection_ms).max(2 * limit_ms),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{find, simulated::fault_schedule};
    use crate::test_config::TestConfig;
    use plimsoll_systems::Description;

    #[test]
    fn faults_on_third_party_stores_outlast_failure_detection_and_the_deadline() {
        let builtin = TestConfig::from_args(&[]).expect("defaults");
        let mut system = find(&builtin.options).expect("the built-in system");
        for (name, detection_ms) in [
            ("zookeeper", 2000),
            ("etcd", 2000),
            ("redis", 1500),
            ("postgresql", 1500),
            ("cassandra", 19_000),
        ] {
            let words = ["--workload", "register", "--system", name].map(str::to_owned);
            let config = TestConfig::from_args(&words).expect("valid options");
            system.description = Description::built_in(name).expect("a description");
            for seed in 0..50 {
                let mut faults = fault_schedule(&config, &system, seed);
                faults.retain(|fault| fault.ends_ms() < config.options.time_limit.ms);
                let shortest_ms = faults.iter().map(|fault| fault.lasts_ms).min();
                assert!(
                    shortest_ms > Some(detection_ms + DEADLINE_MS),
                    "{name}: {faults:?}"
                );
            }
        }
    }
}
