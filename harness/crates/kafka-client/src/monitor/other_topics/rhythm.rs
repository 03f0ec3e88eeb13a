//! How often an offset has been seen to advance, and so whether its present silence is unusual.
//!
//! A cluster can have hundreds of topics that get records now and then, and one of them is always in
//! its longest pause so far. A pause therefore counts as a stop only if it is also too long to be chance.
//!
//! Two silences say little about how often to expect an advance. One is the wait for the first advance, which
//! can show that a job began during the watch. The other is an interruption of steady work, as in a restart.
//! Interruptions become a habit only as they recur, or if they take more time than the work.

/// A silence of this many rounds, about 30 s, outlasts an ordinary failover.
pub(super) const LONG_SILENCE_ROUNDS: usize = 9;
/// The silence that counts at the end of a watch, when there is no time to wait for more: about 10 s.
const FINAL_SILENCE_ROUNDS: usize = 3;
/// Fewer advances can all belong to one burst.
const STEADY_ADVANCES: usize = 4;
/// The advances must go on for this many times the longest pause. A batch job waits longer than it works.
const STEADY_SPAN_FACTOR: usize = 4;
/// Work that began during the watch is taken for a job until it has gone on for about five minutes.
const JOB_ROUNDS_MAX: usize = 85;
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
    /// The most such rounds between two advances, apart from interruptions.
    pause_max: usize,
    interruptions: Interruptions,
    /// The rounds so far in which the offset could have advanced.
    rounds: usize,
    /// The number of those before the first advance.
    first_wait: usize,
    /// Whether something else has shown that the work began during the watch.
    is_late: bool,
    /// Whether the advances have ever been regular enough to expect more.
    is_steady: bool,
    /// Whether the watch is in its final check.
    is_ending: bool,
    /// The negative logarithm of the probability of the present silence.
    surprise: f64,
}

/// The unusually long pauses since the advances became steady. Their lengths are in rounds.
#[derive(Debug, Default)]
struct Interruptions {
    count: usize,
    total: usize,
    longest: usize,
}

/// Returns whether a silence of this many `rounds` is long enough to report, in a round that `is_final` or not.
pub(super) fn is_reportable(rounds: usize, is_final: bool) -> bool {
    rounds >= LONG_SILENCE_ROUNDS || is_final && rounds >= FINAL_SILENCE_ROUNDS
}

/// Returns the longest silence that is no surprise after a `pause`.
pub(super) fn tolerance(pause: usize) -> usize {
    2 * pause + 1
}

impl Rhythm {
    pub fn advance(&mut self) {
        let pause = std::mem::take(&mut self.silent_rounds);
        if self.advances == 0 {
            self.first_wait = pause;
        } else if self.is_steady && pause > tolerance(self.pause_max) {
            let interruptions = &mut self.interruptions;
            interruptions.count += 1;
            interruptions.total += pause;
            interruptions.longest = interruptions.longest.max(pause);
        } else {
            self.pause_max = self.pause_max.max(pause);
        }
        self.surprise = 0.0;
        self.advances += 1;
        self.rounds += 1;
        self.is_steady |= self.is_regular();
    }

    fn is_regular(&self) -> bool {
        let span = self.rounds - self.first_wait - 1;
        let has_begun_late = self.is_late || self.first_wait > 2 * self.pause_max;
        let may_be_job = has_begun_late && span < JOB_ROUNDS_MAX;
        self.advances >= STEADY_ADVANCES
            && span >= STEADY_SPAN_FACTOR * self.longest_pause()
            && !may_be_job
    }

    /// Notes that the work began during the watch, even if no poll came before its first advance.
    pub fn note_late_start(&mut self) {
        self.is_late = true;
    }

    /// Notes that the final check has begun, after which a silence can no longer turn out to be an interruption.
    pub fn note_end(&mut self) {
        self.is_ending = true;
    }

    pub fn is_steady(&self) -> bool {
        self.is_steady
    }

    /// Adds a round in which the offset could have advanced, and did not.
    pub fn miss(&mut self) {
        // Laplace's rule of succession gives the probability of one more silent round.
        let misses = self.rounds - self.advances;
        self.surprise -= ((misses + 1) as f64 / (self.rounds + 2) as f64).ln();
        self.rounds += 1;
        self.silent_rounds += 1;
    }

    /// Returns the most silent rounds that are known to be normal.
    pub fn longest_pause(&self) -> usize {
        if !self.is_steady {
            return self.pause_max.max(self.first_wait);
        }
        let Interruptions {
            count,
            total,
            longest,
        } = self.interruptions;
        let working = self.rounds - self.first_wait - self.silent_rounds - total;
        if working < count * total {
            return self.pause_max.max(longest);
        }
        self.pause_max
    }

    /// Returns whether the silence is at most about twice as long as a normal one. After an interruption,
    /// a short silence may be another.
    pub fn is_on_time(&self) -> bool {
        let interruption = tolerance(self.interruptions.longest).min(LONG_SILENCE_ROUNDS - 1);
        self.silent_rounds <= tolerance(self.longest_pause()).max(interruption)
    }

    /// Returns whether an advance is overdue. It takes two of them to know how often they come.
    pub fn is_broken(&self) -> bool {
        let is_overdue = if self.is_ending {
            self.silent_rounds > tolerance(self.longest_pause())
        } else {
            !self.is_on_time()
        };
        self.advances >= 2 && is_overdue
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
