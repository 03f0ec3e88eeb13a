//! Breadth-first search, which advances a frontier of configurations one event at a time.
//!
//! It starts as a beam search over the most promising configurations. If the frontier becomes
//! empty, the search backtracks with a wider beam, and eventually restarts with no limit. A
//! violation is reported only from a frontier that was never truncated, or from an
//! overapproximation (see `local_refutation`).

use super::config::Config;
use super::mask::Mask;
use super::problem::Problem;
use super::steps::{OpStatus, Stepper};
use super::visited::VisitedSet;
use super::walk::{Progress, ResumableSearch};

/// Growth factors for the beam width and the backtrack distance after each dead end.
const WIDTH_FACTOR: usize = 4;
const BACKTRACK_FACTOR: usize = 2;

/// The number of events between checkpoints, per unit of beam width.
const STRIDE: usize = 2;

/// A saved frontier for backtracking.
#[derive(Debug)]
struct Checkpoint<const W: usize> {
    event: usize,
    frontier: Vec<Config<W>>,
    is_exhaustive: bool,
}

/// The state of the breadth-first search.
#[derive(Debug)]
pub(super) struct BreadthFirst<'p, 'o, const W: usize> {
    pub(super) stepper: Stepper<'p, 'o, W>,
    pub(super) frontier: Vec<Config<W>>,
    /// The work queue of the current event, and the number of entries processed. They are kept so
    /// that the search can resume.
    queue: Vec<Config<W>>,
    taken: usize,
    passed: Vec<Config<W>>,
    visited: VisitedSet<W>,
    pub(super) is_mid_event: bool,
    /// Whether the frontier has never been truncated.
    pub(super) is_exhaustive: bool,
    /// The default beam width.
    beam_width: usize,
    pub(super) width: usize,
    pub(super) backtrack_distance: usize,
    /// The event at which the beam returns to its default width.
    relax_at: usize,
    checkpoints: Vec<Checkpoint<W>>,
    /// Read-modify-writes that were pending at the start of a local refutation and may be optional.
    pub(super) assumed_rmws: Mask<W>,
}

impl<'p, 'o, const W: usize> BreadthFirst<'p, 'o, W> {
    pub fn new(problem: &'p Problem<'o>, beam_width: usize) -> Self {
        Self {
            stepper: Stepper::new(problem),
            frontier: vec![Config::first(problem.initial)],
            queue: Vec::new(),
            taken: 0,
            passed: Vec::new(),
            visited: VisitedSet::new(),
            is_mid_event: false,
            is_exhaustive: true,
            beam_width,
            width: beam_width,
            backtrack_distance: beam_width.saturating_mul(STRIDE),
            relax_at: 0,
            checkpoints: Vec::new(),
            assumed_rmws: Mask::EMPTY,
        }
    }

    /// Keeps the most promising configurations, up to the beam width.
    fn truncate_frontier(&mut self) {
        let window = &self.stepper.window;
        self.frontier
            .sort_by_cached_key(|config| config.cost(window));
        if self.frontier.len() > self.width {
            self.frontier.truncate(self.width);
            self.is_exhaustive = false;
        }
    }

    fn keep_checkpoint(&mut self) {
        let event = self.stepper.window.next;
        let stride = self.beam_width.saturating_mul(STRIDE);
        let last = self.checkpoints.last();
        let due = last.is_none_or(|last| event >= last.event.saturating_add(stride));
        if due {
            self.checkpoints.push(Checkpoint {
                event,
                frontier: self.frontier.clone(),
                is_exhaustive: self.is_exhaustive,
            });
        }
        if event >= self.relax_at {
            self.width = self.beam_width;
            self.backtrack_distance = stride;
        }
    }

    /// Recovers from an empty frontier. Returns false if the history is not linearizable.
    ///
    /// Truncation causes most dead ends, so the beam is widened once before trying a local
    /// refutation.
    fn try_recover(&mut self, limit: u64) -> bool {
        let is_wide = self.width > self.beam_width;
        !(is_wide && self.is_refuted_nearby(limit)) && self.backtrack()
    }

    /// Backtracks to a checkpoint with a wider beam. Returns false if the frontier was exhaustive.
    fn backtrack(&mut self) -> bool {
        if self.is_exhaustive {
            return false;
        }
        let event = self.stepper.window.next;
        let to = event.saturating_sub(self.backtrack_distance);
        while self.checkpoints.len() > 1
            && self.checkpoints.last().is_some_and(|last| last.event > to)
        {
            self.checkpoints.pop();
        }
        let Some(checkpoint) = self.checkpoints.last() else {
            return false;
        };
        self.frontier.clone_from(&checkpoint.frontier);
        self.is_exhaustive = checkpoint.is_exhaustive;
        self.stepper
            .window
            .seek(self.stepper.problem, checkpoint.event);
        self.width = self.width.saturating_mul(WIDTH_FACTOR);
        self.backtrack_distance = self.backtrack_distance.saturating_mul(BACKTRACK_FACTOR);
        if self.checkpoints.len() == 1 {
            self.width = usize::MAX;
        }
        self.relax_at = self.relax_at.max(event + 1);
        true
    }

