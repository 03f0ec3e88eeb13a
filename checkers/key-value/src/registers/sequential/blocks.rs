//! Builds the precedence graph from version blocks and client order.

use std::collections::BTreeMap;

use plimsoll_checkers_core::precedence_graph::PrecedenceGraph;
use plimsoll_linearizability::models::Subhistory;
use plimsoll_linearizability::search::register::{BlockError, NEVER, NONE, RegisterOp, blocks};

/// An op with its key and client.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClientOp {
    pub subhistory: u32,
    /// [`NONE`] for the final read.
    pub client: u32,
    pub invoked: u32,
    pub op: RegisterOp,
}

/// The graph nodes that precede and follow all ops of a block.
#[derive(Debug, Clone, Copy)]
struct Bounds {
    begin: u32,
    end: u32,
}

/// Two consecutive ops of a client on one key that are in different blocks.
#[derive(Debug, Clone, Copy)]
pub(super) struct Switch {
    from_end: u32,
    to_begin: u32,
    steps: [u32; 2],
}

#[derive(Default)]
pub(super) struct Blocks {
    /// By key and first value.
    bounds: BTreeMap<(u32, u32), Bounds>,
    /// The first value of each step's block, or [`NONE`] if the step had no effect.
    block_ids: Vec<u32>,
}

impl Blocks {
    /// Adds every block to `graph`. Fails with the conflicting steps if the values alone are
    /// inconsistent.
    pub fn new(
        subhistories: &[Subhistory],
        steps: &[ClientOp],
        graph: &mut PrecedenceGraph,
    ) -> Result<Self, Vec<u32>> {
        let mut all = Self::default();
        for (subhistory, ops) in (0..).zip(subhistories) {
            let first = all.block_ids.len() as u32;
            let (block_ids, rank) = match blocks(&ops.ops, ops.initial) {
                Ok(blocks) => blocks,
                Err(BlockError::Repeated) => return Err(Vec::new()),
                Err(BlockError::Violation(conflict)) => {
                    return Err(conflict.ops().iter().map(|op| first + op).collect());
                }
            };
            let mut rows: Vec<(u32, u32, u32)> = (first..)
                .zip(block_ids.iter().zip(&rank))
                .map(|(step, (block, rank))| (*block, *rank, step))
                .filter(|(block, ..)| *block != NONE)
                .collect();
            rows.sort_unstable();
            for block in rows.chunk_by(|(left, ..), (right, ..)| left == right) {
                let bounds = add_block(block, steps, graph);
                let (id, ..) = block[0];
                all.bounds.insert((subhistory, id), bounds);
            }
            all.block_ids.extend(block_ids);
            all.begin_with(subhistory, ops.initial, graph);
        }
        Ok(all)
    }

    /// Orders the block of the initial value before all others.
    fn begin_with(&self, subhistory: u32, initial: u32, graph: &mut PrecedenceGraph) {
        let Some(first) = self.bounds.get(&(subhistory, initial)) else {
            return;
        };
        for (_, right) in self.bounds.range((subhistory, 0)..=(subhistory, NONE)) {
            if right.begin != first.begin {
                graph.add(first.end, right.begin);
            }
        }
    }

    fn bounds_of(&self, step: u32, subhistory: u32) -> Option<Bounds> {
        self.bounds
            .get(&(subhistory, self.block_ids[step as usize]))
            .copied()
    }

    /// Totally orders the blocks of each key by where they start in `order`.
    pub fn order_blocks(&self, order: &[u32], graph: &mut PrecedenceGraph) {
        let mut rank = vec![0_u32; order.len()];
        for (at, node) in (0..).zip(order) {
            rank[*node as usize] = at;
        }
        let mut blocks: Vec<(u32, u32, Bounds)> = self
            .bounds
            .iter()
            .map(|((subhistory, _), bounds)| (*subhistory, rank[bounds.begin as usize], *bounds))
            .collect();
        blocks.sort_unstable_by_key(|(subhistory, rank, _)| (*subhistory, *rank));
        for pair in blocks.windows(2) {
            if let [(subhistory, _, earlier), (next_subhistory, _, later)] = pair
                && subhistory == next_subhistory
            {
                graph.add(earlier.end, later.begin);
            }
        }
    }
}

/// Adds the ops of one block to `graph` in rank order.
fn add_block(block: &[(u32, u32, u32)], steps: &[ClientOp], graph: &mut PrecedenceGraph) -> Bounds {
    let ends = block.iter().map(|(.., step)| steps[*step as usize].op.ret);
    let begin = graph.add_ranked(ends.min().unwrap_or(NEVER));
    let mut before = begin;
    for rank in block.chunk_by(|(_, left, _), (_, right, _)| left == right) {
        let after = graph.add_auxiliary();
        for &(.., step) in rank {
            graph.add(before, step);
            graph.add(step, after);
        }
        before = after;
    }
    // This shortcut keeps reported cycles short.
    graph.add(begin, before);
    Bounds { begin, end: before }
}

/// Adds the order of each client's ops. An indeterminate op precedes nothing.
pub(super) fn add_client_order(
    steps: &[ClientOp],
    blocks: &Blocks,
    graph: &mut PrecedenceGraph,
) -> Vec<Switch> {
    let happened = (0..steps.len() as u32).filter(|&step| blocks.block_ids[step as usize] != NONE);
    let client_steps = happened.filter(|&step| steps[step as usize].client != NONE);
    let mut order: Vec<u32> = client_steps.collect();
    order.sort_unstable_by_key(|&at| (steps[at as usize].client, steps[at as usize].invoked));
    let mut switches = Vec::new();
    let mut last: BTreeMap<u32, u32> = BTreeMap::new();
    for client in
        order.chunk_by(|&left, &right| steps[left as usize].client == steps[right as usize].client)
    {
        last.clear();
        let mut before: Option<u32> = None;
        for &at in client {
            let step = &steps[at as usize];
            if let Some(before) = before {
                graph.add(before, at);
            }
            if let Some(&on_key) = last.get(&step.subhistory) {
                let bounds = [on_key, at].map(|at| blocks.bounds_of(at, step.subhistory));
                if let [Some(from), Some(to)] = bounds
                    && from.begin != to.begin
                {
                    graph.add(from.end, to.begin);
                    switches.push(Switch {
                        from_end: from.end,
                        to_begin: to.begin,
                        steps: [on_key, at],
                    });
                }
            }
            if !step.op.is_info() {
                before = Some(at);
                last.insert(step.subhistory, at);
            }
        }
    }
    switches
}

/// Returns the steps in a cycle and the steps that imply its edges between blocks.
pub(super) fn witness(cycle: &[u32], steps: usize, switches: &[Switch]) -> Vec<u32> {
    let mut witness: Vec<u32> = cycle
        .iter()
        .copied()
        .filter(|&node| (node as usize) < steps)
        .collect();
    let next = cycle.iter().cycle().skip(1);
    for (&from, &to) in cycle.iter().zip(next) {
        let matches_edge = |switch: &&Switch| switch.from_end == from && switch.to_begin == to;
        if let Some(switch) = switches.iter().find(matches_edge) {
            witness.extend(switch.steps);
        }
    }
    witness
}
