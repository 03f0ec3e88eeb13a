//! What the harness saw and did in a test of two clusters and a mirror.
//!
//! Sends, barriers and final polls are those of the log workload, on the primary. Records are
//! `(offset, value)` pairs, and a `key` names a partition, such as `log-0`.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

/// Offsets by partition.
pub type Offsets = BTreeMap<String, i64>;

/// The mirror has copied a probe from every partition, so the test can begin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorFound {
    /// The brokers of the primary.
    pub primary: Vec<String>,
    /// The topic of the backup in which the probes appeared.
    pub remote_topic: String,
    /// The id of the group that consumes on the primary.
    pub group: String,
    /// The replicas of the remote topic.
    #[serde(default)]
    pub replicas: Vec<RemoteReplica>,
    /// The values of the records that were written before the test and that the group has not
    /// processed. The history has no send for them, and they matter only to the group's failover.
    #[serde(default)]
    pub unprocessed: Vec<i64>,
    /// The number of record keys, if records have any. See [`record_key`](super::record_key).
    #[serde(default)]
    pub record_keys: Option<NonZeroU32>,
}

/// A replica in the backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteReplica {
    /// The name of its node.
    pub node: String,
    /// The number of its partition.
    pub partition: i32,
    /// Whether it leads that partition.
    pub is_leader: bool,
}

/// Records that a `read_committed` consumer saw in the backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRecords {
    /// The partition of the remote topic.
    pub key: String,
    /// The records. Before the final read, only the first copy of each is recorded.
    pub records: Vec<(i64, i64)>,
    /// Whether they belong to the final read.
    pub is_final: bool,
}

/// Copies in the final read of the backup that lack the record key with which they were sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysChanged {
    /// Their values.
    pub values: Vec<i64>,
}

/// The final read of the backup has reached the end of every partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRead {}

/// The backup has acknowledged a write after a failover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupWrite {
    /// The partition of the remote topic.
    pub key: String,
    /// The record's offset.
    pub offset: i64,
}

/// The group has processed records on the primary. It commits them next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupProcessed {
    /// The partition of the source topic.
    pub key: String,
    /// The records.
    pub records: Vec<(i64, i64)>,
}

/// The group leaves the primary for the backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMoved {
    /// Its last acknowledged commit on the primary.
    pub committed: Offsets,
    /// The offsets that the mirror has committed for it on the backup.
    pub synced: Offsets,
    /// The offsets in its latest checkpoints.
    pub checkpoints: Offsets,
}

impl GroupMoved {
    /// Returns the offsets at which the group continues on the backup.
    pub fn translated(&self) -> &Offsets {
        if self.synced.is_empty() {
            &self.checkpoints
        } else {
            &self.synced
        }
    }
}

/// The group has fetched from the backup at each of its translated offsets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupResumed {}

/// The harness is about to delete the first records of a partition of the source topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceTrimmed {
    /// The partition.
    pub key: String,
    /// The new log start offset.
    pub offset: i64,
}

/// The harness is about to delete the source topic and to create it again. No send is open.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceRecreated {}

/// What the mirror has printed since the harness last shut it down. It is recorded after the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorLog {
    /// The number of lines with a level such as INFO, without those in which a logging library says that
    /// it cannot work.
    pub lines: u64,
    /// The first warnings and errors of each wording that name the source topic.
    pub warnings: Vec<MirrorWarning>,
}

/// A warning or error in a [`MirrorLog`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MirrorWarning {
    /// The line, which may be shortened.
    pub line: String,
    /// The numbers in the whole line.
    pub numbers: Vec<i64>,
    /// Whether the mirror had also printed it, with any numbers, between its previous start and the shutdown.
    pub is_routine: bool,
}

super::observation::observations! {
    MirrorFound = "mirror-found",
    MirrorLog = "mirror-log",
    BackupRecords = "backup-records",
    KeysChanged = "keys-changed",
    BackupRead = "backup-read",
    BackupWrite = "backup-write",
    GroupProcessed = "group-processed",
    GroupMoved = "group-moved",
    GroupResumed = "group-resumed",
    SourceTrimmed = "source-trimmed",
    SourceRecreated = "source-recreated",
}
