//! The operations of consumer group members, which the `group` and `txn` workloads record.
//!
//! The `client` of each operation is the member's instance, such as `app-1`. Members also record
//! standard `poll` operations.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

use super::Value;
use super::calls::CallSettings;
use crate::choice::UnknownChoice;

/// The member's process started and created its client. The value is [`Connected`].
pub const CONNECT: &str = "connect";
/// The member's process ended, so it owns no partitions. If the harness ended it after an error, the value
/// is [`Disconnected`].
pub const DISCONNECT: &str = "disconnect";
/// The member closes its client and leaves the group.
pub const CLOSE: &str = "close";
/// The member gained partitions. The value is an [`AssignmentChange`].
pub const ASSIGNED: &str = "assigned";
/// The member gave up partitions in an orderly way. The value is an [`AssignmentChange`].
pub const REVOKED: &str = "revoked";
/// The member learned that it no longer owns partitions. The value is an [`AssignmentChange`].
pub const LOST: &str = "lost";
/// A poll found no position in some partitions (`auto.offset.reset=none`), so the member seeks to their
/// beginning. The value is an [`AssignmentChange`].
pub const NO_OFFSET: &str = "no-offset";
/// The member processes the records of its latest poll.
pub const PROCESS: &str = "process";
/// The member commits offsets. The invocation has a [`commit_value`].
pub const COMMIT: &str = "commit";
/// The member stops calling its client for a while.
pub const STALL: &str = "stall";
/// The operations that mark an instant and so have no latency.
pub const EVENTS: [&str; 6] = [CONNECT, DISCONNECT, ASSIGNED, REVOKED, LOST, NO_OFFSET];

/// The client of one incarnation of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Connected {
    /// The library's name and version.
    pub library: String,
    /// The features in its adapter's handshake.
    pub supports: Vec<String>,
    /// How many times the instance has been started.
    pub incarnation: u64,
    /// How long the member may be silent before it is evicted, in milliseconds.
    pub patience_ms: Option<u64>,
}

/// The error after which the harness restarts a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disconnected {
    /// The library's description.
    pub error: String,
    /// Whether the client was unusable or fenced. Otherwise the workload chose not to go on with it.
    pub is_fatal: bool,
}

/// The arguments of a rebalance callback.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentChange {
    /// The partitions that were added or removed.
    pub partitions: Vec<String>,
    /// The generation, or the member epoch (KIP-848), if the library reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<i32>,
    /// The member id, if the library reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
}

/// Returns `[partition, offset, ...]`, where each offset is the next one to read.
///
/// Commits are frequent, and a flat list needs a quarter of the memory of a JSON object.
pub fn commit_value(offsets: impl IntoIterator<Item = (String, i64)>) -> Value {
    let pairs = offsets.into_iter();
    let items = pairs.flat_map(|(partition, offset)| [partition.into(), offset.into()]);
    Value::Other(serde_json::Value::Array(items.collect()))
}

/// Parses a [`commit_value`].
pub fn commit_offsets(value: &Value) -> Option<Vec<(&str, i64)>> {
    let Value::Other(json) = value else {
        return None;
    };
    let pairs = json.as_array()?.chunks(2);
    pairs
        .map(|pair| Some((pair[0].as_str()?, pair.get(1)?.as_i64()?)))
        .collect()
}

/// When members commit offsets.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum CommitMode {
    /// Before processing, which gives at-most-once delivery.
    Before,
    /// After processing, which gives at-least-once delivery.
    After,
    /// After processing, without waiting for the response.
    Async,
    /// The library commits (`enable.auto.commit`).
    Auto,
}

impl CommitMode {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// How a group moves partitions between members.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
#[strum(parse_err_ty = UnknownChoice, parse_err_fn = UnknownChoice::of::<Self>)]
pub enum RebalanceProtocol {
    /// Every member revokes all its partitions.
    Eager,
    /// Members revoke only the partitions that move (KIP-429).
    Cooperative,
    /// The coordinator assigns partitions incrementally (KIP-848).
    Consumer,
}

impl RebalanceProtocol {
    /// Returns the name used in options and files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The `group` field of the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSettings {
    /// When members commit.
    pub commit: CommitMode,
    /// The rebalance protocol.
    pub rebalance: RebalanceProtocol,
    /// Whether members have a `group.instance.id` (KIP-345).
    pub static_membership: bool,
    /// The consumers' `max.poll.records`.
    pub max_poll_records: u64,
    /// The time in which a healthy group must assign every partition, in milliseconds.
    pub assignment_limit_ms: u64,
    /// Set if the members run random programs of calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub calls: Option<CallSettings>,
}
