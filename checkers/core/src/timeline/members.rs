//! The consumer group of a run, as its members reported it.
//!
//! Only the test clients of the `group` and `txn` workloads report anything. Their view can differ from the
//! [coordinator's](super::Group): a member that was evicted believes that it owns its partitions until its
//! library tells it otherwise.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::de::DeserializeOwned;

use crate::history::member::{
    ASSIGNED, AssignmentChange, CLOSE, CONNECT, Connected, DISCONNECT, Disconnected, LOST, REVOKED,
};
use crate::history::{History, Moment, Op, OpType};

/// When each instance was a member of the group, and what its library told it about rebalances.
#[derive(Debug, Clone, Default)]
pub struct Members {
    calls: Vec<MemberReport<MembershipCall>>,
    connections: Vec<MemberReport<Connected>>,
    disconnections: Vec<MemberReport<Option<Disconnected>>>,
    assignments: Vec<MemberReport<AssignmentChange>>,
    revocations: Vec<MemberReport<AssignmentChange>>,
    losses: Vec<MemberReport<AssignmentChange>>,
    /// The incarnations of each instance, in order of time.
    incarnations: BTreeMap<String, Vec<Incarnation>>,
}

/// The life of the client that one process of an instance created.
#[derive(Debug, Clone)]
pub struct Incarnation {
    /// How many times the instance had been started. The exit of its process has the same number.
    pub number: u64,
    /// When the previous incarnation ended, or 0. A library can send requests before its adapter reports
    /// the connection, but not before this time.
    pub created_ns: u64,
    /// When it reported its client.
    pub connect: Moment,
    /// When it began to close its client, if it did.
    pub close: Option<Moment>,
    /// When it ended, if it did.
    pub disconnect: Option<Moment>,
}

/// Something that a member recorded.
#[derive(Debug, Clone)]
pub struct MemberReport<T> {
    /// When it was recorded.
    pub at: Moment,
    /// The member's instance, such as `app-1`.
    pub instance: String,
    /// What was recorded.
    pub value: T,
}

/// An operation with which an instance enters or leaves its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MembershipCall {
    /// Its process created a client.
    Connect,
    /// It replaced its subscription.
    Subscribe,
    /// It ended its subscription, or replaced it with a manual assignment.
    Unsubscribe,
    /// It closed its client.
    Close,
    /// Its process ended.
    Disconnect,
}

impl MembershipCall {
    fn from_op(op: &Op) -> Option<Self> {
        match op.f.as_str() {
            CONNECT => Some(Self::Connect),
            "subscribe" => Some(Self::Subscribe),
            "unsubscribe" | "assign" => Some(Self::Unsubscribe),
            CLOSE => Some(Self::Close),
            DISCONNECT => Some(Self::Disconnect),
            _ => None,
        }
    }
}

impl Members {
    /// Indexes the reports in `history`. Runs of other workloads are not even scanned.
    pub(super) fn new(history: &History) -> Self {
        let mut members = Self::default();
        let header = history.header();
        if header.is_some_and(|header| header.group.is_some() || header.txn.is_some()) {
            for op in history.ops() {
                members.observe(op);
            }
        }
        members
    }

