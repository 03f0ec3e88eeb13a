//! The nemesis events that any workload can record. Times are those of the enclosing operation.
//!
//! Text fields such as `detail`, `proof` and `reason` are for display. No logic may depend on them.

mod acl;
mod changing_topics;
mod cluster;
mod fault;
mod missing_feature;
mod name_list;
mod other_topics;
mod progress;
mod proxy;
mod quota;
mod stoppage;
#[cfg(test)]
mod tests;
mod topic;

use serde::Deserialize;

pub use acl::*;
pub use changing_topics::*;
pub use cluster::*;
pub use fault::*;
pub use missing_feature::*;
pub use name_list::*;
pub use other_topics::*;
pub use progress::*;
pub use proxy::*;
pub use quota::*;
pub use stoppage::*;
pub use topic::*;

use super::error::OpError;
use super::observation::{Observation, fields};
use super::op::Op;

/// Rejects a malformed event that a verdict depends on. Ignoring it could hide a failure, or blame
/// the subject for what a fault permits.
///
/// Other events need no check: they count by their name alone, are checked where they are read, or
/// can only leave a verdict unknown.
pub(super) fn validate(op: &Op) -> Result<(), OpError> {
    let Some(fields) = fields(op) else {
        return Ok(());
    };
    let error = match op.f.as_str() {
        // Jepsen's nemeses also record an event named `start`, which has no `node` field.
        NodeStart::NAME if fields.contains_key("node") => NodeStart::deserialize(fields).err(),
        NodeExit::NAME => NodeExit::deserialize(fields).err(),
        DirOffline::NAME => DirOffline::deserialize(fields).err(),
        NodePoll::NAME => NodePoll::deserialize(fields).err(),
        InstanceStart::NAME => InstanceStart::deserialize(fields).err(),
        InstanceExit::NAME => InstanceExit::deserialize(fields).err(),
        ProducerFailed::NAME => ProducerFailed::deserialize(fields).err(),
        WatchEvent::NAME => WatchEvent::deserialize(fields).err(),
        TopicsFollowed::NAME => TopicsFollowed::deserialize(fields).err(),
        Settled::NAME => Settled::deserialize(fields).err(),
        TopicGone::NAME => TopicGone::deserialize(fields).err(),
        TopicChange::NAME => TopicChange::deserialize(fields).err(),
        TopicDeleted::NAME => TopicDeleted::deserialize(fields).err(),
        TopicWrite::NAME => TopicWrite::deserialize(fields).err(),
        TopicRead::NAME => TopicRead::deserialize(fields).err(),
        LogEnd::NAME => LogEnd::deserialize(fields).err(),
        MissingFeature::NAME => MissingFeature::deserialize(fields).err(),
        RecordsRemoved::NAME => RecordsRemoved::deserialize(fields).err(),
        _ => FaultEvent::parse(op).and_then(Result::err),
    };
    match error {
        Some(error) => Err(OpError::MalformedEvent {
            f: op.f.clone(),
            error,
        }),
        None => Ok(()),
    }
}

super::observation::observations! {
    NodeStart = "start",
    NodeExit = "node-exit",
    DirOffline = "dir-offline",
    NodePoll = "observe",
    Membership = "member",
    WatchEvent = "watch-event",
    TopicsFollowed = "topics-followed",
    InstanceStart = "instance-start",
    InstanceExit = "instance-exit",
    Settled = "settled",
    TopicGone = "topic-gone",
    TopicChange = "topic-change",
    TopicDeleted = "topic-deleted",
    TopicWrite = "topic-write",
    TopicRead = "topic-read",
    LogEnd = "log-end",
    RecordsRemoved = "records-removed",
    FollowerReads = "follower-reads",
    ReplicaUnread = "replica-unread",
    ReplicaValues = "replica",
    Disagreement = "disagree",
    MissingFeature = "missing-feature",
    PhaseStart = "phase",
    StepDone = "step",
    ProducerFailed = "producer-failed",
    Stopped = "stopped",
    ScenarioIncomplete = "scenario-incomplete",
    HarnessFailed = "harness-failed",
    Unchecked = "unchecked",
}
