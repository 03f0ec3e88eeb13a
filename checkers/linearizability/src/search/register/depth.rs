//! Depth-first search, which also records the linearization that it finds.

use super::config::Config;
use super::problem::{NONE, Problem};
use super::steps::{OpStatus, Stepper};
use super::visited::VisitedSet;
use super::walk::{Progress, ResumableSearch};

/// The initial capacity of the branch and step vectors.
const INITIAL_CAPACITY: usize = 128;

/// The number of steps without progress that ends the first turn.
const STALL_STEPS: u64 = 10_000;

/// A configuration that has yet to be expanded.
#[derive(Debug, Clone, Copy)]
struct Branch<const W: usize> {
    event: u32,
    /// Last step of the path to it.
    path: u32,
    config: Config<W>,
}

/// A step of a path.
#[derive(Debug, Clone, Copy)]
struct PathStep {
    before: u32,
    op: u32,
    /// Event at which it was taken.
    event: u32,
}

/// The state of the depth-first search. It takes nearly linear time on most valid histories.
#[derive(Debug)]
pub(super) struct DepthFirst<'p, 'o, const W: usize> {
    stepper: Stepper<'p, 'o, W>,
    stack: Vec<Branch<W>>,
    steps: Vec<PathStep>,
    visited: VisitedSet<W>,
    deepest: u32,
    best: u32,
    /// The step count when the search last reached a new depth.
    deeper_at: u64,
}

impl<'p, 'o, const W: usize> DepthFirst<'p, 'o, W> {
    pub fn new(problem: &'p Problem<'o>) -> Self {
        let first = Branch {
            event: 0,
            path: NONE,
            config: Config::first(problem.initial),
        };
        let mut stack = Vec::with_capacity(INITIAL_CAPACITY);
        stack.push(first);
        Self {
            stepper: Stepper::new(problem),
            stack,
            steps: Vec::with_capacity(problem.events.len().min(INITIAL_CAPACITY)),
            visited: VisitedSet::new(),
            deepest: 0,
            best: NONE,
            deeper_at: 0,
        }
    }

    /// Skips the events that need no step, and returns the next op that needs one.
    fn advance(&mut self, config: &mut Config<W>) -> Option<usize> {
        let problem = self.stepper.problem;
        while let Some(event) = problem.events.get(self.stepper.window.next) {
            let at = event.op();
            if event.is_return() {
                if self.stepper.status(config, at) != OpStatus::Linearized {
                    return Some(at);
                }
                self.end(config, at);
            }
            self.stepper.window.forward(problem);
        }
        None
    }

    fn end(&self, config: &mut Config<W>, at: usize) {
        let reads = self.stepper.window.reads_in(config.state);
        config.done = config.done.or(reads);
        config.release(self.stepper.problem.slot_or_class[at]);
    }

    /// Pushes every successor of `config`, with the most promising on top.
    fn branch(&mut self, config: &Config<W>, at: usize, path: u32) {
        let event = self.stepper.window.next as u32;
        let stack = &mut self.stack;
        let steps = &mut self.steps;
        self.stepper.each_step(config, at, |next, op| {
            let step = PathStep {
                before: path,
                op,
                event,
            };
            steps.push(step);
            stack.push(Branch {
                event,
                path: steps.len() as u32 - 1,
                config: next,
            });
        });
        if self.stepper.status(config, at) == OpStatus::Optional && !config.is_unobserved {
            let mut dropped = *config;
            self.end(&mut dropped, at);
            self.stack.push(Branch {
                event: event + 1,
                path,
                config: dropped,
            });
        }
    }

    /// Runs the first turn, which decides most histories. Stops early if the search stalls, so that
    /// the breadth-first search can take over.
    pub fn begin(&mut self, limit: u64) -> Progress {
        loop {
            let progress = self.run(limit.min(self.stepper.steps + STALL_STEPS));
            let is_stalled = self.stepper.steps - self.deeper_at >= STALL_STEPS;
            if progress != Progress::Stopped || is_stalled || self.stepper.steps >= limit {
                return progress;
            }
        }
    }

    /// Returns the (op, event) steps of the deepest path, in order.
    pub fn best_path(&self) -> Vec<(u32, u32)> {
        let mut path = Vec::new();
        let mut at = self.best;
        while at != NONE {
            let step = self.steps[at as usize];
            path.push((step.op, step.event));
            at = step.before;
        }
        path.reverse();
        path
    }
}

impl<const W: usize> ResumableSearch for DepthFirst<'_, '_, W> {
    fn run(&mut self, limit: u64) -> Progress {
        let problem = self.stepper.problem;
        while let Some(branch) = self.stack.pop() {
            self.stepper.window.seek(problem, branch.event as usize);
            let mut config = branch.config;
            let waits = self.advance(&mut config);
            let event = self.stepper.window.next as u32;
            if event > self.deepest || self.best == NONE {
                self.deepest = event;
                self.best = branch.path;
                self.deeper_at = self.stepper.steps;
            }
            let Some(at) = waits else {
                self.best = branch.path;
                return Progress::Linearizable;
            };
            self.stepper.steps += 1;
            if self.visited.insert(event, &config) {
                self.branch(&config, at, branch.path);
            }
            if self.stepper.steps >= limit && !self.stack.is_empty() {
                return Progress::Stopped;
            }
        }
        let stuck = problem.events.get(self.deepest as usize);
        Progress::Refuted(stuck.map_or(NONE, |event| event.op() as u32))
    }

    fn steps(&self) -> u64 {
        self.stepper.steps
    }

    fn bytes(&self) -> u64 {
        (self.stack.capacity() * size_of::<Branch<W>>()
            + self.steps.capacity() * size_of::<PathStep>()) as u64
            + self.visited.bytes()
            + self.stepper.usages.bytes()
    }
}
