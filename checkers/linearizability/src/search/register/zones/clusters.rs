//! Groups ops into one cluster per value, and chains the clusters into blocks.

use super::super::problem::{NEVER, NONE, RegisterOp};
use super::conflict::Conflict;

/// A sequence of ops that has a fixed order and cannot be interleaved with another write.
#[derive(Debug, Clone, Copy)]
pub(super) struct Block {
    pub root: u32,
    /// The earliest completion.
    pub first_end: Bound,
    /// The latest invocation.
    pub last_begin: Bound,
}

/// The invocation or completion at one end of a block's zone. Bounds are ordered by position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Bound {
    pub position: u32,
    pub op: u32,
}

pub(super) struct Clusters<'o> {
    ops: &'o [RegisterOp],
    initial: u32,
    writer: Vec<u32>,
    /// The read-modify-write that replaced a value.
    successor: Vec<u32>,
    kept: Vec<bool>,
    /// The reads of value `v` are `reads[starts[v]..starts[v + 1]]`, in invocation order.
    starts: Vec<u32>,
    reads: Vec<u32>,
}

impl<'o> Clusters<'o> {
    /// Builds the clusters. Returns `None` if a value was written twice.
    pub fn new(ops: &'o [RegisterOp], initial: u32) -> Option<Self> {
        let highest = |value: u32| if value == NONE { 0 } else { value as usize + 1 };
        let each = ops.iter().map(|op| highest(op.from).max(highest(op.to)));
        let values = each.fold(highest(initial), usize::max);
        let mut writer = vec![NONE; values];
        for (at, op) in (0..).zip(ops) {
            if op.is_read() {
                continue;
            }
            let known = &mut writer[op.to as usize];
            if *known != NONE || op.to == initial {
                return None;
            }
            *known = at;
        }
        let mut clusters = Self {
            ops,
            initial,
            writer,
            successor: vec![NONE; values],
            kept: Vec::new(),
            starts: vec![0; values + 1],
            reads: Vec::new(),
        };
        clusters.keep();
        clusters.gather_reads();
        Some(clusters)
    }

    /// Marks the ops that took effect. An indeterminate op counts only if its value was observed.
    fn keep(&mut self) {
        self.kept = self.ops.iter().map(|op| !op.is_info()).collect();
        let ended = self.ops.iter().filter(|op| !op.is_info() && !op.is_blind());
        let mut observed: Vec<u32> = ended.map(|op| op.from).collect();
        while let Some(value) = observed.pop() {
            let writer = self.writer[value as usize];
            if writer == NONE || self.kept[writer as usize] {
                continue;
            }
            self.kept[writer as usize] = true;
            let from = self.ops[writer as usize].from;
            if from != NONE {
                observed.push(from);
            }
        }
    }

    fn gather_reads(&mut self) {
        let is_read = |op: &&RegisterOp| op.is_read() && !op.is_info();
        for op in self.ops.iter().filter(is_read) {
            self.starts[op.from as usize + 1] += 1;
        }
        for at in 1..self.starts.len() {
            self.starts[at] += self.starts[at - 1];
        }
        let mut next = self.starts.clone();
        self.reads = vec![0; next[next.len() - 1] as usize];
        for (at, op) in (0..).zip(self.ops) {
            if is_read(&op) {
                let position = &mut next[op.from as usize];
                self.reads[*position as usize] = at;
                *position += 1;
            }
        }
        for value in 0..self.starts.len() - 1 {
            let range = self.starts[value] as usize..self.starts[value + 1] as usize;
            let ops = self.ops;
            self.reads[range].sort_unstable_by_key(|&at| (ops[at as usize].inv, at));
        }
    }

    fn reads_of(&self, value: u32) -> &[u32] {
        let range = self.starts[value as usize]..self.starts[value as usize + 1];
        &self.reads[range.start as usize..range.end as usize]
    }

    /// Returns the block of the initial value and all other blocks.
    pub fn blocks(&mut self) -> Result<(Block, Vec<Block>), Conflict> {
        self.link()?;
        let mut walked = 0;
        let first = self.block(self.initial, NONE, &mut walked)?;
        let mut blocks = Vec::new();
        for (at, op) in (0..).zip(self.ops) {
            if op.is_blind() && self.kept[at as usize] {
                blocks.push(self.block(op.to, at, &mut walked)?);
            }
        }
        let rmws = (0..self.ops.len()).filter(|&at| self.is_link(at)).count();
        if walked < rmws {
            return Err(self.cycle());
        }
        Ok((first, blocks))
    }

    fn is_link(&self, at: usize) -> bool {
        self.kept[at] && !self.ops[at].is_blind() && !self.ops[at].is_read()
    }

    fn link(&mut self) -> Result<(), Conflict> {
        for (at, op) in (0..).zip(self.ops) {
            if op.is_blind() || !self.kept[at as usize] {
                continue;
            }
            if op.from != self.initial && self.writer[op.from as usize] == NONE {
                return Err(Conflict::Unwritten { read: at });
            }
            if op.is_read() {
                continue;
            }
            let successor = &mut self.successor[op.from as usize];
            if *successor != NONE {
                let first = *successor;
                return Err(Conflict::TwoSuccessors { first, second: at });
            }
            *successor = at;
        }
        Ok(())
    }

