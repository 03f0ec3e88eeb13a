//! Sequential consistency (Lamport, 1979) of a register with unique written values.

use super::super::problem::{NEVER, NONE, RegisterOp};
use super::clusters::Clusters;
use super::conflict::Conflict;

/// The reason ops cannot be grouped into blocks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockError {
    /// A value may have been written twice.
    Repeated,
    /// The values conflict regardless of timing.
    Violation(Conflict),
}

/// Returns each op's block and its rank within the block, ignoring real time.
///
/// A block is identified by its first value, and is contiguous in every legal order. An op that had
/// no effect has the block [`NONE`].
///
/// # Errors
/// Returns an error if a value repeats or the values conflict.
pub fn blocks(ops: &[RegisterOp], initial: u32) -> Result<(Vec<u32>, Vec<u32>), BlockError> {
    if ops.iter().any(RegisterOp::is_failed_cas) {
        return Err(BlockError::Repeated);
    }
    let timeless: Vec<RegisterOp> = ops
        .iter()
        .map(|op| RegisterOp {
            inv: 0,
            ret: if op.is_info() { NEVER } else { NEVER - 1 },
            ..*op
        })
        .collect();
    let mut clusters = Clusters::new(&timeless, initial).ok_or(BlockError::Repeated)?;
    clusters.blocks().map_err(BlockError::Violation)?;
    Ok(clusters.ranks())
}

/// Returns whether `ops` are sequentially consistent, or `None` if a value repeats. `process` gives
/// the process of each op.
///
/// Each process must move forward within a block, and the moves between blocks must form no cycle.
pub fn sequential(ops: &[RegisterOp], process: &[u64], initial: u32) -> Option<bool> {
    let (block_of, position) = match blocks(ops, initial) {
        Ok(blocks) => blocks,
        Err(BlockError::Repeated) => return None,
        Err(BlockError::Violation(_)) => return Some(false),
    };
    let mut order: Vec<usize> = (0..ops.len()).filter(|&at| block_of[at] != NONE).collect();
    order.sort_unstable_by_key(|&at| (process[at], ops[at].inv, at));
    let mut edges: Vec<(u32, u32)> = Vec::new();
    let mut before: Option<usize> = None;
    for at in order {
        let last = before.filter(|&last| process[last] == process[at]);
        if let Some(last) = last {
            if block_of[last] == block_of[at] {
                if position[last] > position[at] {
                    return Some(false);
                }
            } else {
                edges.push((block_of[last], block_of[at]));
            }
        }
        // An indeterminate op can take effect after later ops of its process.
        before = if ops[at].is_info() { last } else { Some(at) };
    }
    let back_to_first = edges.iter().any(|(_, to)| *to == initial);
    Some(!back_to_first && acyclic(edges))
}

fn acyclic(mut edges: Vec<(u32, u32)>) -> bool {
    let highest = edges.iter().map(|(from, to)| *from.max(to) + 1).max();
    let nodes = highest.unwrap_or(0) as usize;
    edges.sort_unstable();
    edges.dedup();
    let mut incoming = vec![0_u32; nodes];
    for &(_, to) in &edges {
        incoming[to as usize] += 1;
    }
    let mut free: Vec<u32> = (0..nodes as u32)
        .filter(|&node| incoming[node as usize] == 0)
        .collect();
    let mut passed = 0;
    while let Some(node) = free.pop() {
        let first = edges.partition_point(|(from, _)| *from < node);
        for &(_, to) in edges[first..].iter().take_while(|(from, _)| *from == node) {
            passed += 1;
            incoming[to as usize] -= 1;
            if incoming[to as usize] == 0 {
                free.push(to);
            }
        }
    }
    passed == edges.len()
}
