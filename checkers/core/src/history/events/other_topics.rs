//! What a watch saw of the topics that it does not write to. Brokers are given by their ids.
//!
//! A cluster can have many thousands of partitions. A poll that agrees with the earlier ones is
//! therefore only counted, and each other one is recorded together with what it contradicts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The most names that a [`NameList`] keeps.
const NAMES_MAX: usize = 1000;

/// A poll of one partition that needs an explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionEvent {
    /// The time of the poll, in nanoseconds since the start of the run.
    pub seen_ns: u64,
    /// The topic's name.
    pub topic: String,
    /// The topic's id (KIP-516), if the brokers report one.
    pub topic_id: Option<String>,
    /// The partition's index.
    pub partition: i32,
    /// What the poll showed.
    pub change: PartitionChange,
}

/// What a poll showed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionChange {
    /// The log no longer reaches an earlier high watermark.
    ShortLog(ShortLog),
    /// A replica became leader that was not known to be eligible.
    Election {
        /// The last state before the election.
        before: Leadership,
        /// The first state after it.
        after: Leadership,
    },
    /// A group's committed offset was in the log, and no longer is.
    Commit {
        /// The group's id.
        group: String,
        /// The offset of the next record that the group would read.
        offset: i64,
        /// The end of the log that the offset is outside of.
        bound: LogBound,
    },
}

/// A leader's response to OffsetForLeaderEpoch that contradicts earlier offsets (KIP-320). If
/// there is no leader, it is the log end offset of the only replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShortLog {
    /// The earlier offsets.
    pub earlier: Watermark,
    /// The broker that responded.
    pub leader: i32,
    /// The offset at which the earlier epoch ends in that broker's log (exclusive).
    pub epoch_end: i64,
    /// The last epoch in that log that is not after the earlier one.
    pub last_epoch: i32,
    /// The last observed state of each epoch, from the earlier one to that of the response. Epochs
    /// between two polls are missing.
    pub epochs: Vec<Leadership>,
}

/// The committed offsets of a partition in one leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watermark {
    /// The leader epoch.
    pub epoch: i32,
    /// The log start offset, if it was read.
    pub log_start: Option<i64>,
    /// The high watermark (exclusive).
    pub high_watermark: i64,
    /// The last committed record has this epoch or a later one. `None` until a record is committed
    /// between two polls.
    pub record_epoch: Option<i32>,
}

impl Watermark {
    /// Returns whether a log lacks committed offsets, given its response about this epoch. A former
    /// leader can have a log that is long enough, but has other records of an older epoch.
    pub fn is_missing_from(&self, last_epoch: i32, epoch_end: i64) -> bool {
        epoch_end < self.high_watermark || self.record_epoch > Some(last_epoch)
    }
}

/// A limit of the offsets that a group can resume from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LogBound {
    /// The log start offset, which was read before the committed offset.
    Start(i64),
    /// The high watermark, which was read after the committed offset.
    End(i64),
    /// The offset at which the log was truncated. The log may have grown again since.
    Truncation(i64),
}

/// The metadata of a partition in one leader epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leadership {
    /// The leader epoch.
    pub epoch: i32,
    /// The leader, if there is one.
    pub leader: Option<i32>,
    /// The assigned replicas.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966), if they were read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub elr: Option<Vec<i32>>,
}

impl Leadership {
    /// Returns whether the leader of `next` was in the ISR or ELR when it was elected, or `None` if
    /// the two states do not show that.
    pub fn was_eligible(&self, next: &Leadership) -> Option<bool> {
        let leader = next.leader?;
        let mut eligible = self.isr.iter().chain(self.elr.iter().flatten());
        if self.replicas == [leader] || eligible.any(|id| *id == leader) {
            return Some(true);
        }
        // Only a leader can add a replica to the ISR, and there was none in between.
        let is_frozen = self.leader.is_none() && self.epoch.checked_add(1) == Some(next.epoch);
        // An ISR becomes empty only if there is an ELR, which Metadata responses leave out.
        let is_complete = !self.isr.is_empty() || self.elr.is_some();
        (is_frozen && is_complete).then_some(false)
    }
}

/// What a watch followed, and what it could not see. It is recorded at the start and the end of the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicsFollowed {
    /// Whether this is the summary at the start, which is the only one if the watch was killed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_initial: bool,
    /// The number of topics, or `None` if no broker listed them.
    pub topics: Option<u64>,
    /// The number of their partitions.
    pub partitions: u64,
    /// The number of groups whose offsets were read, or `None` if no broker listed its groups.
    pub groups: Option<u64>,
    /// The number of times that another replica became leader.
    pub elections: u64,
    /// The number of those whose winner was last seen outside the ISR, but may have joined it since.
    pub unconfirmed_elections: u64,
    /// The topics with a partition whose log could not be checked.
    pub unchecked: BTreeMap<UncheckedReason, NameList>,
    /// The topics that the client may not describe, or `None` if it cannot find out about them.
    pub hidden: Option<NameList>,
    /// The topics that disappeared from the metadata. A topic may exist again with another id.
    pub deleted: NameList,
    /// The groups that were listed, but whose offsets were never read.
    pub unread_groups: NameList,
    /// The groups with a committed offset that was outside the log when it was first read.
    pub stale_groups: NameList,
}

/// Why a partition's log could not be checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UncheckedReason {
    /// It had no leader.
    NoLeader,
    /// Its leader did not report the offsets.
    NoOffsets,
    /// The brokers do not report leader epochs.
    NoEpochs,
    /// It could not be read in the leader epoch that it had at the start.
    NoBaseline,
}

/// The first of a number of names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameList {
    /// The number of names, including those that are left out.
    pub count: u64,
    /// At most 1,000 names.
    pub names: Vec<String>,
}

impl NameList {
    /// Adds a name.
    pub fn push(&mut self, name: &str) {
        self.count += 1;
        if self.names.len() < NAMES_MAX {
            self.names.push(name.to_owned());
        }
    }
}

impl<T: AsRef<str>> FromIterator<T> for NameList {
    fn from_iter<I: IntoIterator<Item = T>>(names: I) -> Self {
        let mut list = Self::default();
        for name in names {
            list.push(name.as_ref());
        }
        list
    }
}
