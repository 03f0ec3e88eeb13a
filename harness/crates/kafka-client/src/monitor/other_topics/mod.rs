//! Follows the offsets, leader epochs and ISRs of the topics that a watch does not write to.
//!
//! In each round, every broker gets the same few read-only requests, however many partitions it
//! leads. The tracker compares the responses with the earlier ones. Only `thread` performs I/O.

mod partition;
mod poll;
#[cfg(test)]
mod tests;
mod thread;
mod tracker;

pub use thread::{RunningTopicMonitor, TopicMonitor};
