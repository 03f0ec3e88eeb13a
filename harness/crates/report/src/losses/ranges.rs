//! Groups lost records into contiguous ranges, because one failover usually loses many at once.

use std::collections::BTreeMap;

use plimsoll_checkers::{CauseKind, FaultWindow, LossCause, LostRecord};

use crate::events::fault_label;
use plimsoll_console::numbers::counted;
use plimsoll_console::text::join;

/// Consecutive offsets of one partition that have the same leader and cause.
pub(crate) struct LostRange {
    /// Indices into the verdict's lost records, in order of offset. Never empty.
    pub indices: Vec<usize>,
}

impl LostRange {
    pub fn records<'v>(&self, lost: &'v [LostRecord]) -> Vec<&'v LostRecord> {
        self.indices.iter().map(|&index| &lost[index]).collect()
    }
}

/// Returns the ranges in order of partition and offset. They overlap if an offset was lost twice.
pub(super) fn group(lost: &[LostRecord]) -> Vec<LostRange> {
    let origin = |index: &usize| (&lost[*index].key, &lost[*index].node, lost[*index].cause);
    let mut order = Vec::from_iter(0..lost.len());
    order.sort_by_key(|index| (origin(index), lost[*index].offset));
    let is_next = |a: &usize, b: &usize| {
        origin(a) == origin(b)
            && lost[*a].offset.and_then(|offset| offset.checked_add(1)) == lost[*b].offset
    };
    let chunks = order.chunk_by(is_next);
    let mut ranges = Vec::from_iter(chunks.map(|chunk| LostRange {
        indices: chunk.to_vec(),
    }));
    ranges.sort_by_key(|range| (&lost[range.indices[0]].key, lost[range.indices[0]].offset));
    ranges
}

/// Lists the faults that took part in `cause`, as in "network partition n1; kill n1".
pub(crate) fn fault_labels(cause: &LossCause, faults: &[FaultWindow]) -> String {
    let involved = faults
        .iter()
        .filter(|fault| cause.faults.contains(&fault.id));
    join(involved.map(fault_label), "; ")
}

/// Lists the lost records of each kind of cause, as in "leader change (48 records)".
pub(crate) fn by_cause(causes: &BTreeMap<CauseKind, u64>) -> String {
    let each = causes
        .iter()
        .map(|(kind, records)| format!("{} ({})", kind.label(), counted(*records, "record")));
    join(each, ", ")
}
