//! What the harness saw of nodes, instances and replicas. Partitions are named as in `log-0`.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value as Json;

/// A node was started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeStart {
    /// The node's name.
    pub node: String,
    /// How many times it has been started.
    #[serde(default)]
    pub incarnation: u64,
}

/// An exit of a node that a storage fault has hit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeExit {
    /// The node's name.
    pub node: String,
    /// The line of its log that best explains the exit.
    pub cause: String,
    /// What the harness did about it.
    pub next: AfterExit,
    /// How many times it has been started, including any restart after this exit. Not recorded.
    #[serde(skip)]
    pub incarnation: u64,
}

/// The harness's reaction to a [`NodeExit`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AfterExit {
    /// The node was started again.
    #[default]
    Restarted,
    /// The node stays down until its disk is healed.
    AwaitsHeal,
    /// The node has exited too often, and stays down.
    GaveUp,
}

/// A log directory that a running node keeps offline, although its storage faults have been healed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DirOffline {
    /// The node's name.
    pub node: String,
    /// The path, as the node reports it.
    pub dir: String,
}

/// One node's response to the monitor. It is recorded when the node's leadership or ISR changes, and
/// a few times per second while its logs grow. The state between two polls is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodePoll {
    /// The node's name.
    pub node: String,
    /// The node's id.
    pub id: Option<i64>,
    /// Whether it responded.
    pub up: Option<bool>,
    /// The poll's duration, which bounds the age of the response.
    pub took_ms: Option<u64>,
    /// The id of the active controller, if the node knows it.
    #[serde(deserialize_with = "known")]
    pub controller: Option<i64>,
    /// The replicas whose state has changed.
    pub partitions: Vec<ReplicaPoll>,
    /// The log directories that it reports as failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_dirs: Vec<String>,
}

/// The state of one partition according to one node. A negative id, offset or size is read as `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicaPoll {
    /// The partition.
    pub key: String,
    /// The replica's role, such as `leader` or `follower`.
    pub role: String,
    /// The leader's node id.
    #[serde(rename = "leader", deserialize_with = "known")]
    pub leader_id: Option<i64>,
    /// The leader epoch, or -1 for brokers before Kafka 2.1.
    #[serde(rename = "leader_epoch", default = "no_epoch")]
    pub epoch: i64,
    /// The log end offset (exclusive).
    #[serde(rename = "leo", deserialize_with = "known")]
    pub log_end: Option<i64>,
    /// The high watermark (exclusive).
    #[serde(rename = "hw", deserialize_with = "known")]
    pub high_watermark: Option<i64>,
    /// The node ids of the in-sync replicas.
    pub isr: Vec<i64>,
    /// The size of the log on disk, if measured.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "known")]
    pub bytes: Option<u64>,
    /// The first offset on the node's own disk, if the topic has a remote tier (KIP-405).
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "known")]
    pub local_start: Option<i64>,
}

impl ReplicaPoll {
    /// Returns whether the node claims to lead the partition.
    pub fn is_leader(&self) -> bool {
        self.role == "leader"
    }
}

fn no_epoch() -> i64 {
    -1
}

fn known<'de, D: Deserializer<'de>, T: TryFrom<i64>>(input: D) -> Result<Option<T>, D::Error> {
    let number = Option::<i64>::deserialize(input)?.filter(|number| *number >= 0);
    Ok(number.and_then(|number| number.try_into().ok()))
}

/// A change to the list of brokers in a cluster that the harness did not start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The broker's name.
    pub node: String,
    /// The broker's id.
    pub id: i32,
    /// What happened.
    pub change: MemberChange,
    /// The advertised host and port, if they are known.
    pub address: Option<String>,
}

/// A change to one broker's entry in the cluster's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberChange {
    /// The broker is listed, either for the first time or again.
    Joined,
    /// The broker is no longer listed.
    Left,
    /// The broker advertises another address.
    Moved,
    /// The broker is a replica, but has not been listed since the run began.
    Offline,
}

