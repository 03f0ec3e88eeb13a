//! What a watch saw of the topics that it does not write to. Brokers are given by their ids.
//!
//! A cluster can have many thousands of partitions. A poll that agrees with the earlier ones is
//! therefore only counted, and each other one is recorded together with what it contradicts.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::acl::AclChange;
use super::name_list::NameList;
use super::quota::QuotaChange;
use super::stoppage::{Activity, RecentChange, Stoppage};
use super::topic::{SettingChange, TopicConfig};

/// A poll of the cluster, of a topic or of one of its partitions that needs an explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The time of the poll, in nanoseconds since the start of the run.
    pub seen_ns: u64,
    /// The topic's name. It is empty if the event is about a node, an ACL or a quota.
    pub topic: String,
    /// The topic's id (KIP-516), if the brokers report one.
    pub topic_id: Option<String>,
    /// The partition's index, unless the event is about the whole topic.
    pub partition: Option<i32>,
    /// The topic's settings when they were last read.
    pub config: TopicConfig,
    /// What the poll showed.
    pub change: WatchedChange,
    /// The change that came just before, if one can explain this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub likely_cause: Option<RecentChange>,
}

/// What a poll showed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WatchedChange {
    /// The log no longer reaches an earlier high watermark.
    ShortLog(ShortLog),
    /// A replica became leader that was not known to be eligible.
    Election {
        /// The last state before the election.
        before: Leadership,
        /// The first state after it.
        after: Leadership,
    },
    /// The partition could not take writes. A later event with the same start replaces this one.
    Outage(WriteOutage),
    /// The log start offset rose for the first time since the topic was changed to keep less.
    Expired {
        /// The offsets that are no longer in the log.
        offsets: Range<i64>,
        /// The settings before the change.
        earlier: TopicConfig,
        /// Whether any group has an offset in the partition.
        has_groups: bool,
    },
    /// The topic became compacted, and no group has an offset in it.
    Compacted {
        /// The number of offsets in its logs.
        records: u64,
    },
    /// Something has stopped working. A later event about the same activity replaces this one.
    Stopped(Stoppage),
    /// It works again.
    Resumed(Activity),
    /// An ACL was added or removed.
    Acl(AclChange),
    /// A quota was set, changed or removed.
    Quota(QuotaChange),
    /// A group's place in the partition changed in another way than by reading.
    Group {
        /// The group's id.
        group: String,
        /// What happened.
        change: OffsetChange,
    },
    /// The topic has other settings, more partitions or fewer replicas.
    Reconfigured {
        /// The last recorded state.
        before: TopicShape,
        /// The new state.
        after: TopicShape,
    },
    /// The brokers have confirmed that the topic with this id no longer exists.
    Gone(GoneTopic),
    /// The client may no longer describe the topic.
    Hidden,
    /// A topic that was gone or hidden is listed again, so it had not been deleted.
    Returned,
}

/// A period in which every poll found that a partition could not take writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteOutage {
    /// The end of the first such poll.
    pub from_ns: u64,
    /// The start of the last such poll, or `from_ns` if there was only one.
    pub until_ns: u64,
    /// Whether a later poll found that the partition could take writes.
    pub is_over: bool,
    /// Whether it lasted to the end of the watch, although the user has not said that the topic may stop.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unresolved: bool,
    /// The number of assigned replicas.
    pub replicas: usize,
    /// What prevented the writes.
    pub obstacle: WriteObstacle,
}

/// Why a partition cannot take writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WriteObstacle {
    /// It has no leader.
    NoLeader,
    /// Its leader, which has this id, does not respond.
    SilentLeader(i32),
    /// Its ISR is too small for `acks=all`.
    SmallIsr {
        /// The size of the ISR.
        in_sync: usize,
        /// `min.insync.replicas`.
        minimum: usize,
    },
}

