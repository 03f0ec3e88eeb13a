//! Derives each partition's log end offsets, high watermark, leaders and truncations over time.

use std::collections::BTreeMap;

use plimsoll_checkers::timeline::{Leadership, PartitionLeaders};

use crate::events::{ReplicaState, RunEvents};

/// The approximate number of points that a curve keeps.
const MAX_POINTS: u64 = 1_500;

/// Times in nanoseconds with offsets. `None` starts a gap in which the offset is unknown.
pub(super) type Curve = Vec<(u64, Option<i64>)>;

#[derive(Default)]
pub(super) struct PartitionCurves<'e> {
    /// The log end offset of each node.
    pub log_ends: BTreeMap<&'e str, Curve>,
    /// The high watermark according to the leader of the newest epoch.
    pub high_watermark: Curve,
    /// The leader's name and its report, for each new epoch and each change in the size of the ISR.
    pub leaders: Vec<(&'e str, &'e Leadership)>,
    /// Each observation of a shortened log, with the previous and the new log end offset.
    pub truncations: Vec<(&'e ReplicaState, i64, i64)>,
}

/// Returns the curves of the partitions whose log end offsets were observed.
pub(super) fn collect<'e>(events: &'e RunEvents<'e>) -> BTreeMap<&'e str, PartitionCurves<'e>> {
    let mut partitions: BTreeMap<&str, PartitionCurves<'_>> = BTreeMap::new();
    for observation in &events.observations {
        for state in &observation.replicas {
            let current = events
                .timeline
                .leaders
                .of(&state.key)
                .and_then(|leaders| leaders.at(state.time_ns));
            let is_current = current.is_some_and(|current| current.epoch == state.epoch);
            partitions
                .entry(&state.key)
                .or_default()
                .add(state, is_current);
        }
        if observation.is_up == Some(false) {
            let all = partitions.values_mut();
            for curve in all.filter_map(|curves| curves.log_ends.get_mut(observation.node.as_str()))
            {
                curve.push((observation.time_ns, None));
            }
        }
    }
    partitions.retain(|_, curves| !curves.log_ends.is_empty());
    for (key, curves) in &mut partitions {
        let leaders = events.timeline.leaders.of(key);
        curves.leaders = Vec::from_iter(leaders.into_iter().flat_map(PartitionLeaders::claims));
        curves
            .leaders
            .dedup_by_key(|(_, state)| (state.epoch, state.isr.len()));
        let log_ends = curves.log_ends.values_mut();
        for curve in log_ends.chain([&mut curves.high_watermark]) {
            // The monitor records only changes, so the last value holds until the end.
            curve.extend(curve.last().map(|&(_, last)| (events.end_ns, last)));
            *curve = downsample(curve, events.end_ns);
        }
    }
    partitions
}

impl<'e> PartitionCurves<'e> {
    /// Adds a report, which `is_current` unless its leader epoch had ended.
    fn add(&mut self, state: &'e ReplicaState, is_current: bool) {
        if let Some(end) = state.log_end {
            let curve = self.log_ends.entry(&state.node).or_default();
            let previous = curve.iter().rev().find_map(|(_, offset)| *offset);
            if let Some(previous) = previous.filter(|previous| *previous > end) {
                self.truncations.push((state, previous, end));
            }
            curve.push((state.time_ns, Some(end)));
        }
        if state.is_leader() && is_current && state.high_watermark.is_some() {
            let point = (state.time_ns, state.high_watermark);
            self.high_watermark.push(point);
        }
    }

    pub fn max_offset(&self) -> i64 {
        let points = self.log_ends.values().flatten().chain(&self.high_watermark);
        points.filter_map(|(_, offset)| *offset).max().unwrap_or(0)
    }
}

/// Drops points that are too close to their predecessor, but keeps both ends of drops and gaps.
pub(super) fn downsample(curve: &Curve, end_ns: u64) -> Curve {
    let mut kept = Curve::new();
    for (index, &(time_ns, offset)) in curve.iter().enumerate() {
        let precedes_drop = curve.get(index + 1).is_none_or(|(_, next)| *next < offset);
        let is_distinct = kept.last().is_none_or(|&(last_ns, last)| {
            time_ns - last_ns >= end_ns / MAX_POINTS || last.is_none() || last > offset
        });
        if precedes_drop || is_distinct {
            kept.push((time_ns, offset));
        }
    }
    kept
}
