//! The interface of the depth-first and breadth-first searches.

/// The status of a search after a turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// The step limit was reached.
    Stopped,
    /// A linearization exists.
    Linearizable,
    /// No linearization exists. Holds the first violating op.
    Refuted(u32),
}

/// A search that can be paused and resumed.
pub(super) trait ResumableSearch {
    /// Runs until there is a result or the total step count reaches `limit`.
    fn run(&mut self, limit: u64) -> Progress;
    /// Returns the total step count.
    fn steps(&self) -> u64;
    /// Returns the memory in use, in bytes.
    fn bytes(&self) -> u64;
}
