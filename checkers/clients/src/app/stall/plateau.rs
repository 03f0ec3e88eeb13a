//! Finds the periods in which the committed offset of a partition stood still.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Op;

use crate::Facts;

/// A period in which the committed offset of a partition did not change.
pub(super) struct Plateau<'f> {
    pub partition: &'f str,
    pub offset: i64,
    /// The first observation of the offset.
    pub first: &'f Op,
    /// The last observation of the offset.
    pub last: &'f Op,
    /// When the next offset was first seen, if it is higher.
    pub moved_ns: Option<u64>,
}

impl Plateau<'_> {
    pub fn duration_ns(&self) -> u64 {
        self.last.time.saturating_sub(self.first.time)
    }
}

/// Returns the plateaus of all partitions until the drain, in order of their start.
pub(super) fn plateaus<'f>(facts: &'f Facts<'_>) -> Vec<Plateau<'f>> {
    let mut plateaus: Vec<Plateau<'_>> = Vec::new();
    let mut latest_indices: BTreeMap<&str, usize> = BTreeMap::new();
    let end = facts.drain_event().map_or(u64::MAX, |op| op.index);
    for commit in facts.commits.iter().filter(|commit| commit.op.index < end) {
        for (partition, &offset) in &commit.offsets {
            if let Some(&index) = latest_indices.get(partition.as_str()) {
                let latest = &mut plateaus[index];
                if offset == latest.offset {
                    latest.last = commit.op;
                    continue;
                }
                if offset > latest.offset {
                    latest.moved_ns = Some(commit.op.time);
                }
            }
            latest_indices.insert(partition, plateaus.len());
            plateaus.push(Plateau {
                partition,
                offset,
                first: commit.op,
                last: commit.op,
                moved_ns: None,
            });
        }
    }
    plateaus
}
