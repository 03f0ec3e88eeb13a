//! The entries that the `app`, `group` and `txn` workloads share.
//!
//! Inputs are standard `send` operations, and the final read consists of standard `poll`
//! operations. Everything else is an [`Observation`]. Partitions are named as in `input-0`, and
//! end offsets are exclusive.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

pub use super::Observation;
pub use super::control_runs::{ControlRuns, Output, OutputsPerInput, RestingCommit, Shape, Sum};
pub use super::dependency::{DependencyUse, Usage};
use super::error::OpError;
pub use super::input_description::InputDescription;
pub use super::irregular_input::{IrregularInput, Irregularity};
pub use super::join::Join;
use super::observation::fields;
pub use super::record_form::RecordForm;
pub use super::side_topic::{SideRole, is_streams_topic};
use super::{Op, Outcome};
use crate::guarantees::Delivery;

/// Offsets by partition.
pub type Offsets = BTreeMap<String, i64>;

/// The `client` of the sends that write the input.
pub const FEEDER: &str = "feeder";
/// The `client` of the polls of the final read.
pub const FINAL_READER: &str = "final";

/// The `app` field of the header.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppSettings {
    /// The guarantee that the application claims.
    pub expect: Delivery,
    /// Whether the outputs of each key must be in input order.
    pub ordered: bool,
    /// What the inputs are, unless they are the records of a topic.
    #[serde(default)]
    pub input: Option<InputDescription>,
    /// The services that the application reaches through the harness, as `HOST:PORT`.
    #[serde(default)]
    pub dependencies: Vec<String>,
    /// The number of outputs that each input must have, if the user declared it.
    #[serde(default)]
    pub outputs_per_input: Option<OutputsPerInput>,
}

/// The `pipeline` field of the header.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PipelineInfo {
    /// `app`, `group` or `txn`.
    pub workload: String,
    /// The input topics, separated by commas.
    pub input: String,
    /// The output topic, if there is one.
    pub output: Option<String>,
    /// The number of distinct input keys. See [`record_key`](super::record_key).
    pub keys: Option<NonZeroU32>,
}

impl PipelineInfo {
    /// Returns whether `partition` belongs to an input topic.
    pub fn is_input(&self, partition: &str) -> bool {
        partition
            .rsplit_once('-')
            .is_some_and(|(topic, _)| self.input.split(',').any(|input| input == topic))
    }
}

/// The subject has started to consume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consuming {
    /// Inputs with lower ids were probes, which `auto.offset.reset=latest` may skip.
    pub first_id: i64,
}

/// An OffsetFetch response. The offsets were read between `start_ns` and the entry's time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedOffsets {
    /// The group id.
    pub group: String,
    /// The node that responded. During a network partition it can be a deposed coordinator.
    pub node: String,
    /// When the request was sent, in nanoseconds since the start of the run.
    pub start_ns: u64,
    /// -1 if nothing is committed. Partitions that returned an error are absent.
    pub offsets: Offsets,
}

/// The end offsets of one topic. Partitions whose leader did not respond are absent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndOffsets {
    /// High watermarks.
    pub hw: Offsets,
    /// Last stable offsets (KIP-98), which were read after the high watermarks.
    pub lso: Offsets,
}

/// A group as its coordinator describes it. It is recorded when it changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupState {
    /// The group id.
    pub group: String,
    /// Kafka's name of the state, such as `Stable` or `PreparingRebalance`.
    pub state: String,
    /// The group epoch (KIP-848). The classic protocol does not report its generation.
    pub epoch: Option<i32>,
    /// The members, sorted by id.
    pub members: Vec<GroupMember>,
}

impl GroupState {
    /// Returns whether it lists the member with this id.
    pub fn has_member(&self, id: &str) -> bool {
        self.members.iter().any(|member| member.id == id)
    }

    /// Returns the member to which the partition `key` is assigned.
    pub fn holder(&self, key: &str) -> Option<&GroupMember> {
        let mut members = self.members.iter();
        members.find(|member| member.partitions.iter().any(|name| name == key))
    }
}

