//! Generates the successors of a configuration.
//!
//! An op is linearized only when a completion requires it (just-in-time linearization; Lowe,
//! "Testing for Linearizability", 2017). Three rules reduce branching:
//! - A read is linearized as soon as it is legal.
//! - A blind write makes all other pending blind writes optional, because they can be ordered just
//!   before it.
//! - Of pending ops with equal arguments, the first to complete goes first and indeterminate ops go
//!   last.
//!
//! The tests compare these rules with an exhaustive oracle.

use super::config::Config;
use super::mask::Mask;
use super::problem::{Problem, RegisterOp};
use super::usage::Usages;
use super::window::Window;

/// The status of an op in a configuration when the op completes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OpStatus {
    /// It has been linearized.
    Linearized,
    /// It can count as overwritten or take effect now.
    Optional,
    /// It must be linearized now.
    Required,
}

/// The successor generator that both searches use.
#[derive(Debug)]
pub(super) struct Stepper<'p, 'o, const W: usize> {
    pub problem: &'p Problem<'o>,
    pub window: Window<W>,
    pub usages: Usages,
    /// Steps taken so far.
    pub steps: u64,
}

impl<'p, 'o, const W: usize> Stepper<'p, 'o, W> {
    pub fn new(problem: &'p Problem<'o>) -> Self {
        Self {
            problem,
            window: Window::new(problem),
            usages: Usages::new(problem.classes.len()),
            steps: 0,
        }
    }

    /// Returns the status of the completing op `at` in `config`.
    #[inline]
    pub fn status(&self, config: &Config<W>, at: usize) -> OpStatus {
        let op = &self.problem.ops[at];
        let slot = self.problem.slot_or_class[at];
        if config.done.has(slot) || (op.is_read() && op.fits(config.state)) {
            OpStatus::Linearized
        } else if config.optional.has(slot) {
            OpStatus::Optional
        } else {
            OpStatus::Required
        }
    }

    /// Calls `emit` with each successor of `config` and the op that produced it, the most promising
    /// last.
    pub fn each_step(
        &mut self,
        config: &Config<W>,
        target: usize,
        mut emit: impl FnMut(Config<W>, u32),
    ) {
        let goal = self.problem.ops[target];
        let mut from = *config;
        from.done = from.done.or(self.window.reads_in(from.state));
        // Do not overwrite an unobserved write; it could be deferred instead.
        if !config.is_unobserved {
            self.info_writes(&from, &goal, &mut emit);
        }
        self.info_rmws(&from, &goal, &mut emit);
        if !config.is_unobserved {
            self.writes(&from, target, &mut emit);
        }
        self.rmws(&from, target, &mut emit);
        if goal.is_blind() && !config.is_unobserved {
            let next = self.write(
                &from,
                goal.to,
                Mask::single(self.problem.slot_or_class[target]),
            );
            emit(next, target as u32);
        }
    }

    fn rmws(&mut self, from: &Config<W>, target: usize, emit: &mut impl FnMut(Config<W>, u32)) {
        let open = self.window.rmws_from[from.state as usize].without(from.done);
        let mut rest = open;
        let mut wanted = None;
        while let Some(slot) = rest.pop() {
            // An optional op and a required op are not interchangeable.
            let sooner = self.window.sooner[slot as usize].and(open);
            let instead = if from.optional.has(slot) {
                sooner.and(from.optional)
            } else {
                sooner.without(from.optional)
            };
            if !instead.is_empty() {
                continue;
            }
            let at = self.window.op_in[slot as usize];
            self.steps += 1;
            let mut next = *from;
            next.state = self.problem.ops[at as usize].to;
            let reads = self.window.reads_in(next.state);
            next.done = next.done.or(Mask::single(slot)).or(reads);
            next.optional = next.optional.without(Mask::single(slot));
            next.is_unobserved = false;
            if at as usize == target {
                wanted = Some(next);
            } else {
                emit(next, at);
            }
        }
        if let Some(next) = wanted {
            emit(next, target as u32);
        }
    }

