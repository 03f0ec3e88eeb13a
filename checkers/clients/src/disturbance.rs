//! The periods that explain why a correct client stalls, rebalances or acts on stale information.
//!
//! Each check decides which events disturb the behavior that it is about. They share the rule for
//! whom a disturbance affects, and for how long.

use plimsoll_checkers_core::timeline::FaultWindow;

use crate::time::Period;

/// The least time that clients get to recover from a disturbance, in nanoseconds.
pub(crate) const RECOVERY_NS: u64 = 10_000_000_000;

/// A fault, a failover, a slow operation or a change to a group, and the recovery from it.
#[derive(Debug, Clone)]
pub(crate) struct Disturbance {
    pub from_ns: u64,
    pub to_ns: u64,
    /// For how long after `to_ns` it can still have effects.
    recovery_ns: u64,
    /// The only instances that it affects, or `None` if it affects all clients.
    instances: Option<Vec<String>>,
}

impl Disturbance {
    /// Returns a disturbance of all clients. They get at least its duration to recover, because TCP
    /// retransmissions and reconnects back off exponentially.
    pub fn new(from_ns: u64, to_ns: u64) -> Self {
        Self {
            from_ns,
            to_ns,
            recovery_ns: to_ns.saturating_sub(from_ns).max(RECOVERY_NS),
            instances: None,
        }
    }

    /// Returns the disturbance of all clients by `fault`.
    pub fn of_fault(fault: &FaultWindow) -> Self {
        Self::new(fault.from_ns, fault.end_ns())
    }

    /// Gives the clients at least `recovery_ns` to recover.
    pub fn with_min_recovery(mut self, recovery_ns: u64) -> Self {
        self.recovery_ns = self.recovery_ns.max(recovery_ns);
        self
    }

    /// Gives the clients exactly `recovery_ns` to recover, for libraries whose backoff has a limit.
    pub fn with_recovery(mut self, recovery_ns: u64) -> Self {
        self.recovery_ns = recovery_ns;
        self
    }

    /// Limits it to these instances.
    pub fn only_of(mut self, instances: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.instances = Some(instances.into_iter().map(Into::into).collect());
        self
    }

    /// Returns the time by which the clients must have recovered.
    pub fn recovered_ns(&self) -> u64 {
        self.to_ns.saturating_add(self.recovery_ns)
    }

    /// Returns whether it can have effects at some time in `period_ns`.
    pub fn overlaps(&self, period_ns: &Period) -> bool {
        self.from_ns <= *period_ns.end() && *period_ns.start() <= self.recovered_ns()
    }

    /// Returns whether it affects every client.
    pub fn affects_all(&self) -> bool {
        self.instances.is_none()
    }

    /// Returns whether it affects `instance`.
    pub fn affects(&self, instance: &str) -> bool {
        match &self.instances {
            Some(instances) => instances.iter().any(|name| name == instance),
            None => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_the_duration_of_a_long_disturbance_to_recover() {
        assert_eq!(Disturbance::new(0, 1).recovered_ns(), 1 + RECOVERY_NS);
        let long = Disturbance::new(0, 3 * RECOVERY_NS);
        assert!(long.overlaps(&(6 * RECOVERY_NS..=u64::MAX)));
        assert!(!long.overlaps(&(6 * RECOVERY_NS + 1..=u64::MAX)));
    }

    #[test]
    fn a_disturbance_of_one_instance_explains_nothing_about_another() {
        let local = Disturbance::new(0, 1).only_of(["app-1"]);
        assert!(local.affects("app-1"));
        assert!(!local.affects("app-2") && !local.affects_all());
    }
}
