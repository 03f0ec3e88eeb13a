//! Tells the jobs of a soak when its time budget ends.
//!
//! No further run starts then, except to repeat or shrink the finding of a tiny run. Those may start until the
//! runs in progress are told to stop, which is `Deadline::STOP_DELAY` later.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use plimsoll_engine::mutex::lock;
use plimsoll_run::Deadline;

/// The end of the budget, which an installation postpones. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct BudgetEnd(Arc<Mutex<Option<Deadline>>>);

impl BudgetEnd {
    /// Records that `elapsed` of the `budget` has been spent, if the soak has one.
    pub(crate) fn update(&self, budget: Option<Duration>, elapsed: Duration) {
        *lock(&self.0) = budget.and_then(|budget| Deadline::new(budget, elapsed));
    }

    /// Returns the deadline for a run that starts now.
    pub(crate) fn deadline(&self) -> Option<Deadline> {
        *lock(&self.0)
    }
}
