//! An O(n log n) linearizability check for registers with unique written values.
//!
//! This is the zone algorithm of Gibbons and Korach ("Testing Shared Memories", 1997), extended to
//! read-modify-writes. A write and its reads form a cluster, and read-modify-writes chain clusters
//! into blocks. A block's zone runs from its earliest completion to its latest invocation. If two
//! blocks must each precede the other, there is no linearization. Otherwise sorting the blocks
//! gives one.

mod clusters;
mod conflict;
mod sequential;

pub use conflict::{Conflict, Zone};
pub use sequential::{BlockError, blocks, sequential};

use super::problem::RegisterOp;
use clusters::{Block, Clusters};

/// No op.
const NONE: u32 = super::problem::NONE;

/// The result of the polynomial algorithm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ZoneResult {
    /// A linearization of the ops that took effect.
    Linearizable(Vec<u32>),
    /// No linearization exists.
    Violation(Conflict),
    /// The algorithm does not apply, because a value repeats or there is a failed compare-and-set.
    Repeated,
}

/// Checks whether `ops` are linearizable on a register with value `initial`.
pub fn unique(ops: &[RegisterOp], initial: u32) -> ZoneResult {
    if ops.iter().any(RegisterOp::is_failed_cas) {
        return ZoneResult::Repeated;
    }
    let Some(mut clusters) = Clusters::new(ops, initial) else {
        return ZoneResult::Repeated;
    };
    match clusters.blocks() {
        Err(conflict) => ZoneResult::Violation(conflict),
        Ok((initial_block, blocks)) => match find_zone_conflict(initial_block, &blocks) {
            Some(conflict) => ZoneResult::Violation(conflict),
            None => ZoneResult::Linearizable(clusters.order(blocks)),
        },
    }
}

/// Finds two blocks that must each precede the other in real time.
fn find_zone_conflict(initial_block: Block, blocks: &[Block]) -> Option<Conflict> {
    let soonest = blocks.iter().min_by_key(|block| block.first_end)?;
    if initial_block.last_begin.op != NONE
        && initial_block.last_begin.position > soonest.first_end.position
    {
        return Some(Conflict::InitialReturned {
            read: initial_block.last_begin.op,
            before: soonest.first_end.op,
        });
    }
    let mut sorted: Vec<&Block> = blocks.iter().collect();
    sorted.sort_unstable_by_key(|block| block.first_end);
    // For each prefix of `sorted`, record the two blocks with the latest invocations.
    let mut best: Vec<(usize, usize)> = Vec::with_capacity(sorted.len());
    for at in 0..sorted.len() {
        let begin = |index: usize| sorted[index].last_begin.position;
        let (first, second) = best.last().copied().unwrap_or((at, at));
        best.push(if at == first {
            (at, at)
        } else if begin(at) > begin(first) {
            (at, first)
        } else if first == second || begin(at) > begin(second) {
            (first, at)
        } else {
            (first, second)
        });
    }
    for (at, block) in sorted.iter().enumerate() {
        let within =
            sorted.partition_point(|other| other.first_end.position < block.last_begin.position);
        let Some(&(first, second)) = within.checked_sub(1).and_then(|last| best.get(last)) else {
            continue;
        };
        let rival = if first == at { second } else { first };
        if rival != at && sorted[rival].last_begin.position > block.first_end.position {
            let zone = |block: &Block| Zone {
                first_to_end: block.first_end.op,
                last_to_begin: block.last_begin.op,
            };
            return Some(Conflict::Zones {
                first: zone(block),
                other: zone(sorted[rival]),
            });
        }
    }
    None
}
