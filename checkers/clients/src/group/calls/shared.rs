//! What the members share: the topics, the committed offsets and the faults.

use std::collections::BTreeSet;
use std::fmt;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::calls::{BEGINNING, CallSettings, END, TopicResize};
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::member::{CommitMode, GroupSettings};

use super::auto_commits::{AutoCommits, Reading, UNKNOWN};
use super::commits::Commits;
use super::sends::Sends;
use crate::Facts;
use crate::events::{at, member};
use crate::group::accepting_ns;
use crate::group::effects::{Effect, RequestEffects, SlowOp};
use crate::time::{MILLISECOND_NS, SECOND_NS};

/// A new leader or coordinator can serve a state this much older than the fault that elected it,
/// because the high watermark is saved every 5 s.
const STALE_NS: u64 = 6 * SECOND_NS;
/// This many acknowledged records show that a partition, and the harness, were working.
const ACKS_MIN: usize = 20;
const REORDERED_EVIDENCE: &str =
    "The library must send one member's commits in the order of the calls.";
const LOST_EVIDENCE: &str =
    "Either the coordinator lost the commit, or the library misreported or overwrote it.";
const AHEAD_EVIDENCE: &str = "Either the library committed records that it had not returned, or the coordinator misreported the offset.";

/// One possibility for the offset of the next record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    At(i64),
    /// The end of the log at some time after this one, in nanoseconds.
    End(u64),
    /// The committed offset at some time after this one, or the reset offset if there was none.
    Committed(u64),
}

/// The most likely offset of a [`Start`].
pub(super) struct ExpectedOffset {
    pub offset: i64,
    /// The words that precede the number in a sentence.
    label: &'static str,
}

impl fmt::Display for ExpectedOffset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.label, self.offset)
    }
}

pub(super) struct Shared<'a> {
    pub facts: &'a Facts<'a>,
    pub settings: GroupSettings,
    calls: CallSettings,
    pub sends: Sends<'a>,
    commits: Commits<'a>,
    effects: RequestEffects,
    /// The topics that have been deleted so far.
    deleted: BTreeSet<String>,
    pub auto_commits: AutoCommits,
    /// What `committed` calls returned under auto-commit. A poll that is still running can explain a result.
    pub reported_commits: Vec<ReportedCommit<'a>>,
}

/// The result of a member's `committed` call for one partition.
pub(super) struct ReportedCommit<'a> {
    pub key: String,
    pub offset: Option<i64>,
    /// When the call began, in nanoseconds.
    pub since_ns: u64,
    pub read: &'a Op,
}

impl<'a> Shared<'a> {
    pub fn new(facts: &'a Facts<'a>, settings: GroupSettings, calls: CallSettings) -> Self {
        let slow: Vec<_> = facts
            .history
            .operations()
            .filter_map(|operation| SlowOp::new(operation.invocation, operation.completion?))
            .collect();
        let effects = RequestEffects::new(facts, &slow).without_error_responses();
        Self {
            facts,
            settings,
            calls,
            sends: Sends::new(facts.history),
            commits: Commits::new(facts.history, &effects),
            effects,
            deleted: BTreeSet::new(),
            auto_commits: AutoCommits::default(),
            reported_commits: Vec::new(),
        }
    }

    pub fn resize(&mut self, resize: TopicResize) {
        if resize.partitions == 0 {
            self.deleted.insert(resize.topic);
        }
    }

    pub fn was_deleted(&self, key: &str) -> bool {
        self.deleted.contains(topic_of(key))
    }

    /// Returns whether the offsets of a partition count its records from 0, so that positions can be checked.
    pub fn has_stable_offsets(&self, key: &str) -> bool {
        let read = self.facts.input_log.results.get(key);
        let retention_ms = self
            .facts
            .cleanup(key)
            .and_then(|cleanup| cleanup.retention_ms);
        let last_event = self.facts.history.ops().last();
        let run_ms = last_event.map_or(0, |op| op.time / MILLISECOND_NS);
        !self.was_deleted(key)
            && !self.facts.is_compacted(key)
            && retention_ms.is_none_or(|retention_ms| retention_ms > run_ms)
            && read.is_none_or(|read| read.log_start == 0)
    }

    /// Notes the positions that a member may have after it asked for `offset` at `call`.
    pub fn reach(&mut self, key: &str, offset: i64, call: &Op, is_manual: bool) {
        let offsets = match self.starts(key, offset, call, true)[..] {
            [Start::At(only)] => only..=only,
            _ => UNKNOWN,
        };
        self.auto_commits.reach(key, offsets, call, is_manual);
    }

