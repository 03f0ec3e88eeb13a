//! Determines the stage of replication at which each record was lost.
//!
//! The monitor samples log end offsets only a few times per second. The rules here therefore rely
//! on two facts: a log only grows within a leader epoch, and a stopped or isolated leader
//! replicates nothing.

use std::collections::BTreeMap;
use std::ops::Range;

use plimsoll_checkers::history::History;
use plimsoll_checkers::{DataLoss, FaultEffect, FaultWindow, LostRecord};
use serde::Serialize;

use super::partitions::{Partition, Partitions};
use crate::events::RunEvents;
use crate::evidence::DiskEvidence;
use crate::text::and_list;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "&str")]
pub(crate) enum LossStage {
    /// Only the node that acknowledged the record ever had it.
    NeverReplicated,
    /// A later leader did not have the record. Another replica may have had it.
    NotOnLaterLeader,
    /// A follower had the record, and a failover removed it.
    TruncatedAtFailover,
    /// The record was committed but not synced when the power failed.
    NotSynced,
    /// A disk was damaged or wiped.
    LostWithDisk,
    /// No node had the partition after the faults were healed.
    PartitionVanished,
    Unknown,
}

impl LossStage {
    pub fn label(self) -> &'static str {
        match self {
            Self::NeverReplicated => "never replicated",
            Self::NotOnLaterLeader => "not on a later leader",
            Self::TruncatedAtFailover => "truncated at failover",
            Self::NotSynced => "not synced to disk",
            Self::LostWithDisk => "lost with a disk",
            Self::PartitionVanished => "partition vanished",
            Self::Unknown => "unknown",
        }
    }

    fn because(self, evidence: String) -> Loss {
        Loss {
            stage: self,
            evidence,
        }
    }
}

/// Returns the name used in JSON and CSV.
impl From<LossStage> for &str {
    fn from(stage: LossStage) -> Self {
        match stage {
            LossStage::NeverReplicated => "never-replicated",
            LossStage::NotOnLaterLeader => "not-on-a-later-leader",
            LossStage::TruncatedAtFailover => "truncated-at-fail-over",
            LossStage::NotSynced => "not-synced",
            LossStage::LostWithDisk => "lost-with-a-disk",
            LossStage::PartitionVanished => "partition-vanished",
            LossStage::Unknown => "unknown",
        }
    }
}

/// The classification of one lost record.
#[derive(Serialize)]
pub(crate) struct Loss {
    pub stage: LossStage,
    /// Empty if the stage is unknown.
    pub evidence: String,
}

/// Classifies each record in `lost` by the most specific evidence available.
pub(super) fn classify(
    history: &History,
    events: &RunEvents<'_>,
    partitions: &Partitions<'_>,
    lost: &[LostRecord],
    disks: Option<&DiskEvidence>,
) -> Vec<Loss> {
    if lost.is_empty() {
        return Vec::new();
    }
    let reads = leader_reads(history, partitions, lost);
    let gone = events.named("topic-gone");
    let vanished = Vec::from_iter(
        gone.filter_map(|(_, value)| value["keys"].as_array())
            .flatten(),
    );
    let classify = |record: &LostRecord| {
        let partition = partitions.get(&record.key);
        let fault = responsible_fault(record, &events.faults);
        if let Some(fault) = fault.filter(|fault| {
            fault.description.data_loss == DataLoss::Any || record.destroyed_by.is_some()
        }) {
            let nodes = and_list(&fault.targets);
            let evidence = format!("the {} on {nodes}", fault.description.label);
            return match fault.description.data_loss {
                DataLoss::Unsynced => LossStage::NotSynced.because(evidence),
                _ => LossStage::LostWithDisk.because(evidence),
            };
        }
        if vanished.iter().any(|key| **key == record.key) {
            let evidence = format!("no node had {} after the heal", record.key);
            return LossStage::PartitionVanished.because(evidence);
        }
        let sent_ns = send_time(history, record).unwrap_or(0);
        from_followers(record, sent_ns, partition, fault)
            .or_else(|| from_disks(record, disks?))
            .or_else(|| from_later_leader(record, partition, &reads))
            .unwrap_or_else(|| LossStage::Unknown.because(String::new()))
    };
    lost.iter().map(classify).collect()
}

/// Returns the fault that best explains a loss. In order of preference, that is the fault that
/// destroyed the record, an active fault on the leader, any active fault, the next fault, or the fault that was just healed.
pub(crate) fn responsible_fault<'f>(
    record: &LostRecord,
    faults: &'f [FaultWindow],
) -> Option<&'f FaultWindow> {
    if let Some(id) = record.destroyed_by {
        return faults.iter().find(|fault| fault.id == id);
    }
    let is_active = |fault: &&FaultWindow| record.faults.contains(&fault.id);
    let nearby = record.before_fault.or(record.after_fault);
    faults
        .iter()
        .filter(is_active)
        .find(|fault| record.node.iter().any(|node| fault.targets.contains(node)))
        .or_else(|| faults.iter().find(is_active))
        .or_else(|| faults.iter().find(|fault| Some(fault.id) == nearby))
}

fn send_time(history: &History, record: &LostRecord) -> Option<u64> {
    let ops = history.ops();
    let ack = ops.binary_search_by_key(&record.op, |op| op.index).ok()?;
    Some(ops[history.partner(ack)?].time)
}

