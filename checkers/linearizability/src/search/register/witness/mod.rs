//! Reduces a non-linearizable history to a small witness and verifies it.
//!
//! A reduction must not introduce a violation, for example by keeping a read and removing its
//! write. Each of these reductions preserves linearizability:
//! - Remove a read.
//! - Remove a write that no remaining op can have observed. That is the case if each reader of the
//!   value completed before the write began, or is separated from it by another acknowledged write.
//! - Remove a write together with every op that may have observed it.
//! - Remove everything that completed before an acknowledged write `w` began. Drop the reads
//!   concurrent with `w`, and treat `w` and the other concurrent ops as blind writes. Every
//!   remaining op then observed `w` or a later write.

mod conflict;
#[cfg(test)]
mod tests;

pub(super) use conflict::{conflict_ops, verify};

use super::problem::{NEVER, NONE, RegisterOp};
use super::{Decision, Meter, decide, frontier};
use crate::search::Verification;

/// The step limit for one reduction attempt.
const ATTEMPT_STEPS: u64 = 2_000_000;

/// The step limit for all attempts on one witness.
const TOTAL_STEPS: u64 = 100_000_000;

/// The largest histories that are checked by brute force, during verification and during reduction.
const BRUTE_FORCE_VERIFY_OPS: usize = 9;
const BRUTE_FORCE_REDUCE_OPS: usize = 6;

/// Returns a witness for the violation at position `end`, and what a separate search made of it.
pub(super) fn shrink(
    ops: &[RegisterOp],
    initial: u32,
    end: u32,
    meter: &mut Meter,
) -> (Vec<u32>, Verification) {
    let (truncated, ids) = super::prefix::prefix(ops, end);
    let mut shrinker = Shrinker {
        initial,
        kept: truncated.into_iter().zip(ids).collect(),
        budget: meter.steps_left.min(TOTAL_STEPS),
        bytes: meter.bytes,
        steps: 0,
    };
    shrinker.drop_prefix();
    shrinker.remove_chunks();
    let verification = shrinker.verify();
    meter.steps += shrinker.steps;
    meter.steps_left = meter.steps_left.saturating_sub(shrinker.steps);
    let mut witness: Vec<u32> = shrinker.kept.iter().map(|(_, id)| *id).collect();
    witness.sort_unstable();
    (witness, verification)
}

type Witness = Vec<(RegisterOp, u32)>;

struct Shrinker {
    initial: u32,
    kept: Witness,
    budget: u64,
    bytes: u64,
    steps: u64,
}

impl Shrinker {
    /// Returns whether `kept` is not linearizable. Returns false if the budget runs out.
    fn refuted(&mut self, kept: &Witness) -> bool {
        let ops: Vec<RegisterOp> = kept.iter().map(|(op, _)| *op).collect();
        if ops.len() <= BRUTE_FORCE_REDUCE_OPS {
            self.steps += 1 << ops.len();
            return !some_order_explains(&ops, self.initial, 0);
        }
        let left = self.budget.saturating_sub(self.steps);
        let mut meter = Meter::new(left.min(ATTEMPT_STEPS), self.bytes);
        let decision = decide(&ops, self.initial, &mut meter);
        self.steps += meter.steps;
        matches!(decision, Decision::Violation { .. })
    }

    /// Drops the ops before a late acknowledged write, doubling the distance from the end on each
    /// attempt.
    fn drop_prefix(&mut self) {
        let writes = self.kept.iter().map(|(op, _)| *op);
        let mut writes: Vec<RegisterOp> =
            writes.filter(|op| !op.is_read() && !op.is_info()).collect();
        writes.sort_unstable_by_key(|op| op.inv);
        let mut back = 1;
        while back <= writes.len() {
            let later = from_write(&self.kept, &writes[writes.len() - back]);
            if later.len() < self.kept.len() && self.refuted(&later) {
                self.kept = later;
                return;
            }
            back *= 2;
        }
    }

