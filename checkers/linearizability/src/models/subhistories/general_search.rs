//! Checks an object with the general search and reduces a violation to a small witness.

use crate::search::Verification;
use crate::search::register::{CheckResult, Meter, NEVER, Refutation};
use crate::search::sequential::{SearchResult, Sequential, Span, search, search_depth_first};

/// Step limits for one reduction attempt and for all attempts together.
const ATTEMPT_STEPS: u64 = 1_000_000;
const TOTAL_STEPS: u64 = 100_000_000;

/// An object whose history can be reduced by removing ops.
pub(in crate::models) trait Reducible: Sequential {
    /// Returns the object restricted to `ops`.
    fn restrict_to(&self, ops: &[u32]) -> Self;
    /// Returns whether `observer` may have observed the effect of `writer`.
    fn may_observe(&self, observer: usize, writer: usize) -> bool;
}

/// Checks the object within `meter`, and explains a violation within `explain_meter`.
pub(in crate::models) fn check<O: Reducible>(
    object: &O,
    spans: &[Span],
    meter: &mut Meter,
    explain_meter: &mut Meter,
) -> CheckResult {
    let op = match search(object, spans, meter) {
        SearchResult::Linearizable(_) => return CheckResult::Linearizable,
        SearchResult::OutOfBudget => return CheckResult::OutOfBudget,
        SearchResult::Violation { op } => op,
    };
    let end = spans[op as usize].ret;
    let order = end.checked_sub(1).and_then(|before| {
        let indices = started(object, spans, before);
        let truncated = spans_at(spans, &indices, before);
        let SearchResult::Linearizable(Some(order)) =
            search_depth_first(&object.restrict_to(&indices), &truncated, explain_meter)
        else {
            return None;
        };
        Some(order.into_iter().map(|at| indices[at as usize]).collect())
    });
    let (witness, verification) = witness(object, spans, end, explain_meter);
    CheckResult::Violation(Refutation {
        op,
        order,
        witness,
        verification,
        conflict: None,
    })
}

/// Returns the ops invoked by `moment`, except reads that were still pending.
fn started<O: Reducible>(object: &O, spans: &[Span], moment: u32) -> Vec<u32> {
    let all = (0..).zip(spans);
    let started = all.filter(|(at, span)| {
        let is_relevant = !object.is_read_only(*at as usize) || span.ret <= moment;
        span.inv <= moment && is_relevant
    });
    started.map(|(at, _)| at).collect()
}

fn spans_at(spans: &[Span], indices: &[u32], moment: u32) -> Vec<Span> {
    let span_at = |&at: &u32| spans[at as usize];
    let truncated = |span: Span| Span {
        inv: span.inv,
        ret: if span.ret <= moment { span.ret } else { NEVER },
    };
    indices.iter().map(span_at).map(truncated).collect()
}

/// Returns a small non-linearizable subset of the ops, and what a final search made of it.
fn witness<O: Reducible>(
    object: &O,
    spans: &[Span],
    end: u32,
    explain_meter: &mut Meter,
) -> (Vec<u32>, Verification) {
    let mut indices = started(object, spans, end);
    let mut left = explain_meter.steps_left.min(TOTAL_STEPS);
    let verify = |indices: &[u32], steps: u64, explain_meter: &mut Meter| {
        let mut meter = Meter::new(explain_meter.steps_left.min(steps), explain_meter.bytes);
        let truncated = spans_at(spans, indices, end);
        let found = search_depth_first(&object.restrict_to(indices), &truncated, &mut meter);
        explain_meter.steps += meter.steps;
        explain_meter.steps_left = explain_meter.steps_left.saturating_sub(meter.steps);
        (found.verification(), meter.steps)
    };
    let mut size = indices.len().next_power_of_two() / 2;
    while size > 0 {
        let mut at = 0;
        while at < indices.len() && left > 0 {
            let rest = without(object, &indices, at..indices.len().min(at + size));
            let (still_invalid, steps) = if rest.len() < indices.len() {
                let (verification, steps) = verify(&rest, ATTEMPT_STEPS, explain_meter);
                (verification == Verification::Confirmed, steps)
            } else {
                (false, 0)
            };
            left = left.saturating_sub(steps.max(indices.len() as u64));
            if still_invalid {
                indices = rest;
            } else {
                at += size;
            }
        }
        size /= 2;
    }
    let (verification, _) = verify(&indices, u64::MAX, explain_meter);
    (indices, verification)
}

/// Removes the ops in `run` that are reads, or writes that no remaining op can have observed.
///
/// A linearizable history stays linearizable, because no remaining op depends on a removed write.
fn without<O: Reducible>(object: &O, indices: &[u32], run: std::ops::Range<usize>) -> Vec<u32> {
    let mut is_removed = vec![false; indices.len()];
    is_removed[run.clone()].fill(true);
    let mut settled = false;
    while !settled {
        settled = true;
        for at in run.clone() {
            let candidate = indices[at] as usize;
            if !is_removed[at] || object.is_read_only(candidate) {
                continue;
            }
            let mut others = indices
                .iter()
                .zip(&is_removed)
                .filter(|(_, is_removed)| !**is_removed);
            if others.any(|(observer, _)| object.may_observe(*observer as usize, candidate)) {
                is_removed[at] = false;
                settled = false;
            }
        }
    }
    let remaining = indices
        .iter()
        .zip(&is_removed)
        .filter(|(_, is_removed)| !**is_removed);
    remaining.map(|(index, _)| *index).collect()
}
