//! A session's timers. Times are in nanoseconds since the start of the run.

use std::collections::{BTreeMap, BTreeSet};

use super::messages::ClientId;

/// Identifies a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerKind {
    /// The next operation is due.
    Generate,
    /// A client's backoff, retry or metadata refresh is due.
    Client(ClientId),
    /// A step of the script may be able to proceed.
    Fault,
    /// The fault with this id should be healed.
    Heal(u64),
    /// The current phase has reached a deadline.
    Phase,
}

/// The pending timers, at most one for each [`TimerKind`].
#[derive(Debug, Default)]
pub struct Timers {
    by_time: BTreeSet<(u64, TimerKind)>,
    by_kind: BTreeMap<TimerKind, u64>,
    requested_ns: Option<u64>,
}

impl Timers {
    /// Sets a timer to fire at `at_ns`, replacing its previous deadline.
    pub fn set(&mut self, kind: TimerKind, at_ns: u64) {
        if let Some(old) = self.by_kind.insert(kind, at_ns) {
            self.by_time.remove(&(old, kind));
        }
        self.by_time.insert((at_ns, kind));
    }

    /// Cancels a timer if it is set.
    pub fn clear(&mut self, kind: TimerKind) {
        if let Some(old) = self.by_kind.remove(&kind) {
            self.by_time.remove(&(old, kind));
        }
    }

    /// Removes and returns the earliest timer that is due at `now_ns`.
    pub fn pop_due(&mut self, now_ns: u64) -> Option<TimerKind> {
        let (_, kind) = *self.by_time.first().filter(|(at, _)| *at <= now_ns)?;
        self.clear(kind);
        Some(kind)
    }

    /// Returns the earliest deadline if it differs from the wakeup last requested from the runner.
    pub fn next_wakeup(&mut self) -> Option<u64> {
        let next = self.by_time.first().map(|(at, _)| *at);
        if next == self.requested_ns {
            return None;
        }
        self.requested_ns = next;
        next
    }

    /// Records that the requested wakeup has been delivered.
    pub fn on_wakeup(&mut self) {
        self.requested_ns = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_fire_once_in_deadline_order() {
        let mut timers = Timers::default();
        timers.set(TimerKind::Fault, 20);
        timers.set(TimerKind::Client(1), 10);
        timers.set(TimerKind::Client(1), 15);
        assert_eq!(timers.next_wakeup(), Some(15));
        assert_eq!(timers.next_wakeup(), None);
        assert_eq!(timers.pop_due(30), Some(TimerKind::Client(1)));
        assert_eq!(timers.pop_due(30), Some(TimerKind::Fault));
        assert_eq!(timers.pop_due(30), None);
    }
}