    /// Returns the harness's last reading before `time_ns`, if it found a commit.
    fn reading(&self, key: &str, time_ns: u64) -> Option<Reading> {
        let mut earlier = self
            .facts
            .commits
            .iter()
            .rev()
            .skip_while(|commit| commit.op.time >= time_ns);
        let last = earlier.find_map(|commit| {
            Some(Reading {
                time_ns: commit.op.time,
                offset: *commit.offsets.get(key)?,
            })
        });
        last.filter(|reading| reading.offset >= 0)
    }

    /// Like [`Self::allows`], for the offset that auto-commit had written at `since_ns` or later.
    fn allows_automatic(&self, key: &str, since_ns: u64, offset: i64, read: &Op) -> bool {
        let reading = self.reading(key, self.oldest_visible_ns(since_ns, read));
        let end = self.sends.end_at(key, read.time);
        // After a reset to the end, an earlier owner can have committed a position that it never showed.
        let is_start = match reading {
            Some(reading) if reading.offset <= end => offset == reading.offset,
            Some(_) => true,
            None => self.calls.resets_to_end || offset == 0,
        };
        is_start || self.auto_commits.may_follow(key, offset, reading, read)
    }

    /// Returns where a member can be after it asked for `offset` at `call`. There are several
    /// possibilities if the offset may be out of range.
    pub fn starts(&self, key: &str, offset: i64, call: &Op, is_reset_strict: bool) -> Vec<Start> {
        let time_ns = call.time;
        match offset {
            BEGINNING => return vec![Start::At(0)],
            END => return vec![Start::End(time_ns)],
            _ => {}
        }
        let mut starts = vec![Start::At(offset)];
        let may_be_out_of_range = offset > self.sends.end_at(key, time_ns);
        if may_be_out_of_range {
            starts.push(self.reset(time_ns));
            if !is_reset_strict {
                starts.push(Start::End(time_ns));
            }
        }
        starts
    }

    /// Returns where `auto.offset.reset` leads.
    fn reset(&self, since_ns: u64) -> Start {
        if self.calls.resets_to_end {
            Start::End(since_ns)
        } else {
            Start::At(0)
        }
    }

    /// Returns whether `start` can be the `offset` that a member's `read` shows.
    pub fn allows(&self, key: &str, start: Start, offset: i64, read: &Op) -> bool {
        match start {
            Start::At(expected) => offset == expected,
            Start::End(since_ns) => {
                offset
                    >= self
                        .sends
                        .end_at(key, self.oldest_visible_ns(since_ns, read))
                    && !self.sends.is_inside_batch(key, offset, read.time)
            }
            Start::Committed(since_ns) if self.settings.commit == CommitMode::Auto => {
                self.allows_automatic(key, since_ns, offset, read)
            }
            Start::Committed(since_ns) => {
                let stale_ns = self.oldest_visible_ns(since_ns, read);
                let may_hold = |offset| self.commits.may_hold(key, offset, stale_ns, read);
                may_hold(Some(offset))
                    || (may_hold(None) && self.allows(key, self.reset(since_ns), offset, read))
            }
        }
    }

    /// Returns the most likely offset of `start`.
    pub fn expected(&self, key: &str, start: Start) -> ExpectedOffset {
        let (offset, label) = match start {
            Start::At(offset) => (offset, "offset"),
            Start::End(since_ns) => (
                self.sends.end_at(key, since_ns),
                "the start of a batch at or after offset",
            ),
            Start::Committed(since_ns) if self.settings.commit == CommitMode::Auto => {
                let committed = self
                    .reading(key, since_ns)
                    .map_or(0, |reading| reading.offset);
                (
                    committed,
                    "a position that its group had been at since offset",
                )
            }
            Start::Committed(since_ns) => match self.commits.last_acked(key, since_ns) {
                Some(commit) => (commit.offset, "the committed offset"),
                None => return self.expected(key, self.reset(since_ns)),
            },
        };
        ExpectedOffset { offset, label }
    }

    /// Returns the earliest time whose state a request that began at `since_ns` can have returned.
    fn oldest_visible_ns(&self, since_ns: u64, read: &Op) -> u64 {
        let onset_ns = |effect, member| {
            let period_ns = since_ns..=read.time;
            self.effects.onset_ns(effect, member, period_ns)
        };
        let of_brokers = onset_ns(Effect::Failure, None).map(|ns| ns.saturating_sub(STALE_NS));
        let of_member = onset_ns(Effect::Delay, Some(member(read)));
        of_brokers
            .into_iter()
            .chain(of_member)
            .fold(since_ns, u64::min)
    }

