//! How often an offset has been seen to advance, and so whether its present silence is unusual.
//!
//! A cluster can have hundreds of topics that get records now and then, and one of them is always in
//! its longest pause so far. A pause therefore counts as a stop only if it is also too long to be chance.

use super::Round;

/// A silence of this many rounds, about 30 s, outlasts an ordinary failover.
pub(super) const LONG_SILENCE_ROUNDS: usize = 9;
/// The silence that counts at the end of a watch, when there is no time to wait for more: about 10 s.
const FINAL_SILENCE_ROUNDS: usize = 3;
/// Fewer advances can all belong to one burst.
const STEADY_ADVANCES: usize = 4;
/// The advances must go on for this many times the longest pause. A batch job waits longer than it works.
const STEADY_SPAN_FACTOR: usize = 4;
/// A silence is a stop if its probability is below one in this many.
const STOP_ODDS: f64 = 500.0;
/// The same if there is another reason to expect a stop.
const SUSPICION_ODDS: f64 = 50.0;

#[derive(Debug, Default)]
pub(super) struct Rhythm {
    /// The number of polls that found a higher offset than the one before.
    pub advances: usize,
    /// The rounds since the last of them in which the offset could have advanced.
    pub silent_rounds: usize,
    /// The most such rounds before any advance.
    silent_rounds_max: usize,
    /// The rounds so far in which the offset could have advanced.
    rounds: usize,
    /// The number of those up to the first advance.
    first_advance: usize,
    /// Whether the advances have ever been regular enough to expect more.
    is_steady: bool,
    /// The negative logarithm of the probability of the present silence.
    surprise: f64,
}

/// Returns whether a silence of this many `rounds` is long enough to report in this `round`.
pub(super) fn is_reportable(rounds: usize, round: Round) -> bool {
    rounds >= LONG_SILENCE_ROUNDS || round.is_final && rounds >= FINAL_SILENCE_ROUNDS
}

impl Rhythm {
    pub fn advance(&mut self) {
        self.silent_rounds_max = self.silent_rounds_max.max(self.silent_rounds);
        (self.silent_rounds, self.surprise) = (0, 0.0);
        self.advances += 1;
        self.rounds += 1;
        if self.advances == 1 {
            self.first_advance = self.rounds;
        }
        let span = self.rounds - self.first_advance;
        self.is_steady |=
            self.advances >= STEADY_ADVANCES && span >= STEADY_SPAN_FACTOR * self.silent_rounds_max;
    }

    /// Adds a round in which the offset could have advanced, and did not.
    pub fn miss(&mut self) {
        // Laplace's rule of succession gives the probability of one more silent round.
        let misses = self.rounds - self.advances;
        self.surprise -= ((misses + 1) as f64 / (self.rounds + 2) as f64).ln();
        self.rounds += 1;
        self.silent_rounds += 1;
    }

    /// Returns the most silent rounds that an advance has followed.
    pub fn longest_pause(&self) -> usize {
        self.silent_rounds_max
    }

    /// Returns whether the silence is at most about twice as long as any before.
    pub fn is_on_time(&self) -> bool {
        self.silent_rounds <= 2 * self.silent_rounds_max + 1
    }

    /// Returns whether an advance is overdue. It takes two of them to know how often they come.
    pub fn is_broken(&self) -> bool {
        self.advances >= 2 && !self.is_on_time()
    }

    pub fn is_long_silent(&self) -> bool {
        self.silent_rounds >= LONG_SILENCE_ROUNDS && !self.is_on_time()
    }

    /// Returns whether the silence by itself shows that the advances have stopped.
    pub fn has_stopped(&self) -> bool {
        self.is_steady && self.is_broken() && self.surprise > STOP_ODDS.ln()
    }

    /// Returns whether it shows that together with a change that can stop them.
    pub fn may_have_stopped(&self) -> bool {
        self.is_broken() && self.surprise > SUSPICION_ODDS.ln()
    }
}
