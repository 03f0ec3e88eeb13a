//! Linearizability of registers, including repeated values and indeterminate ops.
//!
//! [`unique`] is a polynomial algorithm for histories that never write a value twice. [`decide`]
//! handles the rest by alternating between two searches, each of which is complete.

mod breadth;
mod config;
mod depth;
mod explain;
mod local_refutation;
mod mask;
mod order;
mod prefix;
mod problem;
mod steps;
mod usage;
mod visited;
mod walk;
mod window;
mod witness;
mod zones;

pub(super) use mask::Mask;
pub(crate) use usage::{UNUSED, Usages};

pub(crate) use explain::{CheckResult, Refutation, check, explain_prefixes};
pub use problem::{NEVER, NONE, OTHER, RegisterOp};
pub use zones::{BlockError, blocks};
pub use zones::{Conflict, Zone, ZoneResult, sequential, unique};

use breadth::BreadthFirst;
use depth::DepthFirst;
use problem::Problem;
use walk::{Progress, ResumableSearch};

/// The remaining budget of a search, and the work done so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Meter {
    /// Steps left.
    pub steps_left: u64,
    /// The memory limit, in bytes.
    pub bytes: u64,
    /// Steps taken.
    pub steps: u64,
    /// The default beam width of the breadth-first search. Must be at least 1.
    pub beam_width: usize,
}

/// The result of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// A linearization exists.
    Linearizable,
    /// No linearization exists.
    Violation {
        /// The index of the op whose completion ends the shortest non-linearizable prefix.
        op: u32,
    },
    /// The budget ran out.
    OutOfBudget,
}

impl Meter {
    /// Returns a meter with the given step and memory limits.
    pub fn new(steps: u64, bytes: u64) -> Self {
        Self {
            steps_left: steps,
            bytes,
            steps: 0,
            beam_width: DEFAULT_BEAM_WIDTH,
        }
    }
}

/// Wide enough to make backtracking rare, and narrow enough to be fast.
const DEFAULT_BEAM_WIDTH: usize = 16;

/// The approximate memory growth per step, used to keep a turn within the memory limit.
const BYTES_PER_STEP: u64 = 160;

/// Decides whether `ops` are linearizable on a register with value `initial`.
pub fn decide(ops: &[RegisterOp], initial: u32, meter: &mut Meter) -> Decision {
    let problem = Problem::new(ops, initial);
    match problem.slots {
        0..=64 => alternate::<1>(&problem, meter),
        65..=128 => alternate::<2>(&problem, meter),
        129..=256 => alternate::<4>(&problem, meter),
        257..=1024 => alternate::<16>(&problem, meter),
        _ => Decision::OutOfBudget,
    }
}

/// Like [`decide`], but uses only the breadth-first search.
pub fn frontier(ops: &[RegisterOp], initial: u32, meter: &mut Meter) -> Decision {
    let problem = Problem::new(ops, initial);
    match problem.slots {
        0..=64 => run_breadth_first::<1>(&problem, meter),
        65..=128 => run_breadth_first::<2>(&problem, meter),
        129..=256 => run_breadth_first::<4>(&problem, meter),
        257..=1024 => run_breadth_first::<16>(&problem, meter),
        _ => Decision::OutOfBudget,
    }
}

fn run_breadth_first<const W: usize>(problem: &Problem<'_>, meter: &mut Meter) -> Decision {
    let mut breadth = BreadthFirst::<W>::new(problem, meter.beam_width);
    let progress = breadth.run(meter.steps_left);
    meter.steps += breadth.steps();
    match progress {
        Progress::Linearizable => Decision::Linearizable,
        Progress::Refuted(op) => Decision::Violation { op },
        Progress::Stopped => Decision::OutOfBudget,
    }
}

/// Returns a linearization of `ops`, if one is found within the budget.
pub fn order(ops: &[RegisterOp], initial: u32, meter: &mut Meter) -> Option<Vec<u32>> {
    let problem = Problem::new(ops, initial);
    match problem.slots {
        0..=64 => order::find::<1>(&problem, meter),
        65..=128 => order::find::<2>(&problem, meter),
        129..=256 => order::find::<4>(&problem, meter),
        257..=1024 => order::find::<16>(&problem, meter),
        _ => None,
    }
}

/// Alternates between the two searches, doubling the step limit each turn. The breadth-first search
/// gets more steps, because it cannot stall in one subtree.
fn alternate<const W: usize>(problem: &Problem<'_>, meter: &mut Meter) -> Decision {
    let mut depth = DepthFirst::<W>::new(problem);
    // Most histories never need it.
    let mut breadth: Option<BreadthFirst<'_, '_, W>> = None;
    let mut limit = 4 * problem.events.len() as u64 + 64;
    let mut progress = depth.begin(limit.min(meter.steps_left));
    loop {
        if progress == Progress::Stopped {
            let rest = meter.steps_left.saturating_sub(depth.steps());
            let breadth =
                breadth.get_or_insert_with(|| BreadthFirst::new(problem, meter.beam_width));
            progress = breadth.run((limit * FRONTIER_SHARE).min(rest));
        }
        let steps = depth.steps() + breadth.as_ref().map_or(0, ResumableSearch::steps);
        let decision = match progress {
            Progress::Linearizable => Some(Decision::Linearizable),
            Progress::Refuted(op) => Some(Decision::Violation { op }),
            Progress::Stopped => {
                let spent = steps >= meter.steps_left;
                let bytes = depth.bytes() + breadth.as_ref().map_or(0, ResumableSearch::bytes);
                let full = bytes > meter.bytes;
                (spent || full).then_some(Decision::OutOfBudget)
            }
        };
        if let Some(decision) = decision {
            meter.steps += steps;
            meter.steps_left = meter.steps_left.saturating_sub(steps);
            return decision;
        }
        limit = (limit * 2).min(limit + meter.bytes / BYTES_PER_STEP);
        progress = depth.run(limit.min(meter.steps_left));
    }
}

/// Breadth-first steps per depth-first step.
const FRONTIER_SHARE: u64 = 16;