/// One member of a [`GroupState`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMember {
    /// The member id.
    pub id: String,
    /// The instance, such as `app-1`, if the member's address or client id identifies it.
    pub instance: Option<String>,
    /// The assigned partitions. A classic group reports them only while it is stable.
    pub partitions: Vec<String>,
}

/// The coordinator of a group or transactional id. It is recorded when it changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coordinator {
    /// The group id or transactional id.
    pub key: String,
    /// Whether `key` is a transactional id.
    pub transactional: bool,
    /// The coordinator's name.
    pub node: String,
}

/// The end of the wait for the subject to process its input.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Drain {
    /// If false, a missing output is not evidence of loss.
    pub drained: bool,
    /// Why the subject is not known to have drained.
    pub reason: Option<String>,
    /// The duration of the wait in milliseconds.
    pub waited_ms: u64,
    /// The last observed committed offsets.
    pub committed: Offsets,
    /// The last observed high watermarks of the input.
    pub end: Offsets,
    /// Where the commits had got to, if the subject drained.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resting_commit: Option<RestingCommit>,
}

/// The result of the final read of one partition. It follows the partition's polls, which hold
/// exactly what a `read_committed` consumer receives. Records are `(offset, id)` pairs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionRead {
    /// The partition.
    pub key: String,
    /// Why the read did not reach the high watermark. If set, the other fields mean nothing.
    pub error: Option<String>,
    /// The log start offset.
    pub log_start: i64,
    /// The high watermark.
    pub hw: i64,
    /// The last stable offset. It is below `hw` if a transaction is open.
    pub lso: i64,
    /// The records of aborted transactions.
    pub aborted: Vec<(i64, i64)>,
    /// The records of transactions that have no marker.
    pub open: Vec<(i64, i64)>,
    /// Committed records at or above `lso`, which an open transaction hides.
    pub blocked: Vec<(i64, i64)>,
    /// The number of committed records without a recognizable id.
    pub unrecognized: u64,
    /// The beginning of the first such record's value.
    pub sample: Option<String>,
}

/// The harness removed a member from its group, as an expired session would have later.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Eviction {
    /// The instance, which is dead, frozen or isolated.
    pub instance: String,
    /// The member id.
    pub member: String,
}

/// An input that was deliberately unreadable, and so needs no output.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Malformed {
    /// The input's id.
    pub id: i64,
}

impl Malformed {
    /// Its value, which is neither a number, JSON, UTF-8, nor a record of a schema registry.
    pub const VALUE: &[u8] = b"\xff{\"malformed";
}

/// These parts of joins were not stored, and are sent again. That attempt is not recorded as a `send`,
/// because a history has each value only once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resent {
    /// The ids of the inputs.
    pub ids: Vec<i64>,
}

/// An application got a backlog that keeps it busy for several seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeepBacklog {
    /// The end of each partition before the backlog.
    pub starts: Offsets,
    /// The end of each partition after it.
    pub ends: Offsets,
}

/// An application was sent a backlog that is large enough to fill a poll. This is recorded when the
/// backlog is sent. If the run does not wait for the whole backlog, it is recorded a second time
/// once `is_survived` becomes true.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FullBacklog {
    /// The number of inputs in each partition.
    pub inputs: u64,
    /// Whether the run waits until the whole backlog is processed. Otherwise the run ends at the
    /// first batch, and its outputs prove nothing.
    pub is_awaited: bool,
    /// Whether the application has committed part of the backlog, or has worked on it for longer
    /// than its timeouts and stayed in its group. Always false if `is_awaited` is true.
    pub is_survived: bool,
}

/// Inputs that the final read found in a topic other than the output, such as dead letters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diverted {
    /// The topic. It can have several entries.
    pub topic: String,
    /// The ids of the inputs.
    pub ids: Vec<i64>,
    /// What became of these records.
    #[serde(default)]
    pub role: SideRole,
    /// The number of records in which no input was recognized.
    #[serde(default)]
    pub unrecognized: u64,
}

