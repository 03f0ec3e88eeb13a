//! The committed offset of each partition, as a register that the members' commits write.
//!
//! A commit replaces those that completed before it began, and all that its own member issued earlier.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::member::{COMMIT, commit_offsets};
use plimsoll_checkers_core::history::{History, Op, Operation, Outcome};

use crate::events::member;
use crate::group::committed::RETRY_NS;
use crate::group::effects::{Effect, RequestEffects};

/// The commits that may have taken effect, by partition.
pub(super) struct Commits<'a> {
    registers: BTreeMap<&'a str, Register<'a>>,
}

#[derive(Default)]
struct Register<'a> {
    /// In order of invocation.
    commits: Vec<Commit<'a>>,
    /// Indices into `commits`.
    by_offset: BTreeMap<i64, Vec<usize>>,
}

/// The part of a commit that concerns one partition.
#[derive(Clone, Copy)]
pub(super) struct Commit<'a> {
    pub offset: i64,
    pub invocation: &'a Op,
    pub ack: Option<&'a Op>,
    /// Whether none of its requests can reach the coordinator after the acknowledgment.
    is_final: bool,
}

impl<'a> Commits<'a> {
    pub fn new(history: &'a History, effects: &RequestEffects) -> Self {
        let mut registers = BTreeMap::<&str, Register<'_>>::new();
        let commits = history.operations().filter(|commit| commit.f() == COMMIT);
        for commit in commits.filter(|commit| commit.outcome() != Outcome::Fail) {
            let is_final = is_final(&commit, effects);
            let ack = if commit.is_ok() {
                commit.completion
            } else {
                None
            };
            let Some(offsets) = commit_offsets(&commit.invocation.value) else {
                continue;
            };
            for (key, offset) in offsets {
                let Register { commits, by_offset } = registers.entry(key).or_default();
                by_offset.entry(offset).or_default().push(commits.len());
                commits.push(Commit {
                    offset,
                    invocation: commit.invocation,
                    ack,
                    is_final,
                });
            }
        }
        Self { registers }
    }

    /// Returns whether the committed offset can have been `offset`, or absent, at some time from
    /// `since_ns` until `read`.
    pub fn may_hold(&self, key: &str, offset: Option<i64>, since_ns: u64, read: &Op) -> bool {
        let Some(offset) = offset else {
            return !self
                .of(key)
                .iter()
                .any(|commit| commit.is_acked_by(since_ns));
        };
        self.with_offset(key, offset, read).any(|(commit, later)| {
            let mut later = later
                .iter()
                .take_while(|other| other.invocation.time < since_ns);
            !later.any(|other| other.is_acked_by(since_ns) && other.replaces(commit))
        })
    }

    /// Returns the last commit that was acknowledged before `time_ns`.
    pub fn last_acked(&self, key: &str, time_ns: u64) -> Option<&Commit<'a>> {
        self.of(key)
            .iter()
            .rfind(|commit| commit.is_acked_by(time_ns))
    }

    /// Returns whether the member of `last` still had a commit of `offset` in flight when it issued `last`.
    pub fn overlaps(&self, key: &str, offset: i64, last: &Commit<'_>) -> bool {
        self.with_offset(key, offset, last.invocation)
            .any(|(commit, _)| commit.has_same_member(last) && !commit.precedes(last))
    }

    fn of(&self, key: &str) -> &[Commit<'a>] {
        self.registers
            .get(key)
            .map_or(&[], |register| &register.commits)
    }

    /// Iterates over the commits of `offset` that began before `op`, each with those that began after it.
    fn with_offset(
        &self,
        key: &str,
        offset: i64,
        op: &Op,
    ) -> impl Iterator<Item = (&Commit<'a>, &[Commit<'a>])> {
        let commits = self.of(key);
        let limit = op.index;
        let indices = self
            .registers
            .get(key)
            .and_then(|register| register.by_offset.get(&offset));
        let indices = indices.into_iter().flatten();
        let found = indices.filter_map(move |index| commits[*index..].split_first());
        found.filter(move |(commit, _)| commit.invocation.index < limit)
    }
}

impl Commit<'_> {
    fn is_acked_by(&self, time_ns: u64) -> bool {
        self.ack.is_some_and(|ack| ack.time < time_ns)
    }

    fn has_same_member(&self, other: &Commit<'_>) -> bool {
        self.invocation.client == other.invocation.client
    }

    fn precedes(&self, other: &Commit<'_>) -> bool {
        self.ack
            .is_some_and(|ack| ack.index < other.invocation.index)
    }

    fn replaces(&self, earlier: &Commit<'_>) -> bool {
        earlier.is_final && (earlier.precedes(self) || earlier.has_same_member(self))
    }
}

fn is_final(commit: &Operation<'_>, effects: &RequestEffects) -> bool {
    let invocation = commit.invocation;
    let Some(latency_ns) = commit.latency_ns() else {
        return false;
    };
    let period_ns = invocation.time..=invocation.time + latency_ns;
    commit.is_ok()
        && latency_ns < RETRY_NS
        && !effects.affects(Effect::Reordering, member(invocation), period_ns)
}
