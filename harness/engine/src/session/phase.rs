//! The phases of a run.

use crate::choice_enum;

choice_enum! {
    /// A phase of a run. Variants are in chronological order.
    #[derive(PartialOrd, Ord)]
    Phase {
        /// Nodes start and the workload creates its topics or tables.
        Setup = "setup",
        /// Clients run until the first write is acknowledged, for at most one second.
        WarmUp = "warm-up",
        /// Clients run while faults are injected.
        Faults = "faults",
        /// Faults are healed and open operations complete.
        Heal = "heal",
        /// The workload waits for the cluster to recover.
        Settle = "settle",
        /// The workload reads the final state.
        FinalRead = "final-read",
        /// The run is complete.
        Done = "done",
    }
}

impl Phase {
    /// Returns whether clients start generated operations in this phase.
    pub fn runs_clients(self) -> bool {
        matches!(self, Phase::WarmUp | Phase::Faults)
    }

    /// Returns whether the heal phase has completed.
    pub fn is_over(self) -> bool {
        self >= Phase::Settle
    }
}
