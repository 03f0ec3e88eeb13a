//! Selects the operations that give context to the witnesses.

use std::collections::BTreeSet;

use plimsoll_checkers::history::{History, OpType, Process, Value};

use super::focus::Focus;
use super::span::Span;

/// The number of positions to search on each side, which bounds the cost for long histories.
const SEARCH_RADIUS: usize = 500;
/// The maximum number of concurrent, earlier and later neighbors of one witness.
const GROUP_SIZES: [usize; 3] = [5, 3, 3];
const MAX_NEIGHBORS: usize = 36;
/// A value that occurs more often than this does not identify an element.
const MAX_SAME_VALUE: usize = 6;

/// Returns the operations on `elements`, such as the enqueue of a value that was dequeued twice.
pub(super) fn with_same_value(
    history: &History,
    elements: &[&serde_json::Value],
) -> BTreeSet<Span> {
    let mut spans = BTreeSet::new();
    for (position, op) in history.ops().iter().enumerate() {
        let has_value = matches!(&op.value, Value::Other(json) if elements.contains(&json));
        if has_value && op.process != Process::Nemesis {
            spans.insert(Span::at(history, position));
        }
        if elements.is_empty() || spans.len() > MAX_SAME_VALUE {
            return BTreeSet::new();
        }
    }
    spans
}

/// Returns the operations closest to the witnesses, preferring those on the same key.
pub(super) fn nearby(
    history: &History,
    witnesses: &BTreeSet<Span>,
    focus: Focus<'_>,
) -> BTreeSet<Span> {
    let mut selected = BTreeSet::new();
    witnesses
        .iter()
        .flat_map(|witness| around(history, *witness, focus))
        .filter(|span| !witnesses.contains(span) && selected.insert(*span))
        .take(MAX_NEIGHBORS)
        .collect()
}

fn around(history: &History, witness: Span, focus: Focus<'_>) -> Vec<Span> {
    let ops = history.ops();
    let end = witness.to.unwrap_or(witness.from);
    let near = |at: usize| at.saturating_sub(SEARCH_RADIUS)..ops.len().min(at + SEARCH_RADIUS);
    let start = near(witness.from);
    let positions = near(end).filter(|at| *at >= start.end).chain(start.clone());
    let mut groups = [const { BTreeSet::new() }; 3];
    for position in positions.filter(|at| ops[*at].process != Process::Nemesis) {
        let span = Span::at(history, position);
        let (group, distance) = if let Some(to) = span.to
            && to < witness.from
        {
            (1, witness.from - to)
        } else if span.from > end {
            (2, span.from - end)
        } else {
            (0, span.from.abs_diff(witness.from))
        };
        let result = span.completion(history).filter(|op| op.kind == OpType::Ok);
        let same_key = focus.touches(&ops[span.from]) || result.is_some_and(|op| focus.touches(op));
        groups[group].insert((!same_key, distance, span));
        if groups[group].len() > GROUP_SIZES[group] {
            groups[group].pop_last();
        }
    }
    groups.iter().flatten().map(|(.., span)| *span).collect()
}
