//! The steps of a scenario that neither the nemesis nor the session can perform.

use plimsoll_nemesis::schedule::script::{Action, Condition};

use super::cluster::ObservedCluster;

/// Performs the actions and evaluates the conditions that only one workload knows.
pub trait WorkloadSteps: 'static {
    /// Starts `action`. The step then waits until there is no [obstacle](Self::obstacle).
    fn begin(&mut self, action: &Action);

    /// Returns what keeps the last action from being complete.
    fn obstacle(&self) -> Option<&str>;

    /// Describes the workload's state if it does not satisfy `condition`. The step began at `since_ns`.
    fn unmet_condition(
        &self,
        condition: &Condition,
        cluster: &ObservedCluster,
        since_ns: u64,
    ) -> Option<String>;
}