    /// Starts processing the completion of op `at`. Returns true if every configuration has already
    /// linearized it.
    pub(super) fn enter(&mut self, at: usize) -> bool {
        let slot = self.stepper.problem.slot_or_class[at];
        let stepper = &self.stepper;
        let mut all = self.frontier.iter();
        if all.all(|config| stepper.status(config, at) == OpStatus::Linearized) {
            for config in &mut self.frontier {
                config.done = config.done.or(self.stepper.window.reads_in(config.state));
                config.release(slot);
            }
            return true;
        }
        self.visited.clear();
        self.queue.clear();
        self.taken = 0;
        self.passed.clear();
        for config in self.frontier.drain(..) {
            let ends = self.stepper.status(&config, at);
            if ends != OpStatus::Required {
                self.passed.push(config);
            }
            if ends != OpStatus::Linearized {
                self.queue.push(config);
            }
        }
        self.is_mid_event = true;
        false
    }

    /// Expands configurations until op `at` is linearized or the beam is full. Returns false on
    /// reaching `limit` steps.
    pub(super) fn expand(&mut self, at: usize, limit: u64) -> bool {
        let problem = self.stepper.problem;
        let slot = problem.slot_or_class[at];
        let goal = problem.ops[at];
        while let Some(&config) = self.queue.get(self.taken) {
            if self.passed.len() >= self.width {
                self.is_exhaustive = false;
                return true;
            }
            if self.stepper.steps >= limit {
                return false;
            }
            self.taken += 1;
            if !self.visited.insert(0, &config) {
                continue;
            }
            let queue = &mut self.queue;
            let passed = &mut self.passed;
            self.stepper.each_step(&config, at, |next, _| {
                let ends = next.done.has(slot) || (goal.is_read() && goal.fits(next.state));
                if ends {
                    passed.push(next)
                } else {
                    queue.push(next)
                }
            });
        }
        true
    }

    pub(super) fn leave(&mut self, at: usize) {
        let slot = self.stepper.problem.slot_or_class[at];
        for config in &mut self.passed {
            let reads = self.stepper.window.reads_in(config.state);
            config.done = config.done.or(reads);
            config.release(slot);
        }
        self.stepper.window.forward(self.stepper.problem);
        self.is_mid_event = false;
        self.prune();
    }

    /// Removes the configurations that another one dominates.
    fn prune(&mut self) {
        let window = &self.stepper.window;
        let settled = window.rmws.without(self.assumed_rmws);
        self.frontier.clear();
        if self.passed.len() > 8 {
            self.passed.sort_unstable_by_key(|config| {
                (
                    config.group(settled),
                    config.used,
                    config.optional.0,
                    config.done.0,
                )
            });
            self.passed.dedup();
        }
        let mut begin = 0;
        let grouped = self.passed.len() > 8;
        let mut group = None;
        for config in self.passed.drain(..) {
            let key = grouped.then(|| config.group(settled));
            if key != group {
                group = key;
                begin = self.frontier.len();
            }
            let usages = &self.stepper.usages;
            let mut members = self.frontier[begin..].iter();
            if members.any(|other| other.dominates(&config, window, usages)) {
                continue;
            }
            let mut kept = begin;
            for at in begin..self.frontier.len() {
                if !config.dominates(&self.frontier[at], window, usages) {
                    self.frontier[kept] = self.frontier[at];
                    kept += 1;
                }
            }
            self.frontier.truncate(kept);
            self.frontier.push(config);
        }
    }
}

impl<const W: usize> ResumableSearch for BreadthFirst<'_, '_, W> {
    fn run(&mut self, limit: u64) -> Progress {
        let problem = self.stepper.problem;
        while let Some(event) = problem.events.get(self.stepper.window.next) {
            if !self.is_mid_event {
                self.keep_checkpoint();
            }
            if !event.is_return() {
                self.stepper.window.forward(problem);
                continue;
            }
            let at = event.op();
            if !self.is_mid_event && self.enter(at) {
                self.stepper.window.forward(problem);
                continue;
            }
            if !self.expand(at, limit) {
                return Progress::Stopped;
            }
            self.leave(at);
            if self.frontier.is_empty() && !self.try_recover(limit) {
                return Progress::Refuted(at as u32);
            }
            self.truncate_frontier();
            self.stepper.steps += 1;
            if self.stepper.steps >= limit {
                return Progress::Stopped;
            }
        }
        Progress::Linearizable
    }

    fn steps(&self) -> u64 {
        self.stepper.steps
    }

    fn bytes(&self) -> u64 {
        let kept = self.checkpoints.iter().map(|kept| kept.frontier.capacity());
        let configs = self.frontier.capacity()
            + self.queue.capacity()
            + self.passed.capacity()
            + kept.sum::<usize>();
        (configs * size_of::<Config<W>>()) as u64
            + self.visited.bytes()
            + self.stepper.usages.bytes()
    }
}
