//! The parameters of random faults.

use crate::faults::{FaultKind, Impairment, Plane, RequestFault, TargetRole};
use crate::schedule::timers::Timers;

/// The parameters of one sequence of random faults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RandomSettings {
    /// The kinds to choose from. Without any, there are no faults.
    pub kinds: Vec<FaultKind>,
    /// Fixed strengths. Other impairments use a random preset for each fault.
    pub impairments: Vec<Impairment>,
    /// Restricts each request fault to the APIs of the entry with the same action.
    pub requests: Vec<RequestFault>,
    /// The role that faults target.
    pub target: TargetRole,
    /// The traffic that network faults affect.
    pub plane: Plane,
    /// The mean time between fault starts, in milliseconds.
    pub interval_ms: u64,
    /// The time after which no fault starts, in milliseconds.
    pub end_ms: u64,
    /// The timeouts from which fault durations are derived.
    pub timers: Timers,
    /// Whether faults on nodes may wait for a [`Trigger`](crate::faults::Trigger) and overlap. The
    /// remaining fields apply only to faults on nodes that do not.
    pub triggered: bool,
    /// The faults that must outlast their timeout.
    pub long_faults: LongFaults,
    /// The shortest duration of a fault in milliseconds, unless `end_ms` comes first.
    pub min_duration_ms: u64,
    /// The writes that must be acknowledged between one fault and the next.
    pub min_acks: u64,
    /// Whether a fault that destroys a replica waits until all replicas are in sync.
    pub waits_for_full_isr: bool,
}

/// The faults that outlast the timeout after which the cluster reacts, whatever the seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LongFaults {
    /// The seed decides every duration.
    #[default]
    ByChance,
    /// The first fault does, if no other would.
    AtLeastOne,
    /// The first fault of each kind does.
    FirstRound,
}
