//! The steps of a scenario, which run in order and can wait for a time or for a state of the cluster.
//!
//! This module holds only the data. The harness observes the cluster and runs the steps.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::timers::Timers;
use crate::faults::{Fault, Operation, TargetRole, TargetSelector};

/// The nodes that a loop visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeGroup {
    /// The brokers.
    Brokers,
    /// The brokers, followed by the dedicated controllers.
    All,
    /// One rack [of each kind](crate::faults::ClusterView::distinct_racks).
    Racks,
}

impl NodeGroup {
    /// Returns the name that refers to the current node or rack inside the loop.
    pub const fn variable(self) -> &'static str {
        match self {
            Self::Brokers => "broker",
            Self::All => "node",
            Self::Racks => "rack",
        }
    }
}

/// Extra input for an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Feed {
    /// About a second of work, all at once.
    Backlog,
    /// Enough to fill the queues of the application, but at most 20 seconds of work, all at once.
    DeepBacklog,
    /// Enough to fill a poll or a fetch, however long the application needs for that.
    FullBacklog,
    /// From now on, one record at a time, with a commit between them.
    Trickle,
    /// A backlog with one unreadable record in the middle.
    Malformed,
    /// A gap in the offsets, an aborted transaction and a tombstone, each followed by a few records.
    Irregular,
}

/// What the clients under test do: the producers of the log workload, or the members of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientsAction {
    /// They are created. In a scenario with this step, they do not exist before it.
    Start,
    /// They close as their library documents, while the faults stay in force.
    Close,
}

/// Formats the action as the object of "wait for".
impl fmt::Display for ClientsAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Start => "the clients to start",
            Self::Close => "the clients to close",
        })
    }
}

/// What an operator does to two clusters with a mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MirrorAction {
    /// Stops the clients of the primary for good, and writes to the backup.
    Failover,
    /// Lets the group fetch from the backup at its translated offsets.
    MoveGroup,
    /// Waits until the backup stops growing, and reads it for the verdict.
    ReadBackup,
    /// Deletes the source records that the group has committed, as retention would.
    TrimSource,
    /// Deletes the source topic, creates it again, and waits until it ends later than it did.
    RecreateSource,
}

/// Formats the action as the object of "wait for".
impl fmt::Display for MirrorAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Failover => "the failover to the backup",
            Self::MoveGroup => "the group to move to the backup",
            Self::ReadBackup => "the final read of the backup",
            Self::TrimSource => "the deletion of the committed source records",
            Self::RecreateSource => "the source topic to be recreated",
        })
    }
}

/// A state of a mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MirrorState {
    /// From every partition, it has copied a record that was acknowledged after the step began.
    CaughtUp,
    /// It has translated new offsets since the step began, in checkpoints or in the backup's group.
    OffsetsTranslated,
    /// It has committed the checkpoints that it had when the step began in the backup's group.
    OffsetsSynced,
}

/// One step of a script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Position in the scenario file, such as `3`, or `3.1` inside a loop.
    pub number: String,
    /// The action to perform.
    pub action: Action,
}

