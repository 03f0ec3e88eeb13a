//! The nemesis events that any workload can record. Times are those of the enclosing operation.
//!
//! Text fields such as `detail`, `proof` and `reason` are for display. No logic may depend on them.

mod cluster;
mod fault;
mod progress;
#[cfg(test)]
mod tests;

pub use cluster::*;
pub use fault::*;
pub use progress::*;

super::observation::observations! {
    NodeStart = "start",
    NodeExit = "node-exit",
    NodePoll = "observe",
    Membership = "member",
    InstanceStart = "instance-start",
    InstanceExit = "instance-exit",
    Settled = "settled",
    TopicGone = "topic-gone",
    LogEnd = "log-end",
    ReplicaUnread = "replica-unread",
    ReplicaValues = "replica",
    Disagreement = "disagree",
    PhaseStart = "phase",
    StepDone = "step",
    Stopped = "stopped",
    ScenarioIncomplete = "scenario-incomplete",
    HarnessFailed = "harness-failed",
    Unchecked = "unchecked",
}
