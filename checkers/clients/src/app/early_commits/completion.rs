//! Works out from the Produce requests when an application had finished an input.
//!
//! Each time is the earliest that the requests allow, so no commit is called early by mistake.

use std::collections::BTreeSet;

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::pipeline::{ControlRuns, Shape};
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use crate::input_requests::InputRequests;
use crate::{Facts, Input};

/// How the outputs of an input are found among the requests.
#[derive(Clone, Copy)]
pub(in crate::app) enum Matching {
    /// They have its id.
    ById,
    /// They have no id, but every input affects them. The first Produce request after the fetch of an input
    /// is then the earliest that can have its output.
    ByTime,
}

impl Matching {
    /// Returns `None` if they cannot be found, as in a database.
    pub(super) fn of(facts: &Facts<'_>) -> Option<Self> {
        if facts.info.output.is_none() {
            None
        } else if facts.expected.may_have_ids() {
            Some(Self::ById)
        } else if facts.control_runs().is_some_and(reflects_every_input) {
            Some(Self::ByTime)
        } else {
            None
        }
    }
}

/// Returns whether the outputs show that the application filters out no input.
fn reflects_every_input(control_runs: &ControlRuns) -> bool {
    let outputs = control_runs.outputs.len() as u64;
    match &control_runs.shape {
        Shape::Anonymous => {
            outputs > 0 && outputs.is_multiple_of(control_runs.inputs.unsigned_abs())
        }
        Shape::Sums(sums) => sums.iter().any(|sum| sum.millionths_per_input.is_some()),
        _ => false,
    }
}

/// When the outputs of one input were complete. A time is `u64::MAX` if they never were.
#[derive(Clone, Copy)]
pub(super) struct Completion {
    /// When all of them may have reached a broker.
    pub forwarded_ns: u64,
    /// When the application could take all of them to be stored.
    pub trusted_ns: u64,
}

impl Completion {
    /// Returns `None` if `commit`, which passed `input`, has no output to wait for.
    pub fn of(
        facts: &Facts<'_>,
        requests: &InputRequests<'_>,
        matching: Matching,
        input: &Input<'_>,
        commit: &SentRequest,
    ) -> Option<Self> {
        let fetch = *requests.fetches(input.id).first()?;
        if facts.expected.malformed.contains(&input.id) {
            return None;
        }
        match matching {
            Matching::ById => Self::by_id(facts, requests, input.id, commit),
            Matching::ByTime => Some(Self::by_time(requests, fetch)),
        }
    }

    /// Returns when the input `id` was in another topic, or `None` if no request shows a handover.
    pub fn of_handover(requests: &InputRequests<'_>, id: i64) -> Option<Self> {
        let sends = requests.handovers(id);
        if sends.is_empty() {
            return None;
        }
        let first_ns = |time_ns: fn(&SentRequest) -> Option<u64>| {
            sends
                .iter()
                .copied()
                .filter_map(time_ns)
                .min()
                .unwrap_or(u64::MAX)
        };
        Some(Self {
            forwarded_ns: first_ns(forwarded_ns),
            trusted_ns: first_ns(trusted_ns),
        })
    }

    /// Returns when either this or the `other` way to finish an input was complete.
    pub fn or(self, other: Self) -> Self {
        Self {
            forwarded_ns: self.forwarded_ns.min(other.forwarded_ns),
            trusted_ns: self.trusted_ns.min(other.trusted_ns),
        }
    }

    fn by_id(
        facts: &Facts<'_>,
        requests: &InputRequests<'_>,
        id: i64,
        commit: &SentRequest,
    ) -> Option<Self> {
        let sends = requests.sends(id);
        let required = match facts.expected.shape() {
            None | Some(Shape::Each(_) | Shape::Varying) => facts.expected.count(id) as usize,
            // The outputs that did come are all that is known.
            Some(_) => 0,
        };
        let topics = due_topics(&sends, &requests.fetches(id), commit);
        Some(Self {
            forwarded_ns: complete_ns(&sends, required, &topics, forwarded_ns)?,
            trusted_ns: complete_ns(&sends, required, &topics, trusted_ns)?,
        })
    }

    fn by_time(requests: &InputRequests<'_>, fetch: &SentRequest) -> Self {
        let later = requests.all.sent_since(fetch.ended_ns);
        let mut sends = later.iter().filter(|request| request.produced().is_some());
        let next_ns = sends.find_map(forwarded_ns).unwrap_or(u64::MAX);
        Self {
            forwarded_ns: next_ns,
            trusted_ns: next_ns,
        }
    }
}

/// Returns the topics of those `sends` of an input for which `commit` had to wait, given its `fetches`.
///
/// The outputs of an earlier owner show nothing about that. After a freeze, it may send one that the new
/// owner had merged with a later output of the same key, as the cache of Kafka Streams does.
fn due_topics<'r>(
    sends: &[&'r SentRequest],
    fetches: &[&SentRequest],
    commit: &SentRequest,
) -> BTreeSet<Option<&'r str>> {
    let is_earlier_owner = |process: InstanceProcessId| {
        let mut own = fetches.iter().filter(|fetch| fetch.process == process);
        process != commit.process && own.any(|fetch| fetch.sent_ns < commit.sent_ns)
    };
    sends
        .iter()
        .copied()
        .filter(|send| trusted_ns(send).is_some() && !is_earlier_owner(send.process))
        .map(topic)
        .collect()
}

/// Returns when `required` of the `sends` had their `time_ns`, and also one in each of the `topics`.
/// Further copies may be duplicates. It is `None` if there is nothing to wait for.
fn complete_ns(
    sends: &[&SentRequest],
    required: usize,
    topics: &BTreeSet<Option<&str>>,
    time_ns: impl Fn(&SentRequest) -> Option<u64> + Copy,
) -> Option<u64> {
    let mut times_ns: Vec<u64> = sends.iter().copied().filter_map(time_ns).collect();
    times_ns.sort_unstable();
    let last_index = required.checked_sub(1);
    let enough_ns = last_index.map(|index| times_ns.get(index).copied().unwrap_or(u64::MAX));

    let first_times_ns = topics.iter().filter_map(|&name| {
        let own = sends.iter().copied().filter(|send| topic(send) == name);
        own.filter_map(time_ns).min()
    });
    first_times_ns.max().max(enough_ns)
}

fn topic(send: &SentRequest) -> Option<&str> {
    send.produced().map(topic_of)
}

fn forwarded_ns(send: &SentRequest) -> Option<u64> {
    (send.outcome() != Outcome::Fail).then_some(send.sent_ns)
}

/// Returns from when the application could take `send` for a success. With `acks=0`, that is at once.
fn trusted_ns(send: &SentRequest) -> Option<u64> {
    if send.fields.acks == Some(0) {
        return forwarded_ns(send);
    }
    send.confirmed_ns
}
