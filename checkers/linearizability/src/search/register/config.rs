//! A search state: one possible linearization of the events so far.

use super::mask::Mask;
use super::usage::Usages;
use super::window::Window;

/// The register's value and the status of the pending ops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Config<const W: usize> {
    pub state: u32,
    /// The indeterminate ops that took effect, as an index into [`Usages`].
    pub used: u32,
    /// Pending ops that have been linearized.
    pub done: Mask<W>,
    /// Pending writes that may either take effect later or count as already overwritten by a
    /// concurrent write. In a local refutation, this includes the read-modify-writes pending at its
    /// start.
    pub optional: Mask<W>,
    /// Whether the last step was a write or an indeterminate op that nothing has observed yet.
    pub is_unobserved: bool,
}

impl<const W: usize> Config<W> {
    pub fn first(state: u32) -> Self {
        Self {
            state,
            used: super::usage::UNUSED,
            done: Mask::EMPTY,
            optional: Mask::EMPTY,
            is_unobserved: false,
        }
    }

    /// Frees the slot of a completed op.
    #[inline]
    pub fn release(&mut self, slot: u32) {
        let bit = Mask::single(slot);
        self.done = self.done.without(bit);
        self.optional = self.optional.without(bit);
        self.is_unobserved = false;
    }

    /// Returns whether every continuation of `other` is also possible from this configuration.
    ///
    /// It is better to have linearized more reads, used fewer indeterminate ops, and kept more
    /// writes optional.
    pub fn dominates(&self, other: &Self, window: &Window<W>, usages: &Usages) -> bool {
        let must_match = window.writes.or(window.rmws).without(self.optional);
        let differs = other.optional.or(self.done.xor(other.done));
        let missed = other.done.without(self.done).and(window.reads);
        self.state == other.state
            && must_match.and(differs).is_empty()
            && missed.is_empty()
            && usages.within(self.used, other.used)
    }

    /// Returns a heuristic cost; lower is more promising. Pending reads and read-modify-writes add
    /// constraints, while pending writes add freedom.
    pub fn cost(&self, window: &Window<W>) -> i64 {
        let open = |slots: Mask<W>| i64::from(slots.without(self.done).len());
        open(window.reads) + 2 * open(window.rmws.without(self.optional)) - open(window.writes)
    }

    /// Returns a sort key. Configurations with different keys cannot dominate each other. `settled`
    /// holds the pending read-modify-writes that are optional in no configuration.
    pub fn group(&self, settled: Mask<W>) -> (u32, [u64; W]) {
        (self.state, self.done.and(settled).0)
    }
}
