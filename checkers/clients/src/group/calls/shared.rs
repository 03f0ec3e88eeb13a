//! What the members share: the topics, the committed offsets and the faults.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::calls::{BEGINNING, CallSettings, END, TopicResize};
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::member::{CommitMode, GroupSettings};
use plimsoll_checkers_core::history::{HistoryError, Op};

use super::auto_commits::{AutoCommits, UNKNOWN};
use super::commits::Commits;
use super::sends::Sends;
use crate::Facts;
use crate::group::disturbances::{Disturbances, Effect};
use crate::group::replay::SLOW_NS;
use crate::group::{MILLISECOND_NS, SECOND_NS, accepting_ns, at, member, unowned_partition};
use crate::input::is_compacted;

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

pub(super) struct Shared<'a> {
    facts: &'a Facts<'a>,
    pub settings: GroupSettings,
    calls: CallSettings,
    pub sends: Sends<'a>,
    commits: Commits<'a>,
    disturbances: Disturbances,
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
    pub fn new(
        facts: &'a Facts<'a>,
        settings: GroupSettings,
        calls: CallSettings,
    ) -> Result<Self, HistoryError> {
        let operations = facts.history.operations();
        let slow = operations.filter(|operation| operation.latency_ns() >= Some(SLOW_NS));
        let slow = Vec::from_iter(
            slow.filter_map(|operation| Some((operation.invocation, operation.completion?))),
        );
        let disturbances = Disturbances::new(facts, &slow)?.without_error_responses();
        Ok(Self {
            facts,
            settings,
            calls,
            sends: Sends::new(facts.history),
            commits: Commits::new(facts.history, &disturbances),
            disturbances,
            deleted: BTreeSet::new(),
            auto_commits: AutoCommits::default(),
            reported_commits: Vec::new(),
        })
    }

    pub fn resize(&mut self, resize: TopicResize) {
        self.deleted
            .extend((resize.partitions == 0).then_some(resize.topic));
    }

    pub fn was_deleted(&self, key: &str) -> bool {
        self.deleted.contains(topic_of(key))
    }

    /// Returns whether the offsets of a partition count its records from 0, so that positions can be checked.
    pub fn has_stable_offsets(&self, key: &str) -> bool {
        let read = self.facts.input_log.results.get(key);
        let cleanup = self
            .facts
            .header
            .topics
            .get(key)
            .and_then(|topic| topic.cleanup);
        let end_ms = (self.facts.history.ops().last()).map_or(0, |op| op.time / MILLISECOND_NS);
        !self.was_deleted(key)
            && !is_compacted(self.facts, key)
            && cleanup
                .and_then(|cleanup| cleanup.retention_ms)
                .is_none_or(|ms| ms > end_ms)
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

    /// Returns the time and the offset of the harness's last reading before `time_ns`, if it found a commit.
    fn reading(&self, key: &str, time_ns: u64) -> Option<(u64, i64)> {
        let mut earlier = self
            .facts
            .commits
            .iter()
            .rev()
            .skip_while(|commit| commit.op.time >= time_ns);
        let last = earlier.find_map(|commit| Some((commit.op.time, *commit.offsets.get(key)?)));
        last.filter(|(_, offset)| *offset >= 0)
    }

    /// Like [`Self::allows`], for the offset that auto-commit had written at `since_ns` or later.
    fn allows_automatic(&self, key: &str, since_ns: u64, offset: i64, read: &Op) -> bool {
        let reading = self.reading(key, self.stale(since_ns, read));
        let end = self.sends.end_at(key, read.time);
        // After a reset to the end, an earlier owner can have committed a position that it never showed.
        let is_start = match reading {
            Some((_, committed)) if committed <= end => offset == committed,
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
            BEGINNING => vec![Start::At(0)],
            END => vec![Start::End(time_ns)],
            _ if offset <= self.sends.end_at(key, time_ns) => vec![Start::At(offset)],
            _ if is_reset_strict => vec![Start::At(offset), self.reset(time_ns)],
            _ => vec![Start::At(offset), self.reset(time_ns), Start::End(time_ns)],
        }
    }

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
                offset >= self.sends.end_at(key, self.stale(since_ns, read))
                    && !self.sends.is_inside_batch(key, offset, read.time)
            }
            Start::Committed(since_ns) if self.settings.commit == CommitMode::Auto => {
                self.allows_automatic(key, since_ns, offset, read)
            }
            Start::Committed(since_ns) => {
                let stale_ns = self.stale(since_ns, read);
                let may_hold = |offset| self.commits.may_hold(key, offset, stale_ns, read);
                may_hold(Some(offset))
                    || may_hold(None) && self.allows(key, self.reset(since_ns), offset, read)
            }
        }
    }

    /// Returns the most likely offset of `start`, and describes it.
    pub fn expected(&self, key: &str, start: Start) -> (i64, String) {
        let (offset, words) = match start {
            Start::At(offset) => (offset, "offset"),
            Start::End(since_ns) => (
                self.sends.end_at(key, since_ns),
                "the start of a batch at or after offset",
            ),
            Start::Committed(since_ns) if self.settings.commit == CommitMode::Auto => {
                let committed = self.reading(key, since_ns).map_or(0, |reading| reading.1);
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
        (offset, format!("{words} {offset}"))
    }

    /// Returns the earliest time whose state a request that began at `since_ns` can have returned.
    fn stale(&self, since_ns: u64, read: &Op) -> u64 {
        let onset_ns = |effect, member| {
            let period_ns = since_ns..=read.time;
            self.disturbances.onset_ns(effect, member, period_ns)
        };
        let of_brokers = onset_ns(Effect::Failure, None).map(|ns| ns.saturating_sub(STALE_NS));
        let of_member = onset_ns(Effect::Delay, Some(member(read)));
        (of_brokers.into_iter().chain(of_member)).fold(since_ns, u64::min)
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
        let stale_ns = self.stale(since_ns, read);
        if self.was_deleted(key) || self.commits.may_hold(key, offset, stale_ns, read) {
            return None;
        }
        let last = self.commits.last_acked(key, since_ns);
        let overlaps = |(offset, last)| self.commits.overlaps(key, offset, last);
        let is_reordered = offset.zip(last).is_some_and(overlaps);
        let expected = last.map_or("no commit had been acknowledged".to_owned(), |commit| {
            let (name, time) = (member(commit.invocation), at(commit.invocation));
            format!("{name} had committed {} at {time}", commit.offset)
        });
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
            .reading(key, self.stale(since_ns, read))
            .map(|reading| reading.1);
        let (expected, evidence, cause_kind) = match offset {
            None => (format!("it had been {}", earlier?), LOST_EVIDENCE, None),
            Some(_) if offset <= earlier => return None,
            Some(offset) if self.allows_automatic(key, since_ns, offset, read) => return None,
            Some(_) => {
                let expected = "no member had reached that position".to_owned();
                (expected, AHEAD_EVIDENCE, Some(CauseKind::NeverDelivered))
            }
        };
        let message = describe_committed(key, offset, read, &expected);
        let finding = Finding::from_events(Anomaly::WrongCommittedOffset, message, [read])
            .with_key(key)
            .caused_by(Component::Unknown, evidence);
        Some(finding.through(cause_kind))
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

    /// Returns what the coordinator said before `now` about a partition that no member consumes.
    pub fn unowned_cause(&self, key: &str, now: &Op) -> Option<CauseKind> {
        unowned_partition::cause_kind(self.facts, key, now)
    }

    /// Returns whether `op` follows the drain, after which the harness stops the members.
    pub fn has_ended(&self, op: &Op) -> bool {
        (self.facts.drain.as_ref()).is_some_and(|drain| drain.op.index < op.index)
    }

    /// Returns when the period without faults began that lasts from `since_ns` or later until `now`.
    pub fn calm_since(&self, since_ns: u64, now: &Op) -> u64 {
        let faults = self
            .facts
            .timeline
            .faults
            .iter()
            .filter(|fault| fault.from_ns <= now.time);
        faults.map(|fault| fault.end_ns()).fold(since_ns, u64::max)
    }

    /// Returns for how many seconds `key` has been accepting records without a fault since `since_ns`, if
    /// that is long enough for any library to recover.
    pub fn overdue_seconds(&self, key: &str, since_ns: u64, now: &Op) -> Option<u64> {
        let acks = (self.sends).acks(key, self.calm_since(since_ns, now), now.time);
        let span_ns = accepting_ns(acks.iter().map(|ack| ack.0));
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
