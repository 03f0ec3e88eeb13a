//! Decides whether a run exercised what its faults were meant to test.
//!
//! A run without anomalies is no evidence about failover if no failover happened. The harness
//! records the goal of its random faults in the history's header, and a run that missed the goal is
//! unknown.

use super::{NotTested, Reason};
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
    /// Whether a proxy recorded the user's own clients. The user then also decides when the run
    /// ends.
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
            return (self.changes_under_load == 0).then(|| Reason::NoChangeUnderWatch.into());
        }
        if self.faults == 0 && self.is_from_proxy {
            return Some(Reason::NoRandomFault.into());
        }
        let time_limit_s = goal.suggested_time_limit_ms.div_ceil(1000);
        if self.faults == 0 {
            return Some(Reason::NoFault { time_limit_s }.into());
        }
        if self.were_idle {
            return Some(Reason::IdleNetworkFaults.into());
        }
        let missing = match goal.requires {
            Requirement::InstanceFault if self.instance_faults == 0 => {
                return Some(Reason::NoInstanceFault { time_limit_s }.into());
            }
            Requirement::WorkingInstance if self.working_faults < INSTANCE_FAULTS_MIN => {
                return Some(
                    Reason::FewFaultsDuringWork {
                        faults: self.working_faults,
                        needed: INSTANCE_FAULTS_MIN,
                        time_limit_s,
                    }
                    .into(),
                );
            }
            Requirement::Failover if self.leader_changes == 0 => "failover",
            Requirement::FailoverOrIsrShrink if self.leader_changes + self.isr_shrinks == 0 => {
                "failover or ISR shrink"
            }
            _ => return None,
        };
        let longest = seconds(self.longest_fault_ms);
        let expected = seconds(goal.detection_ms);
        let reason = if self.longest_fault_ms / 2 < goal.detection_ms {
            Reason::FaultsTooShort {
                missing,
                longest,
                expected,
                time_limit_s,
            }
        } else {
            Reason::FaultsWithoutEffect {
                missing,
                longest,
                expected,
                time_limit_s,
            }
        };
        Some(reason.into())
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
