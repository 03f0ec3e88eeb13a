//! The clocks of a simulated machine. Both clocks can drift, and the wall clock can also jump.

use crate::core::ids::Now;

const MS: u64 = 1_000_000;
/// The rate of an accurate clock, in thousandths.
const NOMINAL_RATE: u64 = 1_000;

/// A monotonic clock and a wall clock, derived from virtual time.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// Clock rate in thousandths of the nominal rate.
    rate: u64,
    /// Virtual time and monotonic reading at the last rate change, in nanoseconds.
    changed: (u64, u64),
    /// Offset of the wall clock from the monotonic clock, in milliseconds.
    wall_ahead_ms: i64,
}

impl Default for Clocks {
    fn default() -> Self {
        Self {
            rate: NOMINAL_RATE,
            changed: (0, 0),
            wall_ahead_ms: 0,
        }
    }
}

impl Clocks {
    fn mono_ns(&self, now_ns: u64) -> u64 {
        let (since, reading) = self.changed;
        let passed = u128::from(now_ns.saturating_sub(since)) * u128::from(self.rate);
        reading + u64::try_from(passed / u128::from(NOMINAL_RATE)).unwrap_or(u64::MAX)
    }

    /// Returns both clock readings at virtual time `now_ns`.
    pub fn read(&self, now_ns: u64) -> Now {
        let mono_ms = self.mono_ns(now_ns) / MS;
        Now {
            mono_ms,
            wall_ms: i64::try_from(mono_ms).unwrap_or(i64::MAX) + self.wall_ahead_ms,
        }
    }

    /// Returns the virtual time at which the monotonic clock reaches `mono_ms`, or `now_ns` if it
    /// already has.
    pub(crate) fn virtual_time_at(&self, now_ns: u64, mono_ms: u64) -> u64 {
        let (since, reading) = self.changed;
        let left = u128::from(mono_ms.saturating_mul(MS).saturating_sub(reading));
        let duration = (left * u128::from(NOMINAL_RATE)).div_ceil(u128::from(self.rate));
        let at = since.saturating_add(u64::try_from(duration).unwrap_or(u64::MAX));
        at.max(now_ns)
    }

    /// Sets the clock rate, in thousandths of the nominal rate.
    pub fn set_rate(&mut self, now_ns: u64, rate: u64) {
        self.changed = (now_ns, self.mono_ns(now_ns));
        self.rate = rate.max(1);
    }

    /// Moves the wall clock by `by_ms`, which may be negative.
    pub fn jump(&mut self, by_ms: i64) {
        self.wall_ahead_ms = self.wall_ahead_ms.saturating_add(by_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drifting_clock_is_monotonic_and_timers_fire_on_time() {
        let mut clocks = Clocks::default();
        let mut before = 0;
        for (at, rate) in [(0, 1_000), (10, 900), (20, 1_100), (30, 1_000)] {
            clocks.set_rate(at * MS, rate);
            for now in at * MS..(at + 10) * MS {
                if now % 333_333 != 0 {
                    continue;
                }
                let shown = clocks.read(now).mono_ms;
                assert!(shown >= before);
                before = shown;
                let event = clocks.virtual_time_at(now, shown + 3);
                assert_eq!(clocks.read(event).mono_ms, shown + 3);
                assert!(clocks.read(event - 1).mono_ms < shown + 3);
            }
        }
    }

    #[test]
    fn jump_affects_only_the_wall_clock() {
        let mut clocks = Clocks::default();
        clocks.jump(-3_600_000);
        let now = clocks.read(5 * MS);
        assert_eq!((now.mono_ms, now.wall_ms), (5, 5 - 3_600_000));
    }
}