    /// Removes successively smaller chunks of ops, each with its possible observers.
    fn remove_chunks(&mut self) {
        let mut size = self.kept.len().next_power_of_two() / 2;
        while size > 0 {
            let mut at = 0;
            while at < self.kept.len() && self.steps < self.budget {
                let run: Vec<usize> = (at..self.kept.len().min(at + size)).collect();
                // Charge for the quadratic search for observers.
                self.steps += (self.kept.len() * self.kept.len()) as u64;
                let rest = without(&self.kept, &run);
                if rest.len() < self.kept.len() && self.refuted(&rest) {
                    self.kept = rest;
                } else {
                    at += size;
                }
            }
            size /= 2;
        }
    }

    fn verify(&mut self) -> Verification {
        let ops: Vec<RegisterOp> = self.kept.iter().map(|(op, _)| *op).collect();
        if ops.len() <= BRUTE_FORCE_VERIFY_OPS {
            return Verification::exact(!some_order_explains(&ops, self.initial, 0));
        }
        let mut meter = Meter::new(self.budget.max(ATTEMPT_STEPS), self.bytes);
        meter.beam_width = usize::MAX;
        let decision = frontier(&ops, self.initial, &mut meter);
        self.steps += meter.steps;
        match decision {
            Decision::Violation { .. } => Verification::Confirmed,
            Decision::OutOfBudget => Verification::OutOfBudget,
            Decision::Linearizable => Verification::Refuted,
        }
    }
}

fn from_write(kept: &Witness, write: &RegisterOp) -> Witness {
    let not_before = kept.iter().filter(|(op, _)| op.ret >= write.inv);
    let open = not_before.filter(|(op, _)| !op.is_read() || op.inv > write.ret);
    open.map(|(op, id)| {
        let is_concurrent = op.inv <= write.ret;
        let from = if is_concurrent { NONE } else { op.from };
        (RegisterOp { from, ..*op }, *id)
    })
    .collect()
}

/// Returns `kept` without `run` and, transitively, the ops that may have observed a removed write.
fn without(kept: &Witness, run: &[usize]) -> Witness {
    let mut is_removed = vec![false; kept.len()];
    for &at in run {
        is_removed[at] = true;
    }
    let mut settled = false;
    while !settled {
        settled = true;
        for at in 0..kept.len() {
            let (removed, _) = kept[at];
            if !is_removed[at] || removed.is_read() {
                continue;
            }
            for (observer_at, (observer, _)) in kept.iter().enumerate() {
                let sees = !observer.is_blind() && observer.fits(removed.to);
                let may_see = sees && observer.ret >= removed.inv && !is_removed[observer_at];
                if may_see && !hidden(kept, &is_removed, &removed, observer) {
                    is_removed[observer_at] = true;
                    settled = false;
                }
            }
        }
    }
    let remaining = kept
        .iter()
        .zip(&is_removed)
        .filter(|(_, is_removed)| !**is_removed);
    remaining.map(|(kept, _)| *kept).collect()
}

/// Returns whether a remaining acknowledged write lies between `removed` and `observer`.
fn hidden(
    kept: &Witness,
    is_removed: &[bool],
    removed: &RegisterOp,
    observer: &RegisterOp,
) -> bool {
    let mut between = kept.iter().zip(is_removed);
    between.any(|((op, _), is_removed)| {
        let certain = !op.is_read() && op.ret != NEVER;
        certain && !is_removed && removed.ret < op.inv && op.ret < observer.inv
    })
}

/// Checks linearizability by trying every order.
fn some_order_explains(ops: &[RegisterOp], state: u32, taken: u64) -> bool {
    let open = |at: usize| taken >> at & 1 == 0;
    if (0..ops.len()).all(|at| !open(at) || ops[at].is_info()) {
        return true;
    }
    (0..ops.len()).filter(|&at| open(at)).any(|at| {
        let op = &ops[at];
        let preceded = (0..ops.len()).any(|other| open(other) && ops[other].ret < op.inv);
        let legal = op.fits(state);
        let next = if op.is_read() { state } else { op.to };
        legal && !preceded && some_order_explains(ops, next, taken | 1 << at)
    })
}