/// What happened to a group's committed offset, which is that of the next record that it would read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OffsetChange {
    /// The log start offset passed it.
    Overtaken {
        /// The offsets that were removed, and that the group had not committed.
        offsets: Range<i64>,
        /// Whether its consumers can have read these records nevertheless.
        consumers: ConsumerState,
        /// The greatest age that the newest of these records can have had, if it was written during the watch.
        age_ns_max: Option<u64>,
    },
    /// It moved over these offsets while the group had no consumer.
    MovedAhead(Range<i64>),
    /// It moved over these offsets as in a reset, but a consumer that no poll saw may have read them.
    MayHaveMovedAhead(Range<i64>),
    /// It moved back.
    MovedBack(Rewind),
    /// The last move over exactly these offsets has been reversed, before it had any effect.
    Undone(Range<i64>),
    /// It no longer exists. The range is from the last offset to the high watermark.
    Removed(Range<i64>),
    /// The group has an offset again. This replaces the event about its removal.
    Restarted(Restart),
    /// It was in the log, and is now above a high watermark that was read after it.
    BeyondEnd {
        /// The committed offset.
        offset: i64,
        /// The high watermark.
        end: i64,
    },
    /// The topic became compacted while the group had these records left to read.
    Compactable(GroupBacklog),
    /// The group has a new partition to read. A later event about the same partition replaces this one.
    NewPartition(PartitionStart),
}

/// A move of a group's offset toward the start of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rewind {
    /// From the new offset to the old one.
    pub offsets: Range<i64>,
    /// How many of them the group had read, and not skipped.
    pub records: i64,
    /// Whether the group had consumers, which may have moved on before the poll.
    pub had_consumers: bool,
}

/// Where a group has gone on after its offset was removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Restart {
    /// At that offset, because it has been restored.
    Restored,
    /// At the start of the log, so it reads these offsets again.
    Repeated(Range<i64>),
    /// At the end of the log, so it has skipped these offsets.
    Skipped(Range<i64>),
    /// After these offsets. It has skipped them, unless it read the whole log before its first commit.
    SkippedOrRepeated(Range<i64>),
}

/// Where a group starts to read a partition that got records before any member was assigned it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionStart {
    /// Nothing shows whether it reads those records.
    Unknown {
        /// Their number.
        records: i64,
    },
    /// It has read the first of them.
    Beginning,
    /// It has started after these offsets.
    After(Range<i64>),
}

/// What the polls show about the consumers of a group, and so about the records that it has not
/// committed. Of the states of several partitions, the greatest is that of their topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConsumerState {
    /// The group has none.
    #[default]
    Stopped,
    /// They may be stuck, or may have read every record.
    Unknown,
    /// Their own commits show that they lag, although they may have fetched some of the records.
    Behind,
}

/// What a topic held when it was last polled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GoneTopic {
    /// The number of offsets in its logs.
    pub records: u64,
    /// The groups that were behind, by id.
    pub backlogs: BTreeMap<String, GroupBacklog>,
    /// Whether any group had an offset in it.
    pub has_groups: bool,
    /// Whether it had been created during the watch.
    pub is_new: bool,
    /// Whether another topic now has its name.
    pub is_recreated: bool,
    /// Whether a broker returned from an outage without any of its topics, not even the watch's own.
    pub has_vanished: bool,
}

/// The records that a group has not committed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupBacklog {
    /// The number of their offsets.
    pub records: u64,
    /// Whether its consumers can have read them nevertheless.
    pub consumers: ConsumerState,
}

/// What an operator can change about a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicShape {
    /// The number of partitions.
    pub partitions: usize,
    /// The number of replicas of the partition that has the fewest.
    pub replicas: usize,
    /// The settings.
    pub config: TopicConfig,
}

