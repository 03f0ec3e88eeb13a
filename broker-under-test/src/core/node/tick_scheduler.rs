//! Selects the replicas to tick.
//!
//! A node with few replicas ticks all of them every time. With many, idle replicas are ticked
//! round-robin and those with pending timers take priority. Their number per tick is also capped,
//! because a broker failure can activate thousands and starve the controller quorum.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::Node;
use crate::core::ids::TopicPartition;
use crate::core::io::Output;

/// The replica count up to which every replica is ticked every time.
const TICK_ALL_MAX: usize = 64;
/// The maximum number of replicas with pending timers that are handled per tick.
const WAITING_PER_TICK_MAX: usize = 256;
/// The duration of one round-robin pass over all replicas.
const ROUND_MS: u64 = 500;

/// The round-robin state.
#[derive(Debug, Default)]
pub(super) struct TickScheduler {
    /// The replicas with pending timers.
    waiting: BTreeSet<TopicPartition>,
    /// The cursor into `waiting`.
    last_waiting: Option<TopicPartition>,
    /// The cursor into all replicas.
    last: Option<TopicPartition>,
}

impl TickScheduler {
    fn next_waiting(&mut self) -> Vec<TopicPartition> {
        let remaining = self.waiting.range(remaining(self.last_waiting.take()));
        let due: Vec<_> = remaining.take(WAITING_PER_TICK_MAX).cloned().collect();
        self.last_waiting = next_cursor(&due, WAITING_PER_TICK_MAX);
        due
    }
}

impl Node {
    /// Updates whether a replica has pending timers after it steps.
    pub(super) fn update_tick_schedule(&mut self, tp: &TopicPartition) {
        let waits = self
            .replicas
            .get(tp)
            .is_some_and(|replica| replica.has_pending_timer());
        if waits && !self.tick_scheduler.waiting.contains(tp) {
            self.tick_scheduler.waiting.insert(tp.clone());
        } else if !waits {
            self.tick_scheduler.waiting.remove(tp);
        }
    }

    pub(super) fn tick_replicas(&mut self, out: &mut Vec<Output>) {
        let brokers_changed = std::mem::take(&mut self.publishing.brokers_changed);
        let due: Vec<TopicPartition> = if self.replicas.len() <= TICK_ALL_MAX || brokers_changed {
            self.replicas.keys().cloned().collect()
        } else {
            let mut due = self.next_round_robin();
            due.extend(self.tick_scheduler.next_waiting());
            due
        };
        for tp in due {
            self.with_replica(&tp, out, |replica, ctx, fx| replica.tick(ctx, fx));
        }
    }

    fn next_round_robin(&mut self) -> Vec<TopicPartition> {
        let ticks = (ROUND_MS / self.config.timers.tick_ms.max(1)).max(1);
        let batch_size = self.replicas.len() / usize::try_from(ticks).unwrap_or(1) + 1;
        let remaining = self
            .replicas
            .range(remaining(self.tick_scheduler.last.take()));
        let due: Vec<_> = remaining
            .take(batch_size)
            .map(|(tp, _)| tp.clone())
            .collect();
        self.tick_scheduler.last = next_cursor(&due, batch_size);
        due
    }
}

/// Returns the range after the cursor `last`.
fn remaining(last: Option<TopicPartition>) -> (Bound<TopicPartition>, Bound<TopicPartition>) {
    (
        last.map_or(Bound::Unbounded, Bound::Excluded),
        Bound::Unbounded,
    )
}

/// Returns the next cursor, or `None` if the pass is complete.
fn next_cursor(due: &[TopicPartition], batch_size: usize) -> Option<TopicPartition> {
    if due.len() == batch_size {
        due.last().cloned()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waiting(count: i32) -> TickScheduler {
        let all = (0..count).map(|partition| TopicPartition {
            topic: "t".into(),
            partition,
        });
        TickScheduler {
            waiting: all.collect(),
            ..TickScheduler::default()
        }
    }

    #[test]
    fn few_waiting_replicas_are_ticked_every_time() {
        let mut few = waiting(3);
        assert_eq!(few.next_waiting().len(), 3);
        assert_eq!(few.next_waiting().len(), 3);
    }

    #[test]
    fn many_waiting_replicas_are_ticked_round_robin() {
        let mut many = waiting(5_000);
        let mut seen = BTreeSet::new();
        for _ in 0..=5_000 / WAITING_PER_TICK_MAX {
            let due = many.next_waiting();
            assert!(due.len() <= WAITING_PER_TICK_MAX);
            seen.extend(due);
        }
        assert_eq!(seen, many.waiting);
    }
}
