//! Tracks the largest [real-time lag](crate::realtime_lag) incrementally.
//!
//! Each poll has a lag for every partition of its consumer. A bound per consumer almost always
//! shows that none of them is a new maximum, which avoids the lookups.

use super::offset_times::OffsetTimes;

/// The positions of one consumer.
#[derive(Debug, Clone, Default)]
struct Consumer {
    /// A lower bound on the time at which any of the positions was superseded.
    not_before: u64,
    /// The last offset read from each partition.
    positions: Vec<(u32, i64)>,
}

/// One poll.
#[derive(Debug, Clone, Copy)]
pub(super) struct Poll {
    pub process: u32,
    pub partition: u32,
    /// The last offset that the consumer has read after this poll.
    pub position: i64,
    pub invoked: u64,
    pub completed: u64,
}

/// The greatest lag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MaxLag {
    pub time: u64,
    pub process: u32,
    pub partition: u32,
    pub lag: u64,
}

/// The positions of all consumers, and the largest lag so far.
#[derive(Debug, Default)]
pub(super) struct LagTracker {
    consumers: Vec<Consumer>,
    pub worst: Option<MaxLag>,
}

impl LagTracker {
    /// Records a poll. `known` and `name` return the offset times and the key of a partition.
    #[inline]
    pub(super) fn poll<'a>(
        &mut self,
        poll: &Poll,
        known: impl Fn(u32) -> &'a OffsetTimes,
        name: impl Fn(u32) -> &'a str,
    ) {
        let number = poll.process as usize;
        if number >= self.consumers.len() {
            self.consumers.resize_with(number + 1, Consumer::default);
        }
        let consumer = &mut self.consumers[number];
        let mut positions = consumer.positions.iter_mut();
        match positions.find(|(partition, _)| *partition == poll.partition) {
            Some((_, position)) => {
                if poll.position < *position {
                    consumer.not_before = 0;
                }
                *position = poll.position;
            }
            None => {
                consumer.not_before = 0;
                consumer.positions.push((poll.partition, poll.position));
            }
        }
        let max_lag = poll.invoked.saturating_sub(consumer.not_before);
        if self.worst.is_none_or(|worst| max_lag > worst.lag) {
            self.measure_all(poll, known, name);
        }
    }

    fn measure_all<'a>(
        &mut self,
        poll: &Poll,
        known: impl Fn(u32) -> &'a OffsetTimes,
        name: impl Fn(u32) -> &'a str,
    ) {
        let consumer = &mut self.consumers[poll.process as usize];
        let mut worst: Option<MaxLag> = None;
        // A position that is still current can only be superseded after this poll.
        consumer.not_before = poll.completed;
        for &(partition, position) in &consumer.positions {
            let since = known(partition).above(position).unwrap_or(poll.completed);
            consumer.not_before = consumer.not_before.min(since);
            let lag = poll.invoked.saturating_sub(since);
            let is_worse = |worst: MaxLag| {
                let first = lag == worst.lag && name(partition) < name(worst.partition);
                lag > worst.lag || first
            };
            if worst.is_none_or(is_worse) {
                worst = Some(MaxLag {
                    time: poll.invoked,
                    process: poll.process,
                    partition,
                    lag,
                });
            }
        }
        if let Some(worst) = worst
            && self.worst.is_none_or(|before| worst.lag > before.lag)
        {
            self.worst = Some(worst);
        }
    }
}
