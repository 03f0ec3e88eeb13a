//! Works out how far the commits of an application will go, so that the drain waits for no others.
//!
//! The first control run finds that out, and later runs rely on it. A lag of 1 does not show that the
//! application commits one short, because the drain sends one last input to each partition, and any commit
//! that precedes those looks the same. The application therefore gets a batch of further inputs. Only one
//! that is off by one stops just before the last input of that batch, and stays there.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plimsoll_checkers::history::events::topic_of;
use plimsoll_checkers::history::pipeline::{Offsets, RestingCommit};
use plimsoll_proxy::Position;

use super::status::QUIET_IF_MISSING;
use crate::pipeline::PipelineContext;
use crate::pipeline::feeder::Feeder;
use crate::pipeline::pacing::QUIET;

/// The number of inputs per partition in the batch. It is prime, because an application that
/// commits after every N records would stop at the same distance from the end again if N divided
/// it.
const BATCH_SIZE: usize = 7;

/// What is known about the commits of the subject.
pub(super) struct CommitWatch {
    /// Where they come to rest, if a control run or this drain has shown that.
    known: Option<RestingCommit>,
    /// The time between commits without faults.
    interval: Option<Duration>,
    has_fed_batch: bool,
}

impl CommitWatch {
    pub fn new(cx: &PipelineContext) -> Self {
        let control_runs = cx.control_runs().filter(|runs| runs.inputs > 0);
        let interval_ms = control_runs.and_then(|runs| runs.commit_interval_ms);
        Self {
            known: if cx.subject.always_commits() {
                Some(RestingCommit::AtEnd)
            } else {
                control_runs.map(|runs| runs.resting_commit)
            },
            interval: interval_ms.map(Duration::from_millis),
            has_fed_batch: false,
        }
    }

    /// Returns whether the application leaves inputs uncommitted even without faults.
    pub fn may_never_reach_end(&self) -> bool {
        self.known == Some(RestingCommit::Behind)
    }

    /// Returns whether its commits are correct, and so far apart that the next one is not worth the wait.
    pub fn is_rare(&self) -> bool {
        self.known == Some(RestingCommit::AtEnd) && self.interval >= Some(QUIET_IF_MISSING)
    }

    /// Returns the offset after the newest input that the application has declared done in each partition.
    pub fn consumed(&self, cx: &PipelineContext) -> Offsets {
        if cx.keeps_own_offsets() {
            return cx.position();
        }
        let mut offsets = highest_commits(cx);
        if self.known == Some(RestingCommit::OneShort) {
            for offset in offsets.values_mut() {
                *offset = offset.saturating_add(1);
            }
        }
        offsets
    }

    /// Returns whether there are `ids`, and the application has declared all of them done.
    pub fn have_passed(&self, cx: &PipelineContext, ids: &[i64]) -> bool {
        let consumed = self.consumed(cx);
        // A join may commit a part that is still waiting for the others.
        let join = cx.join();
        let parts = Vec::from_iter(ids.iter().flat_map(|id| join.parts(*id)));
        are_consumed(&parts, &cx.observed.borrow().positions, &consumed)
    }

    /// Returns whether the application has come to rest one short of the end, for an unknown reason.
    pub fn needs_batch(&self, cx: &PipelineContext, at_rest: Duration) -> bool {
        self.known.is_none()
            && !self.has_fed_batch
            && at_rest >= QUIET
            && is_one_short(&highest_commits(cx), &cx.acked_ends())
    }

    /// Sends the batch, and waits until it is acknowledged.
    pub async fn feed_batch(&mut self, cx: &PipelineContext, feeder: &mut Feeder) {
        self.has_fed_batch = true;
        let partitions = cx.acked_ends().len();
        feeder.feed_burst((BATCH_SIZE - 1) * partitions).await;
        feeder.feed_each_partition().await;
    }

    /// Concludes that the application commits one short, once it has stayed there after the batch for
    /// longer than it can need for its last input.
    pub fn update(&mut self, cx: &PipelineContext, at_rest: Duration) {
        if self.has_fed_batch
            && at_rest >= QUIET_IF_MISSING
            && is_one_short(&highest_commits(cx), &cx.acked_ends())
        {
            self.known = Some(RestingCommit::OneShort);
        }
    }

    /// Returns where the commits of a subject that has drained have got to.
    pub fn resting(&self, cx: &PipelineContext) -> RestingCommit {
        let (committed, ends) = (highest_commits(cx), cx.acked_ends());
        if super::lag(&committed, &ends) == 0 {
            RestingCommit::AtEnd
        } else if self.known == Some(RestingCommit::OneShort) && is_one_short(&committed, &ends) {
            RestingCommit::OneShort
        } else {
            RestingCommit::Behind
        }
    }
}

fn highest_commits(cx: &PipelineContext) -> Offsets {
    cx.observed.borrow().writes.highest_commits.clone()
}

fn are_consumed(ids: &[i64], positions: &BTreeMap<i64, Position>, consumed: &Offsets) -> bool {
    let is_consumed = |position: &Position| {
        let offset = consumed.get(&position.partition);
        offset.is_some_and(|offset| *offset > position.offset)
    };
    !ids.is_empty()
        && ids
            .iter()
            .all(|id| positions.get(id).is_some_and(is_consumed))
}

/// Returns whether every partition of some topic is committed up to one before its end, and the other
/// topics to their ends. Each topic can have its own handler.
fn is_one_short(committed: &Offsets, ends: &Offsets) -> bool {
    let mut finished = BTreeSet::new();
    let mut short = BTreeSet::new();
    for (key, end) in ends {
        let offset = committed.get(key).copied().unwrap_or(-1);
        if offset >= *end {
            finished.insert(topic_of(key));
        } else if offset == end - 1 {
            short.insert(topic_of(key));
        } else {
            return false;
        }
    }
    !short.is_empty() && short.is_disjoint(&finished)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commits_are_one_short_only_if_they_are_so_in_every_partition_of_a_topic() {
        let offsets = |values: [i64; 3]| {
            let keys = ["orders-0", "orders-1", "refunds-0"].map(str::to_owned);
            Offsets::from_iter(keys.into_iter().zip(values))
        };
        for (committed, expected) in [
            ([8, 4, 0], true),
            ([8, 4, 1], true),
            ([9, 5, 1], false),
            ([9, 4, 1], false),
            ([7, 4, 0], false),
            ([9, 5, -1], false),
        ] {
            let found = is_one_short(&offsets(committed), &offsets([9, 5, 1]));
            assert_eq!(found, expected, "{committed:?}");
        }
    }

    #[test]
    fn missing_outputs_wait_for_no_commit_only_if_all_of_their_inputs_are_committed() {
        let position = |offset| Position {
            partition: "orders-0".to_owned(),
            offset,
        };
        let positions = BTreeMap::from([(1, position(7)), (2, position(8))]);
        let consumed = Offsets::from([("orders-0".to_owned(), 8)]);
        for (ids, expected) in [
            (&[1][..], true),
            (&[1, 2][..], false),
            (&[1, 3][..], false),
            (&[][..], false),
        ] {
            assert_eq!(
                are_consumed(ids, &positions, &consumed),
                expected,
                "{ids:?}"
            );
        }
    }
}
