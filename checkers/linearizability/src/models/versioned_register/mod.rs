//! `versioned-register`: a linearizable register whose responses include a revision, such as etcd's
//! `mod_revision` or ZooKeeper's `zxid`.
//!
//! Values are `[revision, value]`. Invocations have a null revision, and a read of an unwritten key
//! returns null. Revisions can have gaps, because keys share them.
//!
//! Revisions order the writes, so no search is needed. A write at revision r has rank 2r+1. A read
//! of revision r has the rank interval [2r+2, 2n], where n is the next written revision. A
//! linearization exists if and only if no op has a higher rank than one invoked after it completed.
//! An indeterminate write gets a revision only if a read observes its value.

mod parse;
mod sweep;

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::verdict::{Level, ModelVerdict, Validity};
use serde_json::Value as Json;

use self::parse::{Subhistory, Write};
use super::ModelOptions;
use super::client_ops::require_known_ops;
use super::counterexample::Counterexample;
use crate::search::register::NEVER;

pub(super) fn check(
    history: &History,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    require_known_ops(history, Model::VersionedRegister)?;
    let initial = options.initial.clone().unwrap_or(Json::Null);
    let mut verdict = ModelVerdict::of(Model::VersionedRegister);
    let subhistories = parse::read(history)?;
    verdict.counts.keys_count = Some(subhistories.len() as u64);
    for subhistory in &subhistories {
        check_key(history, subhistory, &initial, &mut verdict);
    }
    verdict.level = match verdict.valid() {
        Validity::Valid if verdict.refutable_reads > 0 => Level::Linearizable,
        _ => Level::Unknown,
    };
    Ok(verdict)
}

fn check_key(
    history: &History,
    subhistory: &Subhistory,
    initial: &Json,
    verdict: &mut ModelVerdict,
) {
    verdict.refutable_reads += subhistory.reads.len() as u64;
    let mut revisions = Revisions::new(initial);
    let mut violations = revisions.add_acknowledged(subhistory);
    violations.extend(revisions.add_observed(subhistory));
    if violations.is_empty() {
        violations.extend(revisions.compare_and_set(subhistory, verdict));
        violations.extend(sweep::violations(subhistory, &revisions));
        if subhistory.unplaced(&revisions) > 0 {
            verdict.add_not_tested(Reason::WriteWithoutRevision);
        }
    }
    for violation in violations {
        verdict.add(Finding {
            key: subhistory.key.clone().unwrap_or_default(),
            ..violation.into_finding(history)
        });
    }
}

/// The value at one revision.
#[derive(Debug, Clone)]
struct Entry {
    value: Json,
    /// The index of the write that produced it, or [`NEVER`].
    write: u32,
    /// The position of an op that observed it.
    observation: u32,
    /// Whether several indeterminate ops, including a cas, may have written it.
    ambiguous: bool,
}

/// All observed revisions of one key.
#[derive(Debug)]
struct Revisions {
    entries: BTreeMap<u64, Entry>,
    /// Writes that have no revision and were never read.
    unseen: Vec<u32>,
}

impl Revisions {
    fn new(initial: &Json) -> Self {
        let initial = Entry {
            value: initial.clone(),
            write: NEVER,
            observation: NEVER,
            ambiguous: false,
        };
        Self {
            entries: BTreeMap::from([(0, initial)]),
            unseen: Vec::new(),
        }
    }

    /// Returns the first written revision after `revision`.
    fn next(&self, revision: u64) -> Option<u64> {
        let after = revision.saturating_add(1)..;
        self.entries
            .range(after)
            .next()
            .map(|(revision, _)| *revision)
    }

    fn add_acknowledged(&mut self, subhistory: &Subhistory) -> Vec<Counterexample> {
        let mut violations = Vec::new();
        for (index, write) in (0_u32..).zip(&subhistory.writes) {
            let Some(revision) = write.revision else {
                continue;
            };
            let entry = Entry {
                value: write.value.clone(),
                write: index,
                observation: write.span.ret,
                ambiguous: false,
            };
            if let Some(other) = self.entries.get(&revision) {
                violations.push(two_values(revision, other, &entry));
            } else {
                self.entries.insert(revision, entry);
            }
        }
        violations
    }

