//! Measures how an application works through a backlog: how fast, and whether in batches of its own.

use std::collections::BTreeSet;

use plimsoll_checkers_core::timeline::SentRequest;

use crate::input_requests::{InputRequests, fetched_ids};
use crate::{Facts, Input};

/// An application is taken to limit its batches if it committed this many fetches in several steps. A poll
/// that times out can also end a batch early, but only now and then. Services with a limit on their polls
/// were seen to have 4 to 48 such fetches in a control run.
///
/// This only sizes a full backlog, so it cannot cause a finding. A limit that is overlooked makes the backlog
/// larger than it needs to be. One that is assumed wrongly leaves it at a default poll, and a livelock that
/// needs more inputs does not show.
const LIMITED_FETCHES_MIN: usize = 3;

/// Returns whether the application commits what it fetches in several steps. A larger fetch then does not
/// give it a larger batch.
pub(super) fn limits_batches(facts: &Facts<'_>, requests: &InputRequests<'_>) -> bool {
    let is_limited = |fetch: &&SentRequest| exceeds_batch(facts, requests, fetch) == Some(true);
    requests.all.iter().filter(is_limited).count() >= LIMITED_FETCHES_MIN
}

/// Returns whether the next batch after `fetch` left out some of its inputs, if those were committed.
fn exceeds_batch(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    fetch: &SentRequest,
) -> Option<bool> {
    let partition = fetch.fetched()?;
    let ids = fetched_ids(facts, fetch);
    let first = requests.commit_past(facts.input(*ids.first()?)?)?;
    let last = requests.commit_past(facts.input(*ids.last()?)?)?;
    let later = requests.all.sent_since(fetch.ended_ns);
    let earlier_commits: BTreeSet<i64> = later
        .iter()
        .take_while(|request| request.sent_ns < last.sent_ns)
        .filter_map(|request| request.committed(partition))
        .collect();
    // A library fetches ahead, so one earlier commit can belong to the batch that was still in progress.
    Some(first.id != last.id || earlier_commits.len() > 1)
}

/// Returns the microseconds that it needs for one input.
///
/// The application was busy for as long as an input waited, so this takes the longest wait, and counts
/// the inputs that it finished meanwhile.
pub(super) fn input_us(facts: &Facts<'_>, requests: &InputRequests<'_>) -> Option<u64> {
    let wait_ns = |input: &Input<'_>| {
        let sends = requests.sends(input.id);
        let done = sends.first().copied().or(requests.commit_past(input))?;
        Some(input.sent_ns..=done.sent_ns)
    };
    let waits_ns = Vec::from_iter(facts.inputs_after_startup().filter_map(wait_ns));
    let longest = waits_ns
        .iter()
        .max_by_key(|wait| wait.end().saturating_sub(*wait.start()))?;
    let finished = waits_ns.iter().filter(|wait| longest.contains(wait.end()));
    let duration_us = longest.end().saturating_sub(*longest.start()) / 1_000;
    duration_us.checked_div(finished.count() as u64)
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers_core::history::History;
    use serde_json::json;

    use crate::learn_control_runs;
    use crate::test_run::TestRun;

    #[test]
    fn the_speed_is_that_of_the_longest_burst() {
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        // The last of the three inputs waits for six steps of 100 ms.
        run.play("start").feed(&[1, 2, 3]);
        run.play("join; fetch 1 3; send 1; send 2; send 3");
        run.finish(&[1, 2, 3], &[1, 2, 3]);
        let history = History::new(Some(run.header), run.ops).unwrap();
        let control_runs = learn_control_runs(&history, None).unwrap();
        assert_eq!(control_runs.input_us, Some(200_000));
    }

    #[test]
    fn batches_are_limited_only_if_they_leave_out_fetched_inputs() {
        let ids = [1, 2, 3, 4, 5, 6];
        let pairs = "fetch 1 2; fetch 3 4; fetch 5 6";
        let singles = "fetch 1; fetch 2; fetch 3; fetch 4; fetch 5; fetch 6";
        for (fetches, commits, expected) in [
            (pairs, &ids[..], true),
            (pairs, &[2, 4, 6][..], false),
            (singles, &ids[..], true),
            (singles, &[1, 6][..], false),
        ] {
            let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
            run.feed(&ids).play("start").play(fetches);
            for offset in commits {
                run.play(&format!("commit {offset}"));
            }
            run.finish(&ids, &ids);
            let history = History::new(Some(run.header), run.ops).unwrap();
            let control_runs = learn_control_runs(&history, None).unwrap();
            assert_eq!(control_runs.limits_batches, expected);
        }
    }
}
