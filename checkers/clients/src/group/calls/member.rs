//! The model of one member: what it has subscribed to, owns and has paused, and where it is.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::calls::{Ability, ConsumerCall};
use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::member::{
    ASSIGNED, AssignmentChange, CommitMode, Connected, EVENTS, LOST, NO_OFFSET, REVOKED,
};
use plimsoll_checkers_core::history::pipeline::Offsets;
use plimsoll_checkers_core::history::{Op, OpType};

use crate::events::{MalformedValue, POLL, at, member, parse_value};

use super::auto_commits::UNKNOWN;
use super::position::{Position, Seek};
use super::shared::{ReportedCommit, Shared, Start};

/// What a member has asked to consume.
#[derive(PartialEq, Eq)]
pub(super) enum Interest {
    Topics {
        names: Vec<String>,
        is_pattern: bool,
    },
    /// The partitions that it owns, by manual assignment.
    Partitions,
    Nothing,
}

/// The state of a partition that the member has paused, and has not certainly resumed.
#[derive(Clone, Copy)]
pub(super) enum Pause<'a> {
    Since(&'a Op),
    /// A call failed, or the partition was revoked. Some libraries keep a pause then, and some do not.
    Maybe,
}

/// One incarnation of an instance.
pub(super) struct Member<'a> {
    pub connected: Connected,
    pub interest: Interest,
    /// The call that set `interest`.
    pub interest_call: &'a Op,
    pub owned: BTreeMap<String, Position<'a>>,
    /// The partitions that it no longer owns, each with its last seeks.
    former: BTreeMap<String, Vec<Seek<'a>>>,
    pub paused: BTreeMap<String, Pause<'a>>,
    /// Since when each partition has had to deliver a record, in nanoseconds. A change of ownership
    /// ends the wait, because waiting for an owner and waiting for records are different stalls.
    pub waiting: BTreeMap<String, u64>,
    /// The times of the polls that had room for more records, in nanoseconds.
    pub idle_polls: Vec<u64>,
    /// The latest invocation or completion of a call.
    pub last: &'a Op,
}

impl<'a> Member<'a> {
    pub fn new(connect: &'a Op, connected: Connected) -> Self {
        Self {
            connected,
            interest: Interest::Nothing,
            interest_call: connect,
            owned: BTreeMap::new(),
            former: BTreeMap::new(),
            paused: BTreeMap::new(),
            waiting: BTreeMap::new(),
            idle_polls: Vec::new(),
            last: connect,
        }
    }

    pub fn wants(&self, key: &str) -> bool {
        match &self.interest {
            Interest::Topics { names, .. } => names.iter().any(|name| name == topic_of(key)),
            Interest::Partitions => self.owned.contains_key(key),
            Interest::Nothing => false,
        }
    }

    pub fn leave(&mut self) {
        self.interest = Interest::Nothing;
    }

    /// Applies one event of this member.
    pub fn apply(
        &mut self,
        shared: &mut Shared<'a>,
        op: &'a Op,
        partner: &'a Op,
        findings: &mut Vec<Finding>,
    ) -> Result<(), MalformedValue> {
        let f = op.f.as_str();
        let is_call = ConsumerCall::MEMBERSHIP.contains(&f) || ConsumerCall::LOCAL.contains(&f);

        match (f, op.kind) {
            (ASSIGNED | REVOKED | LOST, OpType::Ok) => self.rebalance(op)?,
            (NO_OFFSET, OpType::Ok) => self.reset(op)?,
            (POLL, OpType::Invoke) => {}
            (POLL, _) => self.poll(shared, partner, op, findings),
            (_, OpType::Invoke) if is_call => self.begin(shared, parse_value(op)?, op),
            (_, OpType::Ok | OpType::Info) if is_call => {
                findings.extend(self.complete(shared, parse_value(partner)?, partner, op)?);
            }
            _ => {}
        }
        if !EVENTS.contains(&f) {
            self.last = op;
        }
        Ok(())
    }

