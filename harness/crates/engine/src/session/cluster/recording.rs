//! Decides what the history records of a node's polls.
//!
//! A change of state is recorded at once, with all partitions. Offsets change all the time, so they are
//! recorded only periodically, and only for the partitions that have moved.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{NodePoll, ReplicaPoll};
use plimsoll_checkers::history::{Observation, Op};

use super::numbering::{NumberedReplica, Numbering};
use crate::session::config::key;
use crate::session::messages::{NodeReport, ReplicaReport};

/// The minimum interval between recorded observations that differ only in offsets.
pub(super) const OFFSET_INTERVAL_NS: u64 = 250_000_000;
/// The interval grows by [`OFFSET_INTERVAL_NS`] for each group of this many partitions.
const PARTITIONS_PER_INTERVAL: u64 = 20;
/// From this time on, offsets are recorded less often, so that the report of a long run fits in memory.
const LONG_RUN_NS: u64 = 1_800_000_000_000;
const LONG_RUN_INTERVAL_FACTOR: u64 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Offsets {
    pub log_end: i64,
    pub high_watermark: i64,
}

impl Offsets {
    fn of(replica: &ReplicaReport) -> Self {
        Self {
            log_end: replica.leo,
            high_watermark: replica.hw,
        }
    }
}

/// What the history already says about one node.
#[derive(Debug, Default)]
pub(super) struct PollRecorder {
    /// When a poll was last recorded.
    recorded_ns: Option<u64>,
    /// The last recorded offsets, by partition number.
    pub offsets: BTreeMap<i32, Offsets>,
}

impl PollRecorder {
    /// Returns the replicas to record of `report`, or `None` if it adds too little to the `previous` one.
    pub fn select<'r>(
        &self,
        previous: Option<&NodeReport>,
        report: Option<&'r NodeReport>,
        numbering: &Numbering,
        now_ns: u64,
    ) -> Option<Vec<NumberedReplica<'r>>> {
        let tracked = report
            .into_iter()
            .flat_map(|report| numbering.tracked(report));
        // If the clients' topics are tracked, do not record the run's own topic. It then only
        // serves to show that a node has loaded its replicas.
        let replicas = tracked.filter(|tracked| {
            !numbering.tracks_all_topics || tracked.replica.topic != numbering.topic
        });
        let Some(recorded_ns) = self.recorded_ns else {
            return Some(replicas.collect());
        };
        if has_changed(previous, report, numbering) {
            return Some(replicas.collect());
        }
        if now_ns < recorded_ns.saturating_add(offset_interval_ns(numbering.own_count, now_ns)) {
            return None;
        }
        let moved = Vec::from_iter(replicas.filter(|tracked| self.has_moved(tracked)));
        (!moved.is_empty()).then_some(moved)
    }

    /// Returns the history entry for `replicas` of the report of `node`, and remembers their offsets.
    pub fn record(
        &mut self,
        node: &str,
        report: Option<&NodeReport>,
        replicas: &[NumberedReplica<'_>],
        now_ns: u64,
    ) -> Op {
        self.recorded_ns = Some(now_ns);
        for tracked in replicas {
            self.offsets
                .insert(tracked.number, Offsets::of(tracked.replica));
        }
        let poll = NodePoll {
            node: node.to_owned(),
            id: report.map(|report| report.node_id.into()),
            up: Some(report.is_some()),
            took_ms: report.map(|report| report.took_ms),
            controller: report
                .and_then(|report| report.controller_leader)
                .map(i64::from),
            partitions: replicas
                .iter()
                .map(|tracked| replica_poll(tracked.replica))
                .collect(),
            failed_dirs: report.map_or(Vec::new(), |report| report.failed_dirs.clone()),
        };
        poll.to_op()
    }

    /// Returns whether the log of a replica is longer than was last recorded.
    pub fn has_grown(&self, tracked: &NumberedReplica<'_>) -> bool {
        let Some(recorded) = self.offsets.get(&tracked.number) else {
            return false;
        };
        let is_known = recorded.log_end >= 0;
        is_known && recorded.log_end < tracked.replica.leo
    }

    fn has_moved(&self, tracked: &NumberedReplica<'_>) -> bool {
        self.offsets.get(&tracked.number) != Some(&Offsets::of(tracked.replica))
    }
}

fn offset_interval_ns(partitions: i32, now_ns: u64) -> u64 {
    let partitions = u64::try_from(partitions).unwrap_or(0);
    let interval_ns = OFFSET_INTERVAL_NS * partitions.div_ceil(PARTITIONS_PER_INTERVAL).max(1);
    if now_ns < LONG_RUN_NS {
        interval_ns
    } else {
        interval_ns * LONG_RUN_INTERVAL_FACTOR
    }
}

/// Returns whether two reports differ in more than their offsets.
fn has_changed(
    before: Option<&NodeReport>,
    now: Option<&NodeReport>,
    numbering: &Numbering,
) -> bool {
    let (Some(before), Some(now)) = (before, now) else {
        return before.is_some() != now.is_some();
    };
    before.controller_leader != now.controller_leader
        || before.failed_dirs != now.failed_dirs
        || !leadership(before, numbering).eq(leadership(now, numbering))
}

/// The part of a replica's report whose change is recorded at once.
#[derive(PartialEq)]
struct Leadership<'r> {
    partition: i32,
    role: &'r str,
    leader: i32,
    leader_epoch: i32,
    isr: &'r [i32],
}

fn leadership<'r>(
    report: &'r NodeReport,
    numbering: &Numbering,
) -> impl Iterator<Item = Leadership<'r>> {
    let replicas = report.partitions.iter();
    replicas
        .filter(|replica| numbering.tracks_all_topics || replica.topic == numbering.topic)
        .map(|replica| Leadership {
            partition: replica.partition,
            role: &replica.role,
            leader: replica.leader,
            leader_epoch: replica.leader_epoch,
            isr: &replica.isr,
        })
}

fn replica_poll(replica: &ReplicaReport) -> ReplicaPoll {
    ReplicaPoll {
        key: key(&replica.topic, replica.partition),
        role: replica.role.clone(),
        leader_id: Some(replica.leader.into()),
        epoch: replica.leader_epoch.into(),
        log_end: Some(replica.leo),
        high_watermark: Some(replica.hw),
        isr: replica.isr.iter().map(|id| i64::from(*id)).collect(),
        bytes: replica.bytes.and_then(|bytes| bytes.try_into().ok()),
        local_start: replica.local_start,
    }
}
