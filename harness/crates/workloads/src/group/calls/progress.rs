//! What the members and the writers of the extra topics know about each other.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plimsoll_checkers::history::events::topic_of;
use plimsoll_checkers::history::pipeline::Offsets;
use tokio::time::Instant;

/// A partition that has had no new record, or no delivery, for this long is not moving.
const SILENCE_MAX: Duration = Duration::from_secs(2);

/// How far the writes or the reads of a partition have got.
#[derive(Clone, Copy)]
pub(super) struct Advance {
    /// When they last moved.
    pub time: Instant,
    /// The offset after the last record.
    pub end: i64,
}

#[derive(Default)]
pub(super) struct Progress {
    /// The features of the adapter, once a member has started.
    pub supports: Option<Vec<String>>,
    /// The topics of each member that has a subscription.
    pub subscriptions: BTreeMap<String, Vec<String>>,
    /// The members that are running a program, or have yet to undo one.
    pub busy: BTreeSet<String>,
    /// When each partition last delivered a record to a subscriber.
    pub delivered: BTreeMap<String, Instant>,
    /// When each existing partition last grew, and its end offset.
    pub written: BTreeMap<String, Advance>,
    /// Whether the extra topics get no more records.
    pub has_ended: bool,
}

impl Progress {
    pub fn forget(&mut self, member: &str) {
        self.subscriptions.remove(member);
        self.busy.remove(member);
    }

    /// Marks every member as busy until it polls again. Otherwise a member that is blocked in a
    /// call would go unnoticed, because the other members take over its partitions.
    pub fn mark_all_busy(&mut self) {
        self.busy.extend(self.subscriptions.keys().cloned());
    }

    pub fn ends(&self) -> Offsets {
        let written = self.written.iter();
        written
            .map(|(key, written)| (key.clone(), written.end))
            .collect()
    }

    /// Notes that the log of `key` has reached `end`.
    pub fn observe_end(&mut self, key: String, end: i64) {
        if self
            .written
            .get(&key)
            .is_none_or(|written| written.end != end)
        {
            self.written.insert(
                key,
                Advance {
                    time: Instant::now(),
                    end,
                },
            );
        }
    }

    /// Returns whether the partition `key` has received records recently. Members wait for
    /// deliveries only from such partitions.
    pub fn is_active(&self, key: &str) -> bool {
        self.written
            .get(key)
            .is_some_and(|written| written.time.elapsed() < SILENCE_MAX)
    }

    /// Iterates over the partitions that the group should consume, and that have delivered nothing `since`.
    pub fn pending(&self, since: Instant) -> impl Iterator<Item = &String> {
        let is_wanted = |topic: &str| {
            self.subscriptions
                .values()
                .flatten()
                .any(|name| name == topic)
        };
        let wanted = self
            .written
            .keys()
            .filter(move |key| is_wanted(topic_of(key)));
        wanted.filter(move |key| self.delivered.get(*key) < Some(&since))
    }

    /// Returns whether no partition seems to be stalled. A rebalance could end a stall before it is proved.
    pub fn is_moving(&self) -> bool {
        let since = Instant::now().checked_sub(SILENCE_MAX);
        since.is_some_and(|since| !self.pending(since).any(|key| self.is_active(key)))
    }
}

#[cfg(test)]
#[test]
fn the_run_waits_for_every_member_that_has_not_ended() {
    let mut progress = Progress::default();
    for name in ["app-1", "app-2"] {
        progress.subscriptions.insert(name.to_owned(), Vec::new());
    }
    progress.forget("app-2");
    progress.mark_all_busy();
    assert_eq!(Vec::from_iter(progress.busy), ["app-1"]);
}