impl TopicShape {
    /// Returns what differs in `after`.
    pub fn changes(&self, after: &Self) -> Vec<SettingChange> {
        let mut changes = self.config.changes(&after.config);
        for (name, from, to) in [
            ("partitions", self.partitions, after.partitions),
            ("replication.factor", self.replicas, after.replicas),
        ] {
            if from != to {
                let (from, to) = (from.to_string(), to.to_string());
                changes.push(SettingChange { name, from, to });
            }
        }
        changes
    }

    /// Says why one restart stops writes although every replica is in sync, if it does.
    pub fn fragility(&self) -> Option<Fragility> {
        Fragility::of(self.replicas, self.replicas, &self.config)
    }
}

/// Why a partition cannot take writes while one broker restarts. The worst reason is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fragility {
    /// It has one replica.
    OneReplica,
    /// It has no more replicas than `min.insync.replicas`.
    NoSpareReplica,
    /// It has enough replicas, but too few of them are in sync.
    FewInSync,
}

impl Fragility {
    /// Returns `None` if a partition with these numbers of replicas can do without any one of them.
    pub fn of(replicas: usize, in_sync: usize, config: &TopicConfig) -> Option<Self> {
        let minimum = usize::from(config.min_insync.unwrap_or(1));
        if replicas <= 1 {
            Some(Self::OneReplica)
        } else if replicas <= minimum {
            Some(Self::NoSpareReplica)
        } else if in_sync <= minimum {
            Some(Self::FewInSync)
        } else {
            None
        }
    }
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
    /// The committed offsets that are above `epoch_end`, by group id.
    pub commits: BTreeMap<String, i64>,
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
    /// Whether the controllers had a majority in the last poll. `None` if they never responded, or no broker did then.
    pub has_quorum: Option<bool>,
    /// Whether no broker responded to the last poll. Nothing is then known about the end of the watch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut_off: bool,
    /// The number of times that another replica became leader.
    pub elections: u64,
    /// The number of those whose winner was last seen outside the ISR, but may have joined it since.
    pub unconfirmed_elections: u64,
    /// The topics with a partition whose log could not be checked.
    pub unchecked: BTreeMap<UncheckedReason, NameList>,
    /// The topics that the client may not describe, or `None` if it cannot find out about them.
    pub hidden: Option<NameList>,
    /// The topics whose settings could not be read.
    pub unread_settings: NameList,
    /// The topics that cannot take writes while one broker restarts.
    pub fragile: BTreeMap<Fragility, NameList>,
    /// The topics that were deleted. A topic may exist again with another id.
    pub deleted: NameList,
    /// The topics whose settings, partitions or replication factor changed.
    pub reconfigured: NameList,
    /// The topics with a partition whose replicas were changed.
    pub reassigned: NameList,
    /// The groups that lost all of their members, and got new ones.
    pub restarted_groups: NameList,
    /// The groups whose offsets were never read, or could no longer be read at the end.
    pub unread_groups: NameList,
    /// The groups with a committed offset that was outside the log when it was first read.
    pub stale_groups: NameList,
    /// The groups without members whose offset moved ahead once, as a reset or a consumer could do.
    pub moved_groups: NameList,
    /// The groups that left records waiting at the end, but may only be stopped or commit rarely.
    pub silent_groups: NameList,
    /// The topics that got no records toward the end, but may only be written now and then.
    pub silent_topics: NameList,
}

impl TopicsFollowed {
    /// Returns whether the polls saw any maintenance of the topics or their groups.
    pub fn has_changes(&self) -> bool {
        let lists = [
            &self.deleted,
            &self.reconfigured,
            &self.reassigned,
            &self.restarted_groups,
        ];
        self.elections > 0 || lists.iter().any(|list| list.count > 0)
    }
}

/// Why a partition's log could not be checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UncheckedReason {
    /// The client lost the permission to describe its topic.
    Hidden,
    /// It had no leader.
    NoLeader,
    /// Its leader did not report the offsets.
    NoOffsets,
    /// The brokers do not report leader epochs.
    NoEpochs,
    /// It could not be read in the leader epoch that it had at the start.
    NoBaseline,
}