    /// Assigns revisions that only reads observed to indeterminate writes of the same value.
    ///
    /// Matching revisions to writes in invocation order is safe, because a later revision never
    /// requires an earlier invocation.
    fn add_observed(&mut self, subhistory: &Subhistory) -> Vec<Counterexample> {
        let mut violations = Vec::new();
        for read in &subhistory.reads {
            let observation = Entry {
                value: read.value.clone(),
                write: NEVER,
                observation: read.span.ret,
                ambiguous: false,
            };
            match self.entries.get(&read.revision) {
                Some(entry) if read.has_value && entry.value != read.value => {
                    violations.push(two_values(read.revision, entry, &observation));
                }
                Some(_) => {}
                None if read.has_value => {
                    self.entries.insert(read.revision, observation);
                }
                None => {}
            }
        }
        let mut open: BTreeMap<String, Vec<u32>> = BTreeMap::new();
        for (index, write) in subhistory.writes.iter().enumerate().rev() {
            if write.revision.is_none() && !write.failed {
                let same = open.entry(write.value.to_string()).or_default();
                same.push(index as u32);
            }
        }
        let is_cas = |&index: &u32| subhistory.writes[index as usize].from.is_some();
        let mixed: BTreeSet<String> = open
            .iter()
            .filter(|(_, same)| same.len() > 1 && same.iter().any(is_cas))
            .map(|(value, _)| value.clone())
            .collect();
        for (revision, entry) in self
            .entries
            .iter_mut()
            .filter(|(revision, _)| **revision > 0)
        {
            if entry.write != NEVER {
                continue;
            }
            let value = entry.value.to_string();
            entry.ambiguous = mixed.contains(&value);
            let candidates = open.get_mut(&value);
            match candidates.and_then(Vec::pop) {
                Some(index) => entry.write = index,
                None => violations.push(unwritten_value(*revision, entry, &subhistory.writes)),
            }
        }
        self.unseen = open.into_values().flatten().collect();
        violations
    }

    /// Checks that the revision before each cas has the expected value.
    fn compare_and_set(
        &self,
        subhistory: &Subhistory,
        verdict: &mut ModelVerdict,
    ) -> Vec<Counterexample> {
        let mut violations = Vec::new();
        for (&revision, entry) in self.entries.iter() {
            let write = subhistory.writes.get(entry.write as usize);
            if entry.ambiguous {
                verdict.add_not_tested(Reason::AmbiguousRead);
                continue;
            }
            let Some(from) = write.and_then(|write| write.from.as_ref()) else {
                continue;
            };
            let Some((_, before)) = self.entries.range(..revision).next_back() else {
                continue;
            };
            if before.value == *from {
                continue;
            }
            let between = |&index: &u32| subhistory.writes[index as usize].value == *from;
            if self.unseen.iter().any(between) {
                verdict.add_not_tested(Reason::CasAfterUnknownRevision);
                continue;
            }
            violations.push(Counterexample {
                kind: Anomaly::NotLinearizable,
                ops: vec![before.observation, entry.observation],
                message: format!(
                    "A cas from {from} created revision {revision}, but the previous revision has the value {}.",
                    before.value
                ),
            });
        }
        violations
    }
}

fn two_values(revision: u64, first: &Entry, other: &Entry) -> Counterexample {
    Counterexample {
        kind: Anomaly::InconsistentRevisions,
        ops: vec![first.observation, other.observation],
        message: format!(
            "Revision {revision} has two values, {} and {}.",
            first.value, other.value
        ),
    }
}

fn unwritten_value(revision: u64, entry: &Entry, writes: &[Write]) -> Counterexample {
    let failed = writes
        .iter()
        .find(|write| write.failed && write.value == entry.value);
    let (kind, cause) = match failed {
        Some(_) => (Anomaly::G1a, "but the write of that value failed"),
        None => (Anomaly::PhantomRead, "but no write produced it"),
    };
    Counterexample {
        kind,
        ops: vec![
            failed.map_or(NEVER, |write| write.span.ret),
            entry.observation,
        ],
        message: format!(
            "A read returned {} at revision {revision}, {cause}.",
            entry.value
        ),
    }
}
