//! Finds pairs of ops whose revision order contradicts their real-time order.

use plimsoll_checkers_core::finding::Anomaly;

use super::parse::Subhistory;
use super::{Counterexample, NEVER, Revisions};

/// An op with its rank interval.
#[derive(Debug, Clone, Copy)]
struct RankedOp {
    begin: u32,
    end: u32,
    low: u64,
    high: u64,
    revision: u64,
    reads: bool,
}

/// Returns at most one violation for each later op.
pub(super) fn violations(subhistory: &Subhistory, revisions: &Revisions) -> Vec<Counterexample> {
    let ops = ranked_ops(subhistory, revisions);
    let mut moments: Vec<(u32, usize)> = Vec::with_capacity(2 * ops.len());
    for (index, op) in ops.iter().enumerate() {
        moments.push((op.begin, index));
        if op.end != NEVER {
            moments.push((op.end, index));
        }
    }
    moments.sort_unstable();
    let mut newest: Option<usize> = None;
    let mut violations = Vec::new();
    for (at, index) in moments {
        let op = &ops[index];
        if at == op.begin {
            if let Some(holder) = newest.filter(|&holder| ops[holder].low > op.high) {
                violations.push(violation(&ops[holder], op));
            }
        } else if newest.is_none_or(|holder| ops[holder].low < op.low) {
            newest = Some(index);
        }
    }
    violations
}

fn ranked_ops(subhistory: &Subhistory, revisions: &Revisions) -> Vec<RankedOp> {
    let mut ops = Vec::new();
    for (&revision, entry) in &revisions.entries {
        if entry.ambiguous {
            continue;
        }
        let Some(write) = subhistory.writes.get(entry.write as usize) else {
            continue;
        };
        let key = 2 * revision + 1;
        ops.push(RankedOp {
            begin: write.span.inv,
            end: write.span.ret,
            low: key,
            high: key,
            revision,
            reads: false,
        });
    }
    for read in &subhistory.reads {
        ops.push(RankedOp {
            begin: read.span.inv,
            end: read.span.ret,
            low: 2 * read.revision + 2,
            high: revisions
                .next(read.revision)
                .map_or(u64::MAX, |next| 2 * next),
            revision: read.revision,
            reads: true,
        });
    }
    ops
}

fn violation(before: &RankedOp, after: &RankedOp) -> Counterexample {
    let describe = |op: &RankedOp| {
        if op.reads {
            format!("read revision {}", op.revision)
        } else {
            format!("wrote revision {}", op.revision)
        }
    };
    let end = |op: &RankedOp| match op.end {
        NEVER => op.begin,
        end => end,
    };
    Counterexample {
        kind: match (before.reads, after.reads) {
            (_, true) => Anomaly::StaleRead,
            _ => Anomaly::RealtimeOrder,
        },
        ops: vec![end(before), after.begin, end(after)],
        message: format!(
            "An op {} and completed; a later op then {}.",
            describe(before),
            describe(after)
        ),
    }
}
