//! Decides whether a run exercised what its faults were meant to test.
//!
//! A run without anomalies is no evidence about failover if no failover happened. The harness
//! records the goal of its random faults in the history's header, and a run that missed the goal is
//! unknown.

use super::NotTested;
use crate::history::{Header, Requirement};
use crate::timeline::{FaultWindow, Leaders};

/// Two crashes and two other faults on instances.
const INSTANCE_FAULTS_MIN: u64 = 4;

/// The faults of a run and the cluster's reactions to them.
#[derive(Debug, Clone, Copy, Default)]
pub struct FaultCoverage {
    /// The faults that were injected and verified.
    pub faults: u64,
    /// Those that hit an instance of an application or a group.
    pub instance_faults: u64,
    /// The faults that hit an application while it was processing records.
    pub working_faults: u64,
    /// The duration of the longest fault that was healed.
    pub longest_fault_ms: u64,
    /// Observed leader changes.
    pub leader_changes: u64,
    /// Observed ISR shrinks.
    pub isr_shrinks: u64,
    /// Changes of any kind in the cluster before the clients stopped.
    pub changes_under_load: u64,
    /// Whether the clients are the user's own, who also decides when the run ends.
    pub is_from_proxy: bool,
    /// Whether all faults were network faults that met no write.
    pub were_idle: bool,
}

impl FaultCoverage {
    /// Counts the `faults` of a run and the changes of its `leaders`.
    pub fn new(faults: &[FaultWindow], leaders: &Leaders) -> Self {
        let durations = faults
            .iter()
            .filter_map(|fault| fault.to_ns?.checked_sub(fault.from_ns));
        Self {
            faults: faults.len() as u64,
            longest_fault_ms: durations.max().unwrap_or(0) / 1_000_000,
            leader_changes: leaders.changes,
            isr_shrinks: leaders.isr_shrinks,
            changes_under_load: leaders.changes_under_load,
            ..Self::default()
        }
    }

    /// Returns a caveat if so few faults hit an instance that a bug could easily have been missed.
    pub fn caveat(self, header: Option<&Header>) -> Option<String> {
        let goal = header?.fault_goal?;
        let is_weak = (1..INSTANCE_FAULTS_MIN).contains(&self.instance_faults);
        (goal.requires == Requirement::InstanceFault && is_weak).then(|| {
            format!(
                "only {} of the faults hit an instance, which is weak evidence. Raise --time-limit: each one can cost a session.timeout.ms, so the clients' default of 45 s needs about 300 s",
                self.instance_faults
            )
        })
    }

    /// Explains how the run missed the goal in `header` and what to change, if it did.
    pub fn missed_goal(self, header: Option<&Header>) -> Option<NotTested> {
        let goal = header?.fault_goal?;
        if goal.requires == Requirement::Change {
            return (self.changes_under_load == 0).then(|| {
                NotTested::new(
                    "the probe topic lost no broker and changed no leader or ISR while the clients ran, so fault tolerance was not tested",
                    "Restart or upgrade the brokers that hold it while plimsoll watches, or run with --faults none for a baseline",
                )
            });
        }
        if self.faults == 0 && self.is_from_proxy {
            return Some(NotTested::new(
                "none of the random faults was injected, so nothing was tested",
                "Keep the clients running for longer, or lower fault-interval",
            ));
        }
        let longer = format!(
            "--time-limit {}",
            goal.suggested_time_limit_ms.div_ceil(1000)
        );
        if self.faults == 0 {
            return Some(NotTested::new(
                "no fault was injected, so nothing was tested",
                format!(
                    "Run with {longer} or another --fault-target, or with --faults none for a baseline"
                ),
            ));
        }
        if self.were_idle {
            return Some(NotTested::new(
                "no write met any of the network faults, so nothing was tested",
                "Raise --rate or --fault-interval",
            ));
        }
        let missing = match goal.requires {
            Requirement::InstanceFault if self.instance_faults == 0 => {
                return Some(NotTested::new(
                    "no fault hit an instance, so its recovery was not tested",
                    format!(
                        "Run with {longer}, or with --fault-target broker to test only broker failures"
                    ),
                ));
            }
            Requirement::WorkingInstance if self.working_faults < INSTANCE_FAULTS_MIN => {
                return Some(NotTested::new(
                    format!(
                        "only {} of the faults hit an instance that was processing records, and a verdict needs {INSTANCE_FAULTS_MIN}",
                        self.working_faults
                    ),
                    format!("Run `plimsoll audit` with the same options, or run with {longer}"),
                ));
            }
            Requirement::Failover if self.leader_changes == 0 => "failover",
            Requirement::FailoverOrIsrShrink if self.leader_changes + self.isr_shrinks == 0 => {
                "failover or ISR shrink"
            }
            _ => return None,
        };
        let recommendation = if self.longest_fault_ms / 2 < goal.detection_ms {
            format!("Run with {longer}")
        } else {
            format!(
                "Check that a majority of the voting nodes remains without the leader. If the report marks the timers as assumed, set `broker-session-timeout` and `replica-lag-time-max`. Otherwise run with {longer}"
            )
        };
        let longest = seconds(self.longest_fault_ms);
        let expected = seconds(goal.detection_ms);
        Some(NotTested::new(
            format!(
                "faults targeted leaders, but no {missing} happened. The longest fault lasted {longest}, and the cluster needs about {expected} to detect one"
            ),
            recommendation,
        ))
    }
}

fn seconds(ms: u64) -> String {
    format!("{}.{} s", ms / 1000, ms % 1000 / 100)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::FaultGoal;

    #[test]
    fn a_failover_and_an_isr_shrink_each_meet_a_goal_that_allows_both() {
        let goal = FaultGoal {
            requires: Requirement::FailoverOrIsrShrink,
            detection_ms: 1000,
            suggested_time_limit_ms: 60_000,
            needs_each_kind: false,
        };
        let header = Header {
            fault_goal: Some(goal),
            ..Header::new("", 1)
        };
        for (leader_changes, isr_shrinks, is_met) in
            [(0, 0, false), (1, 0, true), (0, 1, true), (1, 1, true)]
        {
            let coverage = FaultCoverage {
                faults: 1,
                leader_changes,
                isr_shrinks,
                ..FaultCoverage::default()
            };
            assert_eq!(coverage.missed_goal(Some(&header)).is_none(), is_met);
        }
    }
}
