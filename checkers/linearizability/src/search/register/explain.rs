//! Explains a violation with the first violating op, a linearization of the ops before it, and a
//! small witness.

use super::prefix::prefix;
use super::problem::{NEVER, NONE, RegisterOp};
use super::zones::{Conflict, ZoneResult, unique};
use super::{Decision, Meter, decide, order, witness};
use crate::search::Verification;

/// The result of a linearizability check, with the evidence for any violation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CheckResult {
    /// A linearization exists.
    Linearizable,
    /// No linearization exists.
    Violation(Refutation),
    /// The budget ran out.
    OutOfBudget,
}

/// The evidence that a history is not linearizable. Ops are indices into the input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refutation {
    /// The op whose completion ends the shortest non-linearizable prefix.
    pub op: u32,
    /// A linearization of the history before that completion, if one was found within the budget.
    pub order: Option<Vec<u32>>,
    /// A small subset of the ops that is also not linearizable.
    pub witness: Vec<u32>,
    /// What a separate check made of the witness.
    pub verification: Verification,
    /// The conflict that the polynomial algorithm found, if all written values are unique.
    pub conflict: Option<Conflict>,
}

/// Checks a register with value `initial` within `meter`, and explains a violation within
/// `explain_meter`.
pub fn check(
    ops: &[RegisterOp],
    initial: u32,
    meter: &mut Meter,
    explain_meter: &mut Meter,
) -> CheckResult {
    match unique(ops, initial) {
        ZoneResult::Linearizable(_) => CheckResult::Linearizable,
        ZoneResult::Violation(_) => CheckResult::Violation(explain_unique(ops, initial)),
        ZoneResult::Repeated => match decide(ops, initial, meter) {
            Decision::Linearizable => CheckResult::Linearizable,
            Decision::OutOfBudget => CheckResult::OutOfBudget,
            Decision::Violation { op } => {
                let without = explain_without_failed_cas(ops, initial);
                let explain = || explain_repeated(ops, initial, op, explain_meter);
                CheckResult::Violation(without.unwrap_or_else(explain))
            }
        },
    }
}

/// Tries to explain the violation without failed compare-and-sets. If the remaining writes are
/// unique, the polynomial algorithm gives a clearer refutation.
fn explain_without_failed_cas(ops: &[RegisterOp], initial: u32) -> Option<Refutation> {
    let mut indices = Vec::with_capacity(ops.len());
    let mut kept = Vec::with_capacity(ops.len());
    for (at, op) in (0..).zip(ops).filter(|(_, op)| !op.is_failed_cas()) {
        indices.push(at);
        kept.push(*op);
    }
    if kept.len() == ops.len() || !matches!(unique(&kept, initial), ZoneResult::Violation(_)) {
        return None;
    }
    Some(explain_unique(&kept, initial).reindexed(|at| indices[at as usize]))
}

impl Refutation {
    fn reindexed(self, map_index: impl Fn(u32) -> u32) -> Self {
        let all = |ops: Vec<u32>| ops.into_iter().map(&map_index).collect();
        Self {
            op: map_index(self.op),
            order: self.order.map(all),
            witness: all(self.witness),
            verification: self.verification,
            conflict: self.conflict.map(|conflict| conflict.reindexed(&map_index)),
        }
    }
}

fn explain_unique(ops: &[RegisterOp], initial: u32) -> Refutation {
    let mut ends: Vec<u32> = ops.iter().map(|op| op.ret).collect();
    ends.retain(|end| *end != NEVER);
    let found = explain_prefixes(ends, initial, |moment| {
        let (truncated, indices) = prefix(ops, moment);
        Some((vec![truncated], indices))
    });
    found.map_or_else(
        || unverified(0),
        |mut found| {
            if let Some(conflict) = &found.conflict {
                found.witness = witness::conflict_ops(ops, conflict);
            }
            found
        },
    )
}

/// The unique-value interpretations of a history prefix, and the original indices of their ops. One
/// linearizable interpretation is sufficient. `None` if they could not be computed.
pub type View = Option<(Vec<Vec<RegisterOp>>, Vec<u32>)>;

/// Explains a violation in a history with unique values.
///
/// `ends` lists the completion positions, and `view` returns the prefix up to a position.
/// Linearizability is prefix-closed, so bisection finds the shortest invalid prefix. Returns `None`
/// if there is none or `view` fails.
pub fn explain_prefixes(
    mut ends: Vec<u32>,
    initial: u32,
    view: impl Fn(u32) -> View,
) -> Option<Refutation> {
    ends.sort_unstable();
    let find_conflict = |ops: &Vec<RegisterOp>| match unique(ops, initial) {
        ZoneResult::Violation(conflict) => Some(conflict),
        _ => None,
    };
    let invalid = |moment: u32| {
        view(moment).is_none_or(|(interpretations, _)| {
            interpretations
                .iter()
                .all(|ops| find_conflict(ops).is_some())
        })
    };
    let end = *ends.get(ends.partition_point(|end| !invalid(*end)))?;
    let (interpretations, indices) = view(end)?;
    let map_index = |at: u32| indices[at as usize];
    let mut witness = Vec::new();
    let mut verified = true;
    let mut sole_conflict = None;
    for ops in &interpretations {
        let conflict = find_conflict(ops)?;
        verified &= witness::verify(ops, initial, &conflict);
        witness.extend(
            witness::conflict_ops(ops, &conflict)
                .into_iter()
                .map(map_index),
        );
        sole_conflict = (interpretations.len() == 1).then_some(conflict.reindexed(map_index));
    }
    witness.sort_unstable();
    witness.dedup();
    let last = interpretations[0]
        .iter()
        .position(|op| op.ret == end)
        .unwrap_or(0);
    let order = end
        .checked_sub(1)
        .and_then(&view)
        .and_then(|(interpretations, indices)| {
            let ZoneResult::Linearizable(order) = unique(interpretations.first()?, initial) else {
                return None;
            };
            Some(order.into_iter().map(|at| indices[at as usize]).collect())
        });
    Some(Refutation {
        op: map_index(last as u32),
        order: order.or_else(|| (end == 0).then(Vec::new)),
        witness,
        verification: Verification::exact(verified),
        conflict: sole_conflict,
    })
}

/// Returns an unverified refutation. This happens only if a bug makes two algorithms disagree.
fn unverified(op: u32) -> Refutation {
    Refutation {
        op,
        order: None,
        witness: vec![op],
        verification: Verification::Refuted,
        conflict: None,
    }
}

fn explain_repeated(ops: &[RegisterOp], initial: u32, op: u32, meter: &mut Meter) -> Refutation {
    let end = ops.get(op as usize).map_or(NONE, |op| op.ret);
    let order = end.checked_sub(1).and_then(|before| {
        let (truncated, ids) = prefix(ops, before);
        let order = order(&truncated, initial, meter)?;
        Some(order.into_iter().map(|at| ids[at as usize]).collect())
    });
    let (witness, verification) = witness::shrink(ops, initial, end, meter);
    Refutation {
        op,
        order,
        witness,
        verification,
        conflict: None,
    }
}
