//! Finds dequeues that returned nothing although the queue was not empty.

use plimsoll_checkers_core::finding::Anomaly;

use super::parse::{Element, Queue};
use super::{Counterexample, NEVER};
use crate::search::sequential::Span;

/// Reports each empty dequeue during which the queue always contained an element.
///
/// An element is definitely present from the completion of its enqueue to the invocation of its
/// dequeue.
pub(super) fn covered(queue: &Queue) -> Vec<Counterexample> {
    let mut present: Vec<(Span, &Element)> = queue.elements.iter().filter_map(presence).collect();
    present.sort_by_key(|(span, _)| *span);
    let intervals = merge(&present);
    let mut violations = Vec::new();
    for &empty in &queue.empties {
        let after = intervals.partition_point(|(interval, _)| interval.inv < empty.inv);
        let Some((interval, first)) = after.checked_sub(1).map(|at| intervals[at]) else {
            continue;
        };
        if interval.ret > empty.ret {
            violations.push(violation(empty, &present[first..]));
        }
    }
    violations
}

fn presence(element: &Element) -> Option<(Span, &Element)> {
    let end = element.enqueue().ret;
    let out = element.dequeue().map_or(NEVER, |dequeue| dequeue.inv);
    (end != NEVER && end < out).then_some((Span { inv: end, ret: out }, element))
}

/// Merges overlapping spans, and returns each result with the index of its first element. Spans
/// that only touch are not merged.
fn merge(present: &[(Span, &Element)]) -> Vec<(Span, usize)> {
    let mut intervals: Vec<(Span, usize)> = Vec::new();
    for (at, &(span, _)) in present.iter().enumerate() {
        match intervals.last_mut() {
            Some((interval, _)) if span.inv < interval.ret => {
                interval.ret = interval.ret.max(span.ret)
            }
            _ => intervals.push((span, at)),
        }
    }
    intervals
}

/// Builds the finding from a minimal set of elements that covers the dequeue, chosen greedily.
fn violation(empty: Span, present: &[(Span, &Element)]) -> Counterexample {
    let mut ops = vec![empty.inv, empty.ret];
    let mut names = Vec::new();
    let mut covered = empty.inv;
    while covered <= empty.ret {
        // Each span must start strictly inside the time covered so far.
        let begins = present.iter().filter(|(span, _)| span.inv < covered);
        let Some((span, element)) = begins.max_by_key(|(span, _)| span.ret) else {
            break;
        };
        if span.ret <= covered {
            break;
        }
        ops.extend([span.inv, span.ret]);
        names.push(element.name.clone());
        covered = span.ret;
    }
    let message = format!(
        "A dequeue found the queue empty, although it contained {} the whole time.",
        names.join(" and then ")
    );
    Counterexample::new(Anomaly::LostWrite, ops, message)
}
