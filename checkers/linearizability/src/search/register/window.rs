//! Indexes the pending ops by the values that they read and write.

use super::mask::Mask;
use super::problem::{NONE, Problem};

/// The ops that are pending at one event. The window can move in both directions.
#[derive(Debug)]
pub(super) struct Window<const W: usize> {
    /// Index of the next event.
    pub next: usize,
    /// Op in each slot.
    pub op_in: Vec<u32>,
    /// For each slot, the other pending ops with equal arguments that complete sooner.
    pub sooner: Vec<Mask<W>>,
    /// Pending reads by value.
    pub reads_of: Vec<Mask<W>>,
    /// Pending failed compare-and-sets, by expected value.
    pub failed_cas_by_value: Vec<Mask<W>>,
    pub others: Mask<W>,
    /// Pending writes by value.
    pub writes_of: Vec<Mask<W>>,
    /// Pending read-modify-writes, by expected value.
    pub rmws_from: Vec<Mask<W>>,
    pub reads: Mask<W>,
    pub writes: Mask<W>,
    pub rmws: Mask<W>,
    /// The number of invoked indeterminate ops in each class.
    pub started: Vec<u32>,
}

impl<const W: usize> Window<W> {
    pub fn new(problem: &Problem<'_>) -> Self {
        let by_value = vec![Mask::EMPTY; problem.values];
        Self {
            next: 0,
            op_in: vec![NONE; problem.slots as usize],
            sooner: vec![Mask::EMPTY; problem.slots as usize],
            reads_of: by_value.clone(),
            failed_cas_by_value: by_value.clone(),
            others: Mask::EMPTY,
            writes_of: by_value.clone(),
            rmws_from: by_value,
            reads: Mask::EMPTY,
            writes: Mask::EMPTY,
            rmws: Mask::EMPTY,
            started: vec![0; problem.classes.len()],
        }
    }

    /// Returns the pending reads that are legal in `state`.
    #[inline]
    pub fn reads_in(&self, state: u32) -> Mask<W> {
        let others = self
            .others
            .without(self.failed_cas_by_value[state as usize]);
        self.reads_of[state as usize].or(others)
    }

    /// Advances by one event.
    #[inline]
    pub fn forward(&mut self, problem: &Problem<'_>) {
        let event = problem.events[self.next];
        self.toggle(problem, event.op(), !event.is_return());
        self.next += 1;
    }

    /// Moves forward or backward to just before event `to`.
    pub fn seek(&mut self, problem: &Problem<'_>, to: usize) {
        while self.next > to {
            self.next -= 1;
            let event = problem.events[self.next];
            self.toggle(problem, event.op(), event.is_return());
        }
        while self.next < to {
            self.forward(problem);
        }
    }

    #[inline]
    fn toggle(&mut self, problem: &Problem<'_>, at: usize, open: bool) {
        let op = &problem.ops[at];
        let slot_or_class = problem.slot_or_class[at];
        if op.is_info() {
            let started = &mut self.started[slot_or_class as usize];
            *started = if open { *started + 1 } else { *started - 1 };
            return;
        }
        let bit = Mask::single(slot_or_class);
        let (value_mask, all) = if op.is_failed_cas() {
            self.others = self.others.xor(bit);
            (
                &mut self.failed_cas_by_value[op.from as usize],
                &mut self.reads,
            )
        } else if op.is_read() {
            (&mut self.reads_of[op.from as usize], &mut self.reads)
        } else if op.is_blind() {
            (&mut self.writes_of[op.to as usize], &mut self.writes)
        } else {
            (&mut self.rmws_from[op.from as usize], &mut self.rmws)
        };
        let others = value_mask.without(bit);
        *value_mask = value_mask.xor(bit);
        *all = all.xor(bit);
        if open {
            self.op_in[slot_or_class as usize] = at as u32;
        }
        if !op.is_read() {
            self.rank(problem, at, others, open);
        }
    }

    /// Updates `sooner` when op `at` enters or leaves the window. `others` are the ops on the same
    /// value.
    #[inline]
    fn rank(&mut self, problem: &Problem<'_>, at: usize, mut others: Mask<W>, open: bool) {
        let op = &problem.ops[at];
        let slot = problem.slot_or_class[at];
        let mut sooner = Mask::EMPTY;
        while let Some(other_slot) = others.pop() {
            let other_at = self.op_in[other_slot as usize];
            let other = &problem.ops[other_at as usize];
            if other.to != op.to {
                continue;
            }
            let ends_later = (other.ret, other_at) > (op.ret, at as u32);
            if !ends_later {
                sooner = sooner.or(Mask::single(other_slot));
            }
            let other_mask = &mut self.sooner[other_slot as usize];
            *other_mask = if open && ends_later {
                other_mask.or(Mask::single(slot))
            } else {
                other_mask.without(Mask::single(slot))
            };
        }
        self.sooner[slot as usize] = sooner;
    }
}