    /// Iterates over the invocations and the completions of all membership calls, in order of time.
    pub fn calls(&self) -> std::slice::Iter<'_, MemberReport<MembershipCall>> {
        self.calls.iter()
    }

    /// Iterates over the clients that were created, in order of time. Each process has one.
    pub fn connections(&self) -> std::slice::Iter<'_, MemberReport<Connected>> {
        self.connections.iter()
    }

    /// Iterates over the ends of the clients, in order of time. Each has the error that led to it, if any.
    pub fn disconnections(&self) -> std::slice::Iter<'_, MemberReport<Option<Disconnected>>> {
        self.disconnections.iter()
    }

    /// Iterates over the callbacks that assigned partitions, in order of time.
    pub fn assignments(&self) -> std::slice::Iter<'_, MemberReport<AssignmentChange>> {
        self.assignments.iter()
    }

    /// Iterates over the callbacks that revoked partitions, in order of time.
    pub fn revocations(&self) -> std::slice::Iter<'_, MemberReport<AssignmentChange>> {
        self.revocations.iter()
    }

    /// Iterates over the callbacks that said that partitions were lost, in order of time.
    pub fn losses(&self) -> std::slice::Iter<'_, MemberReport<AssignmentChange>> {
        self.losses.iter()
    }

    /// Returns what the first member said about its library. All members use that library.
    pub fn library(&self) -> Option<&Connected> {
        Some(&self.connections.first()?.value)
    }

    /// Returns how long a member may be silent before it is evicted, if its library has said so.
    pub fn patience_ns(&self) -> Option<u64> {
        Some(self.library()?.patience_ms?.saturating_mul(1_000_000))
    }

    /// Returns the last incarnation of `instance` that connected before `moment`. It may have ended since.
    pub fn incarnation(&self, instance: &str, moment: Moment) -> Option<&Incarnation> {
        let all = self.incarnations.get(instance)?;
        let count = all.partition_point(|incarnation| incarnation.connect < moment);
        all[..count].last()
    }

    /// Returns when `instance` last created a client before the event at `moment`.
    pub fn connected_at(&self, instance: &str, moment: Moment) -> Option<Moment> {
        Some(self.incarnation(instance, moment)?.connect)
    }

    /// Returns whether `instance` meant to be a member of the group just before the event at `moment`.
    pub fn is_subscribed(&self, instance: &str, moment: Moment) -> bool {
        let mut calls = self.calls();
        let last = calls.rfind(|call| call.instance == instance && call.at < moment);
        matches!(
            last.map(|call| call.value),
            Some(MembershipCall::Connect | MembershipCall::Subscribe)
        )
    }

    /// Returns when `instance` began to close its client in `period`, if it did.
    pub fn closed_at(&self, instance: &str, period: Range<Moment>) -> Option<Moment> {
        let mut closes = self
            .calls()
            .filter(|call| call.value == MembershipCall::Close);
        let first =
            closes.find(|close| close.instance == instance && period.contains(&close.at))?;
        Some(first.at)
    }

    fn observe(&mut self, op: &Op) {
        if let Some(call) = MembershipCall::from_op(op) {
            self.calls.push(MemberReport::new(op, call));
        }
        match (op.f.as_str(), op.kind) {
            (CONNECT, OpType::Ok) => self.connect(MemberReport::from_value(op)),
            (CLOSE, OpType::Invoke) => self.begin_close(op),
            (DISCONNECT, OpType::Ok) => self.disconnect(op),
            (ASSIGNED, OpType::Ok) => self.assignments.push(MemberReport::from_value(op)),
            (REVOKED, OpType::Ok) => self.revocations.push(MemberReport::from_value(op)),
            (LOST, OpType::Ok) => self.losses.push(MemberReport::from_value(op)),
            _ => {}
        }
    }

    fn connect(&mut self, report: MemberReport<Connected>) {
        let own = self
            .incarnations
            .entry(report.instance.clone())
            .or_default();
        let previous_end = own.last().and_then(|previous| previous.disconnect);
        own.push(Incarnation {
            number: report.value.incarnation,
            created_ns: previous_end.map_or(0, |end| end.time_ns),
            connect: report.at,
            close: None,
            disconnect: None,
        });
        self.connections.push(report);
    }

    fn begin_close(&mut self, op: &Op) {
        if let Some(incarnation) = self.incarnation_of(op)
            && incarnation.disconnect.is_none()
        {
            incarnation.close = Some(op.moment());
        }
    }

    fn disconnect(&mut self, op: &Op) {
        if let Some(incarnation) = self.incarnation_of(op) {
            incarnation.disconnect = Some(op.moment());
        }
        self.disconnections.push(MemberReport::from_value(op));
    }

    /// Returns the incarnation that recorded `op`, which is the newest event so far.
    fn incarnation_of(&mut self, op: &Op) -> Option<&mut Incarnation> {
        self.incarnations.get_mut(op.client.as_deref()?)?.last_mut()
    }
}

impl<T> MemberReport<T> {
    fn new(op: &Op, value: T) -> Self {
        Self {
            at: op.moment(),
            instance: op.client.clone().unwrap_or_default(),
            value,
        }
    }
}

impl<T: DeserializeOwned + Default> MemberReport<T> {
    /// A malformed value counts as an empty one, because the event still shows when something happened.
    /// The checks whose verdict depends on the value reject such a history.
    fn from_value(op: &Op) -> Self {
        let value = T::deserialize(op.value.to_json().as_ref());
        Self::new(op, value.unwrap_or_default())
    }
}