/// The action of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Gives names to nodes. A name keeps referring to its node after leadership moves.
    Assign(BTreeMap<String, TargetSelector>),
    /// Injects a fault. Without `lasts` it stays active until a step heals it or the script ends.
    Inject {
        /// The fault to inject.
        fault: Fault,
        /// The name by which a later step can heal it.
        name: Option<String>,
        /// The time after which it is healed automatically.
        lasts: Option<Span>,
        /// Whether the scenario continues if the fault does not apply, as to an instance that is down.
        #[serde(default)]
        is_optional: bool,
    },
    /// Heals the faults with this name, or all faults.
    Heal(Option<String>),
    /// Waits until this many milliseconds after the clients started. It makes a scenario [timed](is_timed).
    At(u64),
    /// Waits for a duration.
    Sleep(Span),
    /// The same, while the workload sends no records.
    Idle(Span),
    /// Waits for a condition.
    Wait(Wait),
    /// Performs maintenance. The step is complete when the operation is, and its node serves again.
    Operate {
        /// The operation to perform.
        operation: Operation,
        /// Whether the next step begins as soon as the operation has started.
        in_background: bool,
    },
    /// Runs the steps once per node or rack, with [`NodeGroup::variable`] assigned to it.
    ForEach(NodeGroup, Vec<Step>),
    /// Runs the steps once per dependency that their faults can hit. It is unrolled before the run.
    ForEachDependency(Vec<Step>),
    /// Runs the steps once per topic that an application writes, and aims their rejections at it. It is
    /// unrolled before the run.
    ForEachTopic(Vec<Step>),
    /// Starts steps that run beside the following ones. Each side waits for, and heals, only its own faults.
    Meanwhile(Vec<Step>),
    /// Sends extra input to an application.
    Feed(Feed),
    /// Acts on two clusters with a mirror. The step is complete when the workload has done so.
    Mirror(MirrorAction),
    /// Starts or closes the clients under test.
    Clients(ClientsAction),
    /// Hands this many records to the producer, or writes them to the input topic, all at once.
    Burst(u32),
}

impl Action {
    /// Returns a wait that has the default timeout and does not end the scenario if it times out.
    pub fn optional_wait(condition: Condition) -> Self {
        Self::Wait(Wait {
            is_optional: true,
            ..Wait::new(condition)
        })
    }

    /// Returns the steps that this one contains.
    pub fn body(&self) -> &[Step] {
        match self {
            Self::ForEach(_, body)
            | Self::ForEachDependency(body)
            | Self::ForEachTopic(body)
            | Self::Meanwhile(body) => body,
            _ => &[],
        }
    }

    /// Returns the steps that this one contains for modification, if it can have any.
    pub fn body_mut(&mut self) -> Option<&mut Vec<Step>> {
        match self {
            Self::ForEach(_, body)
            | Self::ForEachDependency(body)
            | Self::ForEachTopic(body)
            | Self::Meanwhile(body) => Some(body),
            _ => None,
        }
    }
}

/// A precondition of the steps that follow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    /// The state to wait for.
    pub condition: Condition,
    /// The partition's name. [`Condition`] documents the default.
    pub partition: Option<String>,
    /// Derived from the cluster's timers if absent.
    pub timeout: Option<Span>,
    /// Whether a timeout is recorded as the step's result, instead of ending the scenario.
    pub is_optional: bool,
}

impl Wait {
    /// Creates a required wait with the default partition and timeout.
    pub fn new(condition: Condition) -> Self {
        Self {
            condition,
            partition: None,
            timeout: None,
            is_optional: false,
        }
    }
}

/// A state of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// The nodes respond and have loaded their replicas.
    Serving(TargetRole),
    /// All replicas of every partition agree on the leader and report a full ISR.
    IsrFull,
    /// The first partition's ISR is not full, and has at most this many members.
    IsrShrinks(Option<usize>),
    /// No partition's ISR has members both among the nodes and outside them.
    IsrSplits(TargetRole),
    /// The nodes are in the first partition's ISR.
    InIsr(TargetRole),
    /// The nodes are not in the first partition's ISR.
    OutOfIsr(TargetRole),
    /// The nodes follow the first partition, and their logs have grown since the step began.
    CatchingUp(TargetRole),
    /// The first partition has a different leader than when the last fault was injected.
    LeaderChanges,
    /// One of the nodes leads the first partition.
    Leader(TargetRole),
    /// The nodes lead no partition. Their partitions may be offline.
    NotLeader(TargetRole),
    /// This many writes were acknowledged since the step began.
    Acknowledged(u64),
    /// A partition that one of the nodes leads has acknowledged a send of the log workload that began
    /// after the step did.
    AcknowledgedBy(TargetRole),
    /// Every partition has acknowledged a write since the step began.
    Writes,
    /// The same for the clients that are pinned to the nodes, or for those pinned to the other nodes.
    SideWrites(TargetRole),
    /// Every send of the log workload has a result. It begins no new one during the wait.
    Flushed,
    /// Consumers have advanced on every partition since the step began: a group by committing, and
    /// others by receiving new records. It always holds for a key-value store.
    Consumed,
    /// No maintenance operation is in progress.
    OperationsDone,
    /// The faults with a duration have ended, restarted nodes respond, and no commit is long overdue.
    Recovered {
        /// The writes that must also have been acknowledged since a fault was last healed.
        writes: u64,
    },
    /// No partition lacks a leader or a full ISR. Unlike [`Self::IsrFull`], it holds for a system that
    /// reports no partitions.
    Replicated,
    /// The leader has deleted its copy of a segment that the remote tier has (KIP-405).
    Offloaded,
    /// The faults with a duration have ended, and the instances have since been working undisturbed.
    Working {
        /// For how long, in milliseconds.
        for_ms: u64,
        /// Whether the next commit must follow. The next fault on `app` then hits the committer.
        awaits_commit: bool,
    },
    /// The instance that the last fault hit has left or joined the group, and the new owners work.
    Takeover {
        /// The shortest wait in milliseconds, unless the fault was skipped.
        at_least_ms: u64,
    },
    /// The application is in this state.
    Application(ApplicationState),
    /// The mirror is in this state.
    Mirror(MirrorState),
}

