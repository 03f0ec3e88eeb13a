//! How often an offset has been seen to advance, and so whether its present silence is unusual.

/// A silence of this many rounds, about 30 s, outlasts an ordinary failover.
pub(super) const LONG_SILENCE_ROUNDS: usize = 9;

#[derive(Debug, Default)]
pub(super) struct Rhythm {
    /// The number of polls that found a higher offset than the one before.
    pub advances: usize,
    /// The rounds since the last of them in which the offset could have advanced.
    pub silent_rounds: usize,
    /// The most such rounds before any advance.
    silent_rounds_max: usize,
}

impl Rhythm {
    pub fn advance(&mut self) {
        self.silent_rounds_max = self.silent_rounds_max.max(self.silent_rounds);
        self.silent_rounds = 0;
        self.advances += 1;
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
}