/// A client instance was started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InstanceStart {
    /// The instance's name.
    pub instance: String,
    /// How many times it has been started.
    pub incarnation: u64,
}

/// The process of a client instance has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceExit {
    /// The instance's name.
    pub instance: String,
    /// How many times it has been started.
    #[serde(default)]
    pub incarnation: u64,
    /// The exit code or signal for display, such as `exit status: 1`.
    #[serde(default)]
    pub status: String,
    /// The exit code, unless a signal ended the process.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<i32>,
    /// The number of that signal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signal: Option<i32>,
    /// Whether the harness caused the exit.
    pub expected: bool,
    /// The milliseconds since it was sent SIGTERM, if it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shutdown_ms: Option<u64>,
    /// The size of its log file after an unexpected exit. The next process appends to that file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_bytes: Option<u64>,
    /// Whether a stack trace showed that a producer's library panicked or threw an uncaught exception.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_library_crash: bool,
}

impl InstanceExit {
    /// Returns whether SIGKILL ended the process. A machine that is out of memory also sends that.
    pub fn is_killed(&self) -> bool {
        const SIGKILL: i32 = 9;

        self.signal == Some(SIGKILL)
    }

    /// Returns whether the process aborted or crashed while it was meant to run.
    pub fn is_crash(&self) -> bool {
        // SIGILL, SIGABRT, SIGFPE and SIGSEGV, which a process brings on itself. A full disk can cause SIGBUS.
        const SIGNALS: [i32; 4] = [4, 6, 8, 11];

        !self.expected
            && (self.is_library_crash
                || self.signal.is_some_and(|signal| SIGNALS.contains(&signal)))
    }
}

/// The result of waiting for the cluster to recover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settled {
    /// Whether it recovered within the settle limit.
    pub settled: bool,
    /// The partitions that did not.
    pub unsettled: Vec<String>,
    /// The brokers that still claim leadership in an old epoch.
    pub two_leaders: Vec<StaleLeader>,
    /// The number of readable replicas of each partition that permanently lost some.
    pub replicas_left: BTreeMap<String, usize>,
    /// Whether it is one broker that no fault has touched, and so had nothing to recover from.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_steady: bool,
}

impl Settled {
    /// Creates a result that names no partitions.
    pub fn new(settled: bool) -> Self {
        Self {
            settled,
            ..Self::default()
        }
    }
}

/// A broker that claims leadership in an old leader epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaleLeader {
    /// The partition.
    pub key: String,
    /// The broker.
    pub node: String,
    /// The epoch of its claim.
    pub leader_epoch: i64,
    /// The newest epoch that any replica reports.
    pub newest_epoch: i64,
}

/// The cluster has confirmed that the topic no longer existed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicGone {
    /// The topic.
    pub topic: String,
    /// The partitions of which no broker had a replica.
    pub keys: Vec<String>,
    /// Whether those are all of its partitions.
    pub is_whole_topic: bool,
}

/// Replaces the barrier in a partition that the harness must not write to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEnd {
    /// The partition.
    pub key: String,
    /// The leader's log end offset after the last recorded send.
    pub end: i64,
}

/// Which replicas served the consumers that have `client.rack` (KIP-392). It is recorded once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FollowerReads {
    /// The number of fetches that returned records.
    pub reads: u64,
    /// How many of them a follower is known to have served.
    pub from_followers: u64,
}

/// A replica that the final read left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaUnread {
    /// The partition.
    pub key: String,
    /// The broker.
    pub node: String,
    /// Why it could not be read.
    pub reason: String,
}

/// The contents of one replica of a key-value store, in one round of the final read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaValues {
    /// The node's name.
    pub node: String,
    /// The number of the round.
    #[serde(default)]
    pub round: u64,
    /// One JSON text per sibling, by key.
    pub values: BTreeMap<String, Vec<Json>>,
    /// Whether the node stopped responding partway, so that keys may be missing.
    #[serde(default)]
    pub incomplete: bool,
}

/// A round of the final read that was not conclusive, and whose values are not recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disagreement {
    /// The number of the round.
    pub round: u64,
}
