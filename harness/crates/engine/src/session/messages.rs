//! The events that a session consumes and the commands that it emits. They are the same for real
//! and simulated runs.

use plimsoll_checkers::history::Op;
use plimsoll_checkers::history::events::{NodeExit, ProducerFailed, StepOutcome};
use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::inject::{HealReport, VerifiedFault};
use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_nemesis::schedule::script::Step;
use serde::{Deserialize, Serialize};

use super::group::InstanceEvent;
use super::membership::MemberEvent;
use super::node::NodeIndex;
use super::topics::TopicReport;
use crate::client::{ClientError, NodeRole};

/// A logical client, with at most one request in flight. Workers have the lowest ids, followed by
/// the clients for metadata, setup and the final read.
pub type ClientId = usize;

/// The state of one replica, as reported by its node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    /// The topic name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The replica's role, such as `leader` or `follower`.
    pub role: String,
    /// The leader's node id, or -1 if there is none.
    pub leader: i32,
    /// The leader epoch known to this replica.
    pub leader_epoch: i32,
    /// The log end offset (exclusive), or -1 if unknown.
    #[serde(default)]
    pub leo: i64,
    /// The high watermark (exclusive), or -1 if unknown.
    #[serde(default)]
    pub hw: i64,
    /// The size of the log on disk in bytes, if measured.
    #[serde(default)]
    pub bytes: Option<i64>,
    /// The first offset on the node's own disk, if the topic has a remote tier.
    #[serde(default)]
    pub local_start: Option<i64>,
    /// The node ids of the in-sync replicas.
    pub isr: Vec<i32>,
    /// The node ids of the assigned replicas.
    pub replicas: Vec<i32>,
}

impl ReplicaReport {
    /// Returns whether the reporting node claims to lead the partition.
    pub(super) fn is_leader(&self) -> bool {
        self.role == "leader"
    }
}

/// The result of polling one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    /// The id of the polled node.
    pub node_id: i32,
    /// The id of the active controller, if the node knows it.
    #[serde(default)]
    pub controller_leader: Option<i32>,
    /// The node's replicas.
    pub partitions: Vec<ReplicaReport>,
    /// The log directories that the node reports as failed.
    #[serde(default)]
    pub failed_dirs: Vec<String>,
    /// The poll's duration in milliseconds, which bounds the age of the report. The runner sets it.
    #[serde(skip)]
    pub took_ms: u64,
}

/// A state change of a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultStep {
    /// Applied but not verified yet. Sent for shutdowns, operations and for faults that start together.
    Started,
    /// A request fault is waiting for its first request.
    Armed,
    /// The fault is in effect and has been verified.
    Installed(VerifiedFault),
    /// The fault was not injected.
    Skipped {
        /// Why not, as the history records it.
        reason: String,
    },
    /// The fault has been removed.
    Healed {
        /// The name and new incarnation of each restarted node.
        started: Vec<(String, u64)>,
        /// What the fault had hit.
        report: HealReport,
    },
}

/// A step that could not be completed, with a sentence that says why.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StepFailed(pub String);

/// What a verified step did, or the reason that it failed.
pub type StepResult = Result<StepOutcome, StepFailed>;

/// An input to a session.
#[derive(Debug)]
pub enum Event {
    /// A request has completed.
    Reply {
        /// The client that sent the request.
        client: ClientId,
        /// The response or error.
        result: Result<Payload, ClientError>,
    },
    /// A fault has changed state.
    Fault {
        /// The fault's id.
        id: u64,
        /// The new state.
        step: FaultStep,
    },
    /// A node has been polled.
    Node {
        /// The polled node.
        node: NodeIndex,
        /// The node's state, or `None` if it did not respond.
        report: Option<NodeReport>,
    },
    /// A broker has been asked for the ids, sizes and settings of the monitored topics.
    Topics {
        /// The polled broker.
        node: NodeIndex,
        /// Its view, or `None` if it did not respond.
        report: Option<TopicReport>,
    },
    /// A node's role has been queried through the client. It is used only to explain setup failures.
    Role {
        /// The queried node.
        node: NodeIndex,
        /// The role, or the reason that the node is not serving.
        result: Result<NodeRole, ClientError>,
    },
    /// The brokers of an existing cluster have changed.
    Member(MemberEvent),
    /// A node with damaged storage has exited by itself.
    NodeExit(NodeExit),
    /// A client instance has started or exited.
    Instance(InstanceEvent),
    /// A producer's library has reported a fatal error.
    ProducerFailed(ProducerFailed),
    /// The next step of a scenario that arrives while it runs.
    Step(Box<Step>),
    /// The time requested with [`Command::WakeAt`] has been reached.
    Timer,
    /// A request to stop early. The session still heals faults and performs the final read.
    Stop,
}

/// An action that a session requests from its runner.
#[derive(Debug)]
pub enum Command {
    /// Sends a request. The result arrives as [`Event::Reply`].
    Send {
        /// The sending client.
        client: ClientId,
        /// The destination.
        node: NodeIndex,
        /// The workload's request.
        request: Payload,
        /// The timeout in milliseconds.
        timeout_ms: u64,
    },
    /// Injects a fault. Progress arrives as [`Event::Fault`].
    Inject {
        /// The fault and its id.
        planned: PlannedFault,
        /// The cluster state that its target is resolved against.
        view: Box<ClusterView>,
    },
    /// Heals a fault.
    Heal {
        /// The fault's id.
        id: u64,
    },
    /// Starts the instances that the cluster has prepared, such as containers.
    StartInstances,
    /// Appends an entry to the history.
    Record(Box<Op>),
    /// Requests [`Event::Timer`] at this time, in nanoseconds since the start of the run. Replaces
    /// any earlier request.
    WakeAt(u64),
    /// Ends the run as a harness failure.
    Fail {
        /// The error message.
        reason: String,
        /// The node whose log may explain the failure.
        node: Option<NodeIndex>,
    },
    /// Ends the run normally.
    Finished,
}

/// A workload's request or response with its type erased.
pub type Payload = Box<dyn std::any::Any + Send>;

impl Event {
    /// Wraps the typed result of a request.
    pub fn reply<R: Send + 'static>(client: ClientId, result: Result<R, ClientError>) -> Event {
        let result = result.map(|response| Box::new(response) as Payload);
        Event::Reply { client, result }
    }
}
