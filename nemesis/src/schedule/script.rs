//! A schedule whose steps run in order and can wait for the cluster to reach a state.
//!
//! This module holds only the data. The harness observes the cluster and runs the steps.

use std::collections::BTreeMap;
use std::fmt;

use super::Timers;
use crate::faults::{Aim, AimAt, Fault};

/// The role that names the current broker inside [`Action::ForEachBroker`].
pub const CURRENT_BROKER: &str = "broker";

/// Steps, with the cluster settings that their durations depend on.
#[derive(Clone, Debug)]
pub struct Script {
    pub steps: Vec<Step>,
    pub timers: Timers,
    /// How long a node may take to start, in milliseconds.
    pub start_limit_ms: u64,
}

/// One step of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Position in the scenario file, such as `3`, or `3.1` inside a loop.
    pub number: String,
    pub action: Action,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Gives names to nodes. A name keeps referring to its node after leadership moves.
    Assign(BTreeMap<String, Aim>),
    /// Injects a fault. Without `lasts` it stays active until a step heals it or the script ends.
    Inject {
        fault: Fault,
        name: Option<String>,
        lasts: Option<Span>,
    },
    /// Heals the faults with this name, or all faults.
    Heal(Option<String>),
    Sleep(Span),
    Wait(Wait),
    /// Runs the steps once per broker, with [`CURRENT_BROKER`] assigned to it.
    ForEachBroker(Vec<Step>),
}

/// A precondition of the steps that follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    pub condition: Condition,
    /// The partition's name. [`Condition`] documents the default.
    pub partition: Option<String>,
    /// Derived from the cluster's timers if absent.
    pub timeout: Option<Span>,
}

/// A state of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The nodes respond and have loaded their replicas.
    Serving(AimAt),
    /// All replicas of every partition agree on the leader and report a full ISR.
    IsrFull,
    /// The first partition's ISR is not full, and has at most this many members.
    IsrShrinks(Option<usize>),
    /// The nodes are in the first partition's ISR.
    InIsr(AimAt),
    /// The nodes are not in the first partition's ISR.
    OutOfIsr(AimAt),
    /// The first partition has a different leader than when the last fault was injected.
    LeaderChanges,
    /// One of the nodes leads the first partition.
    Leader(AimAt),
    /// The nodes lead no partition. Their partitions may be offline.
    NotLeader(AimAt),
    /// This many writes were acknowledged since the step began.
    Acknowledged(u64),
}

impl Condition {
    /// The nodes that the condition is about, if it names any.
    pub fn target(&self) -> Option<&AimAt> {
        match self {
            Self::Serving(at)
            | Self::InIsr(at)
            | Self::OutOfIsr(at)
            | Self::Leader(at)
            | Self::NotLeader(at) => Some(at),
            Self::IsrFull | Self::IsrShrinks(_) | Self::LeaderChanges | Self::Acknowledged(_) => {
                None
            }
        }
    }
}

/// Completes the phrase "waiting for ...".
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Serving(at) => write!(f, "{at} to serve"),
            Self::IsrFull => write!(f, "the ISR to be full"),
            Self::IsrShrinks(None) => write!(f, "the ISR to shrink"),
            Self::IsrShrinks(Some(size)) => write!(f, "the ISR to shrink to {size}"),
            Self::InIsr(at) => write!(f, "{at} to be in the ISR"),
            Self::OutOfIsr(at) => write!(f, "{at} to leave the ISR"),
            Self::LeaderChanges => write!(f, "the leader to change"),
            Self::Leader(at) => write!(f, "{at} to lead"),
            Self::NotLeader(at) => write!(f, "{at} to lose leadership"),
            Self::Acknowledged(1) => write!(f, "an acknowledged write"),
            Self::Acknowledged(count) => write!(f, "{count} acknowledged writes"),
        }
    }
}

/// A duration that is fixed or relative to one of the cluster's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Span {
    Millis(u64),
    PercentOfSession(u64),
    PercentOfLag(u64),
}

impl Span {
    /// The duration in milliseconds on a cluster with these timers.
    pub fn ms(self, timers: &Timers) -> u64 {
        match self {
            Span::Millis(ms) => ms,
            Span::PercentOfSession(percent) => {
                timers.session_timeout_ms.saturating_mul(percent) / 100
            }
            Span::PercentOfLag(percent) => {
                timers.replica_lag_time_max_ms.saturating_mul(percent) / 100
            }
        }
    }
}

/// All steps in file order, including those inside loops.
pub fn flatten(steps: &[Step]) -> Vec<&Step> {
    let mut all = Vec::new();
    for step in steps {
        all.push(step);
        if let Action::ForEachBroker(body) = &step.action {
            all.extend(flatten(body));
        }
    }
    all
}
