//! Verifies a conflict directly against the ops, independently of the algorithm that found it.

use super::super::problem::{NONE, RegisterOp};
use super::super::zones::Conflict;

/// Returns the ops of a conflict and the writes that they observed.
pub(in super::super) fn conflict_ops(ops: &[RegisterOp], conflict: &Conflict) -> Vec<u32> {
    let mut witness = conflict.ops();
    for at in conflict.ops() {
        let from = ops[at as usize].from;
        let writer = (0..)
            .zip(ops)
            .find(|(_, op)| op.to == from && !op.is_read());
        if let (true, Some((writer, _))) = (from != NONE, writer) {
            witness.push(writer);
        }
    }
    witness.sort_unstable();
    witness.dedup();
    witness
}

/// Returns whether `ops` really contain the conflict.
pub(in super::super) fn verify(ops: &[RegisterOp], initial: u32, conflict: &Conflict) -> bool {
    let writes = WriteIndex::new(ops, initial);
    let op = |at: u32| &ops[at as usize];
    let precedes = |a: u32, b: u32| op(a).ret < op(b).inv;
    match conflict {
        Conflict::Unwritten { read } => {
            op(*read).from != initial && writes.writer(op(*read).from).is_none()
        }
        Conflict::TwoSuccessors { first, second } => {
            let value = op(*first).from;
            first != second
                && value == op(*second).from
                && !op(*first).is_read()
                && !op(*second).is_read()
                && writes.happened(*first)
                && writes.happened(*second)
                && writes.occurs_once(value)
        }
        Conflict::Cycle { ops: cycle } => {
            let next = cycle.iter().cycle().skip(1);
            let mut pairs = cycle.iter().zip(next);
            !cycle.is_empty()
                && writes.happened(cycle[0])
                && pairs.all(|(a, b)| op(*a).from == op(*b).to && writes.occurs_once(op(*a).from))
        }
        Conflict::Order { early, late } => {
            precedes(*late, *early) && writes.comes_before(*early, *late)
        }
        Conflict::Zones { first, other } => {
            let roots = [
                first.first_to_end,
                first.last_to_begin,
                other.first_to_end,
                other.last_to_begin,
            ]
            .map(|at| writes.root(at));
            roots[0].is_some()
                && roots[0] == roots[1]
                && roots[2].is_some()
                && roots[2] == roots[3]
                && roots[0] != roots[2]
                && precedes(first.first_to_end, other.last_to_begin)
                && precedes(other.first_to_end, first.last_to_begin)
        }
        Conflict::InitialReturned { read, before } => {
            writes.root(*read) == Some(NONE)
                && writes.root(*before).is_some_and(|root| root != NONE)
                && precedes(*before, *read)
        }
    }
}

struct WriteIndex<'o> {
    ops: &'o [RegisterOp],
    initial: u32,
    /// For each value, the number of writes and one op that writes it.
    written: Vec<(u32, u32)>,
}

impl<'o> WriteIndex<'o> {
    fn new(ops: &'o [RegisterOp], initial: u32) -> Self {
        let named = ops.iter().flat_map(|op| [op.from, op.to]).chain([initial]);
        let named = named.filter(|value| *value != NONE);
        let values = named.max().map_or(0, |value| value as usize + 1);
        let mut written = vec![(0, NONE); values];
        if initial != NONE {
            written[initial as usize] = (1, NONE);
        }
        for (at, op) in (0..).zip(ops).filter(|(_, op)| !op.is_read()) {
            let (count, writer) = &mut written[op.to as usize];
            *count += 1;
            *writer = at;
        }
        Self {
            ops,
            initial,
            written,
        }
    }

    fn writer(&self, value: u32) -> Option<u32> {
        let (_, writer) = self.written[value as usize];
        (writer != NONE).then_some(writer)
    }

    fn occurs_once(&self, value: u32) -> bool {
        let (count, _) = self.written[value as usize];
        count == 1
    }

    /// Returns whether the op completed or was observed by an op that took effect.
    fn happened(&self, at: u32) -> bool {
        let mut at = at;
        for _ in 0..=self.ops.len() {
            let op = &self.ops[at as usize];
            if !op.is_info() {
                return true;
            }
            let mut observers = (0..)
                .zip(self.ops)
                .filter(|(_, observer)| observer.from == op.to);
            let ended = observers.clone().any(|(_, observer)| !observer.is_info());
            match (ended, observers.next()) {
                (true, _) => return true,
                (false, Some((observer, _))) => at = observer,
                (false, None) => return false,
            }
        }
        false
    }

    /// Returns the register's value after the op.
    fn value_after(&self, at: u32) -> u32 {
        let op = &self.ops[at as usize];
        if op.is_read() { op.from } else { op.to }
    }

    /// Returns the blind write that the op's value derives from, or [`NONE`] for the initial value.
    fn root(&self, at: u32) -> Option<u32> {
        let mut value = self.value_after(at);
        for _ in 0..=self.ops.len() {
            if value == self.initial {
                return Some(NONE);
            }
            let writer = self.writer(value)?;
            let op = &self.ops[writer as usize];
            if !self.occurs_once(value) {
                return None;
            }
            if op.is_blind() {
                return Some(writer);
            }
            value = op.from;
        }
        None
    }

    /// Returns whether `late` depends on the value that `early` read or wrote, directly or
    /// transitively.
    fn comes_before(&self, early: u32, late: u32) -> bool {
        let observed = self.value_after(early);
        let op = &self.ops[late as usize];
        // Follow the chain of read-modify-writes backward from `late`.
        let mut value = op.from;
        if self.ops[early as usize].is_read() && op.is_read() && value == observed {
            return false;
        }
        for _ in 0..=self.ops.len() {
            if value == NONE || !self.occurs_once(value) {
                return false;
            }
            if value == observed {
                return true;
            }
            let Some(writer) = self.writer(value) else {
                return false;
            };
            value = self.ops[writer as usize].from;
        }
        false
    }
}