    fn writes(&mut self, from: &Config<W>, target: usize, emit: &mut impl FnMut(Config<W>, u32)) {
        let goal = self.problem.ops[target];
        let open = self.window.writes.without(from.done);
        let mut rest = open;
        while let Some(slot) = rest.pop() {
            let at = self.window.op_in[slot as usize];
            let has_sooner = !self.window.sooner[slot as usize].and(open).is_empty();
            // The caller emits the completing op last.
            if has_sooner || at as usize == target {
                continue;
            }
            let value = self.problem.ops[at as usize].to;
            let next = self.write(from, value, Mask::single(slot));
            if self.is_observable(&next, &goal) {
                emit(next, at);
            }
        }
    }

    /// Applies the write in `bit`, or an indeterminate write if `bit` is empty. All other pending
    /// writes become optional.
    fn write(&mut self, from: &Config<W>, value: u32, bit: Mask<W>) -> Config<W> {
        self.steps += 1;
        let mut next = *from;
        next.state = value;
        next.done = next.done.or(bit);
        next.optional = next.optional.or(self.window.writes).without(next.done);
        let reads = self.window.reads_in(value);
        next.is_unobserved = reads.without(next.done).is_empty();
        next.done = next.done.or(reads);
        next
    }

    /// Returns whether any op can observe the new value. If none can, the write is deferred.
    fn is_observable(&self, next: &Config<W>, goal: &RegisterOp) -> bool {
        let value = next.state as usize;
        !next.is_unobserved
            || (goal.fits(next.state) && !goal.is_blind())
            || !self.window.rmws_from[value].without(next.done).is_empty()
            || self
                .problem
                .classes_from
                .get(value)
                .is_some_and(|classes| !classes.is_empty())
    }

    fn info_writes(
        &mut self,
        from: &Config<W>,
        goal: &RegisterOp,
        emit: &mut impl FnMut(Config<W>, u32),
    ) {
        let problem = self.problem;
        for &class in &problem.blind_classes {
            let value = problem.classes[class as usize].to;
            let same = self.window.writes_of[value as usize].without(from.done);
            let changes = value != from.state || self.has_unsettled_writes(from);
            if !same.is_empty() || !changes {
                continue;
            }
            let Some(op) = self.unused(from, class) else {
                continue;
            };
            let mut next = self.write(from, value, Mask::EMPTY);
            if self.is_observable(&next, goal) {
                next.used = self.usages.with(from.used, class);
                emit(next, op);
            }
        }
    }

    fn has_unsettled_writes(&self, config: &Config<W>) -> bool {
        let settled = config.done.or(config.optional);
        !self.window.writes.without(settled).is_empty()
    }

    fn info_rmws(
        &mut self,
        from: &Config<W>,
        goal: &RegisterOp,
        emit: &mut impl FnMut(Config<W>, u32),
    ) {
        let problem = self.problem;
        let Some(classes) = problem.classes_from.get(from.state as usize) else {
            return;
        };
        for &class in classes {
            let value = problem.classes[class as usize].to;
            if self.has_open_rmw(from, value) {
                continue;
            }
            let Some(op) = self.unused(from, class) else {
                continue;
            };
            self.steps += 1;
            let mut next = *from;
            next.state = value;
            let reads = self.window.reads_in(value);
            next.is_unobserved = reads.without(next.done).is_empty();
            next.done = next.done.or(reads);
            if self.is_observable(&next, goal) {
                next.used = self.usages.with(from.used, class);
                emit(next, op);
            }
        }
    }

    fn has_open_rmw(&self, from: &Config<W>, to: u32) -> bool {
        let mut open = self.window.rmws_from[from.state as usize].without(from.done);
        while let Some(slot) = open.pop() {
            let at = self.window.op_in[slot as usize];
            if self.problem.ops[at as usize].to == to {
                return true;
            }
        }
        false
    }

    /// Returns the next unused op of `class`, if one has been invoked.
    fn unused(&self, config: &Config<W>, class: u32) -> Option<u32> {
        let used = self.usages.count(config.used, class);
        let started = self.window.started[class as usize];
        (used < started).then(|| self.problem.classes[class as usize].ops[used as usize])
    }
}