/// The contents of some outputs, in the order of the final read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outputs {
    /// Whether they are from the run without faults, instead of this run.
    pub is_control_run: bool,
    /// Their topic, unless they are in the output that the user named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The outputs.
    pub records: Vec<Output>,
}

/// The keys of some outputs in one partition. They are recorded only if the order of the outputs is checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputKeys {
    /// The partition.
    pub partition: String,
    /// The input id and the key of each output that has both. A long or binary key is replaced with its hash.
    pub records: Vec<(i64, String)>,
}

/// The result of `--check-command`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invariant {
    /// Whether the command exited with 0.
    pub holds: bool,
    /// The end of what it printed.
    pub output: String,
}

/// Part of what an instance has logged between `since_ns` and the entry's time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InstanceLog {
    /// The instance.
    pub instance: String,
    /// When the log was last read, in nanoseconds since the start of the run.
    pub since_ns: u64,
    /// The first lines that report an error.
    pub errors: Vec<String>,
    /// The last of the other lines.
    pub lines: Vec<String>,
}

/// The harness is about to restart an application that has finished with outputs missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restart {
    /// The ids of the inputs without an output. It is empty if the outputs have no ids.
    pub missing: Vec<i64>,
    /// Whether the last input of a partition is among them, even after a shutdown.
    pub has_stopped: bool,
}

/// A write to the compacted topic. It is recorded as `info` first, and again with its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableWrite {
    /// The write's number, which starts at 1. It is also the value, unless this is a tombstone.
    pub id: u32,
    /// The record's key.
    pub key: u32,
    /// Whether the value is null, which deletes the key.
    pub is_tombstone: bool,
    /// `fail` if the write was rejected or its transaction was aborted.
    pub outcome: Outcome,
}

/// What a `read_committed` consumer gets from one replica of the compacted topic, at the end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableRead {
    /// The broker.
    pub node: String,
    /// Why the replica could not be read. If set, the other fields mean nothing.
    pub error: Option<String>,
    /// The high watermark.
    pub hw: i64,
    /// The last stable offset.
    pub lso: i64,
    /// The `(key, latest value)` of each key that is not deleted.
    pub values: Vec<(u32, u32)>,
    /// The number of acknowledged tombstones that the replica does not have.
    pub removed_tombstones: u64,
}

/// A member has been receiving the records of a partition from a follower (KIP-392).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowerFetch {
    /// The partition.
    pub partition: String,
    /// The follower.
    pub node: String,
}

/// Rejects a malformed description of a group. The timeline would skip it, and so misreport who was a member.
pub(super) fn validate(op: &Op) -> Result<(), OpError> {
    let error = match (op.f.as_str(), fields(op)) {
        (GroupState::NAME, Some(fields)) => GroupState::deserialize(fields).err(),
        (Coordinator::NAME, Some(fields)) => Coordinator::deserialize(fields).err(),
        _ => None,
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
    Consuming = "consuming",
    CommittedOffsets = "committed-offsets",
    EndOffsets = "end-offsets",
    GroupState = "group-state",
    Coordinator = "coordinator",
    FollowerFetch = "follower-fetch",
    Drain = "drain",
    PartitionRead = "partition-read",
    Eviction = "eviction",
    Malformed = "malformed",
    IrregularInput = "irregular-input",
    RecordForm = "record-form",
    Resent = "resent",
    DeepBacklog = "deep-backlog",
    FullBacklog = "full-backlog",
    Diverted = "diverted",
    Outputs = "outputs",
    OutputKeys = "output-keys",
    Invariant = "invariant",
    InstanceLog = "instance-log",
    Restart = "restart",
    ControlRuns = "control-runs",
    DependencyUse = "dependency-use",
    TableWrite = "table-write",
    TableRead = "table-read",
}
