//! When each node started and responded to the monitor, and which replicas returned with a shorter log.
//!
//! In a cluster that others administer, a shorter log is the only sign that a disk was replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use crate::history::Moment;
use crate::history::events::NodePoll;
use crate::statistics::seconds;

/// The names and outages of the nodes, and the ends of their logs.
#[derive(Debug, Clone, Default)]
pub struct Nodes {
    /// Node names by id. A node that does not report its id reveals it by leading.
    names: BTreeMap<i64, String>,
    /// The nodes that the monitor polled.
    polled: BTreeSet<String>,
    /// When each node was started or restarted.
    starts: BTreeMap<String, Vec<Moment>>,
    /// The times at which each node did not respond.
    down_ns: BTreeMap<String, Vec<u64>>,
    /// The times at which each node responded again.
    back_ns: BTreeMap<String, Vec<u64>>,
    /// The last log end offset and its time, by node and partition.
    ends: BTreeMap<(String, String), (i64, u64)>,
    /// The request times of the polls that reported an empty log, by node and partition.
    empty_ns: BTreeMap<(String, String), Vec<u64>>,
    /// Each new start of the local log of a tiered partition with its time, by partition and node.
    local_starts: BTreeMap<String, BTreeMap<String, Vec<(u64, i64)>>>,
    pub(crate) shortened: Vec<ShortenedLog>,
}

/// A log that ended at a lower offset after an outage of its node than before.
#[derive(Debug, Clone)]
pub(crate) struct ShortenedLog {
    pub node: String,
    pub key: String,
    down_ns: u64,
    pub back_ns: u64,
    pub end_before: i64,
    end_after: i64,
}

impl Nodes {
    /// Returns the name of the node with this id. One that was never seen is assumed to be `n<id>`.
    pub fn name(&self, id: i64) -> String {
        let known = self.names.get(&id).cloned();
        known.unwrap_or_else(|| format!("n{id}"))
    }

    /// Returns the id of `node`, under the same assumption as [`Self::name`].
    pub fn id(&self, node: &str) -> Option<i64> {
        match self.names.iter().find(|(_, name)| *name == node) {
            Some((id, _)) => Some(*id),
            None => node.strip_prefix('n')?.parse().ok(),
        }
    }

    /// Returns the ids of the brokers that the monitor polled, including those without a replica.
    ///
    /// A dedicated controller has no id here, because it reports no replica and is not named `n<id>`.
    pub(crate) fn broker_ids(&self) -> impl Iterator<Item = i64> {
        self.polled.iter().filter_map(|name| self.id(name))
    }

    /// Returns the first time from `time_ns` on at which `node` was not known to be unresponsive.
    pub fn responsive_from(&self, node: &str, time_ns: u64) -> Option<u64> {
        let Some(down_ns) = self.outage_in(node, 0..=time_ns) else {
            return Some(time_ns);
        };
        let mut returns = self.back_ns.get(node)?.iter().copied();
        let back_ns = returns.find(|back_ns| *back_ns >= down_ns)?;
        Some(back_ns.max(time_ns))
    }

    /// Iterates over the starts and restarts of `node`, in order of time.
    pub fn starts(&self, node: &str) -> impl Iterator<Item = Moment> {
        self.starts.get(node).into_iter().flatten().copied()
    }

    pub(super) fn observe_start(&mut self, node: String, moment: Moment) {
        self.starts.entry(node).or_default().push(moment);
    }

    fn is_down(&self, node: &str) -> bool {
        let last = |times: &BTreeMap<String, Vec<u64>>| times.get(node)?.last().copied();
        last(&self.down_ns) > last(&self.back_ns)
    }

    pub(super) fn learn_name(&mut self, id: i64, node: &str) {
        self.names.entry(id).or_insert_with(|| node.to_owned());
    }

    /// Returns the last time in `span_ns` at which `node` stopped responding.
    pub(crate) fn outage_in(&self, node: &str, span_ns: RangeInclusive<u64>) -> Option<u64> {
        let mut times = self.down_ns.get(node)?.iter().copied();
        times.rfind(|time_ns| span_ns.contains(time_ns))
    }

    /// Returns whether a poll that was requested in `span_ns` found the log of `key` on `node` empty.
    pub(crate) fn was_empty_in(&self, node: &str, key: &str, span_ns: Range<u64>) -> bool {
        let times = self.empty_ns.get(&(node.to_owned(), key.to_owned()));
        times.is_some_and(|times| times.iter().any(|time_ns| span_ns.contains(time_ns)))
    }

    /// Returns whether the partition `key` has a remote tier.
    pub(crate) fn is_tiered(&self, key: &str) -> bool {
        self.local_starts.contains_key(key)
    }

    /// Returns the offset below which `node` had the records of `key` only in the remote tier at `time_ns`.
    pub(crate) fn local_start_at(&self, node: &str, key: &str, time_ns: u64) -> Option<i64> {
        let mut starts = self.local_starts.get(key)?.get(node)?.iter();
        let (_, start) = starts.rfind(|(seen_ns, _)| *seen_ns <= time_ns)?;
        Some(*start)
    }

    fn observe_local_start(&mut self, node: &str, key: &str, start: i64, time_ns: u64) {
        let by_node = self.local_starts.entry(key.to_owned()).or_default();
        let starts = by_node.entry(node.to_owned()).or_default();
        if starts.last().is_none_or(|(_, last)| *last != start) {
            starts.push((time_ns, start));
        }
    }

    pub(super) fn observe(&mut self, poll: &NodePoll, requested_ns: u64, time_ns: u64) {
        self.polled.insert(poll.node.clone());
        if poll.up == Some(false) {
            let times = self.down_ns.entry(poll.node.clone()).or_default();
            times.push(time_ns);
        } else if poll.up == Some(true) && self.is_down(&poll.node) {
            let times = self.back_ns.entry(poll.node.clone()).or_default();
            times.push(time_ns);
        }
        for replica in &poll.partitions {
            if let Some(start) = replica.local_start {
                self.observe_local_start(&poll.node, &replica.key, start, time_ns);
            }
            let Some(end_after) = replica.log_end else {
                continue;
            };
            let id = (poll.node.clone(), replica.key.clone());
            if end_after == 0 {
                let times = self.empty_ns.entry(id.clone()).or_default();
                times.push(requested_ns);
            }
            if let Some((end_before, before_ns)) = self.ends.insert(id, (end_after, time_ns))
                && let Some(&down_ns) = self
                    .down_ns
                    .get(&poll.node)
                    .and_then(|times_ns| times_ns.last())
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