    /// Checks a committed offset that was read between `since_ns` and `read`.
    pub fn check_committed(
        &self,
        key: &str,
        offset: Option<i64>,
        since_ns: u64,
        read: &Op,
    ) -> Option<Finding> {
        if self.settings.commit == CommitMode::Auto {
            return self.check_automatic(key, offset, since_ns, read);
        }
        let stale_ns = self.oldest_visible_ns(since_ns, read);
        if self.was_deleted(key) || self.commits.may_hold(key, offset, stale_ns, read) {
            return None;
        }
        let last = self.commits.last_acked(key, since_ns);
        let is_reordered = match (offset, last) {
            (Some(offset), Some(last)) => self.commits.overlaps(key, offset, last),
            _ => false,
        };
        let expected = match last {
            Some(commit) => format!(
                "{} had committed {} at {}",
                member(commit.invocation),
                commit.offset,
                at(commit.invocation)
            ),
            None => "no commit had been acknowledged".to_owned(),
        };
        let message = describe_committed(key, offset, read, &expected);
        let events = last.and_then(|commit| commit.ack).into_iter().chain([read]);
        let finding =
            Finding::from_events(Anomaly::WrongCommittedOffset, message, events).with_key(key);
        Some(if is_reordered {
            finding
                .caused_by(Component::Client, REORDERED_EVIDENCE)
                .through(CauseKind::ReorderedCommits)
        } else {
            finding.caused_by(Component::Unknown, LOST_EVIDENCE)
        })
    }

    /// A seek can lower the offset that auto-commit wrote, but it must neither vanish nor pass every position.
    fn check_automatic(
        &self,
        key: &str,
        offset: Option<i64>,
        since_ns: u64,
        read: &Op,
    ) -> Option<Finding> {
        if !self.has_stable_offsets(key) {
            return None;
        }
        let earlier = self
            .reading(key, self.oldest_visible_ns(since_ns, read))
            .map(|reading| reading.offset);
        let finding = |expected: &str| {
            let message = describe_committed(key, offset, read, expected);
            Finding::from_events(Anomaly::WrongCommittedOffset, message, [read]).with_key(key)
        };
        let Some(offset) = offset else {
            let vanished = finding(&format!("it had been {}", earlier?));
            return Some(vanished.caused_by(Component::Unknown, LOST_EVIDENCE));
        };
        let has_advanced = earlier.is_none_or(|earlier| offset > earlier);
        if !has_advanced || self.allows_automatic(key, since_ns, offset, read) {
            return None;
        }
        let ahead = finding("no member had reached that position");
        Some(
            ahead
                .caused_by(Component::Unknown, AHEAD_EVIDENCE)
                .through(CauseKind::NeverDelivered),
        )
    }

    /// Checks what the harness fetched from the coordinator, and returns the first finding of each partition.
    pub fn check_observed_commits(&self) -> Vec<Finding> {
        let first = |key: &String| {
            self.facts.commits.iter().find_map(|read| {
                let offset = Some(*read.offsets.get(key)?).filter(|offset| *offset >= 0);
                self.check_committed(key, offset, read.start_ns, read.op)
            })
        };
        self.facts.header.topics.keys().filter_map(first).collect()
    }

    /// Checks [`Self::reported_commits`], once the positions of all members are known.
    pub fn check_reported_commits(&self) -> Vec<Finding> {
        let all = self.reported_commits.iter();
        all.filter_map(|commit| {
            self.check_automatic(&commit.key, commit.offset, commit.since_ns, commit.read)
        })
        .collect()
    }

    /// Returns when the period without faults began that lasts from `since_ns` or later until `now`.
    pub fn calm_since(&self, since_ns: u64, now: &Op) -> u64 {
        let faults = self
            .facts
            .faults()
            .filter(|fault| fault.from_ns <= now.time);
        faults.map(|fault| fault.end_ns()).fold(since_ns, u64::max)
    }

    /// Returns for how many seconds `key` has been accepting records without a fault since `since_ns`, if
    /// that is long enough for any library to recover.
    pub fn overdue_seconds(&self, key: &str, since_ns: u64, now: &Op) -> Option<u64> {
        let acks = self
            .sends
            .acks(key, self.calm_since(since_ns, now), now.time);
        let span_ns = accepting_ns(acks.iter().map(|ack| ack.time_ns));
        let is_overdue = span_ns / MILLISECOND_NS >= self.settings.assignment_limit_ms;
        (is_overdue && acks.len() >= ACKS_MIN).then_some(span_ns / SECOND_NS)
    }
}

/// Describes a `read` of the committed offset that contradicts what was `expected`.
fn describe_committed(key: &str, offset: Option<i64>, read: &Op, expected: &str) -> String {
    format!(
        "At {}, {} found the committed offset of {key} to be {}, although {expected}.",
        at(read),
        read.client.as_deref().unwrap_or("the harness"),
        offset.map_or("absent".to_owned(), |offset| offset.to_string())
    )
}