fn from_followers(
    record: &LostRecord,
    sent_ns: u64,
    partition: &Partition<'_>,
    fault: Option<&FaultWindow>,
) -> Option<Loss> {
    let (leader, offset) = (record.node.as_deref()?, record.offset?);
    let epoch = partition.ack_epoch(leader, record.acked_ns)?;
    let followers = partition.followers(leader);
    let has_fetched = |node: &&&str| partition.has_fetched(node, epoch, offset);
    if let Some(follower) = followers.iter().find(has_fetched) {
        let evidence = format!("{follower} had replicated offset {offset} in epoch {epoch}");
        return Some(LossStage::TruncatedAtFailover.because(evidence));
    }
    let blocked = fault.map_or(0..0, |fault| replication_outage(fault, leader));
    // A short log is proof only if the follower could not fetch the record afterward. That holds if
    // it leads a later epoch, joined one before the send, or joined one during the outage.
    let never_had_record = |node: &&str| {
        let states = || partition.states.iter().filter(|state| state.node == *node);
        let moved_on =
            states().any(|state| state.epoch > epoch && blocked.contains(&state.time_ns));
        let mut too_short = states().filter(|state| state.ends_before(offset));
        too_short.any(|state| {
            if state.epoch > epoch {
                return state.is_leader || state.time_ns <= sent_ns;
            }
            moved_on && blocked.contains(&state.requested_ns) && blocked.contains(&state.time_ns)
        })
    };
    (!followers.is_empty() && followers.iter().all(never_had_record)).then(|| {
        LossStage::NeverReplicated.because(format!(
            "{} had not reached offset {offset} when replication from {leader} stopped",
            and_list(&followers)
        ))
    })
}

/// Returns the interval in which `fault` kept `leader` from replicating to any follower.
fn replication_outage(fault: &FaultWindow, leader: &str) -> Range<u64> {
    let is_total = match fault.description.effect {
        // A broker keeps replicating during a controlled shutdown.
        FaultEffect::Crash | FaultEffect::Freeze => true,
        FaultEffect::Partition => {
            fault.detail.starts_with("isolate-")
                && !fault.detail.contains(" client plane")
                && !fault.detail.contains(" controller plane")
        }
        _ => false,
    };
    if is_total && fault.targets.iter().any(|target| target == leader) {
        fault.from_ns..fault.to_ns.unwrap_or(u64::MAX)
    } else {
        0..0
    }
}

/// Uses the leader epoch of the record that replaced the lost one. The first offset of an epoch is
/// the log end offset that its leader had when it was elected (KIP-101).
fn from_disks(record: &LostRecord, disks: &DiskEvidence) -> Option<Loss> {
    let (offset, replacement) = (record.offset?, record.replaced_by?);
    disks.replicas(&record.key).iter().find_map(|(node, log)| {
        let position = log.binary_search_by_key(&offset, |stored| stored.offset);
        let stored = log[position.ok()?];
        let epoch = stored.leader_epoch;
        let first = log.get(log.partition_point(|earlier| earlier.leader_epoch < epoch))?;
        // The leader of epoch 0 had no predecessor.
        (stored.value == replacement && epoch > 0 && first.leader_epoch == epoch).then(|| {
            LossStage::NotOnLaterLeader.because(format!(
                "on the disk of {node}, epoch {epoch} begins at offset {}, where its leader's log ended",
                first.offset
            ))
        })
    })
}

/// A value that a consumer read from a leader.
struct LeaderRead<'h> {
    node: &'h str,
    epoch: i64,
    value: i64,
}

/// The last read at the partition and offset of each lost record.
type LeaderReads<'h> = BTreeMap<(&'h str, i64), Option<LeaderRead<'h>>>;

fn leader_reads<'h>(
    history: &'h History,
    partitions: &Partitions<'_>,
    lost: &'h [LostRecord],
) -> LeaderReads<'h> {
    let unread = |record: &'h LostRecord| Some(((record.key.as_str(), record.offset?), None));
    let mut reads: LeaderReads<'_> = lost.iter().filter_map(unread).collect();
    for op in history.ops() {
        for (key, records) in op.value.polled().into_iter().flatten() {
            for &(offset, value) in records {
                if let Some(last) = reads.get_mut(&(key.as_str(), offset))
                    && let Some(node) = op.node.as_deref()
                    && let Some(epoch) = partitions.get(key).claimed_epoch(node, op.time)
                {
                    *last = Some(LeaderRead { node, epoch, value });
                }
            }
        }
    }
    reads
}

/// Looks for a later leader whose log was too short or had another record at the same offset.
fn from_later_leader(
    record: &LostRecord,
    partition: &Partition<'_>,
    reads: &LeaderReads<'_>,
) -> Option<Loss> {
    let offset = record.offset?;
    let ack_epoch = match &record.node {
        Some(node) => partition.ack_epoch(node, record.acked_ns)?,
        None => partition.leader_at(record.acked_ns)?.0,
    };
    let too_short = partition.leader_states().find(|state| {
        state.epoch > ack_epoch && state.requested_ns > record.acked_ns && state.ends_before(offset)
    });
    let evidence = if let Some(state) = too_short {
        let (node, epoch, end) = (state.node, state.epoch, state.log_end?);
        format!("{node} led epoch {epoch} with log end offset {end}")
    } else {
        let read = reads.get(&(record.key.as_str(), offset))?.as_ref();
        let LeaderRead { node, epoch, .. } =
            read.filter(|read| read.epoch > ack_epoch && read.value != record.value)?;
        format!("{node} led epoch {epoch} with another record at offset {offset}")
    };
    Some(LossStage::NotOnLaterLeader.because(evidence))
}
