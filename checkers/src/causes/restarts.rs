//! Finds the replicas that returned from an outage with a shorter log.
//!
//! In a cluster that others administer, this is the only sign that a disk was replaced.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::history::events::NodePoll;
use crate::statistics::seconds;

/// The outages of the nodes, and the ends of their logs.
#[derive(Debug, Clone, Default)]
pub(super) struct Restarts {
    /// The times at which each node stopped responding.
    down_ns: BTreeMap<String, Vec<u64>>,
    /// The last log end offset and its time, by node and partition.
    ends: BTreeMap<(String, String), (i64, u64)>,
    pub shortened: Vec<ShortenedLog>,
}

/// A log that ended at a lower offset after an outage of its node than before.
#[derive(Debug, Clone)]
pub(super) struct ShortenedLog {
    pub node: String,
    pub key: String,
    down_ns: u64,
    pub back_ns: u64,
    pub end_before: i64,
    end_after: i64,
}

impl Restarts {
    /// Returns the last time in `span_ns` at which `node` stopped responding.
    pub fn outage_in(&self, node: &str, span_ns: RangeInclusive<u64>) -> Option<u64> {
        let mut times = self.down_ns.get(node)?.iter().copied();
        times.rfind(|time_ns| span_ns.contains(time_ns))
    }

    pub fn observe(&mut self, poll: &NodePoll, time_ns: u64) {
        if poll.up == Some(false) {
            let times = self.down_ns.entry(poll.node.clone()).or_default();
            times.push(time_ns);
        }
        for replica in &poll.partitions {
            let Some(end_after) = replica.log_end else {
                continue;
            };
            let id = (poll.node.clone(), replica.key.clone());
            if let Some((end_before, before_ns)) = self.ends.insert(id, (end_after, time_ns))
                && let Some(&down_ns) = self.down_ns.get(&poll.node).and_then(|it| it.last())
                && before_ns <= down_ns
                && end_after < end_before
            {
                self.shortened.push(ShortenedLog {
                    node: poll.node.clone(),
                    key: replica.key.clone(),
                    down_ns,
                    back_ns: time_ns,
                    end_before,
                    end_after,
                });
            }
        }
    }
}

impl ShortenedLog {
    /// Returns one sentence.
    pub fn describe(&self) -> String {
        format!(
            "{} stopped responding at {}, and returned at {} with a log of {} that ended at offset {} instead of {}.",
            self.node,
            seconds(self.down_ns),
            seconds(self.back_ns),
            self.key,
            self.end_after,
            self.end_before
        )
    }
}
