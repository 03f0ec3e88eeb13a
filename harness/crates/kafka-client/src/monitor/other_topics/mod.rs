//! Follows the offsets, leaders, settings and groups of the topics that a watch does not write to.
//!
//! In each round, every broker gets the same few read-only requests, however many partitions it
//! leads. The tracker compares the responses with the earlier ones. Only `thread` performs I/O.

mod groups;
mod new_partition;
mod outage;
mod partition;
mod poll;
mod progress;
mod resets;
mod rhythm;
mod stall;
#[cfg(test)]
mod tests;
mod thread;
mod topic;
mod tracker;
mod view;
mod writes;

pub use thread::{RunningTopicMonitor, TopicMonitor};

/// One poll of all brokers. Times are in nanoseconds since the start of the run.
#[derive(Clone, Copy, Debug, Default)]
struct Round {
    /// The number of rounds up to and including this one.
    number: usize,
    start_ns: u64,
    end_ns: u64,
    /// Whether it is part of the final check, whose rounds follow each other without a pause.
    is_final: bool,
    /// Whether so much time has passed since the round before that a member can have come and gone.
    is_late: bool,
}
