//! Proves a violation from the last few events alone.
//!
//! When the frontier becomes empty, the search backs up a short distance and restarts from an
//! overapproximation: the register has any value, and each pending op may or may not have taken
//! effect. These configurations dominate all real ones. If they also fail, the history is not
//! linearizable. The violating op is exact, because the beam search linearized everything before
//! it.

use super::breadth::BreadthFirst;
use super::config::Config;
use super::mask::Mask;

/// The maximum number of distinct values for which the overapproximation is small enough.
const MAX_VALUES: usize = 256;

/// An attempt may use `STEPS` steps or `1 / SHARE` of all steps so far, whichever is more.
const STEPS: u64 = 50_000;
const SHARE: u64 = 4;

impl<const W: usize> BreadthFirst<'_, '_, W> {
    /// Returns whether no linearization can pass the current event. Restores the window before
    /// returning.
    pub(super) fn is_refuted_nearby(&mut self, limit: u64) -> bool {
        let problem = self.stepper.problem;
        let dead_end = self.stepper.window.next;
        let from = dead_end.saturating_sub(self.backtrack_distance);
        // At the start of the history the exact state is known.
        if from == 0 || problem.values > MAX_VALUES {
            return false;
        }
        let limit = limit.min(self.stepper.steps + STEPS.max(self.stepper.steps / SHARE));
        let width = self.width;
        let is_exhaustive = self.is_exhaustive;
        self.width = usize::MAX;
        self.stepper.window.seek(problem, from);
        self.overapproximate();
        let mut undecided = false;
        while self.stepper.window.next < dead_end && !self.frontier.is_empty() && !undecided {
            undecided = !self.pass(limit);
        }
        let refuted = self.frontier.is_empty() && !undecided;
        self.is_mid_event = false;
        self.assumed_rmws = Mask::EMPTY;
        self.frontier.clear();
        (self.width, self.is_exhaustive) = (width, is_exhaustive);
        self.stepper.window.seek(problem, dead_end);
        refuted
    }

    /// Replaces the frontier with one that dominates every possible configuration.
    fn overapproximate(&mut self) {
        let window = &self.stepper.window;
        self.assumed_rmws = window.rmws;
        let any = |state| Config {
            done: window.reads,
            optional: window.writes.or(window.rmws),
            ..Config::first(state)
        };
        self.frontier.clear();
        self.frontier
            .extend((0..self.stepper.problem.values as u32).map(any));
    }

    /// Advances the frontier by one event. Returns false on reaching `limit` steps.
    fn pass(&mut self, limit: u64) -> bool {
        let problem = self.stepper.problem;
        let event = problem.events[self.stepper.window.next];
        let at = event.op();
        if !event.is_return() || self.enter(at) {
            self.stepper.window.forward(problem);
        } else if self.expand(at, limit) {
            self.leave(at);
            self.stepper.steps += 1;
        } else {
            return false;
        }
        if event.is_return() {
            let slot = Mask::single(problem.slot_or_class[at]);
            self.assumed_rmws = self.assumed_rmws.without(slot);
        }
        true
    }
}
