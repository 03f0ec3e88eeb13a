//! Detects the outages of each partition of a topic.
//!
//! Clients spread their requests over the partitions. With many of them, seconds pass between a
//! failure and the next request to the same partition, and that gap says nothing about the cluster.
//! A gap counts only while no partition at all is served, or if the next request fails too and no
//! fault started or ended in between.

use std::ops::Range;

use super::{MIN_OUTAGE_NS, OutageTracker, Spans};
use crate::timeline::FaultWindow;

/// Tracks the outages of one kind of request. Events must be recorded in order of time.
#[derive(Debug, Clone, Default)]
pub struct TopicOutages {
    /// Treats all partitions as one.
    topic: OutageTracker,
    /// By partition id. `None` if it had no request.
    partitions: Vec<Option<PartitionOutages>>,
}

#[derive(Debug, Clone, Default)]
struct PartitionOutages {
    tracker: OutageTracker,
    gaps: Vec<Gap>,
}

/// At least [`MIN_OUTAGE_NS`] from a failure to the next request.
#[derive(Debug, Clone)]
struct Gap {
    span_ns: Range<u64>,
    /// Whether the next completion was a success.
    ends_served: Option<bool>,
}

impl TopicOutages {
    /// Records a request to a partition, whose ids must be dense.
    #[inline]
    pub fn request(&mut self, partition: usize, time: u64) {
        self.topic.request(time);
        let partition = self.partition(partition);
        if let Some(failed) = partition.tracker.idle_after_failure()
            && time.saturating_sub(failed) >= MIN_OUTAGE_NS
        {
            partition.gaps.push(Gap {
                span_ns: failed..time,
                ends_served: None,
            });
        }
        partition.tracker.request(time);
    }

    /// Records the completion of a request.
    #[inline]
    pub fn complete(&mut self, partition: usize, time: u64, is_served: bool) {
        let record = |tracker: &mut OutageTracker| {
            if is_served {
                tracker.succeed(time)
            } else {
                tracker.fail(time)
            }
        };
        record(&mut self.topic);
        let partition = self.partition(partition);
        record(&mut partition.tracker);
        if let Some(gap) = partition.gaps.last_mut() {
            gap.ends_served.get_or_insert(is_served);
        }
    }

    /// Returns the id of each partition whose last completion was a failure, with the time of that.
    pub fn last_failures(&self) -> Vec<(usize, u64)> {
        let partitions = self.partitions.iter().enumerate();
        partitions
            .filter_map(|(id, partition)| Some((id, partition.as_ref()?.tracker.last_unserved()?)))
            .collect()
    }

    /// Returns the id and the outages of each partition that had a request.
    pub fn finish(self, faults: &[FaultWindow]) -> Vec<(usize, Spans)> {
        let topic = self.topic.finish(faults);
        let partitions = self.partitions.into_iter().enumerate();
        partitions
            .filter_map(|(id, partition)| Some((id, partition?.finish(&topic, faults))))
            .collect()
    }

    #[inline]
    fn partition(&mut self, id: usize) -> &mut PartitionOutages {
        if id >= self.partitions.len() {
            self.partitions.resize(id + 1, None);
        }
        self.partitions[id].get_or_insert_default()
    }
}

impl PartitionOutages {
    fn finish(self, topic: &Spans, faults: &[FaultWindow]) -> Spans {
        let gaps = self.gaps.iter();
        let mut unobserved = gaps
            .filter_map(|gap| gap.unobserved(topic, faults))
            .peekable();
        let mut spans = Vec::new();
        for (mut from, to) in self.tracker.finish(faults) {
            while let Some(gap) = unobserved.next_if(|gap| gap.start < to) {
                spans.push((from, gap.start));
                from = from.max(gap.end);
            }
            spans.push((from, to));
        }
        spans.retain(|(from, to)| to.saturating_sub(*from) >= MIN_OUTAGE_NS);
        spans
    }
}

impl Gap {
    /// Returns the part of the gap in which nothing shows that the partition was down.
    fn unobserved(&self, topic: &Spans, faults: &[FaultWindow]) -> Option<Range<u64>> {
        let Range { start, end } = self.span_ns;
        let mut changes = faults
            .iter()
            .flat_map(|fault| [Some(fault.from_ns), fault.to_ns]);
        let is_change =
            |time: Option<u64>| time.is_some_and(|time_ns| self.span_ns.contains(&time_ns));
        if self.ends_served == Some(false) && !changes.any(is_change) {
            return None;
        }
        let next = topic.get(topic.partition_point(|(_, to)| *to < start));
        let start = match next {
            Some(&(from, to)) if from <= start => to,
            _ => start,
        };
        (start < end).then_some(start..end)
    }
}
