//! Follows the offsets, leaders, settings and groups of the topics that a watch does not write to.
//!
//! In each round, every broker gets the same few read-only requests, however many partitions it
//! leads. The tracker compares the responses with the earlier ones. Only `thread` performs I/O.
//!
//! One rule covers what is not a loss of records: what was working at the start must be working at the end.
//! `writes`, `stall`, `lag`, `visibility`, `nodes`, `replication` and `quorum` each say what has stopped as of the
//! last round. `stoppages` turns the difference between two rounds into events, and `changes`
//! finds the change that came just before.

mod changes;
mod groups;
mod lag;
mod lost_offset;
mod new_partition;
mod nodes;
mod outage;
mod partition;
mod poll;
mod progress;
mod quorum;
mod record_age;
mod replication;
mod resets;
mod rhythm;
mod rules;
mod stall;
mod stoppages;
#[cfg(test)]
mod tests;
mod thread;
mod topic;
mod tracker;
mod view;
mod visibility;
mod writes;

pub use thread::{RunningTopicMonitor, TopicMonitor};
pub use view::probe_topic;

/// The rounds before the watch begins, which show what is working at its start.
const BASELINE_ROUNDS: usize = 2;
/// The pause between two rounds. It sets the load on the cluster, and the accuracy of each time.
const INTERVAL_NS: u64 = 3_500_000_000;
/// A failover takes 9 s with KRaft's default session timeout, and 18 s with that of ZooKeeper.
const FAILOVER_NS: u64 = 30_000_000_000;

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
