//! Reconstructs a full linearization from a search path.

use super::depth::DepthFirst;
use super::problem::{NONE, Problem};
use super::walk::{Progress, ResumableSearch};
use super::{Meter, RegisterOp};

/// Returns a linearization of all completed ops, using the depth-first search.
pub(super) fn find<const W: usize>(problem: &Problem<'_>, meter: &mut Meter) -> Option<Vec<u32>> {
    let mut depth = DepthFirst::<W>::new(problem);
    let mut limit = 1 << 16;
    loop {
        let progress = depth.run(limit.min(meter.steps_left));
        let full = depth.bytes() > meter.bytes || limit >= meter.steps_left;
        if progress != Progress::Stopped || full {
            meter.steps += depth.steps();
            meter.steps_left = meter.steps_left.saturating_sub(depth.steps());
            let found = progress == Progress::Linearizable;
            return found.then(|| complete(problem, &depth.best_path()));
        }
        limit = (limit * 2).min(limit + meter.bytes / super::BYTES_PER_STEP);
    }
}

/// Inserts the ops that the search linearized implicitly. An overwritten write goes just before its
/// overwriter, and a read goes at the first point where its value is current.
fn complete(problem: &Problem<'_>, path: &[(u32, u32)]) -> Vec<u32> {
    let mut stepped = vec![false; problem.ops.len()];
    for &(op, _) in path {
        stepped[op as usize] = true;
    }
    let mut builder = OrderBuilder {
        problem,
        stepped,
        open: Vec::new(),
        order: Vec::with_capacity(problem.ops.len()),
        state: problem.initial,
    };
    let mut path = path.iter().peekable();
    for (at, event) in problem.events.iter().enumerate() {
        while let Some(&(op, _)) = path.next_if(|(_, event)| *event as usize == at) {
            builder.step(op);
        }
        if event.is_return() {
            builder.take_reads();
        } else if !problem.ops[event.op()].is_info() {
            builder.open.push(event.op() as u32);
        }
    }
    builder.order
}

struct OrderBuilder<'p, 'o> {
    problem: &'p Problem<'o>,
    stepped: Vec<bool>,
    /// Invoked ops that are not yet in `order`.
    open: Vec<u32>,
    order: Vec<u32>,
    state: u32,
}

impl OrderBuilder<'_, '_> {
    fn step(&mut self, op: u32) {
        self.take_reads();
        let &RegisterOp { from, to, .. } = &self.problem.ops[op as usize];
        if from == NONE {
            self.take(|op| op.is_blind());
        }
        self.open.retain(|&at| at != op);
        self.order.push(op);
        self.state = to;
        self.take_reads();
    }

    fn take_reads(&mut self) {
        let state = self.state;
        self.take(|op| op.is_read() && op.fits(state));
    }

    fn take(&mut self, wanted: impl Fn(&RegisterOp) -> bool) {
        let problem = self.problem;
        let stepped = &self.stepped;
        let order = &mut self.order;
        self.open.retain(|&at| {
            let takes = !stepped[at as usize] && wanted(&problem.ops[at as usize]);
            if takes {
                order.push(at);
            }
            !takes
        });
    }
}