    /// Follows the read-modify-writes from `value`, which `writer` wrote, and checks the order.
    fn block(&self, value: u32, writer: u32, walked: &mut usize) -> Result<Block, Conflict> {
        let mut block = Block {
            root: value,
            first_end: Bound {
                position: NEVER,
                op: NONE,
            },
            last_begin: Bound {
                position: 0,
                op: NONE,
            },
        };
        let (mut value, mut writer) = (value, writer);
        loop {
            if writer != NONE {
                self.add_to_block(&mut block, writer, true)?;
            }
            // Reads of the same value can be in any order, so they are not compared with each
            // other.
            let before = block.last_begin;
            for &read in self.reads_of(value) {
                let late = self.ops[read as usize].ret < before.position;
                if late {
                    return Err(Conflict::Order {
                        early: before.op,
                        late: read,
                    });
                }
                self.add_to_block(&mut block, read, false)?;
            }
            writer = self.successor[value as usize];
            if writer == NONE {
                return Ok(block);
            }
            *walked += 1;
            value = self.ops[writer as usize].to;
        }
    }

    fn add_to_block(&self, block: &mut Block, at: u32, checked: bool) -> Result<(), Conflict> {
        let op = &self.ops[at as usize];
        if checked && op.ret < block.last_begin.position {
            let early = block.last_begin.op;
            return Err(Conflict::Order { early, late: at });
        }
        if op.ret < block.first_end.position {
            block.first_end = Bound {
                position: op.ret,
                op: at,
            };
        }
        if block.last_begin.op == NONE || op.inv > block.last_begin.position {
            block.last_begin = Bound {
                position: op.inv,
                op: at,
            };
        }
        Ok(())
    }

    /// Returns a cycle among the read-modify-writes that are unreachable from any blind write.
    fn cycle(&self) -> Conflict {
        let mut reached = vec![false; self.ops.len()];
        let blind = self.ops.iter().filter(|op| op.is_blind());
        let roots = blind.map(|op| op.to).chain([self.initial]);
        for root in roots {
            let mut link = self.successor[root as usize];
            while link != NONE && !std::mem::replace(&mut reached[link as usize], true) {
                link = self.successor[self.ops[link as usize].to as usize];
            }
        }
        let lost = (0..self.ops.len()).find(|&at| self.is_link(at) && !reached[at]);
        let mut ops = Vec::new();
        let mut at = lost.map_or(NONE, |at| at as u32);
        // The predecessor of an unreachable op is also unreachable, so walking backward finds the
        // cycle.
        let mut met = vec![false; self.ops.len()];
        while at != NONE && !std::mem::replace(&mut met[at as usize], true) {
            ops.push(at);
            at = self.writer[self.ops[at as usize].from as usize];
        }
        let begin = ops.iter().position(|&op| op == at).unwrap_or(0);
        Conflict::Cycle {
            ops: ops.split_off(begin),
        }
    }

    /// Returns a linearization by sorting the blocks by zone.
    pub fn order(&self, mut blocks: Vec<Block>) -> Vec<u32> {
        blocks.sort_unstable_by_key(|block| {
            let (end, begin) = (block.first_end.position, block.last_begin.position);
            (end.min(begin), begin > end, block.root)
        });
        let mut order = Vec::with_capacity(self.ops.len());
        self.push_block(self.initial, &mut order);
        for block in &blocks {
            order.push(self.writer[block.root as usize]);
            self.push_block(block.root, &mut order);
        }
        order
    }

    /// Returns each op's block and its rank within the block. The block is [`NONE`] if the op had
    /// no effect.
    pub fn ranks(&self) -> (Vec<u32>, Vec<u32>) {
        let mut block_of = vec![NONE; self.ops.len()];
        let mut position = vec![0; self.ops.len()];
        let blind = (0..self.ops.len()).filter(|&at| self.ops[at].is_blind() && self.kept[at]);
        let roots = blind.map(|at| self.ops[at].to).chain([self.initial]);
        for root in roots {
            let mut value = root;
            let mut writer = self.writer[root as usize];
            let mut rank = 0;
            loop {
                if writer != NONE {
                    (block_of[writer as usize], position[writer as usize]) = (root, rank);
                }
                for &read in self.reads_of(value) {
                    (block_of[read as usize], position[read as usize]) = (root, rank + 1);
                }
                writer = self.successor[value as usize];
                if writer == NONE {
                    break;
                }
                value = self.ops[writer as usize].to;
                rank += 2;
            }
        }
        (block_of, position)
    }

    fn push_block(&self, mut value: u32, order: &mut Vec<u32>) {
        loop {
            order.extend_from_slice(self.reads_of(value));
            let link = self.successor[value as usize];
            if link == NONE {
                return;
            }
            order.push(link);
            value = self.ops[link as usize].to;
        }
    }
}
