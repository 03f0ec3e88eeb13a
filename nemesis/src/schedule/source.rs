//! The steps that a run is given, and the facts about its cluster that they depend on.

use super::random::RandomScenario;
use super::script::Step;
use super::timers::Timers;

/// Where the steps of a run come from.
#[derive(Clone, Debug)]
pub enum StepSource {
    /// A scenario lists them.
    Listed(Vec<Step>),
    /// They are generated as they are needed, because a run may have no time limit.
    Generated(Box<RandomScenario>),
    /// A caller sends them one at a time until the run stops.
    Caller,
}

/// Steps, with the cluster settings that their durations depend on.
#[derive(Clone, Debug)]
pub struct Script {
    /// The steps.
    pub source: StepSource,
    /// The timeouts that relative durations refer to.
    pub timers: Timers,
    /// How much longer than the cluster the clients may take to recover, in milliseconds.
    pub client_delay_ms: u64,
    /// How long consumers stay with a replaced leader that still responds, in milliseconds.
    pub metadata_age_ms: u64,
    /// How long a node may take to start, in milliseconds.
    pub start_limit_ms: u64,
}

impl Script {
    /// Creates a script for a cluster whose timers and limits are all zero.
    pub fn new(source: StepSource) -> Self {
        Self {
            source,
            timers: Timers::default(),
            client_delay_ms: 0,
            metadata_age_ms: 0,
            start_limit_ms: 0,
        }
    }

    /// Creates a script that leaves the cluster alone until the time limit.
    pub fn without_faults() -> Self {
        Self::new(StepSource::Listed(Vec::new()))
    }
}
