//! What a node saw when it read its clock.

/// The time that a node read, relative to the host's clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// How far the node's wall clock was ahead: the sum of all jumps and drift.
    pub wall_offset_ms: i64,
    /// How far the node's monotonic clock was ahead: the sum of all drift.
    pub monotonic_offset_ms: i64,
    /// The rate between two monotonic clock reads in the node. 1000 is the true rate.
    pub rate_per_mille: u32,
}
