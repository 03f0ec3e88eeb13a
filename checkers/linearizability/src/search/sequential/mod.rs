//! Linearizability search for any object with a deterministic sequential specification.
//!
//! It alternates between the depth-first search of Wing and Gong ("Testing and Verifying Concurrent
//! Objects", 1993) and the just-in-time search of Lowe ("Testing for Linearizability", 2017).

mod frontier;
mod op_slots;
mod states;
mod wgl;

use super::Verification;
use super::register::Meter;
use frontier::Frontier;
use op_slots::OpSlots;
use states::States;
use wgl::{DepthFirst, DepthFirstStatus};

/// The sequential specification of a deterministic object. Ops are identified by index.
pub trait Sequential {
    /// The state of the object.
    type State: Clone + Ord;

    /// Returns the possible initial states.
    fn initial(&self) -> Vec<Self::State>;
    /// Returns the state after `op`, or `None` if the op is illegal in `state`.
    fn step(&self, state: &Self::State, op: usize) -> Option<Self::State>;
    /// Returns whether `op` never changes the state.
    fn is_read_only(&self, op: usize) -> bool;
    /// Returns whether two ops have the same effect in every state.
    fn are_equivalent(&self, first: usize, other: usize) -> bool;
}

/// The interval during which an op was in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    /// The position of the invocation.
    pub inv: u32,
    /// The position of the completion, or [`NEVER`](crate::search::register::NEVER) if the op is
    /// indeterminate.
    pub ret: u32,
}

/// The result of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SearchResult {
    /// A linearization exists. It is included if the depth-first search found it.
    Linearizable(Option<Vec<u32>>),
    /// No linearization exists.
    Violation {
        /// The index of the op whose completion ends the shortest non-linearizable prefix.
        op: u32,
    },
    /// The budget ran out.
    OutOfBudget,
}

impl SearchResult {
    /// Returns what this result says about a witness that another search has found.
    pub(crate) fn verification(&self) -> Verification {
        match self {
            Self::Violation { .. } => Verification::Confirmed,
            Self::OutOfBudget => Verification::OutOfBudget,
            Self::Linearizable(_) => Verification::Refuted,
        }
    }
}

/// Fingerprint seeds. A violation must be found with both, to guard against hash collisions.
const SEEDS: [u64; 2] = [0x243f_6a88_85a3_08d3, 0x1319_8a2e_0370_7344];

/// Decides whether the ops with these spans are linearizable with respect to `model`.
pub fn search<M: Sequential>(model: &M, spans: &[Span], meter: &mut Meter) -> SearchResult {
    let op_slots = OpSlots::new(spans);
    match op_slots.slots {
        0..=64 => alternate::<M, 1>(model, spans, &op_slots, meter),
        65..=256 => alternate::<M, 4>(model, spans, &op_slots, meter),
        257..=2048 => alternate::<M, 32>(model, spans, &op_slots, meter),
        _ => search_depth_first(model, spans, meter),
    }
}

fn alternate<M: Sequential, const W: usize>(
    model: &M,
    spans: &[Span],
    op_slots: &OpSlots,
    meter: &mut Meter,
) -> SearchResult {
    let mut states = States::new(model);
    let mut deep = DepthFirst::new(spans, SEEDS[0], &states);
    let mut wide = Frontier::<W>::new(op_slots, spans, &states);
    let mut limit = 16 * spans.len() as u64 + 256;
    loop {
        let allowed = limit.min(meter.steps_left);
        let mut found = None;
        // Only the breadth-first search reports violations, because it does not rely on
        // fingerprints.
        if let DepthFirstStatus::Order(order) = deep.run(&mut states, allowed) {
            found = Some(SearchResult::Linearizable(Some(order)));
        }
        if found.is_none() {
            found = wide.run(&mut states, allowed);
        }
        let steps = deep.steps + wide.steps;
        let full = deep.bytes() + wide.bytes() + states.bytes() > meter.bytes;
        if found.is_none() && (full || steps >= meter.steps_left) {
            found = Some(SearchResult::OutOfBudget);
        }
        if let Some(found) = found {
            meter.steps += steps;
            meter.steps_left = meter.steps_left.saturating_sub(steps);
            return found;
        }
        limit = (limit * 2).min(limit + meter.bytes / 256);
    }
}

/// Like [`search`], but only depth-first, which supports any number of concurrent ops.
pub fn search_depth_first<M: Sequential>(
    model: &M,
    spans: &[Span],
    meter: &mut Meter,
) -> SearchResult {
    let mut last = 0;
    for seed in SEEDS {
        let mut states = States::new(model);
        let mut deep = DepthFirst::new(spans, seed, &states);
        let mut limit = 1 << 16;
        loop {
            let depth = deep.run(&mut states, limit.min(meter.steps_left));
            match depth {
                DepthFirstStatus::Order(order) => {
                    meter.steps += deep.steps;
                    return SearchResult::Linearizable(Some(order));
                }
                DepthFirstStatus::Exhausted { furthest } => {
                    last = furthest;
                    break;
                }
                DepthFirstStatus::Stopped => {}
            }
            if limit >= meter.steps_left || deep.bytes() + states.bytes() > meter.bytes {
                meter.steps += deep.steps;
                meter.steps_left = meter.steps_left.saturating_sub(deep.steps);
                return SearchResult::OutOfBudget;
            }
            limit = (limit * 2).min(limit + meter.bytes / 256);
        }
        meter.steps += deep.steps;
        meter.steps_left = meter.steps_left.saturating_sub(deep.steps);
    }
    SearchResult::Violation { op: last }
}
