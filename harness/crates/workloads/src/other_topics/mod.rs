//! Follows the offsets, leader epochs and ISRs of the topics that a watch does not write to.
//!
//! In each round, every broker gets the same few read-only requests, however many partitions it
//! leads. The [`Tracker`] compares the responses with the earlier ones. Nothing here performs I/O.

mod partition;
mod poll;
#[cfg(test)]
mod tests;
mod tracker;

pub(crate) use poll::{Broker, Unreachable, poll};
pub(crate) use tracker::Tracker;
