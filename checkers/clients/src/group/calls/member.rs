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
use serde::Deserialize;

use super::auto_commits::UNKNOWN;
use super::position::{Position, Seek};
use super::shared::{ReportedCommit, Shared, Start};
use crate::group::{at, member};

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

/// Whether a partition that is not known to be resumed is known to be paused.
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
    pub interested: &'a Op,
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
            interested: connect,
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

    /// Applies one event of this member. Returns `None` if its value is malformed.
    pub fn apply(
        &mut self,
        shared: &mut Shared<'a>,
        op: &'a Op,
        partner: &'a Op,
        findings: &mut Vec<Finding>,
    ) -> Option<()> {
        let f = op.f.as_str();
        let is_call = ConsumerCall::MEMBERSHIP.contains(&f) || ConsumerCall::LOCAL.contains(&f);
        let call = |op: &Op| ConsumerCall::deserialize(op.value.to_json().as_ref()).ok();
        match (f, op.kind) {
            (ASSIGNED | REVOKED | LOST, OpType::Ok) => self.rebalance(op)?,
            (NO_OFFSET, OpType::Ok) => self.reset(op)?,
            ("poll", OpType::Invoke) => {}
            ("poll", _) => self.poll(shared, partner, op, findings),
            (_, OpType::Invoke) if is_call => self.begin(shared, call(op)?, op),
            (_, OpType::Ok | OpType::Info) if is_call => {
                findings.extend(self.complete(shared, call(partner)?, partner, op)?);
            }
            _ => {}
        }
        if !EVENTS.contains(&f) {
            self.last = op;
        }
        Some(())
    }

    fn rebalance(&mut self, op: &'a Op) -> Option<()> {
        let change = AssignmentChange::deserialize(op.value.to_json().as_ref()).ok()?;
        for key in change.partitions {
            if op.f != ASSIGNED {
                self.revoke(&key, op);
                continue;
            }
            // The library may have fetched the offset before the harness read the event.
            let starts = vec![Start::Committed(self.last.time)];
            let loose_ns = (!self.wants(&key)).then_some(self.last.time);
            let position = self.own(key, Vec::new(), op);
            position.move_to(starts, false);
            position.blame(CauseKind::AfterAssignment, op);
            position.loose_ns = position.loose_ns.or(loose_ns);
        }
        Some(())
    }

    fn reset(&mut self, op: &Op) -> Option<()> {
        let change = AssignmentChange::deserialize(op.value.to_json().as_ref()).ok()?;
        for key in change.partitions {
            if let Some(position) = self.owned.get_mut(&key) {
                position.note_reset();
            }
        }
        Some(())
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
        if self.interest != Interest::Partitions {
            self.disown(key);
        } else if let Some(position) = self.owned.get_mut(key) {
            position.blame(CauseKind::AfterRevocation, op);
        }
    }

    fn disown(&mut self, key: &str) {
        if let Some((key, position)) = self.owned.remove_entry(key) {
            self.waiting.remove(&key);
            self.former.insert(key, position.into_seeks());
        }
        self.doubt_pause(key);
    }

    fn doubt_pause(&mut self, key: &str) {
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
        let Some((&(first, _), &(last, _))) = records.first().zip(records.last()) else {
            return Vec::new();
        };
        let mut findings = Vec::from_iter(self.check_permission(shared, key, first, poll));
        let wrong = records
            .iter()
            .find(|record| !shared.sends.may_hold(key, **record));
        findings.extend(wrong.map(|record| wrong_record(key, *record, poll)));
        if let Some(position) = self.owned.get_mut(key) {
            let offsets = records.iter().map(|record| record.0);
            findings
                .extend(offsets.filter_map(|offset| position.deliver(shared, key, offset, poll)));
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
    fn check_permission(
        &self,
        shared: &Shared<'_>,
        key: &str,
        offset: i64,
        poll: &Op,
    ) -> Option<Finding> {
        let (name, reason, proof) = match self.paused.get(key) {
            _ if !self.owned.contains_key(key) => {
                let reason = "the partition was not assigned to it".to_owned();
                (Anomaly::UnassignedDelivery, reason, poll)
            }
            Some(Pause::Since(pause)) => {
                let reason = format!("it had paused the partition at {}", at(pause));
                (Anomaly::PausedDelivery, reason, *pause)
            }
            _ if self.wants(key) => return None,
            _ => {
                shared.overdue_seconds(key, self.interested.time, poll)?;
                let reason = format!("it had given up the topic by {}", at(self.interested));
                (Anomaly::UnsubscribedDelivery, reason, self.interested)
            }
        };
        let message = format!(
            "{} received offset {offset} of {key} at {}, although {reason}.",
            member(poll),
            at(poll)
        );
        let finding = Finding::from_events(name, message, [proof, poll]).caused_by(
            Component::Client,
            "The library decides what a poll returns.",
        );
        let revoked = self.former.get(key).map(|_| CauseKind::AfterRevocation);
        Some(
            finding.through(
                self.owned
                    .get(key)
                    .map(|position| position.cause)
                    .or(revoked),
            ),
        )
    }

    /// Applies what can take effect before a call returns.
    fn begin(&mut self, shared: &mut Shared<'a>, call: ConsumerCall, op: &'a Op) {
        match call {
            ConsumerCall::Subscribe { topics, pattern } => {
                let (names, is_pattern) = (topics, pattern.is_some());
                self.subscribe(Interest::Topics { names, is_pattern }, op);
            }
            ConsumerCall::Unsubscribe => self.subscribe(Interest::Nothing, op),
            ConsumerCall::Assign { offsets } => {
                offsets
                    .iter()
                    .for_each(|(key, offset)| shared.reach(key, *offset, op, true));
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
        let was_manual = std::mem::replace(&mut self.interest, interest) == Interest::Partitions;
        self.interested = op;
        self.waiting.clear();
        for key in Vec::from_iter(self.owned.keys().cloned()) {
            if was_manual {
                self.disown(&key);
            } else if !self.wants(&key) {
                self.doubt_pause(&key);
                if let Some(position) = self.owned.get_mut(&key) {
                    position.loose_ns.get_or_insert(op.time);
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
    ) -> Option<Vec<Finding>> {
        let is_ok = op.kind == OpType::Ok;
        let is_automatic = shared.settings.commit == CommitMode::Auto;
        let result = || Offsets::deserialize(op.value.to_json().as_ref()).ok();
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
                return Some(result()?.into_iter().filter_map(check).collect());
            }
            ConsumerCall::Committed { partitions } if is_ok && is_automatic => {
                let offsets = result()?;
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
                let offsets = result()?;
                let check = |key: &String| {
                    shared.check_committed(key, offsets.get(key).copied(), invocation.time, op)
                };
                return Some(partitions.iter().filter_map(check).collect());
            }
            _ => {}
        }
        Some(Vec::new())
    }

    fn assign(&mut self, shared: &Shared<'a>, offsets: Offsets, invocation: &Op, op: &'a Op) {
        let was_manual = self.interest == Interest::Partitions;
        for key in Vec::from_iter(self.owned.keys().cloned()) {
            if !was_manual || !offsets.contains_key(&key) {
                self.disown(&key);
            }
        }
        for (key, offset) in offsets {
            let starts = shared.starts(&key, offset, invocation, self.has(Ability::StrictReset));
            self.own(key, starts, op);
        }
        (self.interest, self.interested) = (Interest::Partitions, op);
        self.waiting.clear();
    }

    fn pause(&mut self, partitions: Vec<String>, op: &'a Op) {
        for key in partitions {
            let position = self.owned.get_mut(&key);
            let is_certain = position.is_some_and(|position| {
                position.blame(CauseKind::AfterPause, op);
                op.kind == OpType::Ok && position.loose_ns.is_none()
            });
            if is_certain {
                _ = self.paused.insert(key, Pause::Since(op));
            } else {
                _ = self.paused.entry(key).or_insert(Pause::Maybe);
            }
        }
    }

    fn resume(&mut self, partitions: &[String], op: &'a Op) {
        for key in partitions {
            self.doubt_pause(key);
            if let Some(position) = self.owned.get_mut(key) {
                position.blame(CauseKind::AfterPause, op);
                if op.kind == OpType::Ok {
                    self.paused.remove(key);
                }
            }
        }
    }

    fn seek(&mut self, shared: &Shared<'a>, offsets: &Offsets, invocation: &Op, op: &'a Op) {
        let [is_strict, is_early] =
            [Ability::StrictReset, Ability::EarlySeek].map(|ability| self.has(ability));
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
                position.blame(cause, op);
                let is_certain = op.kind == OpType::Ok && (is_early || position.has_delivered);
                position.seek(starts, is_certain, op);
                // Until a record arrives, such a library may be looking up an offset again.
                position.has_delivered &= !is_reset;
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

fn wrong_record(key: &str, (offset, id): (i64, i64), poll: &Op) -> Finding {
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
