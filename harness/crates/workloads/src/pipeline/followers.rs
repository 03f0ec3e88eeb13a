//! Observes whether the members of a group fetch from followers (KIP-392).

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::FollowerReads;
use plimsoll_checkers::history::pipeline::FollowerFetch;

use super::PipelineContext;
use super::pacing::POLL_INTERVAL;

/// The harness learns of a new leader late, so a few such fetches in a row prove nothing.
const FETCHES_MIN: u64 = 50;

/// Counts the responses with input records that the members have received.
#[derive(Default)]
pub(super) struct FetchCounter {
    /// The consecutive responses from a follower, by partition.
    streaks: BTreeMap<String, u64>,
    /// The counts without those streaks.
    ended: FollowerReads,
}

impl FetchCounter {
    /// Counts one response, and returns the length of its partition's streak.
    fn count(&mut self, partition: &str, is_from_follower: bool) -> u64 {
        self.ended.reads += 1;
        let streak = self.streaks.entry(partition.to_owned()).or_default();
        if is_from_follower {
            *streak += 1;
            return *streak;
        }
        if *streak >= FETCHES_MIN {
            self.ended.from_followers += *streak;
        }
        *streak = 0;
        0
    }

    /// Returns the counts of a run that has recovered. Every leader is known by then, so even a short
    /// streak counts.
    pub(super) fn total(&self) -> FollowerReads {
        FollowerReads {
            from_followers: self.ended.from_followers + self.streaks.values().sum::<u64>(),
            ..self.ended
        }
    }
}

/// Starts to count, if the members' requests are recorded.
pub(super) fn spawn(cx: &PipelineContext) -> Option<Rc<RefCell<FetchCounter>>> {
    cx.requests.as_ref()?;
    let counter = Rc::new(RefCell::new(FetchCounter::default()));
    let shared = Rc::clone(&counter);
    cx.repeat(POLL_INTERVAL, async move |cx| {
        observe(cx, &mut shared.borrow_mut());
    });
    Some(counter)
}

fn observe(cx: &PipelineContext, counter: &mut FetchCounter) {
    let events = std::iter::from_fn(|| cx.next_request_event());
    for request in events
        .flat_map(|event| event.parts)
        .map(|part| part.request)
    {
        let Some(partition) = request.fetched().map(str::to_owned) else {
            continue;
        };
        let Some(index) = (0..cx.input.partitions).find(|index| cx.input.key(*index) == partition)
        else {
            continue;
        };
        let leader = cx.input.leader(index);
        let is_from_follower = leader.is_some_and(|leader| cx.node_name(leader) != request.node);
        if counter.count(&partition, is_from_follower) == FETCHES_MIN {
            let node = request.node;
            cx.tasks.record(FollowerFetch { partition, node }.to_op());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_fetches_from_a_new_leader_are_not_from_a_follower() {
        let mut counter = FetchCounter::default();
        for streak in [3, FETCHES_MIN] {
            for _ in 0..streak {
                counter.count("input-0", true);
            }
            counter.count("input-0", false);
        }
        counter.count("input-1", true);
        let total = counter.total();
        assert_eq!(total.reads, FETCHES_MIN + 6);
        assert_eq!(total.from_followers, FETCHES_MIN + 1);
    }
}
