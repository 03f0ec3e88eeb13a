//! Finds the moments at which a crash could have lost inputs, whether or not there was one.
//!
//! A commit is *early* if it moves the group past an input of which an output has not been acknowledged.
//! That is not a finding, because the application may have the input in an outbox or keep its own offsets.
//! Only a crash at such a moment can tell, so a run that has early commits must have one to pass.

mod completion;
mod coverage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::request_log::Api;

use self::completion::Completion;
pub(super) use self::completion::Matching;
pub(super) use self::coverage::report;
pub use self::coverage::{EARLY_COMMIT_COUNT, EARLY_CRASH_COUNT};
use crate::requests::{Request, Requests};
use crate::{Facts, Input};

/// The early commits of one run.
#[derive(Debug, Default)]
pub(super) struct EarlyCommits {
    /// The number of commits that moved the group past an input.
    pub commits: u64,
    /// The number of those that were early.
    pub count: u64,
    /// The number of exits that came after an early commit, and before the output reached a broker.
    pub crashes: u64,
    /// Whether there were some, and each had waited for the outputs of its newest input. Such an
    /// application does wait, but overlooks the older inputs that other workers still have.
    pub are_out_of_order: bool,
}

impl EarlyCommits {
    /// Returns `None` if the requests cannot show when an input was finished.
    pub fn find(facts: &Facts<'_>, requests: &Requests) -> Option<Self> {
        Some(Self::find_with(facts, requests, Matching::of(facts)?))
    }

    /// Like [`Self::find`], for a control run, whose own history does not say how its outputs are matched.
    pub fn find_with(facts: &Facts<'_>, requests: &Requests, matching: Matching) -> Self {
        let mut commits = BTreeSet::new();
        let mut early = BTreeSet::new();
        let mut crashed = BTreeSet::new();
        // By commit and partition. The inputs ascend, so the newest one replaces the others.
        let mut is_newest_early = BTreeMap::new();
        for input in facts.inputs_after_startup() {
            let Some(commit) = requests.commit_past(input) else {
                continue;
            };
            commits.insert(commit.id);
            let Some(completion) = Completion::of(facts, requests, matching, input) else {
                continue;
            };
            let is_early = effective_ns(requests, commit) < completion.acknowledged_ns;
            is_newest_early.insert((commit.id, input.partition), is_early);
            if is_early {
                early.insert(commit.id);
                if is_cut_short(requests, commit.process, input, &completion) {
                    crashed.insert(commit.process);
                }
            }
        }
        Self {
            commits: commits.len() as u64,
            count: early.len() as u64,
            crashes: crashed.len() as u64,
            are_out_of_order: !early.is_empty()
                && !is_newest_early.values().any(|is_early| *is_early),
        }
    }
}

/// Returns when the application asked for `commit` to take effect. In a transaction, the outputs may
/// follow the offsets.
fn effective_ns(requests: &Requests, commit: &Request) -> u64 {
    if commit.api != Api::TxnOffsetCommit {
        return commit.sent_ns;
    }
    let producer_id = |request: &Request| request.fields.producer.map(|(id, _)| id);
    let (_, later) = requests.split_at(commit.sent_ns);
    let end = later
        .iter()
        .find(|end| end.api == Api::EndTxn && producer_id(end) == producer_id(commit));
    end.map_or(u64::MAX, |end| end.sent_ns)
}

/// Returns whether `process` exited while the group was past `input`, and an output had reached no broker.
fn is_cut_short(
    requests: &Requests,
    process: usize,
    input: &Input<'_>,
    completion: &Completion,
) -> bool {
    let exit_ns = requests.processes[process].end_ns();
    if completion.forwarded_ns <= exit_ns {
        return false;
    }
    // Commits can go backward, so only the last one counts.
    let (earlier, _) = requests.split_at(exit_ns);
    let mut applied = earlier
        .iter()
        .rev()
        .filter(|request| request.outcome() != Outcome::Fail);
    applied.find_map(|request| request.committed(input.partition)) > input.offset
}
