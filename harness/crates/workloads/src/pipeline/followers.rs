//! Observes whether the members of a group fetch from followers (KIP-392).

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::FollowerReads;
use plimsoll_checkers::history::pipeline::FollowerFetch;
use plimsoll_checkers::history::request_log::Request;

use super::PipelineContext;
use super::pacing::POLL_INTERVAL;

/// The shortest streak that counts. The harness learns of a new leader late, so a few fetches from it can
/// seem to be from a follower.
const FETCHES_MIN: u64 = 50;

/// Counts the responses with input records that the members have received.
#[derive(Default)]
pub(super) struct FetchCounter {
    /// The consecutive responses from a follower, by partition.
    streaks: BTreeMap<String, u64>,
    /// All responses, and those from followers in the streaks that have ended.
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

/// Starts to count the fetches that the proxy reports.
pub(super) fn spawn(cx: &PipelineContext) -> Rc<RefCell<FetchCounter>> {
    let counter = Rc::new(RefCell::new(FetchCounter::default()));
    let shared = Rc::clone(&counter);
    cx.repeat(POLL_INTERVAL, async move |cx| {
        observe(cx, &mut shared.borrow_mut());
    });
    counter
}

fn observe(cx: &PipelineContext, counter: &mut FetchCounter) {
    while let Some(event) = cx.next_request_event() {
        for part in &event.parts {
            count_fetch(cx, counter, &part.request);
        }
    }
}

/// Counts `request` if it has fetched input, and records the moment at which a streak becomes long enough.
fn count_fetch(cx: &PipelineContext, counter: &mut FetchCounter, request: &Request) {
    let Some(key) = request.fetched() else {
        return;
    };
    let Some(partition) = (0..cx.input.partitions).find(|index| cx.input.key(*index) == key) else {
        return;
    };
    let leader = cx.input.leader(partition);
    let is_from_follower = leader.is_some_and(|leader| cx.node_name(leader) != request.node);
    if counter.count(key, is_from_follower) == FETCHES_MIN {
        let fetch = FollowerFetch {
            partition: key.to_owned(),
            node: request.node.clone(),
        };
        cx.tasks.record(fetch.to_op());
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
