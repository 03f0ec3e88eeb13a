//! Exact search for queue histories that the patterns do not cover.
//!
//! The search is depth-first (Wing and Gong, 1993) and visits each combination of linearized ops
//! and queue contents once (Lowe, 2017).

use std::collections::BTreeSet;

use super::NEVER;
use super::parse::Queue;
use crate::models::Budget;
use crate::search::sequential::Span;

/// The result of the search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SearchOutcome {
    /// A linearization exists.
    Linearizable,
    /// The shortest prefix with no linearization ends at position `at`.
    None { at: u32 },
    /// The budget ran out.
    OutOfBudget { steps: u64 },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Enqueue(u32),
    Dequeue(u32),
    /// A dequeue that found the queue empty.
    Empty,
    /// An indeterminate dequeue, which may have removed the head.
    Open,
}

struct Op {
    span: Span,
    action: Action,
}

pub(super) fn some_order_fits(queue: &Queue, budget: Budget) -> SearchOutcome {
    let ops = actions(queue);
    let mut steps = 0;
    match search(&ops, NEVER, budget, &mut steps) {
        Some(true) => SearchOutcome::Linearizable,
        None => SearchOutcome::OutOfBudget { steps },
        Some(false) => SearchOutcome::None {
            at: earliest(&ops, budget),
        },
    }
}

/// Bisects for the earliest completion up to which no linearization exists.
fn earliest(ops: &[Op], budget: Budget) -> u32 {
    let mut ends: Vec<u32> = ops
        .iter()
        .map(|op| op.span.ret)
        .filter(|&end| end != NEVER)
        .collect();
    ends.sort_unstable();
    let fits = |&end: &u32| {
        let mut steps = 0;
        search(ops, end, budget, &mut steps) != Some(false)
    };
    let first = ends.partition_point(fits);
    ends.get(first).or(ends.last()).copied().unwrap_or(NEVER)
}

fn actions(queue: &Queue) -> Vec<Op> {
    let mut ops = Vec::new();
    for (index, element) in (0_u32..).zip(&queue.elements) {
        let put = element.enqueues.iter();
        ops.extend(put.map(|&span| Op {
            span,
            action: Action::Enqueue(index),
        }));
        let taken = element.dequeues.iter();
        ops.extend(taken.map(|&span| Op {
            span,
            action: Action::Dequeue(index),
        }));
    }
    ops.extend(queue.empties.iter().map(|&span| Op {
        span,
        action: Action::Empty,
    }));
    let open = queue.open_dequeues.iter();
    ops.extend(open.map(|&begin| Op {
        span: Span {
            inv: begin,
            ret: NEVER,
        },
        action: Action::Open,
    }));
    ops.sort_by_key(|op| op.span);
    ops
}

/// Returns whether the history up to `until` is linearizable, or `None` if the budget ran out.
fn search(ops: &[Op], until: u32, budget: Budget, steps: &mut u64) -> Option<bool> {
    let ops: Vec<Op> = ops
        .iter()
        .filter(|op| op.span.inv < until)
        .map(|op| truncate(op, until))
        .collect();
    let mut seen: BTreeSet<(Vec<u64>, Vec<u32>)> = BTreeSet::new();
    let mut bytes_used = 0;
    let mut stack = vec![(vec![0_u64; ops.len().div_ceil(64)], Vec::<u32>::new())];
    while let Some((done, queue)) = stack.pop() {
        *steps += 1;
        bytes_used += (done.len() * 8 + queue.len() * 4 + 64) as u64;
        if *steps > budget.steps || bytes_used > budget.bytes {
            return None;
        }
        let is_done = |index: usize| done[index / 64] >> (index % 64) & 1 == 1;
        let open = (0..ops.len()).filter(|&index| !is_done(index));
        let first_end = open
            .clone()
            .map(|index| ops[index].span.ret)
            .min()
            .unwrap_or(NEVER);
        if first_end == NEVER {
            return Some(true);
        }
        for index in open.take_while(|&index| ops[index].span.inv <= first_end) {
            if let Some(after) = apply(ops[index].action, &queue) {
                let mut done = done.clone();
                done[index / 64] |= 1 << (index % 64);
                if seen.insert((done.clone(), after.clone())) {
                    stack.push((done, after));
                }
            }
        }
    }
    Some(false)
}

/// Returns the op as of position `until`. If it is still pending, it becomes indeterminate.
fn truncate(op: &Op, until: u32) -> Op {
    if op.span.ret <= until {
        return Op {
            span: op.span,
            action: op.action,
        };
    }
    let action = match op.action {
        Action::Enqueue(index) => Action::Enqueue(index),
        _ => Action::Open,
    };
    Op {
        span: Span {
            ret: NEVER,
            ..op.span
        },
        action,
    }
}

fn apply(action: Action, queue: &[u32]) -> Option<Vec<u32>> {
    match action {
        Action::Enqueue(index) => {
            let mut after = queue.to_vec();
            after.push(index);
            Some(after)
        }
        Action::Dequeue(index) => (queue.first() == Some(&index)).then(|| queue[1..].to_vec()),
        Action::Empty => queue.is_empty().then(Vec::new),
        // On an empty queue the op has no effect, which is the same as omitting it.
        Action::Open => (!queue.is_empty()).then(|| queue[1..].to_vec()),
    }
}