/// A state of an application and its consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ApplicationState {
    /// Every running instance that owns a partition is processing records.
    Processing,
    /// Every partition with a backlog has had a commit since the step began.
    Progress,
    /// Every input from before the step has been committed.
    InputsCommitted,
    /// The group's members have begun to change since the last fault.
    Rebalancing,
    /// The group is stable, and its members are the instances that are running and reachable.
    Rebalanced,
    /// A periodic commit is about to happen.
    BeforeCommit,
    /// The application has committed again, or has had more than one commit interval to do so.
    CommitInterval,
    /// The slowest commit timer that the application may have has had time to fire.
    SlowestCommit,
    /// The last backlog is in the input topic.
    BacklogWritten,
    /// An instance has fetched part of the last backlog.
    BacklogFetched,
    /// The run will wait for all of the full backlog, or it has become clear whether the application gets
    /// through a batch of it.
    FirstBatch,
    /// The output has stopped growing.
    Idle,
}

impl Condition {
    /// Returns whether the condition is that writes succeed on every partition.
    pub fn awaits_writes(&self) -> bool {
        matches!(self, Self::Writes | Self::SideWrites(_))
    }

    /// Returns the role that the condition refers to, if any.
    pub fn target(&self) -> Option<&TargetRole> {
        match self {
            Self::Serving(role)
            | Self::IsrSplits(role)
            | Self::AcknowledgedBy(role)
            | Self::SideWrites(role)
            | Self::InIsr(role)
            | Self::OutOfIsr(role)
            | Self::CatchingUp(role)
            | Self::Leader(role)
            | Self::NotLeader(role) => Some(role),
            Self::IsrFull
            | Self::IsrShrinks(_)
            | Self::LeaderChanges
            | Self::Acknowledged(_)
            | Self::Writes
            | Self::Flushed
            | Self::Consumed
            | Self::OperationsDone
            | Self::Recovered { .. }
            | Self::Replicated
            | Self::Offloaded
            | Self::Working { .. }
            | Self::Takeover { .. }
            | Self::Application(_)
            | Self::Mirror(_) => None,
        }
    }
}

