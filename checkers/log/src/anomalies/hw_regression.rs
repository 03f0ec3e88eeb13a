//! `hw-regression`: a replica's high watermark decreased within one incarnation and leader epoch.
//!
//! It may decrease after a restart or a leader change, because a new leader starts from the value
//! it had as a follower (KIP-207). A follower also adopts its new leader's value. The check
//! therefore uses only responses with a known leader epoch and, if leaders were observed, only
//! those of that epoch's leader.

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{Op, ReadInfo};

use super::{AnomalyCheck, Detector};
use crate::anomalies::FindingSink;
use crate::facts::records::{Event, Read};
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::HwRegression,
    definition: "a high watermark decreased within one incarnation and leader epoch",
    find: Detector::Partition(find),
};

/// The scope in which a high watermark is monotonic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ReplicaEpoch {
    replica: i32,
    incarnation: u64,
    leader_epoch: i32,
}

impl ReplicaEpoch {
    /// Returns the scope of a successful read whose response names its replica and leader epoch.
    pub(super) fn of(read: &Read<'_>) -> Option<Self> {
        let info = read.info?;
        let is_known = read.ok && info.replica >= 0 && info.leader_epoch >= 0;
        is_known.then_some(Self {
            replica: info.replica,
            incarnation: info.incarnation,
            leader_epoch: info.leader_epoch,
        })
    }

    /// Returns whether the replica can have been the leader of `partition` in this epoch.
    pub(super) fn may_lead(self, facts: &Facts<'_>, partition: &Partition<'_>) -> bool {
        let leaders = &facts.timeline.leaders;
        leaders.may_lead(partition.key, self.leader_epoch.into(), self.replica.into())
    }
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let mut highest: BTreeMap<ReplicaEpoch, (i64, u32)> = BTreeMap::new();
    let mut floors: Vec<Option<(i64, u32)>> = vec![None; partition.reads.len()];
    for &event in &partition.events {
        match event {
            Event::ReadInvoked(row) => {
                let epoch = epoch(&partition.reads[row as usize]);
                if let Some(floor) = epoch.and_then(|(epoch, _)| highest.get(&epoch)) {
                    floors[row as usize] = Some(*floor);
                }
            }
            Event::ReadReturned(row) => {
                let read = &partition.reads[row as usize];
                let Some((epoch, hw)) = epoch(read) else {
                    continue;
                };
                if let Some((floor, earlier_row)) = floors[row as usize]
                    && floor > hw
                    && epoch.may_lead(facts, partition)
                {
                    let before = facts.op(partition.reads[earlier_row as usize].completion);
                    report(
                        partition,
                        before,
                        facts.op(read.completion),
                        (floor, hw),
                        facts.index(read.invoke),
                        sink,
                    );
                }
                if highest.get(&epoch).is_none_or(|&(highest, _)| hw > highest) {
                    highest.insert(epoch, (hw, row));
                }
            }
            Event::SendInvoked(_) | Event::SendReturned(_) => {}
        }
    }
}

fn epoch(read: &Read<'_>) -> Option<(ReplicaEpoch, i64)> {
    let epoch = ReplicaEpoch::of(read)?;
    let hw = read.info?.hw;
    (hw >= 0).then_some((epoch, hw))
}

fn report(
    partition: &Partition<'_>,
    before: &Op,
    after: &Op,
    (high, low): (i64, i64),
    invoked: u64,
    sink: &mut FindingSink,
) {
    let info = |op: &Op| op.reads.get(partition.key).cloned();
    let same = |first: &ReadInfo, second: &ReadInfo| {
        (first.replica, first.incarnation, first.leader_epoch)
            == (second.replica, second.incarnation, second.leader_epoch)
    };
    let (Some(first), Some(second)) = (info(before), info(after)) else {
        return;
    };
    let proved = same(&first, &second) && first.hw > second.hw && before.index < invoked;
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(low),
            ops: vec![before.index, after.index],
            time_ns: after.time,
            message: format!(
                "The high watermark of {} at replica {} fell from {high} to {low} within leader epoch {}.",
                partition.key, first.replica, first.leader_epoch,
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
