//! Tells an application that notices a failed send from one that does not.
//!
//! The first leaves out the commit of that batch, expects to get it again, and goes on with the next batch.
//! This shows only in an application that otherwise commits every batch. A timer skips batches all the time.

use std::collections::BTreeSet;

use plimsoll_checkers_core::timeline::SentRequest;

use crate::input_requests::InputRequests;
use crate::{Facts, Input};

/// Returns whether the application left out the commit of a `lost` input whose send had failed.
pub(super) fn is_seen(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    lost: &BTreeSet<i64>,
) -> bool {
    let mut inputs = lost.iter().filter_map(|id| facts.input(*id));
    inputs
        .find_map(|input| late_commit(facts, requests, input))
        .is_some_and(|late| commits_every_batch(facts, requests, late))
}

/// Returns the commit that passed `input`, if its send had failed and only a later batch brought that commit.
fn late_commit<'r>(
    facts: &Facts<'_>,
    requests: &'r InputRequests<'r>,
    input: &Input<'_>,
) -> Option<&'r SentRequest> {
    let work = CommittedWork::of(requests, input)?;
    let later = requests.all.sent_since(work.send.sent_ns);
    // An earlier commit that failed was not left out.
    let first_attempt = later
        .iter()
        .find(|request| request.committed(input.partition) > input.offset)?;
    let is_late = !work.send.is_confirmed()
        && first_attempt.id == work.commit.id
        && work.includes_later_batch(facts, requests);
    is_late.then_some(work.commit)
}

/// Returns whether there are commits besides the `late` one, and each came before the next batch unless a
/// send had failed.
fn commits_every_batch(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    late: &SentRequest,
) -> bool {
    let all = requests.all.iter();
    let failed = all.filter(|send| facts.output_acks(send).is_some() && !send.is_confirmed());
    let failures_ns = BTreeSet::from_iter(failed.map(|send| send.ended_ns));
    let mut has_example = false;
    for input in &facts.inputs {
        let Some(work) = CommittedWork::of(requests, input) else {
            continue;
        };
        let next_failure_ns = failures_ns.range(work.fetch.ended_ns..).next();
        let has_failure = next_failure_ns.is_some_and(|time_ns| *time_ns <= work.commit.sent_ns);
        if has_failure || work.commit.id == late.id {
            continue;
        }
        if work.includes_later_batch(facts, requests) {
            return false;
        }
        has_example = true;
    }
    has_example
}

/// The commit that passed an input, and the last fetch and send with which its process had worked on it.
struct CommittedWork<'r> {
    fetch: &'r SentRequest,
    send: &'r SentRequest,
    commit: &'r SentRequest,
}

impl<'r> CommittedWork<'r> {
    fn of(requests: &'r InputRequests<'r>, input: &Input<'_>) -> Option<Self> {
        let commit = requests.commit_past(input)?;
        let precedes = |request: &&SentRequest| {
            request.process == commit.process && request.sent_ns < commit.sent_ns
        };
        Some(Self {
            fetch: requests.fetches(input.id).into_iter().rfind(precedes)?,
            send: requests.sends(input.id).into_iter().rfind(precedes)?,
            commit,
        })
    }

    /// Returns whether the commit also covers work on an input that was fetched only after the send. That
    /// input can be in any partition, because the next batch may have nothing from this one.
    fn includes_later_batch(&self, facts: &Facts<'_>, requests: &InputRequests<'_>) -> bool {
        // The log has one entry for each partition of a request.
        let later = requests.all.sent_since(self.commit.sent_ns);
        let mut offsets = later
            .iter()
            .take_while(|entry| entry.sent_ns == self.commit.sent_ns)
            .filter(|entry| entry.id == self.commit.id)
            .filter_map(|entry| entry.commit());
        offsets.any(|(partition, end)| {
            let newest = facts.input_log.records_from(partition, end - 1).first();
            let input = newest.and_then(|record| facts.input(record.id));
            input
                .and_then(|input| CommittedWork::of(requests, input))
                .is_some_and(|newest| newest.fetch.ended_ns > self.send.ended_ns)
        })
    }
}
