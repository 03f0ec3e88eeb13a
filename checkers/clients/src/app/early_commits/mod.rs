//! Finds the moments at which a crash could have lost inputs, whether or not there was one.
//!
//! A commit is *early* if it moves the group past an input of which an output has not been acknowledged.
//! That is not a finding, because the application may have the input in an outbox or keep its own offsets.
//! Only a crash at such a moment can tell, so a run that has early commits must have one to pass.
//!
//! These rules keep a commit from being called early by mistake:
//!
//! - An input that the application has handed to a topic that it reads itself, such as a retry topic, needs
//!   no output before its commit. Neither does a dead letter. The commit must wait for that write instead.
//! - The offsets in a transaction count from the moment at which it is committed.
//! - For an idempotent producer, the acknowledgment of a later batch in the same partition counts too,
//!   because a broker accepts batches only in sequence.

mod completion;
mod coverage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::timeline::{InstanceProcessId, SentRequest};

use self::completion::Completion;
pub(super) use self::completion::Matching;
pub(super) use self::coverage::report;
use crate::input_requests::InputRequests;
use crate::{Facts, Input};

/// The early commits of one run. A commit is known by the id of its request.
#[derive(Debug, Default)]
pub(super) struct EarlyCommits {
    /// The commits that moved the group past an input.
    all: BTreeSet<u64>,
    early: BTreeSet<u64>,
    /// Whether a commit did not even wait for the outputs of its newest input.
    has_unfinished_newest: bool,
    /// The processes that exited after an early commit, and before the output had reached a broker.
    crashed: BTreeSet<InstanceProcessId>,
    /// The processes that exited after committing an input that they had handed to another topic, and before
    /// its output had reached a broker.
    crashed_after_handover: BTreeSet<InstanceProcessId>,
}

impl EarlyCommits {
    /// Finds those for the output of `facts`. It has no commits at all if no requests show when an input
    /// was finished.
    pub fn find(facts: &Facts<'_>, requests: Option<&InputRequests<'_>>) -> Self {
        match requests.zip(Matching::of(facts)) {
            Some((requests, matching)) => Self::find_with(facts, requests, matching),
            None => Self::default(),
        }
    }

    /// Like [`Self::find`], for a control run, whose own history does not say how its outputs are matched.
    pub fn find_with(facts: &Facts<'_>, requests: &InputRequests<'_>, matching: Matching) -> Self {
        let mut found = Self::default();
        // By commit and partition. The inputs ascend, so the newest one replaces the others.
        let mut is_newest_early = BTreeMap::new();
        for input in facts.inputs_after_startup() {
            let Some(commit) = requests.commit_past(input) else {
                continue;
            };
            found.all.insert(commit.id);
            let precedes =
                |completion: &Completion| effective_ns(requests, commit) < completion.trusted_ns;
            let crash_before = |completion: &Completion| {
                let is_hit = precedes(completion)
                    && is_cut_short(requests, commit.process, input, completion);
                is_hit.then_some(commit.process)
            };
            let mut completion = Completion::of(facts, requests, matching, input, commit);
            if is_handed_over(facts, requests, input.id) {
                found
                    .crashed_after_handover
                    .extend(completion.as_ref().and_then(crash_before));
                let handover = Completion::of_handover(requests, input.id);
                completion = handover
                    .map(|handover| completion.map_or(handover, |outputs| outputs.or(handover)));
            }
            let Some(completion) = completion else {
                continue;
            };
            let is_early = precedes(&completion);
            is_newest_early.insert((commit.id, input.partition), is_early);
            found.early.extend(is_early.then_some(commit.id));
            found.crashed.extend(crash_before(&completion));
        }
        found.has_unfinished_newest = is_newest_early.values().any(|is_early| *is_early);
        found
    }

    /// Adds those for another output of the same run.
    pub fn merge(&mut self, other: &Self) {
        self.all.extend(&other.all);
        self.early.extend(&other.early);
        self.has_unfinished_newest |= other.has_unfinished_newest;
        self.crashed.extend(&other.crashed);
        self.crashed_after_handover
            .extend(&other.crashed_after_handover);
    }

    /// Returns the number of commits that moved the group past an input.
    pub fn commits(&self) -> u64 {
        self.all.len() as u64
    }

    /// Returns the number of early commits.
    pub fn count(&self) -> u64 {
        self.early.len() as u64
    }

    /// Returns the number of processes that exited between an early commit and the output that it had passed.
    pub fn crashes(&self) -> u64 {
        // A changelog is read only after a crash. In a run with a crash its inputs therefore count as handed
        // over, while the same commits are early in any other run. The crash must count as a test of those.
        if self.early.is_empty() {
            self.crashed_after_handover.len() as u64
        } else {
            self.crashed.len() as u64
        }
    }

    /// Returns whether there were early commits, and each had waited for the outputs of its newest input.
    /// Such an application does wait, but overlooks the older inputs that other workers still have.
    pub fn are_out_of_order(&self) -> bool {
        !self.early.is_empty() && !self.has_unfinished_newest
    }
}

/// Returns whether a later stage, a retry or a dead letter has taken over the input `id`.
fn is_handed_over(facts: &Facts<'_>, requests: &InputRequests<'_>, id: i64) -> bool {
    let id = facts.join().shared_id(id);
    requests.forwarded.contains(&id) || facts.expected.has_reached_another_topic(id)
}

/// Returns when the application asked for `commit` to take effect. In a transaction, the outputs may
/// follow the offsets.
fn effective_ns(requests: &InputRequests<'_>, commit: &SentRequest) -> u64 {
    if commit.api != Api::TxnOffsetCommit {
        return commit.sent_ns;
    }
    let end = requests.all.transaction_end(commit);
    end.map_or(u64::MAX, |end| end.sent_ns)
}

/// Returns whether `process` exited while the group was past `input`, and an output had reached no broker.
fn is_cut_short(
    requests: &InputRequests<'_>,
    process: InstanceProcessId,
    input: &Input<'_>,
    completion: &Completion,
) -> bool {
    let exit_ns = requests.instances.process(process).end_ns();
    if completion.forwarded_ns <= exit_ns {
        return false;
    }
    // Commits can go backward, so only the last one counts.
    let earlier = requests.all.sent_before(exit_ns);
    let mut applied = earlier
        .iter()
        .rev()
        .filter(|request| request.outcome() != Outcome::Fail);
    applied.find_map(|request| request.committed(input.partition)) > input.offset
}
