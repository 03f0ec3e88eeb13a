//! What a step can see and change, and how it reports its progress.

use plimsoll_checkers::history::events::StepOutcome;
use plimsoll_nemesis::schedule::Timers;

use crate::session::active_faults::ActiveFaults;
use crate::session::cluster::{ObservedCluster, ObservedStall};
use crate::session::workload_steps::WorkloadSteps;
use crate::session::{MS, Out};

/// How often a waiting step looks at the cluster.
const CHECK_INTERVAL_MS: u64 = 20;

/// The facts of a run that steps depend on. [`Script`](plimsoll_nemesis::schedule::Script) describes them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StepSettings {
    pub timers: Timers,
    pub client_delay_ms: u64,
    pub metadata_age_ms: u64,
    pub start_limit_ms: u64,
    /// Whether a caller sends the steps one at a time.
    pub is_open: bool,
}

/// The session while a step runs.
pub(super) struct StepContext<'a> {
    pub now_ns: u64,
    /// The writes acknowledged so far.
    pub acked: u64,
    pub settings: StepSettings,
    pub cluster: &'a mut ObservedCluster,
    pub faults: &'a mut ActiveFaults,
    pub workload: Option<&'a mut dyn WorkloadSteps>,
    pub out: Out<'a>,
}

impl StepContext<'_> {
    /// Returns when a step that waits for the cluster should look again.
    pub fn next_check_ns(&self) -> u64 {
        self.now_ns + CHECK_INTERVAL_MS * MS
    }

    /// Returns the progress of a step that waits for the cluster.
    pub fn check_again(&self) -> Progress {
        Progress::WaitsUntilNs(self.next_check_ns())
    }
}

/// How far a step has come.
#[derive(Debug)]
pub(super) enum Progress {
    Done(StepOutcome),
    /// The step must run again by this time. It may run earlier.
    WaitsUntilNs(u64),
}

/// Why a step cannot complete.
#[derive(Debug)]
pub(super) struct StepFailure {
    /// Completes a sentence whose subject is the step.
    pub reason: String,
    /// The stall, if the step timed out waiting for a recovery although no fault was active.
    pub stall: Option<ObservedStall>,
}

impl StepFailure {
    pub fn new(reason: String) -> Self {
        Self {
            reason,
            stall: None,
        }
    }
}