/// Completes the phrase "waiting for ...".
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Serving(role) => write!(f, "{role} to serve"),
            Self::IsrFull => write!(f, "the ISR to be full"),
            Self::IsrShrinks(None) => write!(f, "the ISR to shrink"),
            Self::IsrShrinks(Some(size)) => write!(f, "the ISR to shrink to {size}"),
            Self::IsrSplits(role) => write!(f, "each ISR to be inside or outside {role}"),
            Self::InIsr(role) => write!(f, "{role} to be in the ISR"),
            Self::OutOfIsr(role) => write!(f, "{role} to leave the ISR"),
            Self::CatchingUp(role) => write!(f, "{role} to copy records from the leader"),
            Self::LeaderChanges => write!(f, "the leader to change"),
            Self::Leader(role) => write!(f, "{role} to lead"),
            Self::NotLeader(role) => write!(f, "{role} to lose leadership"),
            Self::OperationsDone => write!(f, "the operations to finish"),
            Self::Recovered { .. } => write!(f, "the recovery from the last fault"),
            Self::Replicated => write!(f, "every partition to be replicated"),
            Self::Offloaded => write!(f, "records to move to the remote tier"),
            Self::Working { .. } => write!(f, "the instances to work undisturbed"),
            Self::Takeover { .. } => write!(f, "the partitions to change owners"),
            Self::Application(state) => f.write_str(match state {
                ApplicationState::Processing => "the instances to process records",
                ApplicationState::Progress => "a commit on every partition with a backlog",
                ApplicationState::InputsCommitted => "the earlier inputs to be committed",
                ApplicationState::Rebalancing => "a rebalance to begin",
                ApplicationState::Rebalanced => "the group to rebalance",
                ApplicationState::BeforeCommit => "the next commit to be due",
                ApplicationState::CommitInterval => "a commit interval to pass",
                ApplicationState::SlowestCommit => "the slowest commit timer to fire",
                ApplicationState::BacklogWritten => "the backlog to be written",
                ApplicationState::BacklogFetched => "an instance to fetch the backlog",
                ApplicationState::FirstBatch => "the first batch of the backlog to end",
                ApplicationState::Idle => "the application to be idle",
            }),
            Self::Mirror(state) => f.write_str(match state {
                MirrorState::CaughtUp => "the mirror to catch up",
                MirrorState::OffsetsTranslated => "the mirror to translate the group's offsets",
                MirrorState::OffsetsSynced => "the mirror to sync the group's offsets",
            }),
            Self::Writes => write!(f, "writes on every partition"),
            Self::SideWrites(role) => {
                write!(f, "writes on every partition from inside or outside {role}")
            }
            Self::Flushed => write!(f, "the results of all sends"),
            Self::Consumed => write!(f, "consumers to advance on every partition"),
            Self::Acknowledged(1) => write!(f, "an acknowledged write"),
            Self::Acknowledged(count) => write!(f, "{count} acknowledged writes"),
            Self::AcknowledgedBy(role) => write!(f, "{role} to acknowledge a new write"),
        }
    }
}

/// A duration that is fixed or relative to one of the cluster's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Span {
    /// A number of milliseconds.
    Millis(u64),
    /// A percentage of the session timeout.
    PercentOfSession(u64),
    /// A percentage of `replica.lag.time.max.ms`.
    PercentOfLag(u64),
}

impl Span {
    /// Returns the duration in milliseconds on a cluster with these timers.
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

/// Returns all steps in file order, including those inside other steps.
pub fn flatten(steps: &[Step]) -> Vec<&Step> {
    let mut all = Vec::new();
    for step in steps {
        all.push(step);
        all.extend(flatten(step.action.body()));
    }
    all
}

/// Returns whether a scenario follows the clock, because it has an [`Action::At`] or no steps at all.
///
/// Such a run lasts for its time limit. Any other ends with its last step.
pub fn is_timed(steps: &[Step]) -> bool {
    let has_time = |step: &Step| matches!(step.action, Action::At(_));
    steps.is_empty() || steps.iter().any(has_time)
}

/// Returns whether the clients under test exist only from a [`ClientsAction::Start`] step on.
pub fn starts_clients(steps: &[Step]) -> bool {
    let is_start = |step: &Step| step.action == Action::Clients(ClientsAction::Start);
    steps.iter().any(is_start)
}

/// Turns actions into steps that are numbered from 1.
pub fn numbered(actions: impl IntoIterator<Item = Action>) -> impl Iterator<Item = Step> {
    let positions = 1_u64..;
    positions.zip(actions).map(|(position, action)| Step {
        number: position.to_string(),
        action,
    })
}