    fn rebalance(&mut self, op: &'a Op) -> Result<(), MalformedValue> {
        let change: AssignmentChange = parse_value(op)?;
        for key in change.partitions {
            if op.f != ASSIGNED {
                self.revoke(&key, op);
                continue;
            }
            // The library may have fetched the offset before the harness read the event.
            let since_ns = self.last.time;
            let is_wanted = self.wants(&key);
            let position = self.own(key, Vec::new(), op);
            position.move_to(vec![Start::Committed(since_ns)], false);
            position.set_cause(CauseKind::AfterAssignment, op);
            if !is_wanted {
                position.unsubscribed_ns.get_or_insert(since_ns);
            }
        }
        Ok(())
    }

    fn reset(&mut self, op: &Op) -> Result<(), MalformedValue> {
        let change: AssignmentChange = parse_value(op)?;
        for key in change.partitions {
            if let Some(position) = self.owned.get_mut(&key) {
                position.note_reset();
            }
        }
        Ok(())
    }

    /// Returns the position in `key`, which is at one of `starts` unless the member already owns it.
    fn own(&mut self, key: String, starts: Vec<Start>, op: &'a Op) -> &mut Position<'a> {
        let replaced = self.former.remove(&key).unwrap_or_default();
        let new = Position::new(starts, replaced, op);
        if !self.owned.contains_key(&key) {
            self.waiting.remove(&key);
        }
        self.owned.entry(key).or_insert(new)
    }

    /// A group cannot take away a manual assignment, so such a partition must go on delivering.
    fn revoke(&mut self, key: &str, op: &'a Op) {
        if !self.is_manual() {
            self.disown(key);
        } else if let Some(position) = self.owned.get_mut(key) {
            position.set_cause(CauseKind::AfterRevocation, op);
        }
    }

    fn disown(&mut self, key: &str) {
        if let Some((key, position)) = self.owned.remove_entry(key) {
            self.waiting.remove(&key);
            self.former.insert(key, position.into_seeks());
        }
        self.make_pause_uncertain(key);
    }

    fn make_pause_uncertain(&mut self, key: &str) {
        if let Some(pause) = self.paused.get_mut(key) {
            *pause = Pause::Maybe;
        }
    }

    fn poll(
        &mut self,
        shared: &mut Shared<'a>,
        invocation: &Op,
        poll: &'a Op,
        findings: &mut Vec<Finding>,
    ) {
        let mut count = 0;
        for (key, records) in poll.value.polled().into_iter().flatten() {
            count += records.len() as u64;
            let found = self.deliver(shared, key, records, invocation, poll);
            findings.extend(
                found
                    .into_iter()
                    .map(|finding| finding.with_key(key.as_str())),
            );
        }
        if count < shared.settings.max_poll_records {
            self.idle_polls.push(poll.time);
        }
        // Auto-commit may cover the records of a response that was lost.
        if poll.kind == OpType::Info {
            for key in self.owned.keys() {
                shared
                    .auto_commits
                    .reach(key, UNKNOWN, invocation, self.is_manual());
            }
        }
    }

    fn deliver(
        &mut self,
        shared: &mut Shared<'a>,
        key: &str,
        records: &[(i64, i64)],
        invocation: &Op,
        poll: &'a Op,
    ) -> Vec<Finding> {
        let (Some(&(first, _)), Some(&(last, _))) = (records.first(), records.last()) else {
            return Vec::new();
        };
        let mut findings = Vec::from_iter(self.check_silence(shared, key, first, poll));
        let wrong = records
            .iter()
            .find(|&&(offset, id)| !shared.sends.may_hold(key, offset, id));
        if let Some(&(offset, id)) = wrong {
            findings.push(wrong_record(key, offset, id, poll));
        }
        if let Some(position) = self.owned.get_mut(key) {
            for &(offset, _) in records {
                findings.extend(position.deliver(shared, key, offset, poll));
            }
        }
        // A library may commit a part of a poll.
        let offsets = first..=last.saturating_add(1);
        shared
            .auto_commits
            .reach(key, offsets, invocation, self.is_manual());
        self.paused.remove(key);
        self.waiting.remove(key);
        findings
    }

    /// Reports a delivery from a partition that must be silent.
    fn check_silence(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        poll: &Op,
    ) -> Option<Finding> {
        let position = self.owned.get(key);
        let (anomaly, reason, proof) = if position.is_none() {
            let reason = "the partition was not assigned to it".to_owned();
            (Anomaly::UnassignedDelivery, reason, poll)
        } else if let Some(&Pause::Since(pause)) = self.paused.get(key) {
            let reason = format!("it had paused the partition at {}", at(pause));
            (Anomaly::PausedDelivery, reason, pause)
        } else if !self.wants(key)
            && shared
                .overdue_seconds(key, self.interest_call.time, poll)
                .is_some()
        {
            let reason = format!("it had given up the topic by {}", at(self.interest_call));
            (Anomaly::UnsubscribedDelivery, reason, self.interest_call)
        } else {
            return None;
        };
        let message = format!(
            "{} received offset {offset} of {key} at {}, although {reason}.",
            member(poll),
            at(poll)
        );
        let finding = Finding::from_events(anomaly, message, [proof, poll]).caused_by(
            Component::Client,
            "The library decides what a poll returns.",
        );
        let cause_kind = match position {
            Some(position) => Some(position.cause),
            None if self.former.contains_key(key) => Some(CauseKind::AfterRevocation),
            None => None,
        };
        Some(finding.through(cause_kind))
    }

    /// Applies what can take effect before a call returns.
    fn begin(&mut self, shared: &mut Shared<'a>, call: ConsumerCall, op: &'a Op) {
        match call {
            ConsumerCall::Subscribe { topics, pattern } => {
                self.subscribe(
                    Interest::Topics {
                        names: topics,
                        is_pattern: pattern.is_some(),
                    },
                    op,
                );
            }
            ConsumerCall::Unsubscribe => self.subscribe(Interest::Nothing, op),
            ConsumerCall::Assign { offsets } => {
                for (key, offset) in offsets {
                    shared.reach(&key, offset, op, true);
                }
            }
            ConsumerCall::Seek { offsets } => {
                for (key, offset) in offsets {
                    shared.reach(&key, offset, op, self.is_manual());
                }
            }
            _ => {}
        }
    }

    fn subscribe(&mut self, interest: Interest, op: &'a Op) {
        let was_manual = self.is_manual();
        self.interest = interest;
        self.interest_call = op;
        self.waiting.clear();
        for key in Vec::from_iter(self.owned.keys().cloned()) {
            if was_manual {
                self.disown(&key);
            } else if !self.wants(&key) {
                self.make_pause_uncertain(&key);
                if let Some(position) = self.owned.get_mut(&key) {
                    position.unsubscribed_ns.get_or_insert(op.time);
                }
            }
        }
    }

    /// Applies a call that succeeded, or may have.
    fn complete(
        &mut self,
        shared: &mut Shared<'a>,
        call: ConsumerCall,
        invocation: &'a Op,
        op: &'a Op,
    ) -> Result<Vec<Finding>, MalformedValue> {
        let is_ok = op.kind == OpType::Ok;
        let is_automatic = shared.settings.commit == CommitMode::Auto;

        match call {
            // A member restarts after a failed change of its subscription.
            ConsumerCall::Assign { offsets } => self.assign(shared, offsets, invocation, op),
            ConsumerCall::Pause { partitions } => self.pause(partitions, op),
            ConsumerCall::Resume { partitions } => self.resume(&partitions, op),
            ConsumerCall::Seek { offsets } => self.seek(shared, &offsets, invocation, op),
            ConsumerCall::Position { .. } if is_ok => {
                let check = |(key, offset): (String, i64)| {
                    let position = self.owned.get(&key)?;
                    let finding = position.check_reported(shared, &key, offset, op)?;
                    Some(finding.with_key(key))
                };
                let offsets: Offsets = parse_value(op)?;
                return Ok(offsets.into_iter().filter_map(check).collect());
            }
            ConsumerCall::Committed { partitions } if is_ok && is_automatic => {
                let offsets: Offsets = parse_value(op)?;
                for key in partitions {
                    shared.reported_commits.push(ReportedCommit {
                        offset: offsets.get(&key).copied(),
                        key,
                        since_ns: invocation.time,
                        read: op,
                    });
                }
            }
            ConsumerCall::Committed { partitions } if is_ok => {
                let offsets: Offsets = parse_value(op)?;
                let check = |key: &String| {
                    shared.check_committed(key, offsets.get(key).copied(), invocation.time, op)
                };
                return Ok(partitions.iter().filter_map(check).collect());
            }
            _ => {}
        }
        Ok(Vec::new())
    }

    fn assign(&mut self, shared: &Shared<'a>, offsets: Offsets, invocation: &Op, op: &'a Op) {
        let was_manual = self.is_manual();
        for key in Vec::from_iter(self.owned.keys().cloned()) {
            if !was_manual || !offsets.contains_key(&key) {
                self.disown(&key);
            }
        }
        for (key, offset) in offsets {
            let starts = shared.starts(&key, offset, invocation, self.has(Ability::StrictReset));
            self.own(key, starts, op);
        }
        self.interest = Interest::Partitions;
        self.interest_call = op;
        self.waiting.clear();
    }

    fn pause(&mut self, partitions: Vec<String>, op: &'a Op) {
        for key in partitions {
            let mut is_certain = false;
            if let Some(position) = self.owned.get_mut(&key) {
                position.set_cause(CauseKind::AfterPause, op);
                is_certain = op.kind == OpType::Ok && position.unsubscribed_ns.is_none();
            }
            if is_certain {
                self.paused.insert(key, Pause::Since(op));
            } else {
                self.paused.entry(key).or_insert(Pause::Maybe);
            }
        }
    }

    fn resume(&mut self, partitions: &[String], op: &'a Op) {
        for key in partitions {
            self.make_pause_uncertain(key);
            if let Some(position) = self.owned.get_mut(key) {
                position.set_cause(CauseKind::AfterPause, op);
                if op.kind == OpType::Ok {
                    self.paused.remove(key);
                }
            }
        }
    }

    fn seek(&mut self, shared: &Shared<'a>, offsets: &Offsets, invocation: &Op, op: &'a Op) {
        let is_strict = self.has(Ability::StrictReset);
        let is_early = self.has(Ability::EarlySeek);
        for (key, offset) in offsets {
            self.waiting.remove(key);
            if let Some(position) = self.owned.get_mut(key) {
                let starts = shared.starts(key, *offset, invocation, is_strict);
                let is_reset = starts.len() > 1;
                let cause = if is_reset {
                    CauseKind::AfterReset
                } else {
                    CauseKind::AfterSeek
                };
                position.set_cause(cause, op);
                let is_certain = op.kind == OpType::Ok && (is_early || position.has_delivered);
                position.seek(starts, is_certain, op);
                // After a reset, the library has to look up an offset again. Until a record arrives, a
                // library without `early_seek` may ignore a further seek.
                if is_reset {
                    position.has_delivered = false;
                }
            }
        }
    }

    fn is_manual(&self) -> bool {
        self.interest == Interest::Partitions
    }

    fn has(&self, ability: Ability) -> bool {
        ability.is_in(&self.connected.supports)
    }
}

fn wrong_record(key: &str, offset: i64, id: i64, poll: &Op) -> Finding {
    let message = format!(
        "{} received record {id} at offset {offset} of {key} at {}, but it was not written there.",
        member(poll),
        at(poll)
    );
    Finding::from_events(Anomaly::WrongRecord, message, [poll]).caused_by(
        Component::Unknown,
        "Either a broker or the library returned the wrong record.",
    )
}
